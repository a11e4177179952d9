/**
 * Carries out moves of replicas: passes them to the controller a few at a time, throttles them, and reports progress.
 *
 * It keeps no state of its own. The cluster completes the moves that have begun, and a later call waits for these too.
 */
import { bytesText, durationText } from "../../../core/base/format.js"
import type { BrokerId } from "../../../core/base/ids.js"
import type { Env } from "../../../core/env/env.js"
import { pause } from "../../../core/env/waiting.js"
import type { Admin } from "../admin.js"
import type { ClusterState } from "../cluster-state.js"
import { some } from "../diagnosis/health.js"
import { target } from "./layout.js"
import type { Move } from "./plan.js"
import { nameOf } from "./read-state.js"
import { reassignAll } from "./reassign.js"
import { clearThrottles, setThrottles, throttledTopics } from "./throttles.js"
import { partitionBytes, readUsage, type Usage } from "./usage.js"

/** Time between two requests for the moves in progress. */
const lookIntervalMs = 500
/** Time between two requests for the sizes of replicas, and so between two reports. */
const measureIntervalMs = 5000

export interface MoveProgress {
  readonly movedPartitions: number
  readonly totalPartitions: number
  readonly copiedBytes: number
  readonly totalBytes: number
  /** Since the call began. Earlier calls may have copied a part. */
  readonly bytesPerSecond: number
  /** For how long no move has ended, and those in progress have come no closer to their end. */
  readonly stalledMs: number
  /** Names of the partitions whose move has begun. */
  readonly moving: readonly string[]
}

export interface MoveOptions {
  /** Partitions that move at the same time. */
  readonly concurrency: number
  /** The call ends when `stalledMs` exceeds this. */
  readonly stuckMs: number
  /** Bytes per second into and out of each broker. Undefined: the settings for throttles are left as they are. */
  readonly throttle: number | undefined
  readonly signal: AbortSignal | undefined
  report(progress: MoveProgress): void
}

export interface MoveResult {
  readonly end: "done" | "stuck" | "stopped"
  readonly progress: MoveProgress
}

/** A move, seen from the replicas that have the records. */
export interface Copy extends Move {
  readonly from: readonly BrokerId[]
  readonly hasBegun: boolean
}

/** Returns the moves in progress that `isWanted` accepts and the plan does not replace, and then those of the plan. */
export function copiesOf(state: ClusterState, moves: readonly Move[], isWanted: (move: Copy) => boolean): Copy[] {
  const planned = new Map(moves.map((move) => [nameOf(move), move]))
  const begun: Copy[] = []
  const fresh: Copy[] = []
  for (const each of state.partitions) {
    const move = planned.get(nameOf(each))
    const isMoving = each.adding.length + each.removing.length > 0
    if (move === undefined && !isMoving) continue
    const { topic, partition } = each
    const from = each.replicas.filter((id) => !each.adding.includes(id))
    const copy = { topic, partition, replicas: target(each), before: from, from, hasBegun: true }
    if (move !== undefined) fresh.push({ ...move, from, hasBegun: false })
    else if (isWanted(copy)) begun.push(copy)
  }
  return [...begun, ...fresh]
}

/** Removes its throttle however it ends. Errors: ClientError. */
export async function moveReplicas(
  admin: Admin,
  env: Pick<Env, "clock" | "timers">,
  copies: readonly Copy[],
  options: MoveOptions,
): Promise<MoveResult> {
  try {
    return await moveAll(admin, env, copies, options)
  } finally {
    // The topics are looked up, so that the throttle of a call that was killed is removed too.
    if (options.throttle !== undefined) await clearThrottles(admin, await throttledTopics(admin))
  }
}

