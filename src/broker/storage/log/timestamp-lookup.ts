/**
 * Finds offsets by timestamp over the segments of one log.
 *
 * It searches the files, so all earlier appends are written first. `timestamp-search.ts` searches within one segment.
 * Rejects with DiskError, also if a full disk keeps records that it needs out of the files. The batches that
 * decide are checked, and a result is not valid while one up to its offset waits for a repair.
 */
import { MalformedError } from "../../../core/base/reader.js"
import type { LogDamage } from "../damage/log-damage.js"
import type { LogCommon } from "./log-common.js"
import type { LogWriter } from "./log-writer.js"
import type { Segment } from "../segment/segment.js"
import type { SegmentIndexes } from "../segment/segment-indexes.js"
import { findTimestamp, largestTimestamp, type TimestampedOffset } from "../segment/timestamp-search.js"

export class TimestampLookup {
  readonly #common: LogCommon
  readonly #indexes: SegmentIndexes
  readonly #writer: LogWriter
  readonly #damage: LogDamage

  constructor(common: LogCommon, indexes: SegmentIndexes, writer: LogWriter, damage: LogDamage) {
    this.#common = common
    this.#indexes = indexes
    this.#writer = writer
    this.#damage = damage
  }

  /** The first record with at least this timestamp, exact to the record. Undefined: there is none. */
  async offsetForTimestamp(timestamp: number): Promise<TimestampedOffset | undefined> {
    const shortage = await this.#writer.writeAll()
    return this.#common.serially(async () => {
      for (const segment of [...this.#common.segments]) {
        if (!this.#common.segments.includes(segment)) continue
        const found = await this.#findInSegment(segment, timestamp)
        if (found !== undefined) return found
        if (shortage !== undefined && segment.writtenBytes < segment.size && segment.maxTimestamp >= timestamp)
          throw shortage
      }
      return undefined
    })
  }

  /** The first record with the largest timestamp in the log. Undefined: the log is empty. */
  async offsetForMaxTimestamp(): Promise<TimestampedOffset | undefined> {
    await this.#writer.writeAll()
    return this.#common.serially(
      // The timestamp of a segment can belong to a record that compaction has removed. Then the batches are read.
      async () =>
        (await this.#findMaxTimestamp(false)) ?? (this.#common.gapless ? undefined : this.#findMaxTimestamp(true)),
    )
  }

  async #findMaxTimestamp(readsBatches: boolean): Promise<TimestampedOffset | undefined> {
    let best: { segment: Segment; timestamp: number } | undefined
    for (const segment of [...this.#common.segments]) {
      const timestamp = await this.#largestTimestamp(segment, readsBatches)
      if (timestamp >= 0 && (best === undefined || timestamp > best.timestamp)) best = { segment, timestamp }
    }
    // Records may have arrived meanwhile.
    const shortage = await this.#writer.writeAll()
    if (shortage !== undefined) throw shortage
    return best && this.#findInSegment(best.segment, best.timestamp)
  }

  /** Only readable records count, not those below the log start offset in the same segment. */
  async #largestTimestamp(segment: Segment, readsBatches: boolean): Promise<number> {
    const { logStartOffset } = this.#common
    await this.#indexes.loadTimestamp(segment)
    if ((!readsBatches && segment.baseOffset >= logStartOffset) || segment.size === 0) return segment.maxTimestamp
    return this.#common.withFile(segment, (file) =>
      largestTimestamp(file, segment.writtenBytes, segment.baseOffset, logStartOffset, this.#common.home.env.timers),
    )
  }

  async #findInSegment(segment: Segment, timestamp: number): Promise<TimestampedOffset | undefined> {
    await this.#indexes.loadTimestamp(segment)
    if (segment.maxTimestamp < timestamp) return undefined
    return this.#common.withFile(segment, async (file) => {
      const { offsetIndex: index, timeIndex } = await this.#indexes.load(segment, file)
      const from = await index.positionFor(await timeIndex.offsetBefore(timestamp))
      const found = await findTimestamp(
        file,
        from,
        segment.writtenBytes,
        segment.baseOffset,
        timestamp,
        this.#common.logStartOffset,
        this.#common.home.env.timers,
      ).catch(async (error: unknown) => {
        if (!(error instanceof MalformedError)) throw error
        await this.#damage.findInQueue(segment, from, segment.writtenBytes, "records")
        if (!this.#damage.awaitsRepair(segment.baseOffset, Number.POSITIVE_INFINITY)) throw error
        return undefined
      })
      const last = found && (await index.batchStartAfter(Math.max(from, await index.positionFor(found.offset))))
      await this.#damage.findInQueue(segment, from, (last ?? segment.writtenBytes) + 1, "records")
      return found && { ...found, leaderEpoch: this.#common.epochs.epochAt(found.offset) }
    })
  }
}
