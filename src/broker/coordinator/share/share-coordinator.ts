/** Stores the state of share partitions in the partitions of `__share_group_state` that this broker leads. */
import type { LeaderEpoch, Offset, Uuid } from "../../../core/base/ids.js"
import type { Env } from "../../../core/env/env.js"
import { type MetadataImage, topicById } from "../../metadata/image.js"
import { type ErrorCode, Errors } from "../../../core/protocol/errors.js"
import type { ReplicaManager } from "../../replication/replica-manager.js"
import type { Shard } from "../shard.js"
import { Shards } from "../shards.js"
import {
  coordinatorKeyOf,
  failedRead,
  failedSummary,
  failure,
  type ShareKey,
  type ShareStates,
  shareStateTopic,
  type StateRead,
  type StateResult,
  type StateSummary,
  type StateWrite,
} from "./contract.js"
import { StateBatches } from "./state-batches.js"
import { StateCleanup } from "./state-cleanup.js"
import { type StateRecord, stateCodec } from "./state-records.js"
import { batchesInRecord, type Decided, StateShard } from "./state-shard.js"

export interface ShareCoordinatorSettings {
  readonly writeTimeoutMs: number
  readonly updatesPerSnapshot: number
  readonly pruneIntervalMs: number
  readonly coldSnapshotIntervalMs: number
}

export interface ShareCoordinatorOptions {
  readonly env: Env
  readonly replicas: ReplicaManager
  readonly image: () => MetadataImage
  readonly settings: ShareCoordinatorSettings
  readonly batchBytesMax: () => number
  readonly onBroken: (error: unknown) => void
}

const refusedRead = (errorCode: ErrorCode) => failedRead(failure(errorCode))
const refusedSummary = (errorCode: ErrorCode) => failedSummary(failure(errorCode))

export class ShareCoordinator implements ShareStates {
  readonly #shards: Shards<StateShard, StateRecord>
  readonly #cleanups = new WeakMap<StateShard, StateCleanup>()

  constructor(private readonly options: ShareCoordinatorOptions) {
    this.#shards = new Shards({
      ...options,
      topic: shareStateTopic,
      codec: stateCodec,
      writeTimeoutMs: options.settings.writeTimeoutMs,
      newState: (shard) => this.#newState(shard),
    })
  }

  #newState(shard: Shard<StateShard, StateRecord>): StateShard {
    const { env, image, settings, batchBytesMax } = this.options
    const partitionCount = (topicId: Uuid) => topicById(image(), topicId)?.partitions.length
    const hasTopic = (topicId: Uuid) => partitionCount(topicId) !== undefined
    const cleanup = new StateCleanup(shard, { ...settings, env, hasTopic })
    const state = new StateShard({
      updatesPerSnapshot: settings.updatesPerSnapshot,
      batchBytesMax,
      partitionCount,
      endOffset: shard.partition.log.logEndOffset,
      onLoaded: () => cleanup.start(),
    })
    this.#cleanups.set(state, cleanup)
    return state
  }

  /** Call this after the replicas have been updated to the metadata. */
  onMetadata(): void {
    this.#shards.followLeaderships()
    for (const { state } of this.#shards.active()) this.#cleanups.get(state)!.followTopics()
  }

  read(key: ShareKey, leaderEpoch: LeaderEpoch, pageFrom: Offset = -1): Promise<StateRead> {
    return this.#ask(key, refusedRead, (state, wallMs) => state.read(key, leaderEpoch, wallMs, pageFrom))
  }

  /** A write that is too large for one record needs several. After an error, the first ones may be stored. */
  write(key: ShareKey, write: StateWrite): Promise<StateResult> {
    const batchesMax = Math.max(1, batchesInRecord(key, this.options.batchBytesMax()))
    // A batch can split an earlier one of the write into two.
    if (2 * write.batches.length <= batchesMax) return this.#writeRecord(key, write)
    const batches = new StateBatches(write.batches).list()
    const parts: Promise<StateResult>[] = []
    for (let at = 0; at < Math.max(1, batches.length); at += batchesMax)
      parts.push(this.#writeRecord(key, { ...write, batches: batches.slice(at, at + batchesMax) }))
    return Promise.all(parts).then((all) => all.find(({ errorCode }) => errorCode !== Errors.NONE) ?? all[0]!)
  }

  #writeRecord(key: ShareKey, write: StateWrite): Promise<StateResult> {
    return this.#ask(key, failure, (state, wallMs) => state.write(key, write, wallMs))
  }

  initialize(key: ShareKey, stateEpoch: number, startOffset: Offset): Promise<StateResult> {
    return this.#ask(key, failure, (state, wallMs) => state.initialize(key, stateEpoch, startOffset, wallMs))
  }

  delete(key: ShareKey): Promise<StateResult> {
    return this.#ask(key, failure, (state) => state.delete(key))
  }

  summary(key: ShareKey): Promise<StateSummary> {
    return this.#ask(key, refusedSummary, (state) => state.summary(key))
  }

  /** Refusals wait too, because they can depend on records that are not committed yet. */
  #ask<Result>(
    key: ShareKey,
    refused: (errorCode: ErrorCode) => Result,
    decide: (state: StateShard, wallMs: number) => Decided<Result>,
  ): Promise<Result> {
    return this.#shards.askInTime(coordinatorKeyOf(key), refused, (state, respond, { wallMs }) => {
      // Its decisions are complete before this one begins.
      this.#cleanups.get(state)!.shortenIfLong()
      const { result, record } = decide(state, wallMs)
      return {
        records: record === undefined ? [] : [record],
        onWritten: (error) => respond(error === Errors.NONE ? result : refused(error)),
      }
    })
  }

  stop(): void {
    this.#shards.stop()
  }
}
