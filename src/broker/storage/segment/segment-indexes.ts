/**
 * Loads the indexes of a log's segments when they are needed, frees their memory, and rebuilds invalid ones.
 *
 * An index from a file is valid only if its positions are within the segment's file and its offsets are below the end
 * offset of the segment.
 */
import { DiskError, type File } from "../../../core/env/env.js"
import { batchHeaderBytes, batchMaxTimestamp } from "../../../core/protocol/batch-header.js"
import { unlessUnreadable } from "../files/resource-errors.js"
import type { LogCommon } from "../log/log-common.js"
import type { IndexFile } from "./index-entries.js"
import { indexFile } from "./index-file.js"
import { OffsetIndex } from "./offset-index.js"
import { type Indexes, Segment, segmentSuffixes } from "./segment.js"
import { persistIndexes } from "./segment-files.js"
import { TimeIndex, timeIndexEntryBytes } from "./time-index.js"

/** Largest index file that is read. `segment.index.bytes` is an int in Kafka, with a default of 10 MiB. */
const indexFileBytesMax = 256 * 1024 * 1024

export class SegmentIndexes {
  readonly #common: LogCommon

  constructor(common: LogCommon) {
    this.#common = common
  }

  /** The offset index of a segment if it is in memory. */
  inMemory(segment: Segment): OffsetIndex | undefined {
    if (segment.offsetIndex === undefined || segment.timeIndex === undefined) return undefined
    this.#common.home.indexCache.touch(segment)
    return segment.offsetIndex
  }

  /** The offset index of a segment: from memory, else from its file if this is valid, else rebuilt from the log. */
  async offsetIndex(segment: Segment, file: File): Promise<OffsetIndex> {
    return (await this.load(segment, file)).offsetIndex
  }

  /** Both indexes of the segment. Afterwards its size and its largest timestamp are known. */
  async load(segment: Segment, file: File): Promise<Indexes> {
    while (this.inMemory(segment) === undefined) await this.#read(segment, file)
    return { offsetIndex: segment.offsetIndex!, timeIndex: segment.timeIndex! }
  }

