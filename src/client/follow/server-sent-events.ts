/**
 * Sends the records of a follower to a browser, as a standard `Response` or through a response of Node's `http`.
 *
 * An EventSource reconnects after the end of a response, and gives up after an error status. So a failure that can pass
 * ends the stream, and only the others get a status. Their details go to the client's logger, never to the browser.
 */
import { Buffer } from "node:buffer"
import { streamHeaders } from "../../core/http/streams.js"
import { printJson } from "../../core/schema/typed/json.js"
import { ClientError, ClosedError, CodecError, ConfigError, optionError } from "../errors.js"
import type { Duration } from "../options/duration.js"
import { durationOption } from "../options/options.js"
import { thrownText } from "../thrown-text.js"
import { string } from "../typed/codecs.js"
import {
  type EventForms,
  eventIdOf,
  eventsOf,
  eventStreamOf,
  heartbeatMsDefault,
  positionEvent,
  reloadEvent,
} from "./events.js"
import { Follower } from "./follower.js"
import { PositionError } from "./position-error.js"
import { type OptionNames, refuseUnknownOptions } from "../options/unknown-options.js"

export interface ServerSentEventsOptions<R> {
  /** Returns what the page gets of a record, which is sent as JSON. Default: its value, with bytes as UTF-8 text. */
  readonly data?: ((record: R) => unknown) | undefined
  /** The time after which a quiet stream gets its new position. Default: "15s". */
  readonly heartbeat?: Duration | undefined
}

const serverSentEventsOptionNames: OptionNames<ServerSentEventsOptions<unknown>> = { data: true, heartbeat: true }

/** The part of a response of `node:http` or `node:http2` that is used. */
export interface NodeResponse {
  readonly destroyed?: boolean
  /** A response of `node:http2` has `destroyed` only here. */
  readonly stream?: { readonly destroyed: boolean }
  readonly req?: { readonly method?: string | undefined }
  readonly writeHead: (status: number, headers: Record<string, string>) => unknown
  readonly write: (chunk: Uint8Array) => boolean
  readonly end: () => unknown
  readonly destroy: () => unknown
  readonly on: (event: "close" | "drain", listener: () => void) => unknown
}

const eventHeaders = { "content-type": "text/event-stream", ...streamHeaders }
const textHeaders = { "content-type": "text/plain; charset=utf-8", "cache-control": "no-store" }

const noResponseText =
  "serverSentEvents: its second argument is no response of node:http. With Fastify, Hono and similar frameworks, " +
  "return serverSentEvents(follower) or serverSentEvents(follower, options) from the route"

/** Tells the reply or context of a framework from options. A test runner can have another `Object.prototype`. */
const isOfClass = (given: unknown): boolean =>
  typeof given === "object" && given !== null && Object.getPrototypeOf(Object.getPrototypeOf(given) ?? given) !== null

/** All followers of a reader fail with the same error, which is logged once. */
const logged = new WeakSet<object>()

/**
 * Responds with the records of a follower as server-sent events, and closes the follower with the response. A page gets
 * the event `reload` if it must load its state again. Errors: ConfigError.
 */
export function serverSentEvents<R>(follower: Follower<R>, options?: ServerSentEventsOptions<R>): Promise<Response>
/** Writes to a response of Node's `http`, and resolves when that has ended. */
export function serverSentEvents<R>(
  follower: Follower<R>,
  response: NodeResponse,
  options?: ServerSentEventsOptions<R>,
): Promise<void>
export async function serverSentEvents<R>(
  follower: Follower<R>,
  second: NodeResponse | ServerSentEventsOptions<R> = {},
  third?: ServerSentEventsOptions<R>,
): Promise<unknown> {
  if (!(follower instanceof Follower))
    throw new ConfigError("serverSentEvents: its first argument must be the result of client.follow")
  const isNode = typeof (second as Partial<NodeResponse> | null)?.writeHead === "function"
  let forms: EventForms
  try {
    if (!isNode && (third !== undefined || isOfClass(second))) throw new ConfigError(noResponseText)
    forms = formsOf(follower, isNode ? (third ?? {}) : (second as ServerSentEventsOptions<R>))
  } catch (error) {
    await follower.close()
    throw error
  }
  if (isNode) return writeTo(second as NodeResponse, follower, forms)
  const refusal = await refusalOf(follower)
  if (refusal !== undefined) return new Response(refusal.text, { status: refusal.status, headers: textHeaders })
  return new Response(eventStreamOf(follower, forms), { headers: eventHeaders })
}

