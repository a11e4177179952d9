/** Finds the item with the lowest load in logarithmic time. Loads may only grow. Items of equal load take turns. */

interface Entry<Item> {
  readonly item: Item
  /** When the entry was made. The item can have more by now. */
  readonly load: number
  readonly turn: number
}

const isBefore = <Item>(a: Entry<Item>, b: Entry<Item>): boolean =>
  a.load < b.load || (a.load === b.load && a.turn < b.turn)

export class LeastLoaded<Item> {
  readonly #heap: Entry<Item>[] = []
  #turns = 0

  constructor(
    items: Iterable<Item>,
    private readonly loadOf: (item: Item) => number,
  ) {
    for (const item of items) this.#add(item)
  }

  /** Returns undefined if `accepts` refuses all items. */
  find(accepts: (item: Item) => boolean = () => true): Item | undefined {
    const refused: Item[] = []
    let found: Item | undefined
    while (found === undefined && this.#heap.length > 0) {
      const { item, load } = this.#heap[0]!
      const isCurrent = load === this.loadOf(item)
      if (isCurrent && accepts(item)) found = item
      else {
        this.#removeFirst()
        if (isCurrent) refused.push(item)
        else this.#add(item)
      }
    }
    for (const item of refused) this.#add(item)
    return found
  }

  #add(item: Item): void {
    const heap = this.#heap
    const entry = { item, load: this.loadOf(item), turn: this.#turns++ }
    let at = heap.length
    for (; at > 0 && isBefore(entry, heap[(at - 1) >> 1]!); at = (at - 1) >> 1) heap[at] = heap[(at - 1) >> 1]!
    heap[at] = entry
  }

  #removeFirst(): void {
    const heap = this.#heap
    const last = heap.pop()!
    if (heap.length === 0) return
    let at = 0
    for (let child = 1; child < heap.length; child = 2 * at + 1) {
      if (child + 1 < heap.length && isBefore(heap[child + 1]!, heap[child]!)) child++
      if (!isBefore(heap[child]!, last)) break
      heap[at] = heap[child]!
      at = child
    }
    heap[at] = last
  }
}