  /** Finds the size and the largest timestamp of a segment, usually in the last entry of its time index. */
  async loadTimestamp(segment: Segment): Promise<void> {
    if (segment.timestampKnown) return
    const { disk } = this.#common.home.env
    const { log, offsetIndex, timeIndex } = segmentSuffixes
    const [records, offsets, times] = await Promise.all(
      [log, offsetIndex, timeIndex].map((each) => disk.stat(this.#pathOf(segment, each))),
    )
    // The entry before it shows whether damage has made it too old.
    const length = Math.min(times?.size ?? 0, 2 * timeIndexEntryBytes)
    // Without the offset index, a crash may have interrupted a rebuild.
    const isWhole = offsets !== undefined && length > 0 && times!.size % timeIndexEntryBytes === 0
    const bytes = isWhole ? await this.#fileOf(segment, timeIndex).read(times!.size - length, length) : undefined
    const end = bytes && TimeIndex.parse(segment.baseOffset, bytes, this.#endOffsetOf(segment))
    if (records === undefined || records.size === 0 || end?.entries.bytes !== length)
      await this.#common.withFile(segment, (file) => this.load(segment, file))
    else {
      if (segment.size < 0) segment.size = segment.writtenBytes = records.size
      takeTimestamp(segment, end)
    }
  }

  /** Frees the memory of the entries that are in their files, and counts the rest in the budget. */
  release(segment: Segment): void {
    this.#releasePages(segment)
    if (segment.offsetIndex !== undefined) this.#common.home.indexCache.touch(segment)
  }

  #releasePages(segment: Segment): void {
    const { writtenOffset } = this.#common
    const { offsetIndex, timeIndex } = segmentSuffixes
    segment.offsetIndex?.release(this.#fileOf(segment, offsetIndex), segment.persistedOffsetEntries, writtenOffset)
    segment.timeIndex?.release(this.#fileOf(segment, timeIndex), segment.persistedTimeEntries, writtenOffset)
  }

  #fileOf(segment: Segment, suffix: string): IndexFile {
    return indexFile(this.#common.home, () => this.#pathOf(segment, suffix))
  }

  #pathOf(segment: Segment, suffix: string): string {
    return `${this.#common.path}/${segment.fileName(suffix)}`
  }

  #endOffsetOf(segment: Segment): number {
    const { segments, writtenOffset } = this.#common
    return segments[segments.indexOf(segment) + 1]?.baseOffset ?? writtenOffset
  }

  async #read(segment: Segment, file: File): Promise<void> {
    if (segment.size < 0) {
      segment.size = await file.size()
      segment.writtenBytes = segment.size
    }
    const endOffset = this.#endOffsetOf(segment)
    const [offsets, times] = await Promise.all([
      this.#readFile(segment, segmentSuffixes.offsetIndex),
      this.#readFile(segment, segmentSuffixes.timeIndex),
    ])
    const timeIndex = times && TimeIndex.parse(segment.baseOffset, times, endOffset)
    const hasNoTimes = timeIndex?.entries.count === 0
    if (hasNoTimes) await this.readRollTimestamp(segment, file)
    if (segment.offsetIndex !== undefined) return
    const hasLostTimes = hasNoTimes && segment.rollTimestamp > 0
    const offsetIndex = offsets && OffsetIndex.parse(segment.baseOffset, offsets, segment.size)
    if (
      offsetIndex === undefined ||
      timeIndex === undefined ||
      hasLostTimes ||
      offsetIndex.lastOffset >= Math.max(endOffset, segment.baseOffset + 1)
    ) {
      this.#common.home.env.log.log("info", "rebuilding the indexes of a segment", {
        log: this.#common.name,
        segment: segment.baseOffset,
      })
      await this.rebuild(segment, file)
      return
    }
    segment.offsetIndex = offsetIndex
    segment.timeIndex = timeIndex
    segment.persistedOffsetEntries = offsetIndex.entries.count
    segment.persistedTimeEntries = timeIndex.entries.count
    takeTimestamp(segment, timeIndex)
    this.#releasePages(segment)
  }

  async #readFile(segment: Segment, suffix: string): Promise<Buffer | undefined> {
    const { disk } = this.#common.home.env
    try {
      return await unlessUnreadable(() => disk.readFile(this.#pathOf(segment, suffix), indexFileBytesMax))
    } catch (error) {
      if (error instanceof DiskError && (error.code === "ENOENT" || error.code === "EFBIG")) return undefined
      throw error
    }
  }

  /** Reads the timestamp from which the segment's age is counted. */
  async readRollTimestamp(segment: Segment, file: File): Promise<void> {
    const header = Buffer.alloc(batchHeaderBytes)
    if ((await file.read(header, 0, batchHeaderBytes, 0)) === batchHeaderBytes)
      segment.rollTimestamp = batchMaxTimestamp(header)
  }

  /** Builds the indexes in memory from the log. The files are replaced when the segment's indexes are next written. */
  async rebuild(segment: Segment, file: File): Promise<void> {
    const rebuilt = new Segment(segment.baseOffset, segment.createdMs, 0).startEmpty()
    await segment.checks.scanAround(
      file,
      { from: 0, end: segment.writtenBytes, fromOffset: segment.baseOffset },
      (bytes, at, position, size) => {
        rebuilt.size = position
        rebuilt.appendBatch(bytes, at, size, this.#common.config.indexIntervalBytes)
        return true
      },
    )
    if (segment.sealed) rebuilt.seal()
    segment.offsetIndex = rebuilt.offsetIndex
    segment.timeIndex = rebuilt.timeIndex
    segment.persistedOffsetEntries = 0
    segment.persistedTimeEntries = 0
    if (!segment.timestampKnown) {
      segment.maxTimestamp = rebuilt.maxTimestamp
      segment.maxTimestampOffset = rebuilt.maxTimestampOffset
      segment.timestampKnown = true
    }
    if (segment.sealed)
      await persistIndexes(this.#common.home.env.disk, this.#common.path, segment).catch((error: unknown) =>
        this.#common.home.env.log.log("warn", "a rebuilt index could not be written", {
          log: this.#common.name,
          error: String(error),
        }),
      )
    this.#releasePages(segment)
  }
}

function takeTimestamp(segment: Segment, { last }: TimeIndex): void {
  if (segment.timestampKnown) return
  segment.maxTimestamp = last?.timestamp ?? -1
  segment.maxTimestampOffset = last?.offset ?? -1
  segment.timestampKnown = true
}