async function moveAll(
  admin: Admin,
  { clock, timers }: Pick<Env, "clock" | "timers">,
  copies: readonly Copy[],
  { concurrency, stuckMs, throttle, signal, report }: MoveOptions,
): Promise<MoveResult> {
  const waiting = copies.filter(({ hasBegun }) => !hasBegun)
  let moving = copies.filter(({ hasBegun }) => hasBegun)
  const moved = new Set<Copy>()
  const beganMs = clock.monotonicMs()
  const first = bytesOf(copies, moved, await readUsage(admin))
  let bytes = first
  let leastMissingBytes = Number.POSITIVE_INFINITY
  let measuredMs = beganMs
  let progressMs = beganMs
  const progress = (): MoveProgress => ({
    movedPartitions: moved.size,
    totalPartitions: copies.length,
    ...bytes,
    bytesPerSecond: (Math.max(0, bytes.copiedBytes - first.copiedBytes) * 1000) / Math.max(1, measuredMs - beganMs),
    stalledMs: Math.max(0, measuredMs - progressMs),
    moving: moving.map(nameOf),
  })
  for (let isFirst = true; waiting.length + moving.length > 0; isFirst = false) {
    if (signal?.aborted) return { end: "stopped", progress: progress() }
    const next = waiting.splice(0, Math.max(0, concurrency - moving.length))
    moving.push(...next)
    if (throttle !== undefined && (isFirst || next.length > 0)) await setThrottles(admin, moving, throttle)
    if (next.length > 0) await reassignAll(admin, next)
    await pause(timers, lookIntervalMs, signal)

    const underWay = new Set((await admin.listPartitionReassignments()).map(nameOf))
    const nowMs = clock.monotonicMs()
    const ended = moving.filter((each) => !underWay.has(nameOf(each)))
    for (const each of ended) moved.add(each)
    moving = moving.filter((each) => !moved.has(each))
    if (ended.length + next.length > 0) leastMissingBytes = Number.POSITIVE_INFINITY
    if (ended.length > 0) progressMs = nowMs
    if (moving.length === 0 || nowMs - measuredMs < Math.min(measureIntervalMs, stuckMs)) continue

    const usage = await readUsage(admin)
    bytes = bytesOf(copies, moved, usage)
    measuredMs = nowMs
    // Copied bytes alone are no progress, because a partition can grow faster than it is copied.
    const arriving = bytesOf(moving, moved, usage)
    const missingBytes = arriving.totalBytes - arriving.copiedBytes
    if (missingBytes < leastMissingBytes) [leastMissingBytes, progressMs] = [missingBytes, nowMs]
    if (nowMs - progressMs > stuckMs) return { end: "stuck", progress: progress() }
    report(progress())
  }
  return { end: "done", progress: progress() }
}

/** Sums the sizes of all new replicas, as they will be and as they are. */
function bytesOf(
  copies: readonly Copy[],
  moved: ReadonlySet<Copy>,
  usage: Usage,
): Pick<MoveProgress, "totalBytes" | "copiedBytes"> {
  let totalBytes = 0
  let copiedBytes = 0
  for (const copy of copies) {
    const name = nameOf(copy)
    const size = partitionBytes(usage, name, [...copy.from, ...copy.replicas])
    for (const id of copy.replicas) {
      if (copy.from.includes(id)) continue
      totalBytes += size
      copiedBytes += moved.has(copy) ? size : partitionBytes(usage, name, [id])
    }
  }
  return { totalBytes, copiedBytes }
}

/** 45 %, 1.2 GB of 2.7 GB, 50 MB/s, 30 s left; 3 of 12 partitions; in progress: orders-3, orders-4 */
export function progressText(progress: MoveProgress): string {
  const { copiedBytes, totalBytes, bytesPerSecond, movedPartitions, totalPartitions, moving } = progress
  const percent = totalBytes === 0 ? 100 : Math.floor((copiedBytes * 100) / totalBytes)
  const left = bytesPerSecond < 1 ? "" : `, ${durationText(((totalBytes - copiedBytes) * 1000) / bytesPerSecond)} left`
  const bytes = `${bytesText(copiedBytes)} of ${bytesText(totalBytes)}, ${bytesText(bytesPerSecond)}/s`
  return `${percent} %, ${bytes}${left}; ${movedPartitions} of ${some(totalPartitions, "partition")}; in progress: ${firstOf(moving)}`
}

export const firstOf = (names: readonly string[]): string =>
  `${names.slice(0, 3).join(", ")}${names.length > 3 ? ` and ${names.length - 3} more` : ""}`
