/**
 * An index of a client history for its checkers: the operations of each partition, and the value at each offset.
 *
 * The value at an offset is known if a reader read it there, or a response said that it is committed there. An
 * acknowledgement of one replica (acks=1) is not sufficient. The first such operation sets the value; the checkers look
 * for later operations that contradict it. After a fault that may lose acknowledged records of a partition, its further
 * operations are left out.
 */
import { invariant } from "../../../src/core/base/assert.js"
import { type ClientHistory, operations } from "./client-history.js"

/**
 * Maximum distance between the lowest and the highest offset of a partition. A larger distance means that the history
 * is damaged.
 */
const offsetSpanMax = 2 ** 28

export const noValue = -1

/** The values of one partition by offset. */
export class VersionOrder {
  #base = -1
  #values = new Int32Array(0)
  /** The offset after the highest known one. */
  end = 0

  get base(): number {
    return Math.max(0, this.#base)
  }

  at(offset: number): number {
    const index = offset - this.#base
    return this.#base < 0 || index < 0 || index >= this.#values.length ? noValue : this.#values[index]! - 1
  }

  /** Returns false if the offset already has another value. */
  put(offset: number, value: number): boolean {
    const known = this.at(offset)
    if (known !== noValue) return known === value
    this.#reach(offset)
    this.#values[offset - this.#base] = value + 1
    this.end = Math.max(this.end, offset + 1)
    return true
  }

  #reach(offset: number): void {
    if (this.#base < 0) this.#base = offset
    if (offset < this.#base) {
      const wider = new Int32Array(this.#values.length + this.#base - offset)
      wider.set(this.#values, this.#base - offset)
      this.#values = wider
      this.#base = offset
    }
    const index = offset - this.#base
    invariant(index < offsetSpanMax, `the offsets of one partition span ${index}, more than ${offsetSpanMax}`)
    if (index < this.#values.length) return
    const wider = new Int32Array(Math.max(64, 2 * index))
    wider.set(this.#values)
    this.#values = wider
  }
}

export class IndexedHistory {
  readonly orders: readonly VersionOrder[]
  readonly #starts: Uint32Array
  readonly #sorted: Uint32Array

  constructor(readonly history: ClientHistory) {
    const { count, partition, kind } = history
    const partitionCount = history.partitions.length
    const checkedUntil = new Float64Array(partitionCount).fill(count)
    const starts = new Uint32Array(partitionCount + 1)
    for (let at = 0; at < count; at++) {
      const name = partition[at]!
      if (at > checkedUntil[name]!) continue
      if (kind[at] === operations.lossAllowed) checkedUntil[name] = at
      starts[name + 1]! += 1
    }
    for (let name = 0; name < partitionCount; name++) starts[name + 1]! += starts[name]!
    const next = starts.slice()
    const sorted = new Uint32Array(starts[partitionCount]!)
    for (let at = 0; at < count; at++) {
      const name = partition[at]!
      if (at <= checkedUntil[name]!) sorted[next[name]!++] = at
    }
    this.#starts = starts
    this.#sorted = sorted
    this.orders = history.partitions.map((_, name) => this.#order(name))
  }

  /** Returns the operations of one partition, in the order in which they were added. */
  operationsOf(partition: number): Uint32Array {
    return this.#sorted.subarray(this.#starts[partition]!, this.#starts[partition + 1]!)
  }

  /** Returns whether an operation proves that its value is committed at its offset. */
  isEvidence(at: number): boolean {
    const kind = this.history.kind[at]
    return kind === operations.read || kind === operations.committed
  }

  /** Returns whether a producer sent the value to this partition. */
  isKnown(value: number, partition: number): boolean {
    return value >= 0 && value < this.history.valueCount && this.history.partitionOf(value) === partition
  }

  #order(partition: number): VersionOrder {
    const { offset, value } = this.history
    const order = new VersionOrder()
    for (const at of this.operationsOf(partition))
      if (this.isEvidence(at) && this.isKnown(value[at]!, partition)) order.put(offset[at]!, value[at]!)
    return order
  }
}

/** One rule that a history must follow. */
export interface HistoryRule {
  readonly name: string
  /** Ids of the invariants that the rule checks. */
  readonly ids: string
  check(history: IndexedHistory, report: (what: string) => void): void
}
