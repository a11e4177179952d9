/**
 * Evens a count among brokers by chains of hand-overs.
 *
 * A broker with too many may have nothing that the broker with too few can take. Then a third one takes one and gives
 * another, so that its own count stays. A breadth-first search finds the shortest chain.
 */
import type { Broker, Partition } from "./layout.js"

export interface HandOvers {
  countOf(broker: Broker): number
  /** What the broker can give, and to whom. */
  offersOf(from: Broker): Iterable<[Partition, Broker]>
  handOver(partition: Partition, from: Broker, to: Broker): void
}

interface Step {
  readonly partition: Partition
  readonly from: Broker
}

/** Ends when no chain leads to a broker whose count is lower by two. Returns whether it has changed anything. */
export function evenByChains(brokers: readonly Broker[], rules: HandOvers): boolean {
  let hasChanged = false
  while (applyChain(brokers, rules)) hasChanged = true
  return hasChanged
}

function applyChain(brokers: readonly Broker[], rules: HandOvers): boolean {
  const fullestFirst = brokers.toSorted((a, b) => rules.countOf(b) - rules.countOf(a))
  // A broker that a fuller one has reached in vain does not help an emptier one.
  const reached = new Map<Broker, Step | undefined>()
  for (const source of fullestFirst) {
    const countMax = rules.countOf(source) - 2
    if (countMax < rules.countOf(fullestFirst.at(-1)!)) return false
    if (reached.has(source)) continue
    reached.set(source, undefined)
    const queue = [source]
    for (const from of queue) {
      const firstNew = queue.length
      for (const [partition, to] of rules.offersOf(from)) {
        if (reached.has(to) || isOnChain(reached, from, partition)) continue
        reached.set(to, { partition, from })
        queue.push(to)
      }
      let end = queue.slice(firstNew).sort((a, b) => rules.countOf(a) - rules.countOf(b))[0]
      if (end === undefined || rules.countOf(end) > countMax) continue
      for (let step = reached.get(end); step !== undefined; step = reached.get(end)) {
        rules.handOver(step.partition, step.from, end)
        end = step.from
      }
      return true
    }
  }
  return false
}

/** A chain changes a partition only once, because its offers are valid only for its present replicas. */
function isOnChain(reached: ReadonlyMap<Broker, Step | undefined>, end: Broker, partition: Partition): boolean {
  for (let step = reached.get(end); step !== undefined; step = reached.get(step.from))
    if (step.partition === partition) return true
  return false
}
