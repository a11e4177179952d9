/**
 * Holds the share partitions of one partition of `__share_group_state`, and decides the calls for them.
 *
 * Source: Kafka's ShareCoordinatorShard. Unlike there, a call that arrives late cannot undo later ones: the start
 * offset never decreases within a state epoch, a write needs exactly the current state epoch, and a repeated first
 * initialization changes nothing.
 */
import type { LeaderEpoch, Offset, Uuid } from "../../../core/base/ids.js"
import { Errors } from "../../../core/protocol/errors.js"
import type { ShardState } from "../shard.js"
import {
  failedRead,
  failedSummary,
  failure,
  pageOfBatchesMax,
  type ShareKey,
  type StateRead,
  type StateResult,
  type StateSummary,
  type StateWrite,
} from "./contract.js"
import { StateBatches } from "./state-batches.js"
import { isSnapshot, type Snapshot, type StateRecord } from "./state-records.js"

export interface StateShardOptions {
  /** `share.coordinator.snapshot.update.records.per.snapshot` */
  readonly updatesPerSnapshot: number
  /** `max.message.bytes` of the topic. */
  readonly batchBytesMax: () => number
  /** Undefined: the metadata has no such topic. */
  readonly partitionCount: (topicId: Uuid) => number | undefined
  /** The end of the log when the shard is created. */
  readonly endOffset: Offset
  readonly onLoaded: () => void
}

export interface StoredState {
  readonly key: ShareKey
  readonly snapshotEpoch: number
  readonly stateEpoch: number
  readonly createTimestamp: number
  readonly writeTimestamp: number
  /** The offset of the oldest record that this state needs. */
  neededFrom: Offset
  /** The offset of its newest snapshot. */
  readonly snapshotAt: Offset
  readonly batches: StateBatches
  leaderEpoch: LeaderEpoch
  startOffset: Offset
  deliveryCompleteCount: number
  /** Since the snapshot. */
  updates: number
  /**
   * This coordinator has created the state, and no leader has read it. A write then comes from a deleted group, which
   * can have had the same state epoch.
   */
  isUnread: boolean
}

export interface Decided<Result> {
  readonly result: Result
  readonly record?: StateRecord
}

const success: StateResult = { errorCode: Errors.NONE, errorMessage: null }
const negativePartition = failure(Errors.INVALID_REQUEST, "The partition id cannot be a negative number.")
const uninitialized = (operation: string): StateResult =>
  failure(Errors.INVALID_REQUEST, `${operation} operation on uninitialized share partition not allowed.`)

const encodedBatchBytes = 40
/** More than a snapshot needs without its state batches and its group id. */
const snapshotOverheadBytes = 256

export const batchesInRecord = ({ groupId }: ShareKey, bytesMax: number): number =>
  Math.floor((bytesMax - snapshotOverheadBytes - Buffer.byteLength(groupId)) / encodedBatchBytes)

const nameInTopic = ({ groupId, partition }: ShareKey): string => `${partition}:${groupId}`

export class StateShard implements ShardState<StateRecord> {
  readonly #topics = new Map<Uuid, Map<string, StoredState>>()
  #nextOffset: Offset = 0
  #isLoaded = false

  constructor(private readonly options: StateShardOptions) {}

  /** The offset of the next record. */
  get nextOffset(): Offset {
    return this.#nextOffset
  }

  get topics(): ReadonlyMap<Uuid, ReadonlyMap<string, StoredState>> {
    return this.#topics
  }

  states(): StoredState[] {
    return [...this.#topics.values()].flatMap((states) => [...states.values()])
  }

  #get(key: ShareKey): StoredState | undefined {
    return this.#topics.get(key.topicId)?.get(nameInTopic(key))
  }

