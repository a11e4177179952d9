/**
 * Carries out moves of replicas: passes them to the controller a few at a time, throttles them, and reports progress.
 *
 * It keeps no state of its own. The cluster completes the moves that have begun, and a later call waits for these too.
 * A move starts only if the disks have room for it and for all moves in progress. It is cancelled if that room is lost.
 */
import { bytesText, durationText } from "../../../core/base/format.js"
import type { BrokerId } from "../../../core/base/ids.js"
import type { Env } from "../../../core/env/env.js"
import { pause } from "../../../core/env/waiting.js"
import type { Admin } from "../admin.js"
import type { ClusterState } from "../cluster-state.js"
import { some } from "../diagnosis/health.js"
import { freeShares, target } from "./layout.js"
import type { Move } from "./plan.js"
import { nameOf } from "./read-state.js"
import { reassignAll } from "./reassign.js"
import { clearThrottles, setThrottles, throttledTopics } from "./throttles.js"
import { partitionBytes, readUsage, type Usage } from "./usage.js"
import { Room, transferOf } from "./room.js"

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
  /** Why no move can start, or why one that is in progress cannot end. */
  readonly obstacle: string | undefined
}

export interface MoveOptions {
  /** Partitions that move at the same time. */
  readonly concurrency: number
  /** The call ends when `stalledMs` exceeds this. */
  readonly stuckMs: number
  /** The call ends when no move has found room for this time. The files of old replicas are deleted with a delay. */
  readonly roomWaitMs: number
  /** Bytes per second into and out of each node. Undefined: the settings for throttles are left as they are. */
  readonly throttle: number | undefined
  readonly signal: AbortSignal | undefined
  report(progress: MoveProgress): void
  /** Called before moves are cancelled. The text names them and the reason. */
  onCancel(text: string): void
}

export interface MoveResult {
  readonly end: "done" | "stuck" | "stopped" | "cancelled"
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
    const { from } = transferOf(each)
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
  state: ClusterState,
  copies: readonly Copy[],
  options: MoveOptions,
): Promise<MoveResult> {
  try {
    return await moveAll(admin, env, state, copies, options)
  } finally {
    // The topics are looked up, so that the throttle of a call that was killed is removed too.
    if (options.throttle !== undefined) await clearThrottles(admin, await throttledTopics(admin))
  }
}

async function moveAll(
  admin: Admin,
  { clock, timers }: Pick<Env, "clock" | "timers">,
  { brokers, partitions }: ClusterState,
  copies: readonly Copy[],
  { concurrency, stuckMs, roomWaitMs, throttle, signal, report, onCancel }: MoveOptions,
): Promise<MoveResult> {
  const waiting = new Set(copies.filter(({ hasBegun }) => !hasBegun))
  let moving = copies.filter(({ hasBegun }) => hasBegun)
  const moved = new Set<Copy>()
  const beganMs = clock.monotonicMs()
  let usage = await readUsage(admin)
  let room = new Room(brokers, usage, partitions)
  let obstacle: string | undefined
  const first = bytesOf(copies, moved, usage)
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
    obstacle,
  })
  for (let isFirst = true; waiting.size + moving.length > 0; isFirst = false) {
    if (signal?.aborted) return { end: "stopped", progress: progress() }
    const next = takeFitting(waiting, room, concurrency - moving.length)
    moving.push(...next)
    obstacle = moving.length === 0 ? obstacleOf([...waiting][0]!, room) : absenceOf(moving, usage)
    if (moving.length === 0 && measuredMs - progressMs > roomWaitMs) return { end: "stuck", progress: progress() }
    if (throttle !== undefined && moving.length > 0 && (isFirst || next.length > 0))
      await setThrottles(admin, moving, throttle, brokers)
    if (next.length > 0) await reassignAll(admin, next)
    await pause(timers, lookIntervalMs, signal)

    const running = await admin.listPartitionReassignments()
    const underWay = new Set(running.map(nameOf))
    const nowMs = clock.monotonicMs()
    const ended = moving.filter((each) => !underWay.has(nameOf(each)))
    for (const each of ended) moved.add(each)
    moving = moving.filter((each) => !moved.has(each))
    if (ended.length + next.length > 0) leastMissingBytes = Number.POSITIVE_INFINITY
    if (ended.length > 0) progressMs = nowMs
    if (waiting.size + moving.length === 0 || nowMs - measuredMs < Math.min(measureIntervalMs, stuckMs)) continue

    usage = await readUsage(admin)
    room = new Room(brokers, usage, running)
    bytes = bytesOf(copies, moved, usage)
    measuredMs = nowMs
    const cancelled = await cancelOverflow(admin, new Room(brokers, usage, []), moving, onCancel)
    moving = moving.filter((each) => !cancelled.includes(each))
    if (cancelled.length > 0) return { end: "cancelled", progress: progress() }
    // Copied bytes alone are no progress, because a partition can grow faster than it is copied.
    const arriving = bytesOf(moving, moved, usage)
    const missingBytes = arriving.totalBytes - arriving.copiedBytes
    if (missingBytes < leastMissingBytes) [leastMissingBytes, progressMs] = [missingBytes, nowMs]
    if (nowMs - progressMs > stuckMs) return { end: "stuck", progress: progress() }
    if (moving.length > 0 || obstacle !== undefined) report(progress())
  }
  return { end: "done", progress: progress() }
}

