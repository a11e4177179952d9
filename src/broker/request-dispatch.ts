/**
 * Processes the frame of a request: reads the header, decodes the body, calls the handler of the API and encodes the
 * response. Requests for the active controller are passed on to be forwarded. Quotas are applied here.
 *
 * An error closes only the connection of the request. There is one exception: if an invariant is violated, the node
 * stops. Source: Kafka's SocketServer and KafkaApis; KIP-511 for ApiVersions.
 */
import { InvariantError } from "../base/assert.js"
import type { Uuid } from "../base/ids.js"
import { MalformedError, Reader } from "../base/reader.js"
import type { HandledRequest, InboundFrame, Reply } from "../net/server-connection.js"
import { apiVersions } from "../protocol/messages/api-versions.js"
import { Errors } from "../protocol/errors.js"
import type { Api } from "../protocol/message.js"
import { decodeRequestHeader, encodeResponse, type RequestHeader } from "../protocol/request-header.js"
import { isExempt } from "./quotas/exemptions.js"
import { RequestMeter } from "./quotas/request-meter.js"
import { type ApiCounts, payloadBytes, RequestCounts } from "./request-counts.js"
import type { ApiHandler, Handled, NodeServices, RequestConnection, RequestContext, ResponseOrEnd } from "./services.js"

export interface DispatchOptions<S extends NodeServices> {
  readonly handlers: readonly ApiHandler<Api, S>[]
  /** Requests for the active controller (KIP-590). */
  readonly forwarding?: Forwarding
  readonly listenerName: (connection: RequestConnection) => string
  /** Absent: requests are not counted. */
  readonly counts?: RequestCounts
  /** An invariant is violated, and the node must stop. */
  readonly onInvariantBroken: (error: InvariantError) => void
}

export interface Forwarding {
  readonly apis: readonly Api[]
  /** Returns the response with its header; undefined if there is none. `request` is not kept. */
  forward(request: ForwardedRequest, connection: RequestConnection): Promise<Buffer | undefined>
}

export interface ForwardedRequest {
  readonly header: RequestHeader
  /** Header and body. */
  readonly bytes: Buffer
  /** Start of the body. */
  readonly bodyOffset: number
}

export interface RequestDispatch {
  handle(frame: InboundFrame, connection: RequestConnection): HandledRequest
  /** Answers a request from an Envelope. Both have header and body. Undefined: there is no response. */
  answer(request: Buffer, connection: RequestConnection, requestId: Uuid): Promise<Buffer | undefined>
}