  replay({ key, value, offset = this.#nextOffset }: StateRecord): void {
    this.#nextOffset = offset + 1
    if (value === null) {
      const states = this.#topics.get(key.topicId)
      if (states?.delete(nameInTopic(key)) && states.size === 0) this.#topics.delete(key.topicId)
      return
    }
    const known = this.#get(key)
    const leaderEpoch = Math.max(value.leaderEpoch, known?.leaderEpoch ?? -1)
    if (isSnapshot(value)) this.#replace(key, { ...value, leaderEpoch }, offset)
    // The log can begin with updates. A snapshot or a tombstone follows them.
    else if (known === undefined)
      this.#replace(key, { ...value, stateEpoch: 0, createTimestamp: 0, writeTimestamp: 0, hasParts: false }, offset)
    else {
      known.leaderEpoch = leaderEpoch
      if (value.startOffset !== -1) known.startOffset = value.startOffset
      known.deliveryCompleteCount = value.deliveryCompleteCount
      known.batches.add(value.stateBatches)
      known.batches.removeBelow(known.startOffset)
      known.updates++
      if (value.isLastPart) known.neededFrom = known.snapshotAt
    }
  }

  #replace({ groupId, topicId, partition }: ShareKey, snapshot: Snapshot, offset: Offset): void {
    const key = { groupId, topicId, partition }
    let states = this.#topics.get(topicId)
    if (states === undefined) this.#topics.set(topicId, (states = new Map()))
    const continued = snapshot.hasParts ? this.#get(key) : undefined
    states.set(nameInTopic(key), {
      key,
      snapshotEpoch: snapshot.snapshotEpoch,
      stateEpoch: snapshot.stateEpoch,
      createTimestamp: snapshot.createTimestamp,
      writeTimestamp: snapshot.writeTimestamp,
      neededFrom: continued?.neededFrom ?? offset,
      snapshotAt: offset,
      batches: continued?.batches ?? new StateBatches(snapshot.stateBatches),
      leaderEpoch: snapshot.leaderEpoch,
      startOffset: snapshot.startOffset,
      deliveryCompleteCount: snapshot.deliveryCompleteCount,
      updates: 0,
      isUnread: this.#get(key)?.isUnread ?? this.#isLoaded,
    })
  }

  loaded(): void {
    this.#nextOffset = this.options.endOffset
    this.#isLoaded = true
    this.options.onLoaded()
  }

  unloaded(): void {}

