/**
 * Chooses the brokers for the replicas of new partitions.
 *
 * The first replicas go to all active brokers in turn, beginning with those that have the fewest in the cluster. The
 * second replicas are chosen so that, if a broker fails, many other brokers take over its partitions. All further
 * replicas go to the brokers with the fewest replicas. Brokers in other racks are preferred, then active brokers, then
 * those in the lane of the first replica. So a broker fetches from one broker of each other machine, and not from all
 * of them: the requests and syncs for a record do not grow with the brokers of a machine.
 * An even spread of the partitions of one call counts more than that of the cluster, so a new broker does not get a
 * whole large topic. It does lead all new topics with one partition until it has as many leaderships as the others.
 * Each further replica is found in one pass over the brokers, which only compares numbers.
 * The invariant: two replicas of a partition are never on one broker, nor on one machine.
 * Source: the aims of Kafka's StripedReplicaPlacer; KIP-36.
 */
import type { BrokerId } from "../../../core/base/ids.js"
import type { OrderedBroker } from "./broker-order.js"
import { type Inherited, noHeirs, ReplicaLoad } from "./replica-load.js"

/** "Old" counts are those of the cluster before the call, and "new" ones are those of the call. */
interface Candidate extends OrderedBroker {
  /** Position in the order of all brokers. */
  readonly turn: number
  readonly oldFirsts: number
  readonly oldReplicas: number
  newReplicas: number
}

/**
 * `factor` must not exceed the number of machines, and at least one broker must be active. `existing`: the replicas
 * that the cluster has already.
 */
export function placeReplicas(
  brokers: readonly OrderedBroker[],
  firstPartition: number,
  count: number,
  factor: number,
  randomInt: (below: number) => number,
  existing: ReplicaLoad = new ReplicaLoad(),
): BrokerId[][] {
  const candidates = brokers.map(
    ({ brokerId, rack, machine, lane, fenced }, turn): Candidate => ({
      brokerId,
      rack,
      machine,
      lane,
      fenced,
      turn,
      oldFirsts: existing.firsts(brokerId),
      oldReplicas: existing.replicas(brokerId),
      newReplicas: 0,
    }),
  )
  const live = candidates.filter(({ fenced }) => !fenced)
  const start = (randomInt(live.length) + firstPartition) % live.length
  const leaders = [...live.slice(start), ...live.slice(0, start)].sort((a, b) => a.oldFirsts - b.oldFirsts)
  const firsts = Array.from({ length: count }, (_, index) => leaders[index % leaders.length]!)
  for (const first of firsts) first.newReplicas++

  const added = new ReplicaLoad()
  return firsts.map((first) => {
    const chosen = [first]
    while (chosen.length < factor) {
      const next =
        chosen.length === 1
          ? best(candidates, chosen, added.heirsOf(first.brokerId), existing.heirsOf(first.brokerId))
          : best(candidates, chosen, noHeirs, noHeirs)
      next.newReplicas++
      chosen.push(next)
    }
    const replicas = chosen.map(({ brokerId }) => brokerId)
    added.count(replicas)
    return replicas
  })
}

/**
 * Each criterion decides between the candidates that are equal in all earlier ones, and the lowest value is the best.
 * Of equal candidates, the next in turn after the first replica is chosen.
 */
function best(
  candidates: readonly Candidate[],
  chosen: readonly Candidate[],
  newHeirs: Inherited,
  oldHeirs: Inherited,
): Candidate {
  const { lane } = chosen[0]!
  let found: Candidate | undefined
  let foundOnRack = 0
  let foundNewHeirs = 0
  let foundOldHeirs = 0
  for (let left = candidates.length - 1, turn = chosen[0]!.turn; left > 0; left--) {
    if (++turn === candidates.length) turn = 0
    const candidate = candidates[turn]!
    const onRack = replicasOnRack(candidate, chosen)
    if (onRack === undefined) continue
    if (found !== undefined) {
      const difference =
        onRack - foundOnRack ||
        Number(candidate.fenced) - Number(found.fenced) ||
        Number(found.lane === lane) - Number(candidate.lane === lane) ||
        newHeirs(candidate.brokerId) - foundNewHeirs ||
        candidate.newReplicas - found.newReplicas ||
        oldHeirs(candidate.brokerId) - foundOldHeirs ||
        candidate.oldReplicas - found.oldReplicas
      if (difference >= 0) continue
    }
    found = candidate
    foundOnRack = onRack
    foundNewHeirs = newHeirs(candidate.brokerId)
    foundOldHeirs = oldHeirs(candidate.brokerId)
  }
  return found!
}

/** Undefined: one of the replicas is on the machine of the candidate. */
function replicasOnRack(candidate: Candidate, chosen: readonly Candidate[]): number | undefined {
  let count = 0
  for (let index = 0; index < chosen.length; index++) {
    const { rack, machine } = chosen[index]!
    if (machine === candidate.machine) return undefined
    if (rack === candidate.rack) count++
  }
  return count
}
