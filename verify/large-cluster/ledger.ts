/**
 * Stores which record was acknowledged or read at each offset, and finds those that a log no longer has (L1).
 *
 * The key of a record is its number.
 */
import type { Uuid } from "../../src/core/base/ids.js"
import type { RequestInputOf } from "../../src/core/protocol/message.js"
import type { fetch } from "../../src/core/protocol/messages/fetch.js"
import { batchesIn, recordsOf } from "../../src/core/protocol/record-batch.js"

/** Enough for all records of a partition. */
const fetchBytesMax = 1 << 20

export const partitionName = (topic: string, partition: number): string => `${topic}/${partition}`

export const fetchRequest = (
  topicId: Uuid,
  partition: number,
  fetchOffset: number,
  maxWaitMs: number,
): RequestInputOf<typeof fetch> => ({
  maxWaitMs,
  minBytes: 1,
  topics: [{ topic: "", topicId, partitions: [{ partition, fetchOffset, partitionMaxBytes: fetchBytesMax }] }],
  forgottenTopicsData: [],
})

/** The number of the record at each offset. */
export function numberedRecords(records: Buffer | null): Map<number, number> {
  const numbers = new Map<number, number>()
  if (records === null) return numbers
  for (const { start } of batchesIn(records))
    for (const { offset, key } of recordsOf(records, start)) numbers.set(offset, Number(String(key)))
  return numbers
}

export class Ledger {
  acknowledgedCount = 0
  readCount = 0
  /** For each partition, the numbers by offset. */
  readonly #numbers = new Map<string, number[]>()

  constructor(private readonly violated: (what: string) => void) {}

  acknowledged(name: string, offset: number, number: number): void {
    this.acknowledgedCount += 1
    this.#seen(name, offset, number)
  }

  read(name: string, offset: number, number: number): void {
    this.readCount += 1
    this.#seen(name, offset, number)
  }

  #seen(name: string, offset: number, number: number): void {
    let numbers = this.#numbers.get(name)
    if (numbers === undefined) this.#numbers.set(name, (numbers = []))
    numbers[offset] ??= number
    if (numbers[offset] !== number)
      this.violated(`${name} had record ${numbers[offset]} at offset ${offset}, and now has record ${number}`)
  }

  /** Returns a check for the records so far. It counts those that are not in `stored`. */
  lossOf(name: string): (stored: ReadonlyMap<number, number>) => number {
    const numbers = this.#numbers.get(name)?.slice() ?? []
    return (stored) => numbers.filter((number, offset) => stored.get(offset) !== number).length
  }
}
