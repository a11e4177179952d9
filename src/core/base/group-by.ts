/** Groups items by a key. The groups are in the order in which their keys first occur. */

export function groupBy<Item, Key>(items: Iterable<Item>, keyOf: (item: Item) => Key): Map<Key, Item[]> {
  const groups = new Map<Key, Item[]>()
  for (const item of items) {
    const key = keyOf(item)
    const group = groups.get(key)
    if (group === undefined) groups.set(key, [item])
    else group.push(item)
  }
  return groups
}

export const byTopic = <Item extends { readonly topic: string }>(items: Iterable<Item>): Map<string, Item[]> =>
  groupBy(items, ({ topic }) => topic)
