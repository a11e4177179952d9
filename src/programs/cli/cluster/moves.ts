/**
 * Moves replicas: passes reassignments to the controller in small groups and waits for them.
 *
 * The cluster completes reassignments itself, so the command can be stopped at any time and run again.
 */
import type { Env } from "../../../core/env/env.js"
import type { Admin } from "../../../client/index.js"
import { pause } from "../../../core/env/waiting.js"
import { reassignAll } from "../../../client/admin/placement/reassign.js"
import { CommandError } from "../errors.js"
import { progressText } from "../progress.js"
import { nameOf } from "../../../client/admin/placement/read-state.js"
import { some } from "../../../client/admin/diagnosis/health.js"
import type { Move } from "../../../client/admin/placement/plan.js"

export interface Progress {
  readonly env: Env
  /** Prints a progress line. */
  say(line: string): void
}

/** Time between two requests for the progress. */
const lookIntervalMs = 500
/** Time between two progress lines. */
const sayIntervalMs = 5000

export interface MoveOptions {
  /** Partitions that move at the same time. */
  readonly concurrency: number
  /** Without progress for this time the command ends. Moves in progress continue. */
  readonly stuckMs: number
}

/** Resolves when all replicas are moved. Rejects with CommandError. */
export async function move(
  admin: Admin,
  moves: readonly Move[],
  { concurrency, stuckMs }: MoveOptions,
  { env, say }: Progress,
): Promise<void> {
  const waiting = [...moves]
  const moving = new Map<string, Move>()
  let done = 0
  const beganMs = env.clock.monotonicMs()
  let lastChangeMs = beganMs
  let lastPrintedMs = lastChangeMs
  while (waiting.length > 0 || moving.size > 0) {
    const next = waiting.splice(0, concurrency - moving.size)
    if (next.length > 0) {
      await reassignAll(admin, next)
      for (const each of next) moving.set(nameOf(each), each)
    }
    await pause(env.timers, lookIntervalMs)
    const underWay = new Set((await admin.listPartitionReassignments()).map(nameOf))
    const nowMs = env.clock.monotonicMs()
    for (const name of [...moving.keys()]) {
      if (underWay.has(name)) continue
      moving.delete(name)
      done += 1
      lastChangeMs = nowMs
    }
    if (nowMs - lastPrintedMs >= sayIntervalMs && moving.size > 0) {
      lastPrintedMs = nowMs
      say(
        `${progressText("partitions", done, moves.length, nowMs - beganMs)}; in progress: ${[...moving.keys()].slice(0, 3).join(", ")}${moving.size > 3 ? ", ..." : ""}`,
      )
    }
    if (nowMs - lastChangeMs > stuckMs)
      throw new CommandError(
        `no progress for ${Math.round(stuckMs / 1000)} s; in progress: ${[...moving.keys()].slice(0, 5).join(", ")}. These moves continue: \`ottla cluster reassign --list\` shows them, \`ottla cluster reassign --cancel\` cancels them`,
      )
  }
  if (moves.length > 0) say(`${some(moves.length, "partition")} moved`)
}
