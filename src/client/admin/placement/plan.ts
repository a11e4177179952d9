/**
 * Plans the moves of replicas that balance a cluster, drain a broker, replace lost ones, or change topics.
 *
 * It is a pure function; the caller starts the moves. A plan first does what its goal demands, and keeps every replica
 * that may stay. Then it relieves full disks, spreads replicas over racks, evens each topic, the loads of the brokers,
 * and the leaders. It repeats these steps until nothing changes, so a second plan for the same goal is empty.
 */
import type { BrokerId } from "../../../core/base/ids.js"
import type { ClusterState } from "../cluster-state.js"
import type { Reassignment } from "../replicas.js"
import { evenLeaders } from "./even-leaders.js"
import { evenLoads, evenTopic, evenTopicWithoutCopies, separateReplicas } from "./even-replicas.js"
import {
  type Broker,
  best,
  conflicts,
  countOn,
  hasRoom,
  isSmall,
  Layout,
  type Partition,
  replace,
  sameMachine,
} from "./layout.js"
import { nameOf } from "./read-state.js"
import { relieveDisks } from "./relieve-disks.js"
import type { Usage } from "./usage.js"
import { fitMoves } from "./room.js"

export type Goal =
  /**
   * Bytes are evened only if the load of a broker differs from the mean by more than the part `tolerance`. A step that
   * gains less than `noiseBytes` is made only if it evens the numbers of replicas too.
   */
  | { readonly kind: "balance"; readonly tolerance?: number; readonly noiseBytes?: number }
  /** Moves the replicas of this broker and of the `further` ones, and no others. */
  | { readonly kind: "drain"; readonly broker: BrokerId; readonly further?: readonly BrokerId[] }
  /** Replaces the replicas of these brokers wherever that is possible, and moves no others. */
  | { readonly kind: "repair"; readonly lost: readonly BrokerId[] }
  /**
   * Gives each partition that has fewer replicas `factor` of them, and moves no others. With `only`, these partitions
   * get as many as are possible, up to their number in it.
   */
  | { readonly kind: "raise"; readonly factor: number; readonly only?: ReadonlyMap<string, number> }
  /** Without `to`, the topic can use all brokers. Without `factor`, each partition keeps its number of replicas. */
  | {
      readonly kind: "topic"
      readonly topic: string
      readonly to?: readonly BrokerId[] | undefined
      readonly factor?: number | undefined
    }

export type Plan = { readonly moves: readonly Move[] } | { readonly impossible: string }

export interface Move extends Reassignment {
  readonly replicas: readonly BrokerId[]
  readonly before: readonly BrokerId[]
}

/** Far above what a plan needs. A broker runs the planner too, so it must end in any case. */
const roundsMax = 100

/** Moves in progress count as done, and are not part of the plan. */
export function planMoves(state: ClusterState, usage: Usage, goal: Goal): Plan {
  const leaving =
    goal.kind === "drain" ? [goal.broker, ...(goal.further ?? [])] : goal.kind === "repair" ? goal.lost : []
  const mayHold = (id: BrokerId) => (goal.kind === "topic" ? (goal.to?.includes(id) ?? true) : !leaving.includes(id))
  const movesOthers = goal.kind === "balance" || goal.kind === "topic"
  const layout = new Layout(state, usage, mayHold)
  const refusal = refusalOf(layout, goal)
  if (refusal !== undefined) return { impossible: refusal }
  const brokers = layout.brokers.filter(({ id, isRunning }) => isRunning && mayHold(id))
  const topics = goal.kind === "topic" ? [layout.topics.get(goal.topic)!] : [...layout.topics.values()]
  const partitions = topics.flat()

  for (const partition of partitions) {
    const count = (goal.kind === "topic" ? goal.factor : undefined) ?? partition.replicas.length
    if (goal.kind === "repair") replaceLost(partition, brokers, mayHold)
    else if (goal.kind === "raise") {
      const wanted = Math.min(
        goal.factor,
        goal.only === undefined ? Infinity : (goal.only.get(nameOf(partition.state)) ?? 0),
      )
      if (count < wanted && !fit(partition, wanted, brokers, mayHold) && goal.only === undefined)
        return { impossible: shortageOf(partition, goal.factor, brokers, goal) }
    } else if (!fit(partition, count, brokers, mayHold))
      return { impossible: shortageOf(partition, count, brokers, goal) }
  }
  for (let round = 0, hasChanged = true; hasChanged && round < roundsMax; round++) {
    hasChanged = goal.kind === "balance" && relieveDisks(brokers)
    for (const topic of topics) {
      if (movesOthers) hasChanged = separateReplicas(brokers, topic) || hasChanged
      if (topic.length === 1) continue
      hasChanged = evenTopicWithoutCopies(brokers, topic) || hasChanged
      if (movesOthers) hasChanged = evenTopic(brokers, topic) || hasChanged
    }
    if (goal.kind === "balance" && !hasChanged) hasChanged = evenLoads(brokers, goal.tolerance, goal.noiseBytes)
  }
  const replaced = new Set(partitions.filter(isChanged))
  evenLeaders(brokers, topics, (partition) => movesOthers || replaced.has(partition))
  const { fitting, refusal: noRoom } = fitMoves(state, usage, partitions.filter(isChanged).map(moveOf))
  // A part of a balance or of a repair is useful too.
  const needsAll = goal.kind === "drain" || goal.kind === "topic" || (goal.kind === "raise" && goal.only === undefined)
  return needsAll && noRoom !== undefined ? { impossible: noRoom } : { moves: fitting }
}

