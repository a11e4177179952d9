/**
 * Evens the replicas of a layout: first their numbers in each topic, then the loads of the brokers.
 *
 * No step undoes an earlier one, so repeating them comes to an end. Each returns whether it has changed anything.
 */
import { evenByChains } from "./chains.js"
import {
  type Broker,
  best,
  conflicts,
  countOn,
  mayMove,
  needsCopy,
  type Partition,
  replace,
  replicasOn,
  type Topic,
} from "./layout.js"

/** Loads are evened only if one differs from the mean by more than this part, because sizes change all the time. */
const loadToleranceStart = 0.1
/** The evening then goes on until all are within this part. */
const loadToleranceEnd = 0.05

/** Moves replicas that share a rack or a machine with another one of their partition, if there is a better place. */
export function separateReplicas(brokers: readonly Broker[], topic: Topic): boolean {
  let hasChanged = false
  for (const partition of topic)
    for (const from of partition.replicas.toSorted((a, b) => countOn(b, topic) - countOn(a, topic))) {
      const now = conflicts(partition, from, from)
      if (now === 0) continue
      const better = brokers.filter((to) => conflicts(partition, to, from) < now && mayMove(partition, from, to))
      const to = best(better, (each) => [conflicts(partition, each, from), countOn(each, topic), each.load])
      if (to === undefined) continue
      replace(partition, from, to)
      hasChanged = true
    }
  return hasChanged
}

/** Evens a topic as far as that adds no copy to the plan. */
export const evenTopicWithoutCopies = (brokers: readonly Broker[], topic: Topic): boolean =>
  evenByChains(brokers, {
    countOf: (broker) => countOn(broker, topic),
    *offersOf(from) {
      for (const partition of replicasOn(from, topic))
        for (const to of partition.before.includes(from) ? partition.before : brokers)
          if (mayMove(partition, from, to)) yield [partition, to]
    },
    handOver: replace,
  })

/** Evens the numbers of a topic's replicas. Among equal brokers, the loads decide. */
export function evenTopic(brokers: readonly Broker[], topic: Topic): boolean {
  const order = (a: Broker, b: Broker) => countOn(a, topic) - countOn(b, topic) || a.load - b.load
  const differs = (from: Broker, to: Broker) => countOn(from, topic) - countOn(to, topic) >= 2
  return repeatForPairs(brokers, order, differs, (from, to) => {
    // This weight would make the loads equal when the numbers are equal.
    const idealWeight = (from.load - to.load) / (countOn(from, topic) - countOn(to, topic))
    const partition = best(movable(topic, from, to), (each) => [
      Number(needsCopy(each, from, to)),
      Math.abs(each.weight - idealWeight),
    ])
    if (partition !== undefined) replace(partition, from, to)
    return partition !== undefined
  })
}

/** Evens the loads of the brokers, and keeps the numbers of each topic even. */
export function evenLoads(brokers: readonly Broker[], tolerance = loadToleranceStart, noiseBytes = 0): boolean {
  const open = brokers.filter(({ isOpen }) => isOpen)
  const mean = open.reduce((sum, { load }) => sum + load, 0) / open.length
  const isOutside = ({ load }: Broker, part: number) => Math.abs(load - mean) > mean * part
  if (!open.some((broker) => isOutside(broker, tolerance))) return false
  const differs = (from: Broker, to: Broker) =>
    from.load - to.load > mean * loadToleranceEnd &&
    (isOutside(from, loadToleranceEnd) || isOutside(to, loadToleranceEnd))
  return repeatForPairs(
    open,
    (a, b) => a.load - b.load,
    differs,
    (from, to) => shiftLoad(from, to, noiseBytes),
  )
}

/** Moves one replica, or exchanges two of one topic, so that the loads come closest to each other. */
function shiftLoad(from: Broker, to: Broker, noiseBytes: number): boolean {
  const gap = from.load - to.load
  const evensCounts = replicaCount(from) - replicaCount(to) >= 2
  const gapNoiseBytes = noiseBytes === 0 ? 0 : Math.max(noiseBytes, combinedNoise([from, to], noiseBytes / 2))
  let found: { going: Partition; coming: Partition | undefined } | undefined
  let foundGain = 0
  for (const topic of from.replicas.keys()) {
    const isExchange = countOn(from, topic) <= countOn(to, topic)
    const coming = isExchange ? best(movable(topic, to, from), ({ weight }) => [weight]) : undefined
    if (isExchange && coming === undefined) continue
    for (const going of movable(topic, from, to)) {
      const shifted = going.weight - (coming?.weight ?? 0)
      // An exchange of nearly equal replicas copies much and changes little.
      if (shifted < going.weight / 2) continue
      // The numbers of replicas do not change with the traffic, so a new broker also gets small topics.
      if ((shifted < noiseBytes || gap - shifted < gapNoiseBytes) && (isExchange || !evensCounts)) continue
      const gain = (gap - Math.abs(gap - 2 * shifted)) / (isExchange ? 2 : 1)
      if (gain <= foundGain) continue
      found = { going, coming }
      foundGain = gain
    }
  }
  if (found === undefined) return false
  replace(found.going, from, to)
  if (found.coming !== undefined) replace(found.coming, to, from)
  return true
}

/** Estimates how far the loads of these brokers vary, if each replica varies independently by up to `eachBytes`. */
function combinedNoise(brokers: readonly Broker[], eachBytes: number): number {
  let squares = 0
  for (const { replicas } of brokers)
    for (const partitions of replicas.values())
      for (const { bytes } of partitions) squares += Math.min(bytes, eachBytes) ** 2
  return Math.sqrt(squares)
}

function replicaCount({ replicas }: Broker): number {
  let count = 0
  for (const { size } of replicas.values()) count += size
  return count
}

const movable = (topic: Topic, from: Broker, to: Broker): Partition[] =>
  [...replicasOn(from, topic)].filter((partition) => mayMove(partition, from, to))

/**
 * Calls `move` for the emptiest and the fullest broker that differ, until it fails for all such pairs. A pair that has
 * failed is not tried again, which bounds the time; the caller repeats its steps anyway.
 */
function repeatForPairs(
  brokers: readonly Broker[],
  order: (a: Broker, b: Broker) => number,
  differs: (from: Broker, to: Broker) => boolean,
  move: (from: Broker, to: Broker) => boolean,
): boolean {
  const failed = new Map<Broker, Set<Broker>>()
  const moveOne = (): boolean => {
    const emptiestFirst = brokers.toSorted(order)
    const fullestFirst = emptiestFirst.toReversed()
    for (const to of emptiestFirst)
      for (const from of fullestFirst) {
        if (!differs(from, to)) break
        if (failed.get(to)?.has(from)) continue
        if (move(from, to)) return true
        failed.set(to, (failed.get(to) ?? new Set()).add(from))
      }
    return false
  }
  let hasChanged = false
  while (moveOne()) hasChanged = true
  return hasChanged
}
