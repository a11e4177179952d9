/**
 * Passes the requests of a consumer group to the node of its coordinator, so that one gateway decides for the group.
 *
 * A request travels in ForwardHttp with the credentials and the address of its caller. It is repeated while the
 * coordinator changes. Invariant: the other node learns of a response that did not reach the caller before it gets the
 * group's next request from here.
 */
import { Buffer } from "node:buffer"
import type { Context } from "hono"
import * as v from "valibot"
import type { Env } from "../../../core/env/env.js"
import { backoffMs, pause } from "../../../core/env/waiting.js"
import type { Bindings, HttpApi } from "../../../core/http/api.js"
import { stopping } from "../../../core/http/problem.js"
import { check, type Route } from "../../../core/http/route.js"
import type { PeerAddress } from "../../../core/net/peer.js"
import { Errors, errorName } from "../../../core/protocol/errors.js"
import {
  type ForwardedRequest,
  type ForwardedResponse,
  lossNotice,
  unforwarded,
} from "../../../core/protocol/messages/forward-http.js"
import type { GroupNodes } from "./group-nodes.js"
import { GroupMoved } from "./group-problems.js"
import type { GroupSessions } from "./group-sessions.js"
import { pollTimeoutMsMax } from "../limits.js"

/** How long a request waits for a node that serves its group. It is above the time of a fail-over. */
const moveWaitMsMax = 20_000
/** Time limit for the response of the other node, beside the time for which a poll waits. */
const responseMsMax = 35_000
/** Polls whose loss can still be reported, on either side. */
const rememberedPollsMax = 20_000
/** Longer than a poll can wait and its response can take. */
const rememberedPollMs = 300_000
const passedHeaders = ["accept", "authorization", "content-encoding", "content-type", "host"]
/** With these errors of a problem, the request was not carried out because the node gives the group up. */
const leavingErrors = new Set(["NOT_COORDINATOR", "BROKER_NOT_AVAILABLE"])

/** In a request: its node can confirm that it has passed the response on. In the response: it must. */
const confirmHeader = "ottla-confirm"

