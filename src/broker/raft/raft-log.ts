/**
 * The metadata log `__cluster_metadata-0` of this node, with its snapshots and the voters that they name.
 *
 * It appends records as a leader or follower, and reads them. `core.ts` decides whether this node may append. A batch
 * of another node is accepted only if it is complete, continues the log, and has no later epoch than the fetch.
 */
import type { Offset, Uuid } from "../../core/base/ids.js"
import { MalformedError } from "../../core/base/reader.js"
import { defaultLogConfig } from "../../core/config/log-config.js"
import { DiskError, type Env, isFileRegion, type Payload } from "../../core/env/env.js"
import {
  batchBaseOffset,
  batchLastOffset,
  batchLeaderEpoch,
  batchMaxTimestamp,
  isControlBatch,
} from "../../core/protocol/batch-header.js"
import { batchesIn, buildBatch, hasValidChecksum, recordsOf } from "../../core/protocol/record-batch.js"
import {
  encodePartitionMetadata,
  partitionMetadataFile,
  readSmallFile,
  replaceFile,
} from "../storage/files/checkpoint-files.js"
import { type Reason, reasons } from "../storage/deletion/deletion-reasons.js"
import type { EpochEndOffset } from "../storage/log/leader-epoch-cache.js"
import type { Log } from "../storage/log/log.js"
import type { LogDirectory } from "../storage/directory/log-directory.js"
import { openLog } from "../storage/recovery/open-log.js"
import { ranks } from "../storage/space/rules.js"
import type { LogView } from "./log-view.js"
import { bootstrapFile, decodeSnapshot, encodeSnapshot, type SnapshotId } from "./snapshot-file.js"
import { Snapshots } from "./snapshots.js"
import { Troubles } from "./troubles.js"
import {
  checkControlRecords,
  firstVoterRecords,
  kraftVersionControlRecord,
  VoterHistory,
  votersControlRecord,
} from "./voter-history.js"
import type { VoterSet } from "./voter-set.js"

export const metadataTopic = "__cluster_metadata"
/** The metadata log's fixed topic id (Kafka's Uuid.METADATA_TOPIC_ID). */
export const metadataTopicId: Uuid = "AAAAAAAAAAAAAAAAAAAAAQ"
const readBytes = 1024 * 1024
/** Pause after a snapshot that could not be written. */
export const snapshotRetryMs = 60_000

/** The metadata log cannot be used, so the node cannot start. The message tells the reason. */
export class MetadataLogError extends Error {
  override name = "MetadataLogError"
}

/** One batch in the log. */
export interface AppendedBatch {
  /** Empty for a control batch. */
  readonly values: readonly Buffer[]
  readonly baseOffset: Offset
  readonly nextOffset: Offset
  readonly epoch: number
}

export interface AppendedRecords {
  readonly baseOffset: Offset
  readonly nextOffset: Offset
  readonly epoch: number
}

export class RaftLog implements LogView {
  readonly history = new VoterHistory()
  readonly #snapshots: Snapshots
  readonly #troubles: Troubles
  #bytesSinceSnapshot = 0
  #nextSnapshotMs = Number.NEGATIVE_INFINITY
  #lastTimestampMs = 0
  #snapshotting = false
  /** `history` has the control records below this offset. */
  #scannedOffset: Offset = 0

  private constructor(
    private readonly env: Env,
    private readonly directory: LogDirectory,
    readonly log: Log,
  ) {
    this.#troubles = new Troubles(env.log)
    this.#snapshots = new Snapshots(env, log.path)
  }