/** Errors: ConfigError. */
function formsOf<R>(follower: Follower<R>, options: ServerSentEventsOptions<R>): EventForms {
  refuseUnknownOptions("serverSentEvents", options, serverSentEventsOptionNames)
  const { data = defaultData, heartbeat = heartbeatMsDefault } = options
  if (typeof data !== "function") throw optionError("data", "it must be a function of the record")
  return {
    heartbeatMs: durationOption("heartbeat", heartbeat, heartbeatMsDefault, 1),
    position: positionEvent,
    hasIds: true,
    // A function of the program can return something else for each page.
    kind: options.data === undefined ? follower.decoder : undefined,
    async record(shared) {
      const record = await follower.recordOf(shared)
      try {
        return Buffer.from(`data: ${printJson((await data(record)) ?? null)}\n\n`)
      } catch (error) {
        throw new CodecError(`a record cannot be sent as an event: ${thrownText(error)}`, error)
      }
    },
    failure(error) {
      const reason =
        error instanceof PositionError ? error.reason : error instanceof CodecError ? "unreadable" : undefined
      if (reason === undefined || reason === "unreadable") log(follower, error)
      // A page that reconnected would fail at the same record again and again.
      return reason === undefined ? ": failed\n\n" : reloadEvent(reason)
    },
  }
}

function defaultData(record: unknown): unknown {
  const { value } = record as { readonly value: unknown }
  return value instanceof Uint8Array ? string.decode(Buffer.from(value)) : value
}

function log(follower: Follower<unknown>, error: unknown): void {
  if (error instanceof ClosedError || logged.has(Object(error))) return
  logged.add(Object(error))
  const { topic, followers } = follower
  const cause = error instanceof PositionError ? error.cause : error
  followers.env.log.log("warn", `an event stream of the topic ${topic} has failed: ${thrownText(cause)}`, { topic })
}

/** Waits for the start of the follower. Undefined: the response is a stream. */
async function refusalOf(follower: Follower<unknown>): Promise<{ status: number; text: string } | undefined> {
  try {
    await follower.start()
    if (!follower.isClosed) eventIdOf(follower)
    return undefined
  } catch (error) {
    const isInvalid = error instanceof PositionError && error.reason === "invalid"
    const canPass = error instanceof ClosedError || (error instanceof ClientError && error.retriable)
    if (!isInvalid && (canPass || error instanceof PositionError)) return undefined
    await follower.close()
    if (isInvalid) return { status: 400, text: "The position is not one of this stream. Load the page again.\n" }
    log(follower, error)
    return { status: 500, text: "The events cannot be read. The log of the server has the cause.\n" }
  }
}

async function writeTo<R>(response: NodeResponse, follower: Follower<R>, forms: EventForms): Promise<void> {
  let isGone = response.destroyed === true || response.stream?.destroyed === true
  let wake = (): void => {}
  response.on("drain", () => wake())
  response.on("close", () => {
    isGone = true
    follower.end()
  })
  follower.onClosed = () => wake()
  try {
    const refusal = isGone ? undefined : await refusalOf(follower)
    if (isGone) return
    response.writeHead(refusal?.status ?? 200, refusal === undefined ? eventHeaders : textHeaders)
    // Node sends the headers for HEAD only with the end.
    if (response.req?.method === "HEAD") return void response.end()
    let isBlocked = false
    for await (const bytes of refusal === undefined ? eventsOf(follower, forms) : [Buffer.from(refusal.text)]) {
      if (isGone) return
      if (response.write(bytes) || follower.isClosed) continue
      await new Promise<void>((resolve) => (wake = resolve))
      isBlocked = follower.isClosed
    }
    // The end of a response that the page does not read would keep the server from closing.
    if (isBlocked) response.destroy()
    else response.end()
  } finally {
    await follower.close()
  }
}