const headSchema = v.object({
  method: v.picklist(["GET", "HEAD", "POST", "DELETE"]),
  path: v.pipe(v.string(), v.regex(/^(\/v1)?\/consumers\//)),
  query: v.string(),
  headers: v.record(v.string(), v.string()),
})

export class GroupForwarding {
  /** The polls whose responses did not reach their callers, by id, with their groups. */
  readonly #lost = new Map<string, string>()
  /** The polls of other nodes, by id. Oldest first. */
  readonly #polls = new Map<string, AbortController & { readonly sinceMs: number }>()
  /** By the signal of such a poll. */
  readonly #confirms = new WeakMap<AbortSignal, () => void>()
  readonly #homeRequests = new WeakSet<Context>()
  /** For each poll that waits at another node, the function that gives it up. */
  readonly #waiting = new Set<() => void>()
  #isStopping = false

  constructor(
    private readonly env: Env,
    private readonly sessions: GroupSessions,
    /** Undefined: this gateway serves all groups itself. */
    private readonly nodes: GroupNodes | undefined,
  ) {}

  /** See `GroupCall.isHome`. */
  isHome(context: Context): boolean {
    return this.#homeRequests.has(context)
  }

  /** Resolves when the node that has forwarded this poll has passed its response on. Undefined: none will tell. */
  confirmation({ req, env }: Context): Promise<true> | undefined {
    if (!(env as Bindings).isForwarded || req.header(confirmHeader) === undefined) return undefined
    return new Promise((resolve) => this.#confirms.set(req.raw.signal, () => resolve(true)))
  }

  /** Returns a route that runs `route` on the node of the group in its path. */
  around(route: Route): Route {
    return { ...route, run: (context, readBody) => this.#run(route, context, readBody) }
  }

  async #run(route: Route, context: Context, readBody: () => Promise<Buffer>): Promise<Response> {
    const { clock, timers } = this.env
    const { group } = check(route.params as v.GenericSchema<unknown, { group: string }>, context.req.param())
    const { isForwarded } = context.env as Bindings
    const body = route.body === undefined ? Buffer.alloc(0) : await readBody()
    let endMs: number | undefined
    for (let failures = 1; ; failures++) {
      try {
        const place = (await this.nodes?.placeOf(group)) ?? "anywhere"
        if (place === "here") this.#homeRequests.add(context)
        else if (isForwarded) throw new GroupMoved(group)
        else this.#homeRequests.delete(context)
        if (typeof place === "string") return await route.run(context, async () => body)
        this.sessions.moved(group)
        return await this.#forward(place, group, route.isAnswerTaken === true, context, body)
      } catch (error) {
        if (!(error instanceof GroupMoved)) throw error
        if (this.#isStopping) throw stopping()
        this.nodes?.forget(group)
        endMs ??= clock.monotonicMs() + moveWaitMsMax
        if (isForwarded || context.req.raw.signal.aborted || clock.monotonicMs() >= endMs) throw error
        await pause(timers, backoffMs(failures, 20, 250))
      }
    }
  }

  async #forward(to: PeerAddress, group: string, isPoll: boolean, context: Context, body: Buffer): Promise<Response> {
    const { req } = context
    const { socket, path } = context.env as Bindings
    const id = isPoll ? this.env.random.uuid() : ""
    const headers = Object.fromEntries(passedHeaders.map((name) => [name, req.header(name)]))
    headers[confirmHeader] = "1"
    const query = new URL(req.url).search
    const head = Buffer.from(JSON.stringify({ method: req.method, path, query, headers }))
    const lose = (): void => this.#reportLoss(to, group, id)
    if (isPoll) req.raw.signal.addEventListener("abort", lose)
    if (isPoll) this.#waiting.add(lose)
    try {
      const request = { id, lost: [], clientAddress: socket?.remoteAddress ?? "", head, body }
      const response = await this.#send(to, group, request, responseMsMax + (isPoll ? pollTimeoutMsMax : 0))
      if (response.errorCode !== Errors.NONE)
        throw new GroupMoved(group, `the node of its coordinator answers ${errorName(response.errorCode)}`)
      if (isPoll && (req.raw.signal.aborted || this.#isStopping)) throw new GroupMoved(group)
      const { status } = response
      const { [confirmHeader]: mustConfirm, ...own } = JSON.parse(response.headers.toString())
      if (mustConfirm) this.env.timers.soon(() => this.#notify(to, group, id))
      return new Response(status === 204 ? null : response.body, { status, headers: own })
    } catch (error) {
      if (isPoll) lose()
      throw error
    } finally {
      this.#waiting.delete(lose)
    }
  }

  async #send(
    to: PeerAddress,
    group: string,
    request: ForwardedRequest,
    timeoutMs: number,
  ): Promise<ForwardedResponse> {
    const lost = [...this.#lost].flatMap(([id, ofGroup]) => (ofGroup === group ? id : []))
    const response = await this.nodes!.send(to, group, { ...request, lost }, timeoutMs)
    for (const id of lost) this.#lost.delete(id)
    return response
  }

  #reportLoss(to: PeerAddress, group: string, id: string): void {
    remember(this.#lost, id, group)
    this.#notify(to, group, "")
  }

  /** Reports the lost polls, and confirms the one with this id. */
  #notify(to: PeerAddress, group: string, id: string): void {
    this.#send(to, group, { ...lossNotice([]), id }, responseMsMax).catch((error: unknown) =>
      this.env.log.log("debug", "the outcome of a poll is not reported", { group, reason: String(error) }),
    )
  }

  /** Answers a request of another node. Never rejects. */
  async answer(api: HttpApi, { id, lost, clientAddress, head, body }: ForwardedRequest): Promise<ForwardedResponse> {
    for (const each of lost) this.#polls.get(each)?.abort()
    if (this.#polls.has(id)) this.#confirms.get(this.#polls.get(id)!.signal)?.()
    if (head.length === 0) return unforwarded(Errors.NONE)
    const nowMs = this.env.clock.monotonicMs()
    for (const [each, { sinceMs }] of this.#polls) {
      if (nowMs - sinceMs < rememberedPollMs) break
      this.#polls.delete(each)
    }
    const connection = Object.assign(new AbortController(), { sinceMs: nowMs })
    const parsed = requestOf(head, body, connection.signal)
    if (parsed === undefined) return unforwarded(Errors.INVALID_REQUEST)
    if (id !== "") remember(this.#polls, id, connection)
    const response = await api.answerForwarded(parsed.request, parsed.path, clientAddress)
    const bytes = Buffer.from(await response.arrayBuffer())
    if (response.status === 503 && bytes.length > 0 && leavingErrors.has(JSON.parse(bytes.toString()).kafka_error.name))
      return unforwarded(Errors.NOT_COORDINATOR)
    if (this.#confirms.has(connection.signal)) response.headers.set(confirmHeader, "1")
    const headers = Buffer.from(JSON.stringify(Object.fromEntries(response.headers)))
    return { errorCode: Errors.NONE, status: response.status, headers, body: bytes }
  }

  /** Ends the polls that wait at other nodes. */
  stop(): void {
    this.#isStopping = true
    for (const lose of this.#waiting) lose()
  }
}

function remember<T>(all: Map<string, T>, id: string, value: T): void {
  all.set(id, value)
  if (all.size > rememberedPollsMax) all.delete(all.keys().next().value!)
}

/** Undefined: it is no request of a consumer group. */
function requestOf(
  head: Uint8Array,
  body: Uint8Array,
  signal: AbortSignal,
): { request: Request; path: string } | undefined {
  try {
    const { method, path, query, headers } = v.parse(headSchema, JSON.parse(Buffer.from(head).toString()))
    const init = { method, headers, ...(body.length > 0 && { body: Buffer.from(body) }) }
    // A signal in `init` would have no effect once the request is collected.
    const request = Object.defineProperty(new Request(`http://localhost/${query}`, init), "signal", { value: signal })
    return { request, path }
  } catch {
    return undefined
  }
}
