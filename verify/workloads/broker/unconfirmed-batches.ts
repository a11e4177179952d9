/**
 * Counts the bytes of a partition that retention may have seen in the log, and that a crash then removed.
 *
 * As in Kafka, retention counts batches that are not committed yet, so after a crash a log may be smaller than its size
 * limit. Each byte that is counted here hides a byte that retention deletes too early. So a batch counts once, and only
 * if no client has found it in the log and retention may have deleted nothing since the crash.
 */
interface Crash {
  /** The batches that were sent to the process, with their sizes by their first value. */
  readonly batches: Map<string, number>
  /** The lowest log start offset that a later process has reported. */
  laterStartOffset: number
}

export class UnconfirmedBatches {
  #running = new Map<string, number>()
  readonly #crashes: Crash[] = []

  sent(firstValue: string, bytes: number): void {
    this.#running.set(firstValue, bytes)
  }

  /** The record was acknowledged or read. */
  confirmed(value: string): void {
    this.#running.delete(value)
    for (const { batches } of this.#crashes) batches.delete(value)
  }

  /** The running process has acknowledged a batch, and reported this log start offset with it. */
  startsAt(offset: number): void {
    for (const crash of this.#crashes) crash.laterStartOffset = Math.min(crash.laterStartOffset, offset)
  }

  crashed(): void {
    this.#crashes.push({ batches: this.#running, laterStartOffset: Number.POSITIVE_INFINITY })
    this.#running = new Map()
  }

  /** The most that the log can have lost since retention moved its start to this offset. */
  lostBytesMax(logStartOffset: number): number {
    const since = this.#crashes.filter(({ laterStartOffset }) => laterStartOffset >= logStartOffset)
    const sizes = new Map(since.flatMap(({ batches }) => [...batches]))
    return [...sizes.values()].reduce((total, bytes) => total + bytes, 0)
  }
}