  /**
   * Opens the log in a log directory, or creates it there.
   *
   * Errors: MetadataLogError (damage that an operator must resolve), DiskError.
   */
  static async open(env: Env, directory: LogDirectory): Promise<RaftLog> {
    const path = `${directory.path}/${metadataTopic}-0`
    const key = `${metadataTopic}-0`
    const remedy = `If ${path} cannot be restored, \`ottla cluster restore\` on this node takes the metadata from the running controllers, or from a copy`
    const highWatermark = directory.highWatermarks.get(key)?.offset ?? 0
    // A power cut does not remove the folder, because its name was on the disk before it had any content. The recovery
    // point would show this only after a minute.
    if (highWatermark > 0 && (await env.disk.stat(path)) === undefined)
      throw new MetadataLogError(`${path} is missing, and with it this node's votes. ${remedy}`)
    await env.disk.makeDirectory(path)
    if ((await env.disk.stat(`${path}/${partitionMetadataFile}`)) === undefined) {
      await replaceFile(env.disk, path, partitionMetadataFile, encodePartitionMetadata(metadataTopicId))
    }
    // Also for an existing folder: an earlier process may have been killed before the name was on the disk.
    await env.disk.syncDirectory(directory.path)
    const log = await openLog(directory, {
      topic: metadataTopic,
      partition: 0,
      topicId: metadataTopicId,
      path,
      // Only snapshots delete old records. A metadata batch must fit into one segment, so segments are large.
      config: { ...defaultLogConfig, retentionMs: -1, cleanupPolicy: { delete: false, compact: false } },
      logStartOffset: directory.logStartOffsets.get(key)?.offset ?? 0,
      recoveryPoint: directory.recoveryPoints.get(key)?.offset ?? 0,
      highWatermark,
    })
    if (log.offlineReason !== undefined) throw new MetadataLogError(`${log.offlineReason}. ${remedy}`)
    directory.logs.add(log)
    if (!(await log.flush())) throw new MetadataLogError(log.offlineReason ?? "the metadata log cannot be synced")
    const raftLog = new RaftLog(env, directory, log)
    await raftLog.#snapshots.load()
    await raftLog.#catchUpWithSnapshot()
    raftLog.#startWithSnapshot()
    return raftLog
  }

