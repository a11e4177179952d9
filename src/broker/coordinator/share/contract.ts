/** Declares the calls that store and read the state of share partitions, and their results. */
import type { LeaderEpoch, Offset, Uuid } from "../../../core/base/ids.js"
import { type ErrorCode, errorByCode } from "../../../core/protocol/errors.js"

export const shareStateTopic = "__share_group_state"

/** A share partition: a partition of a topic as one share group sees it. */
export interface ShareKey {
  readonly groupId: string
  readonly topicId: Uuid
  readonly partition: number
}

/** The text whose hash selects the partition of `__share_group_state`. It is also the key in FindCoordinator. */
export const coordinatorKeyOf = ({ groupId, topicId, partition }: ShareKey): string =>
  `${groupId}:${topicId}:${partition}`

/** The batches of one write, or of one page of a read. They fit into a record of the default size. */
export const pageOfBatchesMax = 5000

export const declinesMax = 127

/** `state-batches.ts` decides which of two batches with the same offset wins. */
export interface StateBatch {
  readonly firstOffset: Offset
  readonly lastOffset: Offset
  /** 0: available, 2: acknowledged, 3: archiving (KIP-1191), 4: archived. */
  readonly deliveryState: number
  readonly deliveryCount: number
  /** The part of `deliveryCount` that is no attempt. */
  readonly uncounted: number
  /** The part of `uncounted` in which a worker could not decode the record, at most `declinesMax`. */
  readonly declines: number
  /**
   * Above 0: the records wait for this wall time. Below 0: a worker has them, and the next leader keeps them for that
   * worker for this number of milliseconds.
   */
  readonly notBeforeMs: number
}

export interface StateWrite {
  /** From `read`. -1: not checked. */
  readonly stateEpoch: number
  /** Of the topic's partition. -1: not checked. */
  readonly leaderEpoch: LeaderEpoch
  /** -1: unchanged. */
  readonly startOffset: Offset
  /** Records at or above the start offset that are acknowledged or archived. -1: unknown. */
  readonly deliveryCompleteCount: number
  /** Only the changes, in any order. They must not be changed until the call has ended. */
  readonly batches: readonly StateBatch[]
}

export interface StateResult {
  readonly errorCode: ErrorCode
  readonly errorMessage: string | null
}

export interface StateRead extends StateResult {
  readonly stateEpoch: number
  /** -1: no leader has chosen the start yet. */
  readonly startOffset: Offset
  /** In the order of their offsets, without overlaps, and at or above the start offset. */
  readonly batches: readonly StateBatch[]
  /** The page is full. */
  readonly hasMore?: boolean
}

export interface StateSummary extends StateResult {
  readonly stateEpoch: number
  readonly leaderEpoch: LeaderEpoch
  /** -1: there is no state, or no leader has chosen the start yet. */
  readonly startOffset: Offset
  readonly deliveryCompleteCount: number
}

/**
 * The promises never reject, and resolve when the result is committed.
 *
 * Errors of all calls: UNKNOWN_TOPIC_OR_PARTITION. After COORDINATOR_NOT_AVAILABLE, COORDINATOR_LOAD_IN_PROGRESS and
 * NOT_COORDINATOR the change may be stored nevertheless, also later.
 */
export interface ShareStates {
  /**
   * Fences leaders with a lower epoch. Returns one page of batches from the offset `pageFrom` on, or all for -1.
   *
   * Errors: FENCED_LEADER_EPOCH; INVALID_REQUEST if it is not initialized.
   */
  read(key: ShareKey, leaderEpoch: LeaderEpoch, pageFrom?: Offset): Promise<StateRead>
  /**
   * Writes of one state epoch have the same result in any order, so a late one undoes nothing.
   *
   * Errors: FENCED_LEADER_EPOCH, FENCED_STATE_EPOCH; INVALID_REQUEST if it is not initialized.
   */
  write(key: ShareKey, write: StateWrite): Promise<StateResult>
  /** Replaces the state with an empty one. A start offset of -1 lets the leader choose. Errors: FENCED_STATE_EPOCH. */
  initialize(key: ShareKey, stateEpoch: number, startOffset: Offset): Promise<StateResult>
  delete(key: ShareKey): Promise<StateResult>
  summary(key: ShareKey): Promise<StateSummary>
}

export const failure = (errorCode: ErrorCode, errorMessage?: string | null): StateResult => ({
  errorCode,
  errorMessage: errorMessage ?? errorByCode(errorCode)?.message ?? null,
})

export const failedRead = (result: StateResult): StateRead => ({
  ...result,
  stateEpoch: 0,
  startOffset: 0,
  batches: [],
})

export const failedSummary = (result: StateResult): StateSummary => ({
  ...result,
  stateEpoch: 0,
  leaderEpoch: 0,
  startOffset: 0,
  deliveryCompleteCount: -1,
})
