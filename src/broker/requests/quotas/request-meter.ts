/**
 * Charges one request to the quotas of its client, mutes the connection and sets `throttleTimeMs` (KIP-219).
 *
 * A Produce request is charged before it is handled, because the next request starts before its response. A Fetch
 * response is never discarded, so its session stays correct: its size is limited, and it is charged afterwards.
 */
import { Errors } from "../../../core/protocol/errors.js"
import type { Api, RequestOf, ResponseInputOf } from "../../../core/protocol/message.js"
import { fetch } from "../../../core/protocol/messages/fetch.js"
import { shareFetch } from "../../../core/protocol/messages/share-fetch.js"
import { produce } from "../../../core/protocol/messages/produce.js"
import type { QuotaName } from "../../../core/protocol/quotas.js"
import { type RequestHeader, responseBody } from "../../../core/protocol/request-header.js"
import type { RequestConnection } from "../services.js"
import type { Account, ClientQuotas } from "./client-quotas.js"
import { ConnectionAccounts } from "./connection-accounts.js"

/** The APIs that change partitions, with the first version that knows THROTTLING_QUOTA_EXCEEDED (KIP-599). */
export const strictMutationVersions: Readonly<Record<string, number>> = {
  CreateTopics: 6,
  CreatePartitions: 3,
  DeleteTopics: 5,
}

/** As in Kafka, so that a pause of the broker does not stop a client for long. */
const requestThrottleMsMax = 1000
const requestDebtMsMax = 10_000
/** The processor time that is one percent of a second. */
const percentMs = 10

type FetchRequest = RequestOf<typeof fetch> | RequestOf<typeof shareFetch>

export class RequestMeter {
  readonly #accounts: ConnectionAccounts
  #busyMs = 0
  #workingSinceMs: number | undefined
  #mutedUntilMs: number | undefined

  /** `isForwarded`: the request came in an Envelope, and the broker mutes its client. */
  constructor(
    private readonly quotas: ClientQuotas,
    private readonly header: RequestHeader,
    private readonly connection: RequestConnection,
    private readonly isForwarded = false,
  ) {
    this.#accounts = ConnectionAccounts.of(quotas, connection, header.clientId ?? "")
  }

  /** Call it before the handler. It may change the request. If it returns a response, the handler must not run. */
  begin(request: object, bytes: number): ResponseInputOf<Api> | undefined {
    if (this.header.apiKey === produce.key) this.#charge("producer_byte_rate", bytes)
    return this.#fetches ? this.#limitFetch(request as FetchRequest) : undefined
  }

  get #fetches(): boolean {
    return this.header.apiKey === fetch.key || this.header.apiKey === shareFetch.key
  }

  #limitFetch(request: FetchRequest): ResponseInputOf<Api> | undefined {
    const account = this.#accounts.get("consumer_byte_rate")
    if (account === undefined) return undefined
    request.maxBytes = Math.min(request.maxBytes, Math.ceil(account.bucket.capacity))
    // A new connection must not avoid the wait. Later requests have waited, and get their turn.
    const { state } = this.connection
    if (state.hasFetched === true) return undefined
    state.hasFetched = true
    if (account.bucket.waitMs() === 0) return undefined
    if ("shareSessionEpoch" in request) {
      // The session and the acknowledgements are still handled.
      request.maxRecords = 0
      return undefined
    }
    const errorCode = request.sessionEpoch > 0 ? Errors.FETCH_SESSION_ID_NOT_FOUND : Errors.NONE
    return { errorCode, sessionId: 0, responses: [] }
  }

  /** Charges created or deleted partitions. False: the change is refused. */
  readonly admitPartitions = (count: number): boolean => {
    const account = this.#accounts.get("controller_mutation_rate")
    if (account === undefined) return true
    const isStrict = this.header.apiVersion >= strictMutationVersions[this.header.api!.name]!
    const waitMs = isStrict ? account.bucket.waitMs() : account.bucket.take(count)
    this.#throttle(account, waitMs)
    if (isStrict && waitMs === 0) account.bucket.take(count)
    return !isStrict || waitMs === 0
  }

  /** The broker has worked for this request since the monotonic time `sinceMs`. */
  worked(sinceMs: number): void {
    this.add(this.quotas.clock.monotonicMs() - sinceMs)
  }

  /** Counts the time of a call. The response may end the request within this call. */
  during<Result>(work: () => Result): Result {
    this.#workingSinceMs = this.quotas.clock.monotonicMs()
    const result = work()
    this.#stopWork()
    return result
  }

  #stopWork(): void {
    if (this.#workingSinceMs !== undefined) this.worked(this.#workingSinceMs)
    this.#workingSinceMs = undefined
  }

  add(busyMs: number): void {
    this.#busyMs += busyMs
  }

  /** Charges the time and the response. Returns `throttleTimeMs`: the rest of the wait. */
  end(responseBytes: number): number {
    this.#stopWork()
    if (this.#fetches) this.#charge("consumer_byte_rate", responseBytes)
    const account = this.#accounts.get("request_percentage")
    if (account !== undefined) {
      const waitMs = account.bucket.take(this.#busyMs / percentMs, requestDebtMsMax)
      this.#throttle(account, Math.min(waitMs, requestThrottleMsMax))
    }
    if (this.#mutedUntilMs === undefined) return 0
    return Math.max(1, Math.round(this.#mutedUntilMs - this.quotas.clock.monotonicMs()))
  }

  /** Like `end`, for the controller's response with its header. The longer of the two waits applies. */
  endForwarded(answer: Buffer): Buffer {
    const api = this.header.api!
    const version = this.header.apiVersion
    const beganMs = this.quotas.clock.monotonicMs()
    const reader = responseBody(answer, api, version)
    const head = answer.subarray(0, reader.position)
    const response = api.response.read(reader, version)
    const controllerMs = Number(response.throttleTimeMs ?? 0)
    if (controllerMs > 0) this.#throttle(this.#accounts.get("controller_mutation_rate"), controllerMs)
    this.worked(beganMs)
    const throttleTimeMs = this.end(0)
    if (throttleTimeMs <= controllerMs) return answer
    return Buffer.concat([head, api.response.encodeToBuffer({ ...response, throttleTimeMs }, version)])
  }

  #charge(name: QuotaName, amount: number): void {
    const account = this.#accounts.get(name)
    if (account !== undefined) this.#throttle(account, account.bucket.take(amount))
  }

  #throttle(account: Account | undefined, ms: number): void {
    const untilMs = this.quotas.clock.monotonicMs() + ms
    if (ms === 0 || untilMs <= (this.#mutedUntilMs ?? Number.NEGATIVE_INFINITY)) return
    this.#mutedUntilMs = untilMs
    if (this.isForwarded) return
    if (account !== undefined) this.quotas.noteThrottle(account, this.#accounts.client, ms)
    this.connection.mute?.(ms)
  }
}