/** Removes up to `count` moves that have room from `waiting`, and reserves that room. */
function takeFitting(waiting: Set<Copy>, room: Room, count: number): Copy[] {
  const taken: Copy[] = []
  for (const copy of waiting) {
    if (taken.length >= count) break
    if (room.silentBrokers(copy).length > 0 || !room.tryReserve(copy)) continue
    waiting.delete(copy)
    taken.push(copy)
  }
  return taken
}

function obstacleOf(copy: Copy, room: Room): string {
  const reason = room.shortage([copy]) ?? `the disks of broker ${room.silentBrokers(copy).join(", ")} cannot be read`
  return `${nameOf(copy)} cannot start, because ${reason}`
}

function absenceOf(moving: readonly Copy[], usage: Usage): string | undefined {
  for (const copy of moving) {
    const absent = copy.replicas.find((id) => !copy.from.includes(id) && !usage.has(id))
    if (absent !== undefined) return `${nameOf(copy)} waits for broker ${absent}, which does not respond`
  }
  return undefined
}

/** Cancels the moves that would fill a disk, and returns them. Earlier moves get the room first. */
async function cancelOverflow(
  admin: Admin,
  room: Room,
  moving: readonly Copy[],
  onCancel: MoveOptions["onCancel"],
): Promise<Copy[]> {
  const overflow = moving.filter((copy) => !room.tryReserve(copy, freeShares.least))
  if (overflow.length === 0) return overflow
  onCancel(`${some(overflow.length, "move")} (${firstOf(overflow.map(nameOf))}), because ${room.shortage(overflow)}`)
  await reassignAll(
    admin,
    overflow.map(({ topic, partition }) => ({ topic, partition, replicas: null })),
  )
  return overflow
}

/** Sums the sizes of all new replicas, as they will be and as they are. */
export function bytesOf(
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
  const { copiedBytes, totalBytes, bytesPerSecond, movedPartitions, totalPartitions, moving, obstacle } = progress
  const percent = totalBytes === 0 ? 100 : Math.floor((copiedBytes * 100) / totalBytes)
  const left = bytesPerSecond < 1 ? "" : `, ${durationText(((totalBytes - copiedBytes) * 1000) / bytesPerSecond)} left`
  const bytes = `${bytesText(copiedBytes)} of ${bytesText(totalBytes)}, ${bytesText(bytesPerSecond)}/s`
  return `${percent} %, ${bytes}${left}; ${movedPartitions} of ${some(totalPartitions, "partition")}; ${obstacle ?? `in progress: ${firstOf(moving)}`}`
}

export const firstOf = (names: readonly string[]): string =>
  `${names.slice(0, 3).join(", ")}${names.length > 3 ? ` and ${names.length - 3} more` : ""}`
