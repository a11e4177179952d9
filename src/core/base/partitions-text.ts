/** Writes lists of partitions in a short form. */

/** "orders 0-2,5, payments 1". */
export function partitionsText(partitions: readonly { readonly topic: string; readonly partition: number }[]): string {
  const topics = new Map<string, number[]>()
  for (const { topic, partition } of partitions)
    if (topics.get(topic)?.push(partition) === undefined) topics.set(topic, [partition])
  if (topics.size === 0) return "none"
  return [...topics].map(([topic, indexes]) => `${topic} ${rangesText(indexes)}`).join(", ")
}

/** 0, 1, 2, 5 as `0-2,5`. */
export function rangesText(numbers: readonly number[]): string {
  const sorted = [...numbers].sort((a, b) => a - b)
  const parts: string[] = []
  for (let at = 0; at < sorted.length; at++) {
    const first = sorted[at]!
    while (sorted[at + 1] === sorted[at]! + 1) at++
    parts.push(sorted[at] === first ? String(first) : `${first}-${sorted[at]}`)
  }
  return parts.join(",")
}