  read(key: ShareKey, leaderEpoch: LeaderEpoch, wallMs: number, pageFrom: Offset = -1): Decided<StateRead> {
    const state = this.#current(key, "Read", leaderEpoch, -1)
    if ("errorCode" in state) return { result: failedRead(state) }
    state.isUnread = false
    const { stateEpoch, startOffset, deliveryCompleteCount } = state
    const batches = pageFrom < 0 ? state.batches.list() : state.batches.list(pageFrom, pageOfBatchesMax)
    const hasMore = pageFrom >= 0 && batches.length === pageOfBatchesMax
    const result = { ...success, stateEpoch, startOffset, batches, hasMore }
    if (leaderEpoch <= state.leaderEpoch) return { result }
    const write = { stateEpoch, leaderEpoch, startOffset, deliveryCompleteCount, batches: [] }
    return { result, record: this.#recordOf(state, write, wallMs) }
  }

  write(key: ShareKey, write: StateWrite, wallMs: number): Decided<StateResult> {
    const state = this.#current(key, "Write", write.leaderEpoch, write.stateEpoch)
    if ("errorCode" in state) return { result: state }
    if (state.isUnread) return { result: failure(Errors.FENCED_STATE_EPOCH) }
    return { result: success, record: this.#recordOf(state, write, wallMs) }
  }

  initialize(key: ShareKey, stateEpoch: number, startOffset: Offset, wallMs: number): Decided<StateResult> {
    const state = this.#get(key)
    if (state !== undefined && stateEpoch !== -1 && stateEpoch < state.stateEpoch)
      return { result: failure(Errors.FENCED_STATE_EPOCH) }
    const problem = this.#partitionProblem(key)
    if (problem !== undefined) return { result: problem }
    if (state?.stateEpoch === stateEpoch && startOffset === -1) return { result: success }
    const value: Snapshot = {
      snapshotEpoch: state === undefined ? 0 : nextEpoch(state.snapshotEpoch),
      stateEpoch,
      leaderEpoch: state?.leaderEpoch ?? 0,
      startOffset,
      deliveryCompleteCount: startOffset === -1 ? -1 : 0,
      createTimestamp: wallMs,
      writeTimestamp: wallMs,
      stateBatches: [],
      hasParts: false,
    }
    return { result: success, record: { key, value } }
  }

  delete(key: ShareKey): Decided<StateResult> {
    const problem = this.#partitionProblem(key)
    if (problem !== undefined || this.#get(key) === undefined) return { result: problem ?? success }
    return { result: success, record: { key, value: null } }
  }

  summary(key: ShareKey): Decided<StateSummary> {
    const problem = this.#partitionProblem(key)
    if (problem !== undefined) return { result: failedSummary(problem) }
    const { stateEpoch = 0, leaderEpoch = 0, startOffset = -1, deliveryCompleteCount = -1 } = this.#get(key) ?? {}
    return { result: { ...success, stateEpoch, leaderEpoch, startOffset, deliveryCompleteCount } }
  }

  /** A snapshot of the unchanged state, which makes its older records unnecessary. Undefined: it would be too large. */
  coldSnapshot(state: StoredState, wallMs: number): StateRecord | undefined {
    return this.#fits(state, 0) ? snapshotOf({ ...state, writeTimestamp: wallMs }) : undefined
  }

  /**
   * The records of a snapshot that is too large for one. Each must be applied before the next is taken. Other writes
   * may come between them, because the order of batches has no effect. It ends early if the state is replaced.
   */
  *snapshotInParts(large: StoredState, wallMs: number): Generator<StateRecord, void> {
    const { key } = large
    yield snapshotOf({ ...large, writeTimestamp: wallMs }, true)
    const snapshotEpoch = nextEpoch(large.snapshotEpoch)
    for (let from = 0; ;) {
      const state = this.#get(key)
      if (state?.batches !== large.batches || state.snapshotEpoch !== snapshotEpoch) return
      const { leaderEpoch, startOffset, deliveryCompleteCount } = state
      const stateBatches = state.batches.list(from, Math.max(1, Math.min(pageOfBatchesMax, this.#batchesMax(key))))
      const isLastPart = stateBatches.length === 0
      yield { key, value: { snapshotEpoch, leaderEpoch, startOffset, deliveryCompleteCount, stateBatches, isLastPart } }
      if (isLastPart) return
      from = stateBatches.at(-1)!.lastOffset + 1
    }
  }

  #current(key: ShareKey, operation: string, leaderEpoch: LeaderEpoch, stateEpoch: number): StoredState | StateResult {
    if (key.partition < 0) return negativePartition
    const state = this.#get(key)
    if (state === undefined) return uninitialized(operation)
    if (leaderEpoch !== -1 && leaderEpoch < state.leaderEpoch) return failure(Errors.FENCED_LEADER_EPOCH)
    // A higher epoch belongs to a deleted group with the same id.
    if (stateEpoch !== -1 && stateEpoch !== state.stateEpoch) return failure(Errors.FENCED_STATE_EPOCH)
    return this.#partitionProblem(key) ?? state
  }

  #partitionProblem({ topicId, partition }: ShareKey): StateResult | undefined {
    if (partition < 0) return negativePartition
    const count = this.options.partitionCount(topicId) ?? 0
    return partition < count ? undefined : failure(Errors.UNKNOWN_TOPIC_OR_PARTITION)
  }

  #recordOf(state: StoredState, write: StateWrite, wallMs: number): StateRecord {
    const leaderEpoch = Math.max(state.leaderEpoch, write.leaderEpoch)
    const startOffset = Math.max(state.startOffset, write.startOffset)
    const deliveryCompleteCount = completeCountAfter(state, write)
    // A new batch can split an old one into two.
    const isSnapshotDue =
      state.updates >= this.options.updatesPerSnapshot && this.#fits(state, 2 * write.batches.length)
    const batches = isSnapshotDue ? state.batches.copy() : new StateBatches()
    batches.add(write.batches)
    batches.removeBelow(startOffset)
    const { key, snapshotEpoch } = state
    if (!isSnapshotDue)
      return {
        key,
        value: {
          snapshotEpoch,
          leaderEpoch,
          startOffset,
          deliveryCompleteCount,
          stateBatches: batches.list(),
          isLastPart: false,
        },
      }
    const times = { createTimestamp: wallMs, writeTimestamp: wallMs }
    return snapshotOf({ ...state, ...times, leaderEpoch, startOffset, deliveryCompleteCount, batches })
  }

  /** A state that is too large for one record continues with updates, and gets snapshots in parts. */
  #fits({ key, batches }: StoredState, moreBatches: number): boolean {
    return batches.size + moreBatches <= this.#batchesMax(key)
  }

  #batchesMax(key: ShareKey): number {
    return batchesInRecord(key, this.options.batchBytesMax())
  }
}

/** The count belongs to a start offset, and only grows while the start stays. */
function completeCountAfter(state: StoredState, { startOffset, deliveryCompleteCount }: StateWrite): number {
  if (startOffset > state.startOffset) return deliveryCompleteCount
  if (startOffset !== -1 && startOffset < state.startOffset) return state.deliveryCompleteCount
  return Math.max(state.deliveryCompleteCount, deliveryCompleteCount)
}

const nextEpoch = (epoch: number): number => (epoch + 1) | 0

const snapshotOf = (state: StoredState, hasParts = false): StateRecord => ({
  key: state.key,
  value: {
    snapshotEpoch: nextEpoch(state.snapshotEpoch),
    stateEpoch: state.stateEpoch,
    leaderEpoch: state.leaderEpoch,
    startOffset: state.startOffset,
    deliveryCompleteCount: state.deliveryCompleteCount,
    createTimestamp: state.createTimestamp,
    writeTimestamp: state.writeTimestamp,
    stateBatches: hasParts ? [] : state.batches.list(),
    hasParts,
  },
})
