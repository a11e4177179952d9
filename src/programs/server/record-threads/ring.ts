/**
 * Lays out the shared memory in which a broker passes batches to one thread and gets the results.
 *
 * Slots are used in turn, and so is the memory for their batches. A slot belongs to the thread from the increase of
 * `submitted` until that of `finished`.
 */
import type { RecordRules, ThreadFindings } from "../../../core/env/env.js"

export const slotCount = 32
/** For all batches of a thread, and so for the largest one. Memory that is never written costs nothing. */
export const ringBytes = 16 << 20
/** Indexes in `counts`. They wrap around as 32-bit integers. */
export const [submitted, finished] = [0, 1]

/** A batch begins beyond it only if it must. So small batches stay in the processor's cache. */
const usualBytes = 1 << 20
const countsBytes = 8
const [fromAt, endAt, needsKeysAt, timestampMinAt, timestampMaxAt, resultAt, busyMsAt, numbersPerSlot] = [
  0, 1, 2, 3, 4, 5, 6, 7,
]
const batchesAt = countsBytes + slotCount * numbersPerSlot * Float64Array.BYTES_PER_ELEMENT

const numbersAt = (count: number): number => (count & (slotCount - 1)) * numbersPerSlot

export class Ring {
  readonly counts: Int32Array<SharedArrayBuffer>
  readonly #numbers: Float64Array
  readonly #batches: Buffer

  constructor(readonly memory: SharedArrayBuffer = new SharedArrayBuffer(batchesAt + ringBytes)) {
    this.counts = new Int32Array(memory, 0, 2)
    this.#numbers = new Float64Array(memory, countsBytes, slotCount * numbersPerSlot)
    this.#batches = Buffer.from(memory, batchesAt)
  }

  /** Where the next batch fits. Undefined: nowhere, until the thread has finished others. */
  placeFor(bytes: number): number | undefined {
    const [next, oldest] = [this.counts[submitted]!, Atomics.load(this.counts, finished)]
    if (next === oldest) return bytes <= ringBytes ? 0 : undefined
    const [usedFrom, usedEnd] = [
      this.#numbers[numbersAt(oldest) + fromAt]!,
      this.#numbers[numbersAt(next - 1) + endAt]!,
    ]
    if (usedEnd <= usedFrom) return usedEnd + bytes <= usedFrom ? usedEnd : undefined
    if (usedEnd >= usualBytes && bytes <= usedFrom) return 0
    return usedEnd + bytes <= ringBytes ? usedEnd : undefined
  }

  /** Gives the thread a batch that fits. */
  submit(batch: Buffer, { needsKeys, timestampMin, timestampMax }: RecordRules): void {
    const { counts } = this
    const from = this.placeFor(batch.length)!
    // `set` and `copy` write shared memory byte by byte if the alignments differ.
    this.#batches.fill(batch, from, from + batch.length)
    const numbers = [from, from + batch.length, Number(needsKeys), timestampMin, timestampMax]
    this.#numbers.set(numbers, numbersAt(counts[submitted]!))
    Atomics.add(counts, submitted, 1)
    Atomics.notify(counts, submitted)
  }

  /** Runs `check` for the batch of a slot, and stores its result. */
  work(count: number, check: (batch: Buffer, rules: RecordRules) => number | undefined): void {
    const beganMs = performance.now()
    const numbers = this.#numbers.subarray(numbersAt(count))
    const rules = {
      needsKeys: numbers[needsKeysAt] === 1,
      timestampMin: numbers[timestampMinAt]!,
      timestampMax: numbers[timestampMaxAt]!,
    }
    numbers[resultAt] = check(this.#batches.subarray(numbers[fromAt], numbers[endAt]), rules) ?? Number.NaN
    numbers[busyMsAt] = performance.now() - beganMs
  }

  findings(count: number): ThreadFindings {
    const result = this.#numbers[numbersAt(count) + resultAt]!
    return {
      maxTimestamp: Number.isNaN(result) ? undefined : result,
      busyMs: this.#numbers[numbersAt(count) + busyMsAt]!,
    }
  }
}
