/** Knows which records one log must have and may have, and compares a log with this. */
import { batchesIn, recordsOf } from "../../../src/core/protocol/record-batch.js"
import { inMemory } from "../../../src/broker/replication/replica-copy.js"
import type { Log } from "../../../src/broker/storage/log/log.js"
import { ViolationError } from "../../history.js"

export interface ModelRecord {
  readonly key: string
  /** The beginning of its value, which no other record has. */
  readonly id: number
}

export class LogModel {
  /** By offset. */
  records: ModelRecord[] = []
  /** Records below it were acknowledged. */
  flushedOffset = 0
  /** Records below it may be deleted. */
  deletableBelow = 0
  /** Segments below it were removed. */
  removedBelow = 0
  /** "unknown": its creation or deletion has not ended. */
  presence: "present" | "absent" | "unknown" = "absent"

  constructor(
    readonly topic: string,
    readonly isCompacted: boolean,
  ) {}

  #expect(isTrue: boolean, problem: string): void {
    if (!isTrue) throw new ViolationError(`${this.topic}: ${problem}`)
  }

  deleted(): void {
    this.presence = "absent"
    this.records = []
    this.flushedOffset = this.deletableBelow = this.removedBelow = 0
  }

  /** Checks the log after a start, and continues with what it has. */
  async recovered(log: Log | undefined): Promise<void> {
    if (log === undefined) {
      this.#expect(this.presence !== "present", "the log is missing")
      return this.deleted()
    }
    this.#expect(this.presence !== "absent", "a deleted log has returned")
    this.#expect(log.baseOffsets[0]! >= this.removedBelow, `the removed segment ${log.baseOffsets[0]} has returned`)
    await this.check(log, this.flushedOffset)
    this.presence = "present"
    this.records.length = this.flushedOffset = log.logEndOffset
  }

  /** The log has the records of the model, at least up to `endOffsetMin`. It does not change meanwhile. */
  async check(log: Log, endOffsetMin: number): Promise<void> {
    const { logStartOffset, logEndOffset, offlineReason } = log
    this.#expect(offlineReason === undefined, `the log is offline: ${offlineReason}`)
    this.#expect(logEndOffset >= endOffsetMin, `ends at ${logEndOffset}, but ${endOffsetMin} was acknowledged`)
    const found = new Set<number>()
    for (let next = logStartOffset; next < logEndOffset;) {
      const read = await log.read(next, { maxBytes: 1 << 20 })
      if (log.offlineReason !== undefined) return
      if (!read.ok || read.bytes === 0)
        return this.#expect(false, `offset ${next} cannot be read: ${read.ok ? "no bytes" : read.message}`)
      const bytes = await inMemory(read.payloads, read.bytes)
      read.release()
      for (const { start } of batchesIn(bytes))
        for (const { offset, value } of recordsOf(bytes, start)) {
          this.#expect(this.records[offset]?.id === value!.readUInt32BE(), `a removed record has returned at ${offset}`)
          found.add(offset)
        }
      next = read.nextOffset
    }
    const newest = new Map(this.records.slice(0, logEndOffset).map(({ key }, offset) => [key, offset]))
    for (let offset = Math.min(logStartOffset, this.deletableBelow); offset < logEndOffset; offset++) {
      const isReplaced = this.isCompacted && newest.get(this.records[offset]!.key) !== offset
      this.#expect(found.has(offset) || isReplaced, `offset ${offset} is missing`)
    }
  }
}
