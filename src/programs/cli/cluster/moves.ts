/** Moves replicas for a command: prints the progress, stops at Ctrl-C, and says how to go on. */
import type { ClusterState } from "../../../client/admin/cluster-state.js"
import { some } from "../../../client/admin/diagnosis/health.js"
import { type Copy, copiesOf, firstOf, moveReplicas, progressText } from "../../../client/admin/placement/mover.js"
import type { Move } from "../../../client/admin/placement/plan.js"
import { CommandError } from "../errors.js"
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
    report: (now) => say(progressText(now)),
  })
  if (end === "done") return copies.length
  const slow = progress.bytesPerSecond > 0 ? " (the partitions may grow faster than they are copied)" : ""
  const reason = end === "stuck" ? `no progress for ${timeout} s${slow}` : "interrupted"
  const rest =
    progress.moving.length === 0
      ? ""
      : `; in progress: ${firstOf(progress.moving)}. These moves continue${throttle === undefined ? "" : " without the throttle"}: \`ottla cluster reassign --list\` shows them, \`ottla cluster reassign --cancel\` cancels them`
  throw new CommandError(
    `${reason} after ${progress.movedPartitions} of ${some(copies.length, "partition")}${rest}. Run the command again to go on`,
  )
}
