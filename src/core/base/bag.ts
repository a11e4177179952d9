/**
 * An unordered collection whose elements are added and removed very often. `add` returns an entry, and `remove` needs
 * this entry.
 *
 * A Set is not suitable. When a Set shrinks, it creates a new hash table, and its old table refers to the new one. So
 * one old table that survives keeps all later tables in memory until the next full garbage collection. With one element
 * per request, these tables were the largest part of the garbage.
 */
export interface BagEntry<T> {
  readonly value: T
  /** Position in the bag. -1: removed. Only the bag changes it. */
  slot: number
}

export class Bag<T> {
  readonly #entries: BagEntry<T>[] = []

  get size(): number {
    return this.#entries.length
  }

  add(value: T): BagEntry<T> {
    const entry = { value, slot: this.#entries.length }
    this.#entries.push(entry)
    return entry
  }

  /** Does nothing if the entry is already removed. */
  remove(entry: BagEntry<T>): void {
    const { slot } = entry
    if (slot < 0) return
    entry.slot = -1
    const last = this.#entries.pop()!
    if (last === entry) return
    last.slot = slot
    this.#entries[slot] = last
  }

  /** Calls `visit` for every current member. A visit may remove its own member and add new ones. */
  each<A = undefined>(visit: (value: T, argument: A) => void, argument?: A): void {
    for (let slot = this.#entries.length - 1; slot >= 0; slot--) visit(this.#entries[slot]!.value, argument as A)
  }

  clear(): void {
    for (const entry of this.#entries.splice(0)) entry.slot = -1
  }
}
