/**
 * Keeps what the fetches of one connection share: the partitions of its last request without a session, and the
 * requests that wait.
 *
 * Clients without sessions, such as librdkafka and kafkajs, name nearly the same partitions and offsets each time.
 */
import { Bag } from "../../../core/base/bag.js"
import { Expiring } from "../../../core/env/deadline-queue.js"
import type { Isolation } from "../../replication/partition-reads.js"
import type { RequestConnection, Services } from "../services.js"
import { type FetchRequest, WatchList } from "./watch-list.js"

/** A list is dropped if no fetch follows in this time. So idle connections keep no partitions in memory. */
export const keptMsMax = 1000

type Timing = Pick<Services, "env" | "deadlines">

export class FetchingConnection extends Expiring {
  /** They are woken when the connection is closed. */
  readonly waiting = new Bag<{ wake(): void }>()
  isClosed = false
  /** Undefined: there is none, or a request is using it. */
  #kept: WatchList | undefined
  /** Monotonic time. */
  #keptUntilMs = 0
  /** Of the request that has left the list. Its checks are true only for the same values. */
  readonly #keptFor = { version: -1, rackId: "" }

  private constructor(
    private readonly services: Timing,
    connection: RequestConnection,
  ) {
    super()
    connection.onClosed(() => {
      this.isClosed = true
      this.#drop()
      this.waiting.each((request) => request.wake())
    })
  }

  static of(services: Timing, connection: RequestConnection): FetchingConnection {
    return (connection.state.fetching ??= new FetchingConnection(services, connection)) as FetchingConnection
  }

  /** Returns a list with the partitions of the request. It belongs to the caller until `keep`. */
  listFor(request: FetchRequest, version: number, isolation: Isolation): WatchList {
    const kept = this.#kept
    this.#kept = undefined
    const before = this.#keptFor
    const fits = kept?.isolation === isolation && version === before.version && request.rackId === before.rackId
    if (!fits) kept?.end()
    const list = fits ? kept : new WatchList(isolation, version >= 13)
    list.replace(request.topics)
    return list
  }

  keep(list: WatchList, { rackId }: FetchRequest, version: number): void {
    if (this.isClosed || this.#kept !== undefined) {
      list.end()
      return
    }
    this.#kept = list
    this.#keptFor.version = version
    this.#keptFor.rackId = rackId
    this.#keptUntilMs = this.services.env.clock.monotonicMs() + keptMsMax
    if (!this.hasDeadline) this.services.deadlines.add(this, this.#keptUntilMs)
  }

  expire(): void {
    if (this.#keptUntilMs > this.dueMs) this.services.deadlines.add(this, this.#keptUntilMs)
    else this.#drop()
  }

  #drop(): void {
    this.services.deadlines.remove(this)
    this.#kept?.end()
    this.#kept = undefined
  }
}
