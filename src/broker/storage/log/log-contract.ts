/**
 * The types between a log and its surroundings: the directory that it is in, the listener that it informs, and the
 * results of its operations.
 *
 * Errors are values: an operation that is not possible returns the reason.
 */
import type { Uuid } from "../../../core/base/ids.js"
import type { LogConfig } from "../../../core/config/log-config.js"
import type { DiskError, Env, Payload } from "../../../core/env/env.js"
import type { FilePool, PooledFile } from "../files/file-pool.js"
import type { HotCache } from "./hot-cache.js"
import type { IndexCache } from "../segment/index-cache.js"
import type { Journal } from "../journal/journal.js"
import type { LeaderEpochCache } from "./leader-epoch-cache.js"
import type { UnreadableBlocks } from "../damage/segment-file.js"
import type { CleanupGate } from "../deletion/cleanup-gate.js"
import type { LogHolds } from "./log-holds.js"
import type { ProducerState } from "../producers/producer-state.js"
import type { Segment } from "../segment/segment.js"
import type { Removals } from "../space/removals.js"
import type { WritePath } from "../directory/write-path.js"
import type { DiskSpace } from "../space/disk-space.js"

/** What a log needs from its log directory. */
export interface LogHome {
  readonly env: Env
  readonly files: FilePool
  readonly hotCache: HotCache
  readonly indexCache: IndexCache
  readonly space: DiskSpace
  readonly removals: Removals
  readonly writePath: WritePath
  readonly unreadableBlocks: UnreadableBlocks
  readonly holds?: LogHolds | undefined
  readonly gate?: CleanupGate | undefined
  /** The log has bytes that are not synced. */
  wantsSync(log: SyncedLog): void
  /** Resolves when no sync of the log is in progress. None will follow. */
  syncsNoMore(log: SyncedLog): Promise<void>
  /** An operation failed because the disk was full. */
  reportFull(error: DiskError, wantedBytes: number): void
  /** An operation failed, and it is unknown what the disk has. All logs of the directory go offline. */
  fail(error: unknown): void
  /** Resolves when the recovery points and start offsets as of this call, or later ones, are on the disk. */
  checkpoint(): Promise<void>
}

export interface LogListener {
  /**
   * Every assigned replica has the records below it, so compaction may remove tombstones and markers there. It can
   * decrease. Absent, as before a log has its partition: compaction keeps all of them.
   */
  readonly replicatedOffset?: number
  /** `writtenOffset` or `flushedOffset` has increased, or retention has increased `logStartOffset`. */
  onAdvance(): void
  /**
   * The disk was full, so appends from `endOffset` on, now the log's end, are lost. Those who wait for them must be
   * informed.
   */
  onAppendsLost(endOffset: number): void
  /**
   * Records that were reported to be on the disk cannot be read. The readable ones are still served, unless the
   * listener takes the log offline. The damage is at `offset` or later in its segment.
   */
  onDamaged(problem: string, offset?: number): void
  /** `Log.damage` has a new entry. True: another replica may have the records, so their readers wait. */
  seeksRepair?(): boolean
  /** The disk cannot read a block of a segment. `Log.damage` gets an entry for it. */
  onUnreadable?(error: DiskError): void
  /** The log does not serve requests any more. Called once. */
  onOffline(reason: string): void
}

export const silentListener: LogListener = { onAdvance() {}, onAppendsLost() {}, onDamaged() {}, onOffline() {} }

/**
 * The origin of the batches. Only those of a `client` are checked against the producer state. Those of `replication`
 * keep their offsets and epochs.
 */
export type AppendOrigin = "client" | "coordinator" | "replication" | "raft"

