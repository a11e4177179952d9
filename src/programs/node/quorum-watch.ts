/**
 * Detects that the quorum cannot decide any more, for a node that stops and waits for a decision.
 *
 * The quorum is gone if the machines of so many voters refuse a connection that no majority is left. A voter that does
 * not respond is not counted as gone, because it may only be slow.
 */
import type { BrokerId } from "../../core/base/ids.js"
import type { Env } from "../../core/env/env.js"
import { pause } from "../../core/env/waiting.js"
import type { PeerAddress } from "../../core/net/peer.js"
import { probe } from "../../broker/controller/probe.js"

/** Time between two checks. The quorum is gone after this number of consecutive checks without a majority. */
export const quorumLookMs = 150
const looks = 2

export interface QuorumWatchOptions {
  readonly env: Env
  readonly nodeId: BrokerId
  readonly voters: () => readonly ({ readonly id: BrokerId } & PeerAddress)[]
}

/** Resolves when the quorum is gone, or when `isOver` returns true. */
export async function quorumGone({ env, nodeId, voters }: QuorumWatchOptions, isOver: () => boolean): Promise<void> {
  for (let without = 0; without < looks && !isOver();) {
    await pause(env.timers, quorumLookMs)
    const all = voters()
    const found = await Promise.all(
      all.map(async ({ id, host, port }) => id === nodeId || (await probe(env, { host, port })) !== "refused"),
    )
    const listening = found.filter(Boolean).length
    without = listening < Math.floor(all.length / 2) + 1 ? without + 1 : 0
  }
}
