/**
 * Processes the frame of a request: reads the header, decodes the body, calls the handler of the API and encodes the
 * response. Requests for the active controller are passed on to be forwarded. Quotas are applied here.
 *
 * An error closes only the connection of the request. There is one exception: if an invariant is violated, the node
 * stops. Source: Kafka's SocketServer and KafkaApis; KIP-511 for ApiVersions.
 */
import { BufferLease } from "../../core/base/buffer-pool.js"
import type { Uuid } from "../../core/base/ids.js"
import { arrayElementsMax, MalformedError, Reader } from "../../core/base/reader.js"
import { type HandledRequest, type InboundFrame, type Reply, releaseReply } from "../../core/net/server-connection.js"
import { apiVersions } from "../../core/protocol/messages/api-versions.js"
import { produce } from "../../core/protocol/messages/produce.js"
import { TooManyElementsError } from "../../core/protocol/codec.js"
import { errorByCode, Errors } from "../../core/protocol/errors.js"
import type { Api } from "../../core/protocol/message.js"
import {
  decodeRequestHeader,
  encodeResponse,
  type RequestHeader,
  responseBody,
} from "../../core/protocol/request-header.js"
import { ClosingLog, requestFields } from "./closing-log.js"
import { earlierAppends } from "./connection-order.js"
import { type Ending, Exchange } from "./exchange.js"
import { type Decoded, elementsAtOnceMax, LargeRequests } from "./large-requests.js"
import { isExempt } from "./quotas/exemptions.js"
import { RequestMeter } from "./quotas/request-meter.js"
import { type ApiCounts, payloadBytes, RequestCounts } from "./request-counts.js"
import {
  acceptedForLater,
  type ApiHandler,
  type Handled,
  isAnnounced,
  type Later,
  type NodeServices,
  type RequestConnection,
  respondsLater,
  type ResponseOrEnd,
} from "./services.js"

