/**
 * Limits the members of share groups that a gateway has, and the records that it holds for HTTP workers.
 *
 * The size of records is known only when they arrive, and releasing one costs it an attempt. So at a limit the waiting
 * requests end and new ones are refused. The fetches in flight can exceed the limit by their records.
 */
import { tooMany } from "../../../core/http/problem.js"

export interface QueueLimits {
  readonly members: number
  readonly records: number
  readonly bytes: number
}

export const queueLimitsDefault: QueueLimits = { members: 1_000, records: 100_000, bytes: 128 << 20 }

export class QueueRoom {
  members = 0
  records = 0
  #bytes = 0
  readonly #waits = new Set<AbortController>()

  constructor(
    private readonly limits = queueLimitsDefault,
    private readonly whole?: QueueRoom,
  ) {}

  /** Limits for one caller. Its use also counts here. */
  half(): QueueRoom {
    const { members, records, bytes } = this.limits
    const half = (limit: number) => Math.ceil(limit / 2)
    return new QueueRoom({ members: half(members), records: half(records), bytes: half(bytes) }, this)
  }

  /** Errors: Problem 429. */
  addMember(): void {
    if (this.members >= this.limits.members)
      throw tooMany("queues", this.limits.members, "use fewer groups and lists of topics; idle ones are closed soon")
    this.whole?.addMember()
    this.members++
  }

  removeMember(): void {
    this.whole?.removeMember()
    this.members--
  }

  /** Negative: the records are finished. */
  addRecords(count: number, bytes: number): void {
    this.whole?.addRecords(count, bytes)
    this.records += count
    this.#bytes += bytes
    if (this.records < this.limits.records && this.#bytes < this.limits.bytes) return
    for (const wait of this.#waits) wait.abort()
    this.#waits.clear()
  }

  /** Aborts `wait` when a limit of records is reached, until `endWait`. Errors: Problem 429. */
  beginWait(wait: AbortController): void {
    const remedy = "acknowledge, release or reject records first, or try again later"
    if (this.records >= this.limits.records) throw tooMany("records of queues", this.limits.records, remedy)
    if (this.#bytes >= this.limits.bytes) throw tooMany("bytes of records of queues", this.limits.bytes, remedy)
    this.whole?.beginWait(wait)
    this.#waits.add(wait)
  }

  endWait(wait: AbortController): void {
    this.whole?.endWait(wait)
    this.#waits.delete(wait)
  }
}
