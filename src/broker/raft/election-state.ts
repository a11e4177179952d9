/** Epoch, leader and vote of a node, which must survive a restart. */
import { type BrokerId, type Uuid, zeroUuid } from "../../core/base/ids.js"

/**
 * The content of `quorum-state`. It must be on the disk before anything that depends on it is sent or appended (R6).
 */
export interface ElectionState {
  readonly leaderId: BrokerId
  readonly leaderEpoch: number
  readonly votedId: BrokerId
  /** The zero UUID: unknown. */
  readonly votedDirectoryId: Uuid
}

export const noElection: ElectionState = { leaderId: -1, leaderEpoch: 0, votedId: -1, votedDirectoryId: zeroUuid }

/** Whether both states mean the same obligations. The leader does not matter: no other node can win the epoch. */
export const sameVote = (a: ElectionState, b: ElectionState): boolean =>
  a.leaderEpoch === b.leaderEpoch && (a.votedId === b.votedId || a.votedId === -1)
