/** Decides whether the balancer may start moves, and which ones. Pure functions of the cluster's state. */
import type { ClusterState, PartitionState } from "../../../client/admin/cluster-state.js"
import { some } from "../../../client/admin/diagnosis/health.js"
import { freeShares, keepsFree, target } from "../../../client/admin/placement/layout.js"
import { type Goal, type Move, planMoves } from "../../../client/admin/placement/plan.js"
import { nameOf } from "../../../client/admin/placement/read-state.js"
import type { Usage } from "../../../client/admin/placement/usage.js"
import { durationText } from "../../../core/base/format.js"
import type { BrokerId } from "../../../core/base/ids.js"
import { brokersOfNode } from "../../../client/admin/placement/nodes.js"
import { usualReplicas } from "../../../core/base/min-isr.js"

/** Wider than that of `ottla cluster balance`, so that segments that come and go cause no moves. */
const loadTolerance = 0.25
/** Two segments of the default size. Retention deletes whole segments, so smaller differences do not last. */
const noiseBytes = 2 * 2 ** 30

/** What the balancer does. The texts continue the words "the balancer". */
export interface Status {
  readonly text: string
  /** Figures that change all the time. They are shown, but not logged. */
  readonly figures?: string
  /** It is given only if a person must act. */
  readonly remedy?: string
}

export interface Obstacle extends Status {
  /** A rolling restart may go on when this ends, so the cluster is not calm then. */
  readonly isActivity?: true
  /** Names of the partitions whose reassignments it waits for. */
  readonly awaited?: ReadonlySet<string>
}

export interface Facts {
  readonly state: ClusterState
  /** For how long the broker has been running or absent. */
  unchangedMs(id: BrokerId): number
  readonly absenceMs: number
}

/** What the metadata says about the work of the balancer. */
export interface Duties {
  /** False: it only makes missing copies. */
  readonly evensLoad: boolean
  /** The partitions that had too few machines, by name, with the number of replicas that they can get now. */
  readonly growing: ReadonlyMap<string, number>
  /** Running brokers whose replicas were replaced. */
  readonly returned: readonly BrokerId[]
}

export interface Work {
  readonly moves: readonly Move[]
  readonly reason: string
  /** The moves are meant to free disk space. */
  readonly freesSpace?: boolean
  /** The moves replace these brokers. */
  readonly lost?: readonly BrokerId[]
}

const brokersText = (ids: readonly BrokerId[]): string => `broker${ids.length === 1 ? "" : "s"} ${ids.join(", ")}`
const isAre = (ids: readonly BrokerId[]): string => `${brokersText(ids)} ${ids.length === 1 ? "is" : "are"}`
const sorted = (ids: Iterable<BrokerId>): BrokerId[] => [...new Set(ids)].sort((a, b) => a - b)
const isMoving = ({ adding, removing }: PartitionState): boolean => adding.length + removing.length > 0

/** The brokers that should have replicas and do not run. One that was drained or replaced does not count. */
export function absentBrokers({ brokers, partitions }: ClusterState): BrokerId[] {
  const running = new Set(brokers.filter(({ fenced }) => !fenced).map(({ id }) => id))
  return sorted(partitions.flatMap((each) => target(each).filter((id) => !running.has(id))))
}

/** Returns why no move may start now. Undefined: nothing prevents it, and all absent brokers count as lost. */
export function obstacleOf({ state, unchangedMs, absenceMs }: Facts): Obstacle | undefined {
  const absent = absentBrokers(state)
  const machines = new Set(absent.map((id) => state.brokers.find((each) => each.id === id)?.machine ?? id))
  // The network is the more likely cause then, and the copies could fill the remaining disks.
  if (machines.size > 1)
    return {
      text: `moves nothing while more than one machine is absent (${brokersText(absent)})`,
      remedy: "start these brokers, or run `ottla cluster drain-node` for each node that is lost",
    }
  const leftMs = absenceMs - Math.min(...absent.map(unchangedMs))
  if (leftMs > 0)
    return {
      text: `waits, because ${isAre(absent)} absent and may return`,
      figures: `it replaces the missing replicas in ${durationText(Math.ceil(leftMs / 1000) * 1000)}`,
    }
  const led = state.partitions.filter(({ leader }) => leader >= 0)
  // A reassignment that needs a lost broker cannot end. The repair gives it another one.
  const moving = led.filter((each) => isMoving(each) && !target(each).some((id) => absent.includes(id)))
  if (moving.length > 0)
    return { text: "waits for the reassignments in progress", awaited: new Set(moving.map(nameOf)) }
  // A rolling restart goes on when these are in sync. A fault that lasts must not block the balancer for ever.
  const behind = led.flatMap(({ replicas, isr }) => replicas.filter((id) => !isr.includes(id)))
  const starting = sorted(behind).filter((id) => !absent.includes(id) && unchangedMs(id) < absenceMs)
  const running = starting.filter((id) => state.brokers.some((each) => each.id === id && !each.fenced))
  return running.length > 0 ? { text: `waits until ${isAre(running)} in sync`, isActivity: true } : undefined
}

