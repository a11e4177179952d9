/** Decides whether each member of one side of a bipartite graph can have its own partner on the other side. */

/**
 * `candidates` has the possible partners of each member, as numbers below `partnerCount`. `spend` gets the number
 * of visited edges.
 */
export function hasFullMatching(
  candidates: readonly (readonly number[])[],
  partnerCount: number,
  spend: (edges: number) => void,
): boolean {
  const memberOf = new Int32Array(partnerCount).fill(-1)
  const partnerOf = new Int32Array(candidates.length).fill(-1)
  return candidates.every((_, start) => {
    // A breadth-first search for a free partner, through the members that could take another one.
    const reachedFrom = new Map<number, number>()
    const queue = [start]
    for (const member of queue) {
      spend(candidates[member]!.length)
      for (const partner of candidates[member]!) {
        if (reachedFrom.has(partner)) continue
        reachedFrom.set(partner, member)
        if (memberOf[partner] !== -1) {
          queue.push(memberOf[partner]!)
          continue
        }
        for (let free = partner; free !== -1;) {
          const taker = reachedFrom.get(free)!
          const released = partnerOf[taker]!
          memberOf[free] = taker
          partnerOf[taker] = free
          free = released
        }
        return true
      }
    }
    return false
  })
}
