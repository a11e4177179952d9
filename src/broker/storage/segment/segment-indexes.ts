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
import { hasLostTimes } from "./lost-times.js"
import { OffsetIndex, offsetIndexEntryBytes } from "./offset-index.js"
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

  /** Both indexes of the segment. Afterwards its size is known. */
  async load(segment: Segment, file: File): Promise<Indexes> {
    while (this.inMemory(segment) === undefined) await this.#read(segment, file)
    return { offsetIndex: segment.offsetIndex!, timeIndex: segment.timeIndex! }
  }

  /**
   * Finds the size and the largest timestamp of a segment. That is the last entry of its time index, unless a batch
   * behind the entry is later. Then the indexes are built again.
   */
  async loadTimestamp(segment: Segment): Promise<void> {
    if (segment.timestampKnown) return
    const ends = await this.#readEnds(segment)
    await this.#common.withFile(segment, async (file) => {
      const indexes = ends ?? (await this.load(segment, file))
      if (segment.timestampKnown) return
      if (await hasLostTimes(file, indexes, segment.writtenBytes)) await this.#replaceInvalid(segment, file)
      takeTimestamp(segment, indexes.timeIndex)
    })
  }

  /** The last entries of both indexes. Undefined: they are invalid, or do not have the place of the largest time. */
  async #readEnds(segment: Segment): Promise<Indexes | undefined> {
    const { env, indexCache } = this.#common.home
    const suffixes = [segmentSuffixes.log, segmentSuffixes.offsetIndex, segmentSuffixes.timeIndex]
    const [records, offsets, times] = await Promise.all(
      suffixes.map((suffix) => env.disk.stat(this.#pathOf(segment, suffix))),
    )
    // Without the offset index, a crash may have interrupted a rebuild.
    if (!records?.size || offsets === undefined || !times?.size) return undefined
    const lastEntries = async (suffix: string, size: number, entryBytes: number, count: number) => {
      const length = Math.min(size, count * entryBytes)
      return size % entryBytes === 0 ? this.#fileOf(segment, suffix).read(size - length, length) : undefined
    }
    const [offsetBytes, timeBytes] = await Promise.all([
      lastEntries(segmentSuffixes.offsetIndex, offsets.size, offsetIndexEntryBytes, indexCache.pageEntries),
      // The entry before the last one shows whether damage has made that too old.
      lastEntries(segmentSuffixes.timeIndex, times.size, timeIndexEntryBytes, 2),
    ])
    if (offsetBytes === undefined || timeBytes === undefined) return undefined
    const offsetIndex = OffsetIndex.parse(segment.baseOffset, offsetBytes, records.size)
    const timeIndex = TimeIndex.parse(segment.baseOffset, timeBytes, this.#endOffsetOf(segment))
    if (offsetIndex === undefined || timeIndex?.last === undefined) return undefined
    if (timeIndex.entries.bytes < timeBytes.length) return undefined
    if (offsetBytes.length < offsets.size && (await offsetIndex.positionFor(timeIndex.last.offset)) === 0)
      return undefined
    if (segment.size < 0) segment.size = segment.writtenBytes = records.size
    return { offsetIndex, timeIndex }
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
    const lacksTimes = hasNoTimes && segment.rollTimestamp > 0
    const offsetIndex = offsets && OffsetIndex.parse(segment.baseOffset, offsets, segment.size)
    if (
      offsetIndex === undefined ||
      timeIndex === undefined ||
      lacksTimes ||
      offsetIndex.lastOffset >= Math.max(endOffset, segment.baseOffset + 1)
    )
      return this.#replaceInvalid(segment, file)
    segment.offsetIndex = offsetIndex
    segment.timeIndex = timeIndex
    segment.persistedOffsetEntries = offsetIndex.entries.count
    segment.persistedTimeEntries = timeIndex.entries.count
    this.#releasePages(segment)
  }

  #replaceInvalid(segment: Segment, file: File): Promise<void> {
    const { home, name } = this.#common
    home.env.log.log("info", "rebuilding the indexes of a segment", { log: name, segment: segment.baseOffset })
    return this.rebuild(segment, file)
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
    this.#common.changed()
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