function refusalOf({ brokers, topics }: Layout, goal: Goal): string | undefined {
  if (goal.kind !== "drain" && goal.kind !== "topic") return undefined
  if (goal.kind === "topic" && !topics.has(goal.topic)) return `there is no topic ${goal.topic}`
  const named = goal.kind === "drain" ? [goal.broker] : (goal.to ?? [])
  const unknown = named.filter((id) => !brokers.some((broker) => broker.id === id))
  if (unknown.length > 0) return `there is no broker ${unknown.join(", ")}; there are ${idsOf(brokers).join(", ")}`
  const fenced = brokers.filter(({ id, isRunning }) => !isRunning && goal.kind === "topic" && named.includes(id))
  return fenced.length > 0 ? `broker ${idsOf(fenced).join(", ")} is fenced and cannot receive a replica` : undefined
}

/** Gives the partition `count` replicas on brokers that may hold them. Returns false if there are too few of these. */
function fit(
  partition: Partition,
  count: number,
  brokers: readonly Broker[],
  mayHold: (id: BrokerId) => boolean,
): boolean {
  const { topic, replicas, state } = partition
  while (replicas.length > count) {
    const surplus = best(replicas, (each) => [
      Number(mayHold(each.id)),
      Number(state.complete.includes(each.id)),
      Number(state.isr.includes(each.id)),
      -conflicts(partition, each, each),
      -countOn(each, topic),
      -each.load,
    ])
    replace(partition, surplus, undefined)
  }
  const leaving = replicas.filter(({ id }) => !mayHold(id))
  // Replicas that leave must not keep a new one from their racks.
  const positions = leaving.map((each) => replicas.indexOf(each))
  for (const each of leaving) replace(partition, each, undefined)
  while (replicas.length < count) {
    const possible = brokers.filter((each) => each.isOpen && conflicts(partition, each, undefined) < sameMachine)
    const to = best(possible, (each) => [
      // For a small replica, another rack matters more than room.
      Number(!hasRoom(each, partition, leaving) && !isSmall(partition, each.disk)),
      conflicts(partition, each, undefined),
      Number(!hasRoom(each, partition, leaving)),
      countOn(each, topic),
      each.load,
    ])
    if (to === undefined) return false
    replace(partition, undefined, to)
    if (positions.length > 0) replicas.splice(positions.shift()!, 0, replicas.pop()!)
  }
  return true
}

/** A lost replica stays if no broker can take it, or if the partition has no leader to copy from. */
function replaceLost(partition: Partition, brokers: readonly Broker[], mayHold: (id: BrokerId) => boolean): void {
  const { topic, replicas, state } = partition
  if (state.leader < 0) return
  for (const lost of replicas.filter(({ id }) => !mayHold(id))) {
    const possible = brokers.filter(
      (each) =>
        each.isOpen &&
        conflicts(partition, each, lost) < sameMachine &&
        (state.isr.includes(each.id) || hasRoom(each, partition) || isSmall(partition, each.disk)),
    )
    const to = best(possible, (each) => [
      conflicts(partition, each, lost),
      // It was to be replaced by the lost one, and still has the records.
      Number(!state.isr.includes(each.id)),
      Number(!hasRoom(each, partition)),
      countOn(each, topic),
      each.load,
    ])
    if (to !== undefined) replace(partition, lost, to)
  }
}

function shortageOf(partition: Partition, count: number, brokers: readonly Broker[], goal: Goal): string {
  const needs = `${nameOf(partition.state)} needs ${count} ${count === 1 ? "replica" : "replicas"}`
  const cordoned = brokers.filter((each) => !each.isOpen && !partition.replicas.includes(each))
  const usable = brokers.filter((each) => !cordoned.includes(each))
  const machines = new Set(usable.map(({ machine }) => machine)).size
  const places = `${machines} ${machines < usable.length ? "machine" : "broker"}${machines === 1 ? "" : "s"}`
  const note = cordoned.length === 0 ? "" : ` (broker ${idsOf(cordoned).join(", ")} is cordoned)`
  if (goal.kind === "topic" && goal.to !== undefined)
    return `${needs}, and the list of brokers has only ${places}${note}`
  const left = machines === 0 ? "no broker is" : `only ${places} ${machines === 1 ? "is" : "are"}`
  return `${needs}, and ${left} ${goal.kind === "drain" ? "left" : "available"}${note}. Start another broker first`
}

const idsOf = (brokers: readonly Broker[]): BrokerId[] => brokers.map(({ id }) => id)

const isChanged = ({ replicas, before }: Partition): boolean =>
  replicas.length !== before.length || replicas.some((broker, index) => broker !== before[index])

const moveOf = ({ state: { topic, partition }, replicas, before }: Partition): Move => ({
  topic,
  partition,
  replicas: idsOf(replicas),
  before: idsOf(before),
})
