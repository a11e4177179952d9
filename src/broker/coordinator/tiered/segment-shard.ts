/**
 * The remote segments of the partitions that belong to one partition of `__remote_log_metadata`.
 *
 * A version is an offset in that partition, so it keeps its meaning when the coordinator changes. The records have no
 * keys and cannot be compacted. Instead `snapshot` writes the whole state again, and the earlier records are deleted.
 */
import type { Offset, Uuid } from "../../../core/base/ids.js"
import type { SegmentChange } from "../../replication/tiered/segment-lists.js"
import type { SegmentList } from "../../replication/tiered/tiered-replica.js"
import { type RemotePartition, type RemoteSegment, segmentStates } from "../../storage/tiered/remote-segment.js"
import type { ShardState } from "../shard.js"
import {
  type NamedPartition,
  partitionStates,
  type SegmentEvent,
  type SegmentRecord,
  updatedSegment,
} from "./segment-records.js"

/** A year of segments that are one minute long. */
export const segmentsPerPartitionMax = 600_000

export interface PartitionSegments {
  readonly partition: NamedPartition
  /** Each with the offset of its last change. */
  readonly segments: Map<Uuid, { readonly segment: RemoteSegment; readonly changedAt: Offset }>
  /** The monotonic time from which this coordinator knows that each is to be deleted. */
  readonly deleting: Map<Uuid, number>
  /** The one with the highest end offset among the segments that were copied and then deleted. */
  lastDeleted: RemoteSegment | undefined
  /** The offset of its last record. */
  changedAt: Offset
  /** A replica with an older version may have missed the deletion of a segment that is not listed any more. */
  wholeListBelow: number
  /** Defined if the topic is deleted. `emptySinceMs`: since when no list has shown an object. */
  sweep: { emptySinceMs: number | undefined } | undefined
}

const keyOf = ({ topicId, partition }: RemotePartition): string => `${topicId}:${partition}`

export class SegmentShard implements ShardState<SegmentRecord> {
  readonly partitions = new Map<string, PartitionSegments>()
  /** The offset of the next record. */
  version = 0

  /** `logOffsets`: of its partition of the topic. */
  constructor(
    private readonly logOffsets: () => { readonly logStartOffset: Offset; readonly logEndOffset: Offset },
    private readonly nowMs: () => number,
  ) {}

  of(partition: RemotePartition): PartitionSegments | undefined {
    return this.partitions.get(keyOf(partition))
  }

  /** A record never moves a segment to an earlier state, so an interrupted snapshot changes nothing. */
  replay({ partition, value, offset = this.version }: SegmentRecord): void {
    this.version = offset + 1
    if (value.kind === "partition" && value.state === partitionStates.deleted) {
      this.partitions.delete(keyOf(partition))
      return
    }
    if (value.kind === "updated" && this.of(partition) === undefined) return
    const known = this.of(partition) ?? this.#add(partition, offset)
    known.changedAt = offset
    if (value.kind === "partition") {
      known.sweep ??= { emptySinceMs: undefined }
      known.segments.clear()
      known.deleting.clear()
      known.lastDeleted = undefined
      return
    }
    const { segmentId, state } = value.segment
    const before = known.segments.get(segmentId)
    if (before === undefined ? value.kind === "updated" : state <= before.segment.state) return
    const segment = value.kind === "added" ? value.segment : updatedSegment(before!.segment, value.segment)
    const wasCopied = state >= segmentStates.deleting && segment.trailerBytes > 0
    if (wasCopied && segment.endOffset > (known.lastDeleted?.endOffset ?? 0)) known.lastDeleted = segment
    if (state === segmentStates.deleting) known.deleting.set(segmentId, this.nowMs())
    if (state !== segmentStates.deleted) known.segments.set(segmentId, { segment, changedAt: offset })
    else {
      known.segments.delete(segmentId)
      known.deleting.delete(segmentId)
      known.wholeListBelow = Math.max(known.wholeListBelow, (before?.changedAt ?? offset) + 1)
    }
  }

  #add(partition: NamedPartition, offset: Offset): PartitionSegments {
    const added: PartitionSegments = {
      partition,
      segments: new Map(),
      deleting: new Map(),
      lastDeleted: undefined,
      changedAt: offset,
      wholeListBelow: offset + 1,
      sweep: undefined,
    }
    this.partitions.set(keyOf(partition), added)
    return added
  }

  loaded(): void {
    this.version = this.logOffsets().logEndOffset
  }

  unloaded(): void {}

  /**
   * The events for the changes whose segments are in the expected state. A text: why none is accepted.
   *
   * A change names the state that it expects, because after a lost response "give up this upload" must not delete a
   * segment that is finished.
   */
  decide(partition: RemotePartition, changes: readonly SegmentChange[]): SegmentEvent[] | string {
    const known = this.of(partition)
    if (changes.length === 0) return []
    if (known?.sweep !== undefined) return "the objects of an earlier topic with the same id are still being deleted"
    const events: SegmentEvent[] = []
    for (const { fromState, segment } of changes) {
      const state = known?.segments.get(segment.segmentId)?.segment.state ?? segmentStates.none
      if (state !== fromState) continue
      const isNew = state === segmentStates.none
      if (
        isNew
          ? segment.state !== segmentStates.copying
          : segment.state <= state || segment.state > segmentStates.deleting
      )
        return `a segment cannot change from state ${state} to ${segment.state}`
      if (isNew && (known?.segments.size ?? 0) >= segmentsPerPartitionMax)
        return `the partition has ${segmentsPerPartitionMax} remote segments; use larger segments or a shorter retention`
      events.push(isNew ? { kind: "added", segment } : { kind: "updated", segment })
    }
    return events
  }

  /** What a replica with this version lacks. */
  list(partition: RemotePartition, knownVersion: number): SegmentList {
    const known = this.of(partition)
    const { version } = this
    if (known === undefined) return { version, isWholeList: true, deletedBelow: 0, segments: [] }
    const isWholeList = knownVersion < Math.max(known.wholeListBelow, this.logOffsets().logStartOffset)
    const changed = isWholeList || knownVersion <= known.changedAt ? [...known.segments.values()] : []
    const segments = changed.flatMap(({ segment, changedAt }) =>
      (isWholeList ? segment.state <= segmentStates.copied : changedAt >= knownVersion) ? [segment] : [],
    )
    return { version, isWholeList, deletedBelow: known.lastDeleted?.endOffset ?? 0, segments }
  }

  /** An upper limit for the number of records in a snapshot. */
  get snapshotRecordsMax(): number {
    return [...this.partitions.values()].reduce((total, { segments }) => total + segments.size + 1, 0)
  }

  /** Events that give an empty shard the state of this one. */
  *snapshot(): Generator<{ partition: NamedPartition; value: SegmentEvent }> {
    for (const { partition, segments, lastDeleted, sweep } of this.partitions.values()) {
      if (sweep !== undefined) yield { partition, value: { kind: "partition", state: partitionStates.marked } }
      if (lastDeleted !== undefined && !segments.has(lastDeleted.segmentId))
        yield { partition, value: { kind: "added", segment: { ...lastDeleted, state: segmentStates.deleted } } }
      for (const { segment } of segments.values()) yield { partition, value: { kind: "added", segment } }
    }
  }
}