export function requestDispatch<S extends NodeServices>(services: S, options: DispatchOptions<S>): RequestDispatch {
  const handlers = new Map(options.handlers.map((each) => [each.api.key, each]))
  const forwarded = new Map(options.forwarding?.apis.map((api) => [api.key, api]))
  const { env, quotas } = services
  const allCounts = options.counts ?? new RequestCounts()

  const fail = (error: unknown, what: string): Reply => {
    if (error instanceof InvariantError) options.onInvariantBroken(error)
    env.log.log("error", `${what} failed; the connection is closed`, {
      error: error instanceof Error ? (error.stack ?? error.message) : String(error),
    })
    return "close"
  }

  const handle = (frame: InboundFrame, connection: RequestConnection, innerId?: Uuid): HandledRequest => {
    let header: RequestHeader
    const reader = new Reader(frame.bytes)
    try {
      header = decodeRequestHeader(reader)
    } catch (error) {
      return refuse(error, "a request header")
    }
    const { apiKey, apiVersion, correlationId } = header
    const entry = handlers.get(apiKey)
    if (entry === undefined && forwarded.get(apiKey)?.supports(apiVersion)) {
      const request = { header, bytes: frame.bytes, bodyOffset: reader.position }
      return { reply: forward(frame, request, connection, allCounts.of(apiKey, forwarded.get(apiKey)!.name)) }
    }
    if (entry === undefined) return refuse(new MalformedError(`API key ${apiKey} is not supported`), "a request")
    if (!entry.api.supports(apiVersion)) {
      // The client learns the supported versions from a response of version 0 (KIP-511).
      if (apiKey === apiVersions.key) return { reply: unsupportedApiVersions(correlationId) }
      return refuse(new MalformedError(`${entry.api.name} has no version ${apiVersion}`), "a request")
    }
    // A request in an Envelope was counted where it arrived.
    const counts = innerId !== undefined ? undefined : allCounts.of(apiKey, entry.api.name)
    const requestBytes = frame.bytes.length
    const beganMs = env.clock.monotonicMs()
    let kept = false
    let meter: RequestMeter | undefined
    const sent: (() => void)[] = []
    const context: RequestContext = {
      api: entry.api,
      identity: connection.identity,
      version: apiVersion,
      clientId: header.clientId,
      connection,
      ...(innerId !== undefined && { requestId: innerId }),
      listenerName: options.listenerName(connection),
      frame,
      keepFrame: () => {
        kept = true
      },
      onSent: (run) => {
        sent.push(run)
      },
      nowMs: env.clock.wallMs(),
      admitPartitions: undefined,
    }
    const runSent = () => {
      for (const run of sent) run()
    }
    const encode = (response: ResponseOrEnd<typeof entry.api>): Reply => {
      if (!kept) frame.release()
      if (response === "none" || response === "close") {
        meter?.end(0)
        count(counts, requestBytes, 0, beganMs)
        runSent()
        return response
      }
      try {
        const encodingMs = meter === undefined ? 0 : env.clock.monotonicMs()
        let payloads = encodeResponse(entry.api, apiVersion, correlationId, response)
        meter?.worked(encodingMs)
        const throttleTimeMs = meter?.end(payloadBytes(payloads)) ?? 0
        // The wait depends on the size of the response.
        if (throttleTimeMs > 0)
          payloads = encodeResponse(entry.api, apiVersion, correlationId, { ...response, throttleTimeMs })
        count(counts, requestBytes, payloadBytes(payloads), beganMs)
        return { payloads, sent: runSent }
      } catch (error) {
        runSent()
        return fail(error, `the response to ${entry.api.name} v${apiVersion}`)
      }
    }
    const failed = (error: unknown): Reply => {
      if (!kept) frame.release()
      runSent()
      return fail(error, `${entry.api.name} v${apiVersion}`)
    }
    try {
      // Bytes after the last field are ignored, as in Kafka: librdkafka 2.15 sends some.
      const request = entry.api.request.read(reader, apiVersion)
      if (!quotas.isEmpty && !isExempt(services, context, request)) {
        meter = new RequestMeter(quotas, header, connection, innerId !== undefined)
        context.admitPartitions = meter.admitPartitions
      }
      const handled: Handled<typeof entry.api> =
        meter?.begin(request, requestBytes) ?? entry.handle(services, request, context)
      meter?.worked(beganMs)
      if (handled instanceof Promise) return { reply: handled.then(encode, failed) }
      if (typeof handled === "object" && "accepted" in handled) {
        return {
          accepted: true,
          reply: (handled.reply as Promise<ResponseOrEnd<typeof entry.api>>).then(encode, failed),
        }
      }
      return { reply: encode(handled) }
    } catch (error) {
      if (error instanceof MalformedError) {
        if (!kept) frame.release()
        return refuse(error, `a ${entry.api.name} request`)
      }
      return { reply: failed(error) }
    }
  }

  function count(counts: ApiCounts | undefined, requestBytes: number, responseBytes: number, beganMs: number): void {
    if (counts === undefined) return
    counts.requests++
    counts.requestBytes += requestBytes
    counts.responseBytes += responseBytes
    counts.latency.record(env.clock.monotonicMs() - beganMs)
  }

  async function forward(
    frame: InboundFrame,
    request: ForwardedRequest,
    connection: RequestConnection,
    counts: ApiCounts,
  ): Promise<Reply> {
    const requestBytes = frame.bytes.length
    const beganMs = env.clock.monotonicMs()
    try {
      let answer = await options.forwarding!.forward(request, connection)
      if (answer === undefined) return "close"
      if (!quotas.isEmpty && connection.identity.isNode !== true)
        answer = new RequestMeter(quotas, request.header, connection).endForwarded(answer)
      const size = Buffer.allocUnsafe(4)
      size.writeInt32BE(answer.length)
      count(counts, requestBytes, size.length + answer.length, beganMs)
      return { payloads: [size, answer] }
    } catch (error) {
      return fail(error, "a forwarded request")
    } finally {
      frame.release()
    }
  }

  async function answer(request: Buffer, connection: RequestConnection, requestId: Uuid): Promise<Buffer | undefined> {
    const reply = await handle({ bytes: request, isReusable: false, release() {} }, connection, requestId).reply
    if (reply === "none" || reply === "close") return undefined
    const bytes = Buffer.concat(reply.payloads as readonly Uint8Array[])
    reply.sent?.()
    return bytes.subarray(4)
  }

  /** As in Kafka, a malformed or unsupported request closes the connection without a response. */
  function refuse(error: unknown, what: string): HandledRequest {
    if (!(error instanceof MalformedError)) return { reply: fail(error, what) }
    env.log.log("debug", `${what} was refused`, { reason: error.message })
    return { reply: "close" }
  }

  return { handle: (frame, connection) => handle(frame, connection), answer }
}

function unsupportedApiVersions(correlationId: number): Reply {
  const { min, max } = apiVersions.advertisedVersions
  const response = {
    errorCode: Errors.UNSUPPORTED_VERSION,
    apiKeys: [{ apiKey: apiVersions.key, minVersion: min, maxVersion: max }],
  }
  return { payloads: encodeResponse(apiVersions, 0, correlationId, response) }
}
