/** A circular list of items that take turns. Any item can be removed in constant time. */

/** Both are undefined while the item is in no ring. */
export interface Linked<Item> {
  previous: Item | undefined
  next: Item | undefined
}

export class Ring<Item extends Linked<Item>> {
  first: Item | undefined
  size = 0

  /** Adds the item as the last one. */
  push(item: Item): void {
    const first = (this.first ??= item)
    const last = first.previous ?? item
    last.next = first.previous = item
    item.previous = last
    item.next = first
    this.size++
  }

  /** From the first item on. The ring must not change meanwhile. */
  *items(): Generator<Item, undefined> {
    for (let item = this.first, left = this.size; left > 0; item = item!.next, left--) yield item!
  }

  remove(item: Item): void {
    item.previous!.next = item.next
    item.next!.previous = item.previous
    if (this.first === item) this.first = item.next === item ? undefined : item.next
    item.previous = item.next = undefined
    this.size--
  }
}
