/** Holds a request until its response is encoded. It is one object, because thousands of requests can wait. */
import type { Uuid } from "../../core/base/ids.js"
import type { Clock } from "../../core/env/env.js"
import type { HandledRequest, InboundFrame, Reply } from "../../core/net/server-connection.js"
import type { Api } from "../../core/protocol/message.js"
import type { RequestHeader } from "../../core/protocol/request-header.js"
import type { Identity } from "../../core/security/identity.js"
import type { RequestMeter } from "./quotas/request-meter.js"
import type { ApiCounts } from "./request-counts.js"
import type { RequestConnection, RequestContext, ResponseOrEnd } from "./services.js"

/** Creates the reply of a request. */
export interface Ending {
  encode(exchange: Exchange, response: ResponseOrEnd<Api>): Reply
  failed(exchange: Exchange, error: unknown): Reply
}

export class Exchange implements RequestContext {
  readonly identity: Identity
  readonly version: number
  readonly correlationId: number
  readonly clientId: string | null
  readonly nowMs: number
  readonly beganMs: number
  admitPartitions: RequestContext["admitPartitions"] = undefined
  meter: RequestMeter | undefined = undefined
  unsentErrors: readonly number[] | undefined = undefined
  closingReason: string | undefined = undefined
  sent: (() => void) | undefined = undefined
  #isHandlerRunning = true
  /** What the handler has given to `respond` or `fail` before it returned. */
  #early: ResponseOrEnd<Api> | undefined = undefined
  #earlyFailure: Reply | undefined = undefined
  #isKept = false

  constructor(
    private readonly ending: Ending,
    readonly api: Api,
    header: RequestHeader,
    readonly connection: RequestConnection,
    readonly listenerName: string,
    readonly frame: InboundFrame,
    readonly counts: ApiCounts | undefined,
    clock: Clock,
    readonly requestId: Uuid | undefined,
  ) {
    this.identity = connection.identity
    this.version = header.apiVersion
    this.correlationId = header.correlationId
    this.clientId = header.clientId
    this.nowMs = clock.wallMs()
    this.beganMs = clock.monotonicMs()
  }

  get header(): RequestHeader {
    return {
      api: this.api,
      apiKey: this.api.key,
      apiVersion: this.version,
      correlationId: this.correlationId,
      clientId: this.clientId,
    }
  }

  keepFrame(): void {
    this.#isKept = true
  }

  releaseFrame(): void {
    if (!this.#isKept) this.frame.release()
  }

  onSent(run: () => void): void {
    this.sent = run
  }

  respond(response: ResponseOrEnd<Api>): void {
    if (this.#isHandlerRunning) this.#early = response
    else this.frame.answer(this.ending.encode(this, response))
  }

  fail(error: unknown): void {
    const reply = this.ending.failed(this, error)
    if (this.#isHandlerRunning) this.#earlyFailure = reply
    else this.frame.answer(reply)
  }

  /** Returns the reply if the handler has ended the request already. Quotas have counted its time by now. */
  handlerReturned(): HandledRequest | undefined {
    this.#isHandlerRunning = false
    const reply = this.#early === undefined ? this.#earlyFailure : this.ending.encode(this, this.#early)
    return reply === undefined ? undefined : { reply }
  }
}
