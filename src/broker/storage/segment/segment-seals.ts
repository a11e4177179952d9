/**
 * Writes the files that a log needs, besides its records, for a short recovery after a crash.
 *
 * These are the indexes and the producer snapshot of each full segment, and the leader epoch file. This module also
 * decides which recovery point may be stored. It never passes a segment whose indexes are not on the disk, because
 * segments below it are not scanned.
 */
import { encodeLeaderEpochs, leaderEpochFile, replaceFile } from "../files/checkpoint-files.js"
import { replaceContent, type SyncingDisk } from "../files/rewritten-file.js"
import type { LogCommon } from "../log/log-common.js"
import { isShortage } from "../files/resource-errors.js"
import type { LogState } from "../log/log-contract.js"
import { InnerSnapshots } from "../producers/inner-snapshots.js"
import type { SegmentIndexes } from "./segment-indexes.js"
import { type Segment, segmentSuffixes } from "./segment.js"
import { createEmpty, persistIndexes, writeSnapshot } from "./segment-files.js"

interface PendingSeal {
  readonly segment: Segment
  readonly nextOffset: number
  readonly snapshot: Buffer
}

export class SegmentSeals {
  readonly #common: LogCommon
  readonly #indexes: SegmentIndexes
  readonly #snapshots: InnerSnapshots
  #preparedRecoveryPoint: number
  /** Oldest first. */
  #seals: PendingSeal[] = []

  constructor(common: LogCommon, indexes: SegmentIndexes, { recoveryPoint, snapshots = [] }: LogState) {
    this.#common = common
    this.#indexes = indexes
    this.#snapshots = new InnerSnapshots(common, snapshots)
    this.#preparedRecoveryPoint = recoveryPoint
  }

  /** Ends the segment, and starts a new one at `baseOffset`. The first write creates its file. */
  rollTo(baseOffset: number, nowMs: number): void {
    const full = this.#common.active
    full.seal()
    this.#common.changed()
    this.#seals.push({ segment: full, nextOffset: baseOffset, snapshot: this.#common.producers.encodeSnapshot() })
    this.#common.segments.push(this.#common.newSegment(baseOffset, nowMs))
  }