/** Returns the moves to make, or why there are none. Missing copies come first. */
export function workOf(state: ClusterState, usage: Usage, { evensLoad, growing, returned }: Duties): Work | Status {
  const silent = state.brokers.filter(({ id, fenced }) => !fenced && !usage.has(id)).map(({ id }) => id)
  if (silent.length > 0) throw new UnknownDisksError(`the disks of ${brokersText(silent)} cannot be read`)
  const lost = absentBrokers(state)
  const repairs = lost.length === 0 ? [] : movesFor(state, usage, { kind: "repair", lost })
  if (repairs.length > 0) return { moves: repairs, reason: `${isAre(lost)} absent`, lost }
  // If only one further disk has room, two replicas are better than one.
  for (let factor = usualReplicas; factor > 1 && growing.size > 0; factor--) {
    const added = movesFor(state, usage, { kind: "raise", factor, only: growing })
    if (added.length > 0) return { moves: added, reason: "they have too few replicas" }
  }
  const isWanted = ({ replicas, before }: Move): boolean => {
    const gaining = replicas.filter((id) => !before.includes(id))
    // A single replica cannot have been replaced.
    return evensLoad || (before.length > 1 && gaining.length > 0 && gaining.every((id) => returned.includes(id)))
  }
  const goal: Goal = { kind: "balance", tolerance: loadTolerance, noiseBytes }
  const moves = evensLoad || returned.length > 0 ? movesFor(state, usage, goal).filter(isWanted) : []
  const full = sorted(usage.keys()).filter((id) => !keepsFree(usage.get(id)!, freeShares.nearlyFull))
  if (moves.length > 0) return { moves, ...reasonOf(moves, usage) }
  if (lost.length > 0) return unrepaired(state, lost)
  if (growing.size > 0)
    return {
      text: `cannot add replicas to ${some(growing.size, "partition")} with too few`,
      remedy: "start all brokers, and give those without these partitions enough disk space",
    }
  const gone = sorted(state.brokers.filter(({ fenced }) => fenced).map(({ id }) => id))
  const notes = [
    ...new Set(gone.map((id) => removalAdvice(state, id))),
    ...(evensLoad && full.length > 0
      ? [`The disk of ${brokersText(full)} is nearly full, but no other broker can take its replicas`]
      : []),
  ]
  return { text: ["has nothing to move", ...notes].join(". ") }
}

function removalAdvice({ brokers }: ClusterState, id: BrokerId): string {
  const own = brokersOfNode(brokers, id)
  const [subject, command] = own.every(({ fenced }) => fenced)
    ? [`Node ${own[0]!.id}`, `remove-node ${own[0]!.id}`]
    : [`Broker ${id}`, `remove-broker ${id}`]
  return `${subject} is stopped and has no replicas. If it does not return, run \`ottla cluster ${command}\``
}

export class UnknownDisksError extends Error {}

/** A move ends only when all replicas that stay are in sync. So it is left out while one of them is not. */
function movesFor(state: ClusterState, usage: Usage, goal: Goal): Move[] {
  const plan = planMoves(state, usage, goal)
  const partitions = new Map(state.partitions.map((each) => [nameOf(each), each]))
  return ("moves" in plan ? plan.moves : []).filter((move) => {
    const { leader, isr, adding } = partitions.get(nameOf(move))!
    const staying = move.replicas.filter((id) => move.before.includes(id) && !adding.includes(id))
    return leader >= 0 && staying.every((id) => isr.includes(id))
  })
}

function reasonOf(moves: readonly Move[], usage: Usage): Omit<Work, "moves"> {
  const gains = new Map<BrokerId, number>()
  for (const { replicas, before } of moves) {
    for (const id of replicas) gains.set(id, (gains.get(id) ?? 0) + 1)
    for (const id of before) gains.set(id, (gains.get(id) ?? 0) - 1)
  }
  const giving = sorted(moves.flatMap(({ replicas, before }) => before.filter((id) => !replicas.includes(id))))
  const full = giving.filter((id) => !keepsFree(usage.get(id)!, freeShares.nearlyFull))
  const gaining = sorted([...gains].filter(([, gain]) => gain > 0).map(([id]) => id))
  // Small replicas also move between disks that are all nearly full, and for other reasons.
  if (full.length > 0 && gaining.some((id) => keepsFree(usage.get(id)!, freeShares.spare)))
    return { reason: `the disk of ${brokersText(full)} is nearly full`, freesSpace: true }
  if (gaining.length === 0) return { reason: `the ${giving.length === 0 ? "leaders" : "replicas"} are uneven` }
  return {
    reason: `${brokersText(gaining)} ${gaining.length === 1 ? "has less than its" : "have less than their"} share`,
  }
}

function unrepaired({ partitions }: ClusterState, lost: readonly BrokerId[]): Status {
  const left = partitions.filter((each) => target(each).some((id) => lost.includes(id)))
  const text = `cannot replace ${brokersText(lost)} in ${some(left.length, "partition")}`
  return left.some(({ leader }) => leader >= 0)
    ? {
        text: `${text}, because no other broker can take the replicas`,
        remedy: `start ${brokersText(lost)}, or add a broker with enough disk space`,
      }
    : {
        text: `${text}, because no other replica has all records`,
        remedy: `start ${brokersText(lost)}. If that is impossible, see \`ottla cluster recover --help\``,
      }
}
