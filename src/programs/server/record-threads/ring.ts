/**
 * Lays out the shared memory in which a broker passes batches to one thread and gets the results.
 *
 * Slots are used in turn. A slot belongs to the thread from the increase of `submitted` until that of `finished`.
 */
import type { RecordRules } from "../../../core/env/env.js"

export const slotCount = 32
/** The largest batch that a thread checks. */
export const slotBytes = 128 * 1024
/** Indexes in `counts`. They wrap around as 32-bit integers. */
export const [submitted, finished] = [0, 1]

const countsBytes = 8
const [lengthAt, needsKeysAt, timestampMinAt, timestampMaxAt, resultAt, numbersPerSlot] = [0, 1, 2, 3, 4, 5]
const batchesAt = countsBytes + slotCount * numbersPerSlot * Float64Array.BYTES_PER_ELEMENT

const slotOf = (count: number): number => count & (slotCount - 1)

export class Ring {
  readonly counts: Int32Array<SharedArrayBuffer>
  readonly #numbers: Float64Array
  readonly #batches: Buffer

  constructor(readonly memory: SharedArrayBuffer = new SharedArrayBuffer(batchesAt + slotCount * slotBytes)) {
    this.counts = new Int32Array(memory, 0, 2)
    this.#numbers = new Float64Array(memory, countsBytes, slotCount * numbersPerSlot)
    this.#batches = Buffer.from(memory, batchesAt)
  }

  put(count: number, batch: Buffer, { needsKeys, timestampMin, timestampMax }: RecordRules): void {
    const from = slotOf(count) * slotBytes
    // `set` and `copy` write shared memory byte by byte if the alignments differ.
    this.#batches.fill(batch, from, from + batch.length)
    this.#numbers.set([batch.length, Number(needsKeys), timestampMin, timestampMax], slotOf(count) * numbersPerSlot)
  }

  /** Runs `check` for the batch of a slot, and stores its result. */
  work(count: number, check: (batch: Buffer, rules: RecordRules) => number | undefined): void {
    const numbers = this.#numbers.subarray(slotOf(count) * numbersPerSlot)
    const from = slotOf(count) * slotBytes
    const rules = {
      needsKeys: numbers[needsKeysAt] === 1,
      timestampMin: numbers[timestampMinAt]!,
      timestampMax: numbers[timestampMaxAt]!,
    }
    numbers[resultAt] = check(this.#batches.subarray(from, from + numbers[lengthAt]!), rules) ?? Number.NaN
  }

  result(count: number): number | undefined {
    const result = this.#numbers[slotOf(count) * numbersPerSlot + resultAt]!
    return Number.isNaN(result) ? undefined : result
  }
}