export interface AppendOptions {
  readonly origin: AppendOrigin
  /** Written into each batch. Ignored for `replication`. */
  readonly leaderEpoch: number
  /** Wall time. */
  readonly nowMs: number
  /**
   * Called once, when neither the disk nor the cache nor a reader needs the buffer. Also called after an error or a
   * duplicate.
   */
  readonly release?: (() => void) | undefined
  /** Memory that the buffer keeps allocated, if it is a part of a larger one. */
  readonly retainedBytes?: number | undefined
  /** No reader needs it soon: its memory is released as soon as it is written. */
  readonly isCold?: boolean
  /** Batches of `replication` that no leader waits for. A full disk refuses them as early as those of producers. */
  readonly canWait?: boolean
}

export type AppendResult =
  | {
      readonly ok: true
      readonly baseOffset: number
      readonly lastOffset: number
      /** Timestamp that the broker gave the batch. -1: the topic keeps the producer's timestamps. */
      readonly logAppendTimeMs: number
      /** The same batch was appended earlier, at these offsets. Nothing was appended now. */
      readonly duplicate: boolean
    }
  | { readonly ok: false; readonly error: number; readonly message: string }

/** Releases the buffer of an append that is not possible, and returns its result. */
export function refusedAppend(
  { release }: Pick<AppendOptions, "release">,
  error: number,
  message: string,
): AppendResult {
  release?.()
  return { ok: false, error, message }
}

export interface ReadOptions {
  readonly maxBytes: number
  /** Exclusive. Batches that reach this offset are not included. Default: the log's end. */
  readonly maxOffset?: number
  /** Return the first batch even if it is larger than `maxBytes`. Default: true. */
  readonly minOneMessage?: boolean
  /** Check bytes from a file even if this process has recently written or checked them. */
  readonly checksAlways?: boolean | undefined
}

export type ReadResult =
  | {
      readonly ok: true
      /**
       * Complete batches in order. The first may begin below the requested offset. Empty: there is nothing to return.
       */
      readonly payloads: readonly Payload[]
      readonly bytes: number
      /** Offset after the last returned batch, or the requested offset if there is none. */
      readonly nextOffset: number
      readonly fromMemory: boolean
      /** Must be called once, after the payloads were sent. Then their memory may be reused and files closed. */
      release(): void
    }
  | { readonly ok: false; readonly error: number; readonly message: string }

export interface LogState {
  readonly topic: string
  readonly partition: number
  readonly topicId: Uuid
  readonly path: string
  readonly config: LogConfig
  /** Undefined: all appends go directly to the segments. */
  readonly journal?: Journal | undefined
  readonly segments: Segment[]
  readonly logStartOffset: number
  readonly logEndOffset: number
  /** The recovery point that was stored last. */
  readonly recoveryPoint: number
  /** All records below it are on the disk. Default: the log's end. */
  readonly flushedOffset?: number
  /** Segments with bytes that the next sync must include, each with its open file. */
  readonly unsynced?: readonly UnsyncedSegment[]
  readonly highWatermark: number
  /** -1: the log was never compacted. */
  readonly firstDirtyOffset?: number
  /** See `LogOffsets.remoteBelow`. */
  readonly remoteBelow?: number
  readonly epochs: LeaderEpochCache
  readonly producers: ProducerState
  /** The offsets of the producer snapshots in the folder. */
  readonly snapshots?: readonly number[]
  /** See `LogCommon.isAsClosed`. Default: false. */
  readonly isAsClosed?: boolean
}

export interface UnsyncedSegment {
  readonly segment: Segment
  /** Keeps the file open until it is synced. */
  readonly pooled: PooledFile
}

/** What a sync needs from a log. */
export interface SyncedLog {
  readonly unsyncedBytes: number
  /** The part of them that has not passed through the journal. */
  readonly directBytes: number
  /** Returns what must be synced before records below `upTo` count as flushed. */
  beginFlush(): FlushJob
  /** The sync has ended: everything in the job is on the disk. */
  completeFlush(job: FlushJob): void
}

/** The part of one log in a sync. */
export interface FlushJob {
  readonly log: SyncedLog
  readonly upTo: number
  readonly files: readonly PooledFile[]
  /** Folder with new names, which must be synced before the records count as flushed. */
  readonly directory: string | undefined
  readonly segments: readonly Segment[]
}
