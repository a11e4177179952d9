/** Declares the sorted map in which every kind of store keeps its entries. */
import type { Binary } from "../binary.js"

export type Entry = readonly [key: Binary, value: Binary]

/** Keys are ordered by their bytes and have at least one byte. Values may be empty. Reads return all earlier writes. */
export interface ByteStore {
  get(key: Binary): Binary | undefined
  put(key: Binary, value: Binary): void
  delete(key: Binary): void
  /**
   * Returns the entries with `from` <= key < `to`. Undefined `to`: no upper end. The store may change during the
   * iteration: each step returns the entry that follows the previous key at that moment. An iteration need not be
   * finished.
   */
  range(from: Binary, to: Binary | undefined, isReversed?: boolean): Iterable<Entry>
}
