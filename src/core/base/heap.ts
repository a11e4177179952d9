/** Finds the item with the lowest rank. Any item can be removed in logarithmic time. */

export interface Ranked {
  /** It must not change while the item is in a heap. */
  readonly rank: number
  /** -1: it is in no heap. */
  heapIndex: number
}

export class Heap<Item extends Ranked> {
  readonly #items: Item[] = []

  get first(): Item | undefined {
    return this.#items[0]
  }

  add(item: Item): void {
    this.#place(item, this.#items.push(item) - 1)
  }

  remove(item: Item): void {
    const last = this.#items.pop()!
    if (last !== item) this.#place(last, item.heapIndex)
    item.heapIndex = -1
  }

  /** The items from the lowest rank on. The heap must not change meanwhile. */
  *ascending(): Generator<Item, undefined> {
    const frontier = new Heap<Ranked & { readonly at: number }>()
    const reach = (at: number): void => {
      if (at < this.#items.length) frontier.add({ at, rank: this.#items[at]!.rank, heapIndex: -1 })
    }
    reach(0)
    for (let next = frontier.first; next !== undefined; next = frontier.first) {
      yield this.#items[next.at]!
      frontier.remove(next)
      reach(2 * next.at + 1)
      reach(2 * next.at + 2)
    }
  }

  /** Moves the free place `at` up or down until the item fits into it. */
  #place(item: Item, at: number): void {
    const items = this.#items
    for (;;) {
      const parent = (at - 1) >> 1
      let next = 2 * at + 1
      if (next + 1 < items.length && items[next + 1]!.rank < items[next]!.rank) next++
      if (at > 0 && item.rank < items[parent]!.rank) next = parent
      else if (next >= items.length || items[next]!.rank >= item.rank) break
      items[at] = items[next]!
      items[at]!.heapIndex = at
      at = next
    }
    items[at] = item
    item.heapIndex = at
  }
}
