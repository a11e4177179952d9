/**
 * Keeps one partition of `__share_group_state` short: writes snapshots of share partitions that change rarely, removes
 * those of deleted topics, and deletes the records that no state needs.
 *
 * Kafka does this only at intervals. Ottla also does it when the log has grown, because the next coordinator must read
 * the whole log before records are delivered again.
 */
import type { Offset, Uuid } from "../../../core/base/ids.js"
import type { Env } from "../../../core/env/env.js"
import { Errors } from "../../../core/protocol/errors.js"
import { reasons } from "../../storage/deletion/deletion-reasons.js"
import type { Shard } from "../shard.js"
import { coordinatorKeyOf } from "./contract.js"
import type { StateRecord } from "./state-records.js"
import type { StateShard, StoredState } from "./state-shard.js"

export interface CleanupOptions {
  readonly env: Env
  /** `share.coordinator.state.topic.prune.interval.ms` */
  readonly pruneIntervalMs: number
  /** `share.coordinator.cold.partition.snapshot.interval.ms` */
  readonly coldSnapshotIntervalMs: number
  readonly hasTopic: (topicId: Uuid) => boolean
}

/** The log is shortened after this many records at the earliest. */
export const recordsBetweenPrunesMin = 4000
/** With many or large states it is shortened less often, so that snapshots are a small part of what is written. */
const recordsPerState = 10
const batchesPerRecord = 10

export class StateCleanup {
  /** Topics that had states when the shard was loaded, and that the metadata has not shown since. */
  readonly #unseen = new Set<Uuid>()
  #pruneAt: Offset = 0
  #openSnapshots = 0

  constructor(
    private readonly shard: Shard<StateShard, StateRecord>,
    private readonly options: CleanupOptions,
  ) {}

  start(): void {
    const { shard, options } = this
    for (const topicId of shard.state.topics.keys()) if (!options.hasTopic(topicId)) this.#unseen.add(topicId)
    this.#planPrune(shard.partition.logStartOffset)
    this.#every("cold snapshots", options.coldSnapshotIntervalMs, () => this.#snapshotCold())
    this.#every("prune", options.pruneIntervalMs, () => {
      this.#unseen.clear()
      this.followTopics()
      this.#prune()
    })
  }

  /** An unseen topic may be newer than this broker's metadata. Its states stay for one interval. */
  followTopics(): void {
    for (const [topicId, states] of this.shard.state.topics)
      if (this.options.hasTopic(topicId)) this.#unseen.delete(topicId)
      else if (!this.#unseen.has(topicId)) for (const { key } of [...states.values()]) this.#write({ key, value: null })
  }

  shortenIfLong(): void {
    const { state, partition } = this.shard
    if (state.nextOffset < this.#pruneAt) return
    const middle = (partition.logStartOffset + state.nextOffset) / 2
    const large = this.#snapshot(state.states().filter(({ neededFrom }) => neededFrom < middle))
    this.#prune()
    const { wallMs } = this.shard.now()
    for (const each of this.#openSnapshots === 0 ? large : []) {
      this.#openSnapshots++
      this.#writeParts(state.snapshotInParts(each, wallMs), each)
    }
  }

  /** One part at a time, so that other writes do not wait for all of them. */
  #writeParts(parts: Iterator<StateRecord, void>, state: StoredState): void {
    const { shard } = this
    const part = parts.next()
    if (part.done === true) {
      this.#openSnapshots--
      this.#prune()
      return
    }
    const next = () => {
      this.#writeParts(parts, state)
      return { records: [] }
    }
    shard.submit(() => ({
      records: [part.value],
      onWritten: (error) => {
        if (error === Errors.NONE) shard.schedule(`parts of ${coordinatorKeyOf(state.key)}`, 0, next)
        else this.#openSnapshots--
      },
    }))
  }

  #every(name: string, intervalMs: number, run: () => void): void {
    this.shard.schedule(name, intervalMs, () => {
      this.#every(name, intervalMs, run)
      run()
      return { records: [] }
    })
  }

  #snapshotCold(): void {
    const states = this.shard.state.states()
    // More snapshots would free nothing if the newest snapshot of each state is a cold one.
    if (states.every((state) => state.createTimestamp !== state.writeTimestamp)) return
    const { wallMs } = this.shard.now()
    const { coldSnapshotIntervalMs } = this.options
    this.#snapshot(states.filter(({ writeTimestamp }) => Math.abs(wallMs - writeTimestamp) >= coldSnapshotIntervalMs))
  }

  /** Returns the states that are too large for one record. */
  #snapshot(states: readonly StoredState[]): StoredState[] {
    const large: StoredState[] = []
    const { wallMs } = this.shard.now()
    for (const state of states) {
      const record = this.shard.state.coldSnapshot(state, wallMs)
      if (record === undefined) large.push(state)
      else this.#write(record)
    }
    return large
  }

  #write(record: StateRecord): void {
    this.shard.submit(() => ({ records: [record] }))
  }

  #prune(): void {
    const { shard } = this
    const { nextOffset } = shard.state
    const neededFrom = shard.state.states().reduce((min, state) => Math.min(min, state.neededFrom), nextOffset)
    this.#planPrune(nextOffset)
    if (neededFrom <= shard.partition.logStartOffset) return
    // The snapshots must be committed before the records that they replace are deleted.
    shard.submit(() => ({
      records: [],
      onWritten: (error) => {
        if (error === Errors.NONE && shard.isActive)
          shard.partition.offsets.deleteBefore(neededFrom, reasons.snapshot(nextOffset))
      },
    }))
  }

  #planPrune(from: Offset): void {
    const records = this.shard.state
      .states()
      .reduce((sum, { batches }) => sum + recordsPerState + batches.size / batchesPerRecord, 0)
    const isEarly = this.options.env.buggify?.("early pruning of share state", 0.3) === true
    this.#pruneAt = from + (isEarly ? recordsPerState : Math.max(recordsBetweenPrunesMin, records))
  }
}