  /** A snapshot of another node is complete, but this node crashed before it replaced the log. */
  async #catchUpWithSnapshot(): Promise<void> {
    const latest = this.#snapshots.latest
    if (latest === undefined || latest.endOffset === 0) return
    const { latestEpoch, logEndOffset } = this.log
    const isAhead = latest.epoch > latestEpoch || (latest.epoch === latestEpoch && latest.endOffset > logEndOffset)
    // An empty log that starts where the snapshot ends shows that this step was completed.
    if (!isAhead || (logEndOffset === latest.endOffset && this.log.logStartOffset === latest.endOffset)) return
    if ((await this.#snapshots.read(latest)) !== undefined)
      await this.log.truncateFullyAndStartAt(latest.endOffset, this.#inSnapshot)
  }

  /**
   * A power cut may restore deleted segments whose snapshot is gone. The log starts with the oldest existing snapshot.
   */
  #startWithSnapshot(): void {
    const { logStartOffset, logEndOffset, highWatermark } = this.log
    if (logStartOffset === 0) return
    const oldest = this.#snapshots.all.find(({ endOffset }) => endOffset >= logStartOffset && endOffset <= logEndOffset)
    if (oldest === undefined || oldest.endOffset === logStartOffset) return
    // A snapshot has committed records only.
    this.log.updateHighWatermark(Math.max(highWatermark, oldest.endOffset))
    this.log.maybeIncrementLogStartOffset(oldest.endOffset, this.#inSnapshot)
  }

  get #inSnapshot(): Reason {
    return reasons.snapshot(this.#snapshots.latest?.endOffset ?? 0)
  }

  get path(): string {
    return this.log.path
  }

  get logStartOffset(): Offset {
    return this.log.logStartOffset
  }

  get logEndOffset(): Offset {
    return this.log.logEndOffset
  }

  get writtenOffset(): Offset {
    return this.log.writtenOffset
  }

  get flushedOffset(): Offset {
    return this.log.flushedOffset
  }

  get takesAppends(): boolean {
    return this.log.takesAppends
  }

  /** The disk has no room for metadata, also not in its reserve. */
  get isFull(): boolean {
    const { space } = this.directory
    return space.lacksSpace && !space.takes(ranks.metadata)
  }

  reportFull(error: DiskError): void {
    this.directory.reportFull(error, 0)
  }

  get diskStalledMs(): number {
    return this.directory.stalledMs
  }

  get lastEpoch(): number {
    const { latestEpoch } = this.log
    return latestEpoch >= 0 ? latestEpoch : (this.startSnapshot?.epoch ?? 0)
  }

  get latestSnapshot(): SnapshotId | undefined {
    const latest = this.#snapshots.latest
    // The snapshot of `kafka-storage format` is different on each node, so it is not sent to others.
    return latest !== undefined && latest.endOffset > 0 ? latest : undefined
  }

  get startSnapshot(): SnapshotId | undefined {
    return this.log.logStartOffset > 0 ? this.#snapshots.endingAt(this.log.logStartOffset) : undefined
  }

  get snapshots(): Snapshots {
    return this.#snapshots
  }

  /** Whether this epoch is the newest one in the log and has a record below `endOffset`. */
  hasRecordOf(epoch: number, endOffset: Offset): boolean {
    return this.lastEpoch === epoch && this.log.endOffsetForEpoch(epoch - 1).endOffset < endOffset
  }

  endOffsetForEpoch(epoch: number): EpochEndOffset {
    return this.log.endOffsetForEpoch(epoch)
  }

  // Start.

  /** There are no records and no snapshot, not even one with the first voters. */
  get isEmpty(): boolean {
    return this.log.logEndOffset === 0 && this.#snapshots.latest === undefined
  }

  /** Whether Apache Kafka's `kafka-storage format` made the directory. */
  async isFormatted(): Promise<boolean> {
    return (await this.bootstrapValues(this.directory.path)) !== undefined
  }

  /** Writes the first voters of a new quorum. Resolves when they are on the disk. */
  async found(voters: VoterSet): Promise<void> {
    const id = { endOffset: 0, epoch: 0 }
    const bytes = encodeSnapshot([], id, this.env.clock.wallMs(), firstVoterRecords(voters))
    await this.writing(() => this.#snapshots.write(id, bytes))
  }

  /**
   * The records that `kafka-storage format` wrote for a new cluster. Undefined: there are none. They are in a file of
   * their own, or since Apache Kafka 4.4 in the snapshot at offset 0.
   */
  async bootstrapValues(directory: string): Promise<Buffer[] | undefined> {
    const bytes = await readSmallFile(this.env.disk, `${directory}/${bootstrapFile}`)
    if (bytes !== undefined) return decodeSnapshot(bytes).values
    const first = this.#snapshots.all.find(({ endOffset }) => endOffset === 0)
    const values = first && (await this.#snapshots.read(first))?.values
    return values?.length ? values : undefined
  }

  /** The newest complete snapshot: the state after all records below its end offset. */
  async readLatestSnapshot(): Promise<{ id: SnapshotId; values: Buffer[] } | undefined> {
    for (const id of [...this.#snapshots.all].reverse()) {
      if (id.endOffset < this.log.logStartOffset || id.endOffset > this.log.logEndOffset) continue
      const content = await this.#snapshots.read(id)
      if (content === undefined) continue
      this.history.startAt(id.endOffset, content.controls)
      this.#scannedOffset = id.endOffset
      this.#lastTimestampMs = content.timestampMs
      // The records of a snapshot at offset 0 count only when the first leader has written them to the log.
      return { id, values: id.endOffset === 0 ? [] : content.values }
    }
    if (this.log.logStartOffset > 0) {
      throw new MetadataLogError(
        `the metadata log starts at ${this.log.logStartOffset}, and there is no readable snapshot that reaches this offset`,
      )
    }
    return undefined
  }

  /**
   * All batches from `offset` on, in order; control batches have no values. To be called before `start`, when the whole
   * log has been recovered from the disk.
   */
  async *batchesFrom(offset: Offset): AsyncGenerator<AppendedBatch> {
    let next = offset
    while (next < this.log.logEndOffset) {
      const read = await this.log.read(next, { maxBytes: readBytes })
      if (!read.ok) throw new MetadataLogError(`the metadata log cannot be read at ${next}: ${read.message}`)
      try {
        for (const payload of read.payloads) {
          const bytes = await bytesOf(payload)
          this.#bytesSinceSnapshot += bytes.length
          for (const { start } of batchesIn(bytes)) {
            const batch = this.#takeIn(bytes, start)
            if (batch.nextOffset > next) yield batch
          }
        }
      } finally {
        read.release()
      }
      if (read.nextOffset <= next) throw new MetadataLogError(`the metadata log has no record at ${next}`)
      next = read.nextOffset
    }
  }

  /** Reads the rest of the log to find the voters in it. */
  async finishReading(): Promise<void> {
    if (this.#scannedOffset === 0 && this.#snapshots.latest !== undefined) await this.readLatestSnapshot()
    const bytes = this.#bytesSinceSnapshot
    for await (const _ of this.batchesFrom(Math.max(this.#scannedOffset, this.log.logStartOffset)));
    this.#bytesSinceSnapshot = bytes
  }

  #takeIn(bytes: Buffer, start: number): AppendedBatch {
    this.#lastTimestampMs = Math.max(this.#lastTimestampMs, batchMaxTimestamp(bytes, start))
    const baseOffset = batchBaseOffset(bytes, start)
    const nextOffset = batchLastOffset(bytes, start) + 1
    const values: Buffer[] = []
    const isControl = isControlBatch(bytes, start)
    for (const record of recordsOf(bytes, start)) {
      if (!isControl) values.push(record.value ?? Buffer.alloc(0))
      else if (record.offset >= this.#scannedOffset) this.history.replay(record, record.offset)
    }
    this.#scannedOffset = Math.max(this.#scannedOffset, nextOffset)
    return { values, baseOffset, nextOffset, epoch: batchLeaderEpoch(bytes, start) }
  }

  // Appends.

  /** Appends one atomic batch of this leadership. Undefined: the log accepts none. */
  appendAsLeader(
    records: readonly { readonly key?: Buffer; readonly value: Buffer }[],
    options: { readonly isControl: boolean; readonly epoch: number; readonly nowMs: number },
  ): AppendedRecords | undefined {
    const { isControl, epoch, nowMs } = options
    const batch = buildBatch({ records, timestamp: nowMs, leaderEpoch: epoch, isControl })
    const result = this.log.append(batch, { origin: "raft", leaderEpoch: epoch, nowMs })
    if (!result.ok) {
      this.#troubles.say("the metadata log refused an append", this.env.clock.monotonicMs(), { reason: result.message })
      return undefined
    }
    this.#bytesSinceSnapshot += batch.length
    this.#lastTimestampMs = nowMs
    this.#scannedOffset = result.lastOffset + 1
    if (isControl)
      for (const [index, { key, value }] of records.entries())
        this.history.replay({ key: key ?? null, value }, result.baseOffset + index)
    return { baseOffset: result.baseOffset, nextOffset: result.lastOffset + 1, epoch }
  }

  /**
   * Appends what a leader of `epoch` sent. The buffer belongs to the log from now on. Returns the appended batches, or
   * undefined if the log accepts none now. Throws `MalformedError` for invalid bytes, before anything is appended.
   */
  appendAsFollower(bytes: Buffer, epoch: number, nowMs: number): readonly AppendedBatch[] | undefined {
    let nextOffset = this.log.logEndOffset
    let lastEpoch = this.lastEpoch
    let end = 0
    for (const batch of batchesIn(bytes)) {
      const { start } = batch
      if (!hasValidChecksum(bytes, start, batch.end)) throw new MalformedError(`a batch at ${start} fails its checksum`)
      const batchEpoch = batchLeaderEpoch(bytes, start)
      if (batchBaseOffset(bytes, start) !== nextOffset || batchLastOffset(bytes, start) < nextOffset)
        throw new MalformedError(`a batch at offset ${batchBaseOffset(bytes, start)} where ${nextOffset} was expected`)
      if (batchEpoch < lastEpoch || batchEpoch > epoch)
        throw new MalformedError(`a batch of epoch ${batchEpoch} after ${lastEpoch}, from a leader of ${epoch}`)
      nextOffset = batchLastOffset(bytes, start) + 1
      lastEpoch = batchEpoch
      end = batch.end
    }
    // A leader sends complete batches, but the last one may be incomplete if the response was limited.
    if (end === 0) return []
    const whole = bytes.subarray(0, end)
    const starts = [...batchesIn(whole)].map(({ start }) => start)
    // Decoded before the append, so that the log never has records that cannot be decoded.
    for (const start of starts) {
      if (isControlBatch(whole, start)) checkControlRecords(recordsOf(whole, start))
      else for (const _ of recordsOf(whole, start));
    }
    const result = this.log.append(whole, { origin: "replication", leaderEpoch: epoch, nowMs })
    if (!result.ok) {
      this.env.log.log("warn", "the metadata log refused the leader's records", { reason: result.message })
      return undefined
    }
    this.#bytesSinceSnapshot += end
    return starts.map((start) => this.#takeIn(whole, start))
  }

  /**
   * Copies complete batches from `offset` on. Only records in the file are returned, because these will not be undone.
   * Undefined: they cannot be read, which is logged.
   */
  async readForFollower(offset: Offset, maxBytes: number): Promise<Buffer | undefined> {
    const read = await this.log.read(offset, { maxBytes, maxOffset: this.log.writtenOffset })
    if (!read.ok) {
      this.env.log.log("error", "the metadata log cannot be read", { offset, reason: read.message })
      return undefined
    }
    try {
      return Buffer.concat(await Promise.all(read.payloads.map(bytesOf)))
    } catch (error) {
      this.unreadable(error)
      return undefined
    } finally {
      read.release()
    }
  }

  /**
   * Bytes of a snapshot from `position` on, and the size of the snapshot. Undefined: there is no such snapshot, or it
   * cannot be read, which is logged.
   */
  async readSnapshotForFollower(
    id: SnapshotId,
    position: number,
    maxBytes: number,
  ): Promise<{ bytes: Buffer; size: number } | undefined> {
    try {
      return await this.#snapshots.piece(id, position, maxBytes)
    } catch (error) {
      this.unreadable(error)
      return undefined
    }
  }

  /** Writes a small file beside the log. Rejects like `write`. A failed sync fails the directory. */
  writing<T>(write: () => Promise<T>): Promise<T> {
    return this.directory.watched(write)
  }

  /** A read error of the disk fails the directory. Other errors end by themselves. */
  unreadable(error: unknown): void {
    if (!(error instanceof DiskError)) throw error
    this.env.log.log("error", "the metadata log cannot be read", { error: error.message })
    if (error.code === "EIO") this.directory.fail(error)
  }

  /** Appends from `endOffset` on are lost. Returns true if the voters change because of this. */
  forgetFrom(endOffset: Offset): boolean {
    this.#scannedOffset = Math.min(this.#scannedOffset, endOffset)
    return this.history.truncateTo(endOffset)
  }

  /** Resolves when a crash cannot restore the removed records. Rejects only if the directory failed. */
  async truncateTo(offset: Offset): Promise<void> {
    await this.log.truncateTo(offset, reasons.uncommitted(this.#snapshots.latest?.endOffset ?? 0))
    this.forgetFrom(this.log.logEndOffset)
  }

  // Snapshots.

  /**
   * Bytes in the log since the last snapshot. 0: the last snapshot did not fit on the disk, and it is too early to try
   * again.
   */
  get bytesSinceSnapshot(): number {
    return this.env.clock.monotonicMs() < this.#nextSnapshotMs ? 0 : this.#bytesSinceSnapshot
  }

  /**
   * Writes a snapshot of all records below `id.endOffset`, and deletes older ones and the log before them. A call
   * during another one does nothing. `keepPrevious`: keeps the previous snapshot and the log after it, for nodes that
   * are a little behind. Rejects with DiskError. Then the log is unchanged, and nothing remains of the snapshot.
   */
  async snapshot(values: Iterable<Buffer>, id: SnapshotId, keepPrevious: boolean): Promise<void> {
    const before = this.#snapshots.latest
    if (this.#snapshotting || id.endOffset <= Math.max(before?.endOffset ?? 0, this.log.logStartOffset)) return
    this.#snapshotting = true
    const bytesBefore = this.#bytesSinceSnapshot
    try {
      const { voters, kraftVersion } = this.history.before(id.endOffset)
      const controls = kraftVersion === 0 ? [] : [kraftVersionControlRecord(kraftVersion), votersControlRecord(voters)]
      const bytes = encodeSnapshot(values, id, this.#lastTimestampMs, controls)
      await this.#checkRoom(bytes.length)
      await this.writing(() => this.#snapshots.write(id, bytes))
      // The leader's snapshot has arrived meanwhile, and replaces the log.
      if (this.#snapshots.latest!.endOffset > id.endOffset) return
      this.#bytesSinceSnapshot = Math.max(0, this.#bytesSinceSnapshot - bytesBefore)
      this.log.roll(this.env.clock.wallMs())
      const keptFrom = keepPrevious ? Math.max(before?.endOffset ?? 0, this.log.logStartOffset) : id.endOffset
      this.log.maybeIncrementLogStartOffset(keptFrom, this.#inSnapshot)
      await this.log.deleteOldSegments(this.env.clock.wallMs())
      await this.#snapshots.deleteBefore(keptFrom)
      this.history.forgetBefore(keptFrom)
    } catch (error) {
      this.#nextSnapshotMs = this.env.clock.monotonicMs() + snapshotRetryMs
      throw error
    } finally {
      this.#snapshotting = false
    }
  }

  /**
   * The log must be able to grow: without free space after the snapshot, the controller could not change anything.
   * Rejects with DiskError.
   */
  async #checkRoom(snapshotBytes: number): Promise<void> {
    const space = await this.env.disk.freeBytes(this.path).catch((error: unknown) => {
      // The free space is unknown. The write shows whether there is enough.
      if (error instanceof DiskError) return undefined
      throw error
    })
    if (space !== undefined && space.free < 2 * snapshotBytes) throw new DiskError("ENOSPC", "write", this.path)
  }

  /** Replaces the whole log by a complete snapshot of the leader, which is in a `.part` file. */
  async install(
    id: SnapshotId,
    controls: readonly { readonly key: Buffer | null; readonly value: Buffer | null }[],
    timestampMs: number,
  ): Promise<void> {
    await this.#snapshots.finish(id)
    // If the process crashes from here on, the next start completes this.
    await this.log.truncateFullyAndStartAt(id.endOffset, this.#inSnapshot)
    this.history.startAt(id.endOffset, controls)
    this.#scannedOffset = id.endOffset
    this.#lastTimestampMs = timestampMs
    this.#bytesSinceSnapshot = 0
    await this.#snapshots.deleteBefore(id.endOffset)
  }

  /** Syncs the log. The directory closes it. */
  flush(): Promise<boolean> {
    return this.log.flush()
  }

  get directoryId(): Uuid {
    return this.directory.properties.directoryId
  }
}

async function bytesOf(payload: Payload): Promise<Buffer> {
  if (!isFileRegion(payload)) return payload as Buffer
  const bytes = Buffer.allocUnsafe(payload.length)
  await payload.file.read(bytes, 0, payload.length, payload.position)
  return bytes
}
