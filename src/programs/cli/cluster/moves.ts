/** Moves replicas for a command: prints the progress, stops at Ctrl-C, and says how to go on. */
import type { ClusterState } from "../../../client/admin/cluster-state.js"
import { some } from "../../../client/admin/diagnosis/health.js"
import { type Copy, copiesOf, type MoveProgress, moveReplicas } from "../../../client/admin/placement/mover.js"
import type { Move } from "../../../client/admin/placement/plan.js"
import { CommandError } from "../errors.js"
import { durationText, sizeText } from "../text.js"
import type { Session } from "./session.js"

export interface MoveFlags {
  readonly dryRun: boolean
  /** Partitions that move at the same time. */
  readonly concurrency: number
  /** Seconds without progress after which the command ends. */
  readonly timeout: number
  /** Bytes per second. */
  readonly throttle?: number
}

/**
 * Carries out the moves, and waits for those in progress that `isWanted` accepts. Resolves with the number of moved
 * partitions. Rejects with CommandError.
 */
export async function carryOut(
  { admin, env, say, interruption }: Session,
  state: ClusterState,
  moves: readonly Move[],
  { concurrency, timeout, throttle }: MoveFlags,
  isWanted: (move: Copy) => boolean,
): Promise<number> {
  const copies = copiesOf(state, moves, isWanted)
  const begun = copies.length - moves.length
  if (copies.length > 0)
    say(`moving ${some(copies.length, "partition")}${begun > 0 ? `, of which ${begun} had begun before` : ""}`)
  const { end, progress } = await moveReplicas(admin, env, copies, {
    concurrency,
    stuckMs: timeout * 1000,
    throttle,
    signal: interruption?.(),
    report: (now) => say(textOf(now)),
  })
  if (end === "done") return copies.length
  const reason = end === "stuck" ? `no progress for ${timeout} s` : "interrupted"
  const rest =
    progress.moving.length === 0
      ? ""
      : `; in progress: ${firstOf(progress.moving)}. These moves continue${throttle === undefined ? "" : " without the throttle"}: \`ottla cluster reassign --list\` shows them, \`ottla cluster reassign --cancel\` cancels them`
  throw new CommandError(
    `${reason} after ${progress.movedPartitions} of ${some(copies.length, "partition")}${rest}. Run the command again to go on`,
  )
}

/** 45 %, 1.2 GiB of 2.7 GiB, 50 MiB/s, 31.0s left; 3 of 12 partitions; in progress: orders-3, orders-4 */
function textOf(progress: MoveProgress): string {
  const { copiedBytes, totalBytes, bytesPerSecond, movedPartitions, totalPartitions, moving } = progress
  const percent = totalBytes === 0 ? 100 : Math.floor((copiedBytes * 100) / totalBytes)
  const left = bytesPerSecond < 1 ? "" : `, ${durationText(((totalBytes - copiedBytes) * 1000) / bytesPerSecond)} left`
  const bytes = `${sizeText(copiedBytes)} of ${sizeText(totalBytes)}, ${sizeText(Math.round(bytesPerSecond))}/s`
  return `${percent} %, ${bytes}${left}; ${movedPartitions} of ${some(totalPartitions, "partition")}; in progress: ${firstOf(moving)}`
}

const firstOf = (names: readonly string[]): string =>
  `${names.slice(0, 3).join(", ")}${names.length > 3 ? ` and ${names.length - 3} more` : ""}`