  /** The segment has records on the disk. Its index file is created now, so that a start notices if it is lost. */
  synced(segment: Segment): void {
    segment.nameDurable = true
    if (segment.wasSynced) return
    segment.wasSynced = true
    this.#common.background(async () => {
      const { home, path, active, closing } = this.#common
      if (closing || segment !== active) return
      try {
        await createEmpty(home.env.disk, `${path}/${segment.fileName(segmentSuffixes.offsetIndex)}`)
      } catch (error) {
        if (!isShortage(error)) throw error
      }
    })
  }

  /** A rolled segment is not sealed yet. */
  get isWaiting(): boolean {
    return this.#seals.length > 0
  }

  /** Seals the oldest rolled segment if all of it is written. */
  startIfWritten(): void {
    const oldest = this.#seals[0]?.segment
    if (oldest !== undefined && oldest.writtenBytes === oldest.size) this.#common.background(() => this.sealWritten())
  }

  /** Undone appends may have made a rolled segment active again: removes its seal. */
  dropReopened(): void {
    this.#seals = this.#seals.filter((seal) => seal.segment.sealed)
    this.#snapshots.undone()
  }

  forget(segments: readonly Segment[]): void {
    this.#seals = this.#seals.filter((seal) => !segments.includes(seal.segment))
  }

  /**
   * Writes indexes and snapshots of rolled segments durably, oldest first. Only then may the recovery point pass them,
   * because a sealed segment below it is not scanned.
   */
  async sealWritten(disk: SyncingDisk = this.#common.home.env.disk): Promise<void> {
    while (this.#seals.length > 0) {
      const seal = this.#seals[0]!
      const { segment } = seal
      if (!segment.sealed || segment.writtenBytes !== segment.size) return
      if (!segment.nameDurable) await disk.syncDirectory(this.#common.path)
      await persistIndexes(disk, this.#common.path, segment)
      await writeSnapshot(disk, this.#common.path, seal.nextOffset, seal.snapshot)
      await disk.syncDirectory(this.#common.path)
      if (this.#seals[0] !== seal) continue
      this.#seals.shift()
      segment.indexesDurable = true
      this.#indexes.release(segment)
      if (this.#common.config.flushPolicy === "replicated" || segment.lastRound >= 0) this.#common.wantsSync()
      await this.#snapshots.removeBelow(seal.nextOffset)
    }
  }

  /**
   * Writes everything that a higher recovery point needs, and increases `checkpointRecoveryPoint`: leader epochs of all
   * records below it, indexes of sealed segments, and most of the active index. Also stores the producers' state.
   */
  prepareCheckpoint(): Promise<void> {
    return this.#common.serially(async () => {
      if (this.#common.offlineReason !== undefined) return
      try {
        await this.sealWritten()
        const recoveryPoint = this.#common.recoveryPoint
        await this.persistEpochs()
        const active = this.#common.active
        const hasSnapshot = active.nameDurable && !this.isWaiting && !this.#common.closing && this.#snapshots.take()
        const isBehind = active.hasUnstoredEntries || (hasSnapshot && active.hasUnstoredAborts)
        if (isBehind && active.nameDurable) {
          await persistIndexes(this.#common.home.env.disk, this.#common.path, active)
          await this.#common.home.env.disk.syncDirectory(this.#common.path)
          this.#indexes.release(active)
        }
        this.#preparedRecoveryPoint = recoveryPoint
        if (hasSnapshot) await this.#snapshots.store()
      } catch (error) {
        this.#common.workFailed(error)
      }
    })
  }

  /** The recovery point that may be stored now. */
  get checkpointRecoveryPoint(): number {
    return Math.min(this.#preparedRecoveryPoint, this.#common.recoveryPoint)
  }

  async persistEpochs(): Promise<void> {
    if (!this.#common.epochs.dirty) return
    this.#common.epochs.dirty = false
    try {
      await replaceFile(
        this.#common.home.env.disk,
        this.#common.path,
        leaderEpochFile,
        encodeLeaderEpochs(this.#common.epochs.entries),
      )
    } catch (error) {
      this.#common.epochs.dirty = true
      throw error
    }
  }

  /** Starts a new segment at the log's end, unless the active one is empty. */
  roll(nowMs: number): void {
    if (this.#common.active.size === 0) return
    this.rollTo(this.#common.logEndOffset, nowMs)
    this.startIfWritten()
  }

  /** Writes the current producer state durably, including producers without records in this log. */
  async writeProducers(): Promise<void> {
    // A rolled segment may end at the same offset. Its snapshot must be written before this one.
    await this.sealWritten()
    const { home, path, active, producers, logEndOffset } = this.#common
    // Aborted transactions below a snapshot are not found again from the records.
    if (active.nameDurable) await persistIndexes(home.env.disk, path, active)
    await writeSnapshot(home.env.disk, path, logEndOffset, producers.encodeSnapshot())
    await home.env.disk.syncDirectory(path)
    this.#snapshots.synced(logEndOffset)
  }

  /**
   * Writes everything durably that the next open would otherwise have to scan for, with a producer snapshot at the
   * log's end. The file of the active segment exists, and appends have stopped.
   */
  async sealAll(disk: SyncingDisk): Promise<void> {
    await this.sealWritten(disk)
    const { path, active, epochs, producers, logEndOffset } = this.#common
    if (active.maxTimestamp > 0) active.timeIndex?.maybeAppend(active.maxTimestamp, active.maxTimestampOffset)
    await persistIndexes(disk, path, active)
    if (epochs.dirty) await replaceContent(disk, `${path}/${leaderEpochFile}`, encodeLeaderEpochs(epochs.entries))
    await writeSnapshot(disk, path, logEndOffset, producers.encodeSnapshot())
    await disk.syncDirectory(path)
    epochs.dirty = false
    this.#preparedRecoveryPoint = this.#common.recoveryPoint
  }
}
