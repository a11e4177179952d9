/**
 * Deletes objects for the shards of this broker, and keeps their logs short.
 *
 * It deletes only what the metadata says: segments whose deletion began at least the delay ago, and everything under
 * the prefix of a deleted topic. The delay lets running reads end and late uploads arrive. A new coordinator waits for
 * the whole delay again.
 */
import type { BrokerId, Uuid } from "../../../core/base/ids.js"
import { Slots } from "../../../core/base/slots.js"
import type { Env } from "../../../core/env/env.js"
import { type ObjectStore, ObjectStoreError } from "../../../core/env/objects.js"
import { type MetadataImage, topicById } from "../../metadata/image.js"
import { allowDeletions, wasRestoredBetween } from "../../metadata/restored.js"
import { type ErrorCode, Errors } from "../../../core/protocol/errors.js"
import { unexpectedFailure } from "../../replication/tiered/tier-context.js"
import type { CleanupGate } from "../../storage/deletion/cleanup-gate.js"
import { deleteObject, objectReasons, reasons } from "../../storage/deletion/deletion-reasons.js"
import { objectOf, partitionPrefix, segmentStates } from "../../storage/tiered/remote-segment.js"
import type { Shard } from "../shard.js"
import type { Shards } from "../shards.js"
import { type NamedPartition, partitionStates, type SegmentEvent, type SegmentRecord } from "./segment-records.js"
import type { PartitionSegments, SegmentShard } from "./segment-shard.js"
import { UnknownObjects } from "./unknown-objects.js"

type Owner = Shard<SegmentShard, SegmentRecord>

export interface ObjectCleanupOptions {
  readonly env: Env
  readonly nodeId: BrokerId
  readonly shards: Shards<SegmentShard, SegmentRecord>
  readonly store: ObjectStore
  readonly clusterPrefix: string
  readonly deleteDelayMs: number
  readonly image: () => MetadataImage
  readonly gate: CleanupGate
  readonly isSwitchedOff: (topic: string) => boolean
  /** While it is false, the deletions stay in the metadata. */
  readonly mayDelete: () => boolean
}

const deletesAtOnce = 8
const warningIntervalMs = 3_600_000
/** A snapshot is written when the log has this many records, and twice as many as the snapshot. */
const snapshotRecordsMin = 10_000

export class ObjectCleanup {
  readonly counts = { deletedObjects: 0, errors: 0 }
  readonly #slots = new Slots(deletesAtOnce)
  /** Partitions whose topics this coordinator has found in the metadata. */
  readonly #seen = new WeakSet<PartitionSegments>()
  readonly #reported = new WeakSet<PartitionSegments>()
  readonly #unknown: UnknownObjects
  #lastProblem = ""
  #warnedMs = Number.NEGATIVE_INFINITY

  constructor(private readonly options: ObjectCleanupOptions) {
    this.#unknown = new UnknownObjects(options)
  }

  /** Objects of this broker's shards that are still to be deleted, and their size if it is known. */
  get pending(): { objects: number; bytes: number } {
    const pending = { objects: 0, bytes: 0 }
    for (const { state } of this.options.shards.active())
      for (const { deleting, segments } of state.partitions.values())
        for (const segmentId of deleting.keys()) {
          pending.objects++
          pending.bytes += segments.get(segmentId)!.segment.bytes
        }
    return pending
  }

