/** Moves replicas for a command: prints the progress, stops at Ctrl-C, and says how to go on. */
import type { ClusterState } from "../../../client/admin/cluster-state.js"
import { some } from "../../../client/admin/diagnosis/health.js"
import { type Copy, copiesOf, firstOf, moveReplicas, progressText } from "../../../client/admin/placement/mover.js"
import type { Move } from "../../../client/admin/placement/plan.js"
import { CommandError } from "../../command/errors.js"
import type { Session } from "./session.js"
import { nameOf, readState } from "../../../client/admin/placement/read-state.js"
import { pause } from "../../../core/env/waiting.js"

/** Time for the brokers to learn what the controller has reported. */
const metadataDelayMs = 500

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
  session: Session,
  state: ClusterState,
  moves: readonly Move[],
  { concurrency, timeout, throttle }: MoveFlags,
  isWanted: (move: Copy) => boolean,
): Promise<number> {
  const { admin, env, say, interruption } = session
  const copies = copiesOf(state, moves, isWanted)
  const begun = copies.length - moves.length
  if (copies.length > 0)
    say(`moving ${some(copies.length, "partition")}${begun > 0 ? `, of which ${begun} had begun before` : ""}`)
  const reported = new Set<string>()
  const { end, progress } = await moveReplicas(admin, env, state, copies, {
    concurrency,
    stuckMs: timeout * 1000,
    roomWaitMs: timeout * 1000,
    throttle,
    signal: interruption?.(),
    report(now) {
      for (const name of now.moving) reported.add(name)
      say(progressText(now))
    },
    onCancel: (text) => say(`cancelling ${text}`),
  })
  if (end === "done") {
    await expectArrived(
      session,
      copies.filter((each) => reported.has(nameOf(each))),
    )
    return copies.length
  }
  const slow = progress.bytesPerSecond > 0 ? " (the partitions may grow faster than they are copied)" : ""
  const stuck = `no progress for ${timeout} s${progress.obstacle === undefined ? slow : `: ${progress.obstacle},`}`
  const reason = { stuck, stopped: "interrupted", cancelled: "a disk has run out of room" }[end]
  const rest =
    progress.moving.length === 0
      ? ""
      : `; in progress: ${firstOf(progress.moving)}. These moves continue${throttle === undefined ? "" : " without the throttle"}: \`ottla cluster reassign --list\` shows them, \`ottla cluster reassign --cancel\` cancels them`
  throw new CommandError(
    `${reason} after ${progress.movedPartitions} of ${some(copies.length, "partition")}${rest}. Run the command again to go on`,
  )
}

/** Rejects if a move has ended without its new replicas. The balancer or another operator can cancel a long move. */
async function expectArrived({ admin, env }: Session, copies: readonly Copy[]): Promise<void> {
  if (copies.length === 0) return
  await pause(env.timers, metadataDelayMs)
  const present = new Map((await readState(admin)).partitions.map((each) => [nameOf(each), each.replicas]))
  const undone = copies.filter((each) => each.replicas.some((id) => present.get(nameOf(each))?.includes(id) === false))
  if (undone.length > 0)
    throw new CommandError(
      `the balancer or another operator has undone the move of ${firstOf(undone.map(nameOf))}. Run the command again to go on`,
    )
}
