/** Calculates with the places of readers in a topic. */

/** The next offset of each partition, by its index. A partition that is missing has the offset 0. */
export type Offsets = readonly number[]

/** The number of offsets that a reader at `from` must read until it has reached `to` in all partitions. */
export function distance(from: Offsets, to: Offsets): number {
  let sum = 0
  for (let partition = 0; partition < to.length; partition++)
    sum += Math.max(0, (to[partition] ?? 0) - (from[partition] ?? 0))
  return sum
}

/** Moves each offset forward to that of `to`, unless it is already further. */
export function advance(offsets: number[], to: Offsets): void {
  for (let partition = 0; partition < to.length; partition++)
    offsets[partition] = Math.max(offsets[partition] ?? 0, to[partition] ?? 0)
}