  /** Begins the deletions that the metadata of the cluster asks for. */
  followTopics(): void {
    const { shards, gate, image, isSwitchedOff } = this.options
    for (const shard of shards.active())
      for (const known of shard.state.partitions.values()) {
        const topic = topicById(image(), known.partition.topicId)
        if (known.sweep !== undefined) continue
        if (topic !== undefined) this.#seen.add(known)
        if (topic === undefined) {
          if (!this.#isLostTopic(shard, known))
            void this.#write(shard, known.partition, [{ kind: "partition", state: partitionStates.marked }])
        } else if (known.segments.size > known.deleting.size && isSwitchedOff(topic.name) && gate.isOpen) {
          const live = [...known.segments.values()].filter(({ segment }) => segment.state < segmentStates.deleting)
          const state = segmentStates.deleting
          const events = live.map(({ segment }): SegmentEvent => ({ kind: "updated", segment: { ...segment, state } }))
          void this.#write(shard, known.partition, events)
        }
      }
  }

  /** Metadata from a backup lacks the topics that were created after it. They were not deleted. */
  #isLostTopic({ partition, leaderEpoch }: Owner, known: PartitionSegments): boolean {
    const { env, image, clusterPrefix } = this.options
    if (topicById(image(), known.partition.topicId) !== undefined || known.sweep !== undefined) return false
    if (this.#seen.has(known) || !wasRestoredBetween(partition.log.epochs.epochAt(known.changedAt), leaderEpoch))
      return false
    if (!this.#reported.has(known))
      env.log.log("warn", "the restored metadata lacks a topic that has objects in the store; they are kept", {
        topic: known.partition.topic,
        prefix: partitionPrefix(clusterPrefix, known.partition),
      })
    this.#reported.add(known)
    return true
  }

  /** Never rejects. */
  async round(): Promise<void> {
    this.followTopics()
    this.#unknown.beginRound()
    for (const shard of this.options.shards.active()) this.#maybeSnapshot(shard)
    for (const shard of this.options.shards.active())
      for (const known of [...shard.state.partitions.values()])
        try {
          if (known.sweep === undefined) await this.#unknown.look(known, () => shard.isActive)
          if ((known.sweep === undefined && known.deleting.size === 0) || !this.#mayDelete()) continue
          if (known.sweep !== undefined) await this.#sweep(shard, known, known.sweep)
          else await this.#deleteDue(shard, known)
        } catch (error) {
          const problem = error instanceof ObjectStoreError ? error.problem : undefined
          if (problem === "closed") return
          this.counts.errors++
          const message = problem === undefined ? unexpectedFailure : "objects were not listed or deleted in the store"
          if (this.#lastProblem !== (problem ?? "internal"))
            this.options.env.log.log("warn", message, { topic: known.partition.topic, problem: String(error) })
          this.#lastProblem = problem ?? "internal"
          if (problem === "unavailable") return
        }
  }

  #mayDelete(): boolean {
    const { env, gate, mayDelete } = this.options
    if (!gate.isOpen) return false
    if (mayDelete()) return true
    const nowMs = env.clock.monotonicMs()
    if (nowMs - this.#warnedMs < warningIntervalMs) return false
    this.#warnedMs = nowMs
    env.log.log("warn", `objects that are no longer needed stay in the store, as after a restore; ${allowDeletions}`)
    return false
  }

  async #deleteDue(shard: Owner, { partition, deleting, segments }: PartitionSegments): Promise<void> {
    const { env, store, clusterPrefix, deleteDelayMs } = this.options
    const due = [...deleting].filter(([, sinceMs]) => env.clock.monotonicMs() - sinceMs >= deleteDelayMs)
    // The decisions must be committed: a later coordinator would not know them otherwise.
    if (due.length === 0 || !(await this.#write(shard, partition, []))) return
    // A store that refuses to abort uploads must not keep the expired objects.
    const isUnfinished = (segmentId: Uuid) => Number(segments.get(segmentId)?.segment.trailerBytes === 0)
    due.sort(([a], [b]) => isUnfinished(a) - isUnfinished(b))
    await this.#each(shard, due, async ([segmentId]) => {
      const segment = segments.get(segmentId)?.segment
      if (segment === undefined) return
      const { key } = objectOf(clusterPrefix, partition, segment)
      if (segment.trailerBytes === 0) await store.abortUploads(key)
      await deleteObject(store, key, objectReasons.segmentDeleted(segment))
      this.counts.deletedObjects++
      void this.#write(shard, partition, [{ kind: "updated", segment: { ...segment, state: segmentStates.deleted } }])
    })
  }

  /** The deletion of a topic ends when two lists, the delay apart, are empty. */
  async #sweep(shard: Owner, known: PartitionSegments, sweep: NonNullable<PartitionSegments["sweep"]>): Promise<void> {
    const { env, store, clusterPrefix, deleteDelayMs } = this.options
    const { partition } = known
    const beganMs = env.clock.monotonicMs()
    if (beganMs - (sweep.emptySinceMs ?? Number.NEGATIVE_INFINITY) < deleteDelayMs) return
    if (!(await this.#write(shard, partition, []))) return
    const prefix = partitionPrefix(clusterPrefix, partition)
    let found = 0
    for (let objects = await store.list(prefix); objects.length > 0 && shard.isActive;) {
      // A topic with the same id, from a mirror, writes objects again when another coordinator has ended the deletion.
      if (!(await this.#write(shard, partition, []))) return
      await this.#each(shard, objects, ({ key }) => deleteObject(store, key, objectReasons.topicDeleted(known)))
      this.counts.deletedObjects += objects.length
      found += objects.length
      objects = await store.list(prefix, objects.at(-1)!.key)
    }
    if (!(await this.#write(shard, partition, []))) return
    found += await store.abortUploads(prefix)
    if (found === 0 && sweep.emptySinceMs !== undefined)
      await this.#write(shard, partition, [{ kind: "partition", state: partitionStates.deleted }])
    else sweep.emptySinceMs = found === 0 ? env.clock.monotonicMs() : undefined
  }

  /** Rejects with the first error, after the running calls have ended. */
  async #each<T>(shard: Owner, items: readonly T[], run: (item: T) => Promise<void>): Promise<void> {
    const errors: unknown[] = []
    const guarded = async (item: T) => {
      if (errors.length === 0 && shard.isActive) await run(item).catch((error: unknown) => errors.push(error))
    }
    await Promise.all(items.map((item) => this.#slots.run(() => guarded(item))))
    if (errors.length > 0) throw errors[0]
    this.#lastProblem = ""
  }

  #maybeSnapshot(shard: Owner): void {
    const { state, partition } = shard
    const recordsMin = this.options.env.buggify?.("early snapshot of remote segments", 0.2) ? 0 : snapshotRecordsMin
    const start = state.version
    if (start - partition.logStartOffset <= Math.max(recordsMin, 2 * state.snapshotRecordsMax)) return
    // New records would hide since when such a topic is missing.
    if ([...state.partitions.values()].some((known) => this.#isLostTopic(shard, known))) return
    void this.#submit(shard, [...state.snapshot()]).then((isWritten) => {
      if (isWritten && shard.isActive) partition.offsets.deleteBefore(start, reasons.snapshot(start))
    })
  }

  #write(shard: Owner, partition: NamedPartition, events: readonly SegmentEvent[]): Promise<boolean> {
    return this.#submit(
      shard,
      events.map((value) => ({ partition, value })),
    )
  }

  /** Resolves with true when the records and all earlier ones are committed. */
  #submit(shard: Owner, records: readonly Pick<SegmentRecord, "partition" | "value">[]): Promise<boolean> {
    const end = shard.state.version + records.length
    const written = new Promise<ErrorCode>((onWritten) => {
      const refused = shard.submit(({ wallMs }) => ({
        records: records.map((record) => ({ ...record, brokerId: this.options.nodeId, timeMs: wallMs })),
        mayBeSplit: true,
        onWritten,
      }))
      if (refused !== Errors.NONE) onWritten(refused)
    })
    // `onWritten` is only about the last batch.
    const isComplete = shard.state.version === end
    return written.then((error) => error === Errors.NONE && isComplete)
  }
}