export interface DispatchOptions<S extends NodeServices> {
  readonly handlers: readonly ApiHandler<Api, S>[]
  /** Requests for the active controller (KIP-590). */
  readonly forwarding?: Forwarding
  readonly listenerName: (connection: RequestConnection) => string
  /** Absent: requests are not counted. */
  readonly counts?: RequestCounts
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

/** What all requests of one API need. */
interface Route<S extends NodeServices> extends ApiHandler<Api, S> {
  /** Undefined: there was no request yet. */
  counts: ApiCounts | undefined
}

export function requestDispatch<S extends NodeServices>(services: S, options: DispatchOptions<S>): RequestDispatch {
  const routes = new Map<number, Route<S>>(
    options.handlers.map(({ api, handle }) => [api.key, { api, handle, counts: undefined }]),
  )
  const forwarded = new Map(options.forwarding?.apis.map((api) => [api.key, api]))
  const { env, quotas } = services
  const allCounts = options.counts ?? new RequestCounts()
  const largeRequests = new LargeRequests(env)

  const refusals = new ClosingLog(env)

  const fail = (error: unknown, { identity }: RequestConnection, header?: RequestHeader): Reply => {
    services.internalErrors.report(error, requestFields(identity.address, header))
    return "close"
  }

  const handle = (frame: InboundFrame, connection: RequestConnection, innerId?: Uuid): HandledRequest => {
    let header: RequestHeader
    const reader = new Reader(frame.bytes)
    try {
      header = decodeRequestHeader(reader)
    } catch (error) {
      if (!(error instanceof MalformedError)) return { reply: fail(error, connection) }
      return refuse(`the header of the request is malformed: ${error.message}`, connection)
    }
    const { apiKey, apiVersion } = header
    // A Produce request can be long work itself, so its handler decides.
    if (apiKey !== produce.key) env.longWork.requestArrived()
    const earlier = apiKey === produce.key || innerId !== undefined ? undefined : earlierAppends(connection)
    if (earlier !== undefined) return handleAfter(earlier, frame, connection)
    const entry = routes.get(apiKey)
    if (entry === undefined && forwarded.get(apiKey)?.supports(apiVersion)) {
      const request = { header, bytes: frame.bytes, bodyOffset: reader.position }
      return { reply: forward(frame, request, connection, allCounts.of(forwarded.get(apiKey)!)) }
    }
    if (!entry?.api.supports(apiVersion)) return unsupported(entry?.api ?? forwarded.get(apiKey), connection, header)
    // A request in an Envelope was counted where it arrived.
    const counts = innerId !== undefined ? undefined : (entry.counts ??= allCounts.of(entry.api))
    const listenerName = options.listenerName(connection)
    const context = new Exchange(ending, entry.api, header, connection, listenerName, frame, counts, env.clock, innerId)
    const mayPause = largeRequests.hasRoom
    if (mayPause) reader.elementsLeft = elementsAtOnceMax
    try {
      // Bytes after the last field are ignored, as in Kafka: librdkafka 2.15 sends some.
      return run(entry, context, entry.api.request.read(reader, apiVersion), 0)
    } catch (error) {
      if (!mayPause || !(error instanceof TooManyElementsError)) return malformedOrFailed(context, error)
      return decodeAndRun(entry, context)
    }
  }

  function handleAfter(earlier: Promise<void>, frame: InboundFrame, connection: RequestConnection): HandledRequest {
    return { reply: earlier.then(() => handle(frame, connection).reply) }
  }

  function decodeAndRun(entry: ApiHandler<Api, S>, context: Exchange): HandledRequest {
    const reply = largeRequests.decode(entry.api, context.frame.bytes).then(
      ({ request, pausedMs }) => run(entry, context, request, pausedMs).reply,
      (error: unknown) => malformedOrFailed(context, error).reply,
    )
    return { reply }
  }

  function run(
    entry: ApiHandler<Api, S>,
    context: Exchange,
    request: Decoded["request"],
    pausedMs: number,
  ): HandledRequest {
    try {
      if (!quotas.isEmpty && !isExempt(services, context, request)) {
        context.meter = new RequestMeter(quotas, context.header, context.connection, context.requestId !== undefined)
        context.admitPartitions = context.meter.admitPartitions
      }
      const handled: Handled<Api> =
        context.meter?.begin(request, context.frame.bytes.length) ?? entry.handle(services, request, context)
      context.meter?.worked(context.beganMs + pausedMs)
      if (handled instanceof Promise) return respondWhen(handled, context, respondsLater)
      if (!isAnnounced(handled)) return { reply: encode(context, handled) }
      if (handled.reply !== "later") return respondWhen(handled.reply, context, acceptedForLater)
      return context.handlerReturned() ?? handled
    } catch (error) {
      return malformedOrFailed(context, error)
    }
  }

  function malformedOrFailed(context: Exchange, error: unknown): HandledRequest {
    if (!(error instanceof MalformedError)) return { reply: failed(context, error) }
    context.releaseFrame()
    const isLarge = error instanceof TooManyElementsError
    const problem = isLarge ? `has more than ${arrayElementsMax} array elements` : `is malformed: ${error.message}`
    return refuse(`the request ${problem}`, context.connection, context.header)
  }

  function respondWhen(response: Promise<ResponseOrEnd<Api>>, context: Exchange, later: Later): HandledRequest {
    context.handlerReturned()
    response.then(
      (ready) => context.respond(ready),
      (error: unknown) => context.fail(error),
    )
    return later
  }

  const ending: Ending = { encode, failed }

  function encode(context: Exchange, response: ResponseOrEnd<Api>): Reply {
    const { api, version, correlationId, meter, counts, beganMs } = context
    const requestBytes = context.frame.bytes.length
    context.releaseFrame()
    if (response === "none" || response === "close") {
      meter?.end(0)
      if (response === "close") closedByHandler(context)
      count(counts, requestBytes, 0, beganMs)
      context.sent?.()
      return response
    }
    try {
      const encodingMs = meter === undefined ? 0 : env.clock.monotonicMs()
      const memory = new BufferLease(env.buffers)
      let payloads = encodeResponse(api, version, correlationId, response, memory)
      meter?.worked(encodingMs)
      const throttleTimeMs = meter?.end(payloadBytes(payloads)) ?? 0
      // The wait depends on the size of the response.
      if (throttleTimeMs > 0)
        payloads = encodeResponse(api, version, correlationId, { ...response, throttleTimeMs }, memory)
      count(counts, requestBytes, payloadBytes(payloads), beganMs)
      counts?.countErrorsIn(response, version)
      return { payloads, memory, sent: context.sent }
    } catch (error) {
      context.sent?.()
      return fail(error, context.connection, context.header)
    }
  }

  function failed(context: Exchange, error: unknown): Reply {
    context.releaseFrame()
    context.sent?.()
    return fail(error, context.connection, context.header)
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
      if (answer === undefined)
        return refuse("no controller has answered the request", connection, request.header).reply
      const { apiVersion } = request.header
      const reader = responseBody(answer, counts.api, apiVersion)
      counts.countErrorsIn(counts.api.response.read(reader, apiVersion), apiVersion)
      if (!quotas.isEmpty && connection.identity.isNode !== true)
        answer = new RequestMeter(quotas, request.header, connection).endForwarded(answer)
      const size = Buffer.allocUnsafe(4)
      size.writeInt32BE(answer.length)
      count(counts, requestBytes, size.length + answer.length, beganMs)
      return { payloads: [size, answer] }
    } catch (error) {
      return fail(error, connection, request.header)
    } finally {
      frame.release()
    }
  }

  async function answer(request: Buffer, connection: RequestConnection, requestId: Uuid): Promise<Buffer | undefined> {
    const reply = await new Promise<Reply>((answer, reject) => {
      const handled = handle({ bytes: request, isReusable: false, release() {}, answer }, connection, requestId)
      Promise.resolve(handled.reply).then((ready) => ready === "later" || answer(ready), reject)
    })
    if (reply === "none" || reply === "close") return undefined
    const bytes = Buffer.concat(reply.payloads as readonly Uint8Array[])
    releaseReply(reply)
    return bytes.subarray(4)
  }

  /** As in Kafka, a malformed or unsupported request closes the connection without a response. */
  function refuse(reason: string, { identity }: RequestConnection, header?: RequestHeader): { reply: Reply } {
    refusals.closed(identity.address, header, reason)
    return { reply: "close" }
  }

  function unsupported(api: Api | undefined, connection: RequestConnection, header: RequestHeader): HandledRequest {
    if (api === undefined) return refuse("this listener does not support the API", connection, header)
    allCounts.of(api).countError(Errors.UNSUPPORTED_VERSION)
    // The client learns the supported versions from a response of version 0 (KIP-511).
    if (api.key === apiVersions.key) return { reply: unsupportedApiVersions(header.correlationId) }
    return refuse(`only the versions ${api.minVersion} to ${api.maxVersion} are supported`, connection, header)
  }

  function closedByHandler({ unsentErrors = [], closingReason, counts, connection, header }: Exchange): void {
    for (const code of unsentErrors) counts?.countError(code)
    const names = [...new Set(unsentErrors)].map((code) => errorByCode(code)?.name).join(", ")
    refuse(closingReason ?? `the request cannot get a response, and has failed: ${names}`, connection, header)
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
