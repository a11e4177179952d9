/**
 * Checks the batches in a part of a segment file, and finds out where damage begins and ends.
 *
 * The checksum does not cover base offset, length, leader epoch and magic. A wrong length or magic makes it fail all
 * the same. The epoch is compared with the log's epochs. A wrong base offset overlaps with a neighbour, so a check also
 * reads the header after its last batch. Only a shift into a gap of compaction is not found.
 */
import { crc32c } from "../../../core/base/crc32c.js"
import type { Env, File } from "../../../core/env/env.js"
import {
  batchBaseOffset,
  batchBytes,
  batchChecksum,
  batchChecksummedFrom,
  batchHeaderBytes,
  batchLastOffset,
  batchLeaderEpoch,
  isOldFormat,
  magicEndBytes,
} from "../../../core/protocol/batch-header.js"
import { oldChecksummedFrom, oldChecksumOf } from "../../../core/protocol/old-formats.js"
import { readAhead, UnreadableBlock } from "../files/resource-errors.js"
import type { LeaderEpochCache } from "../log/leader-epoch-cache.js"
import type { Boundary } from "../segment/batch-run.js"
import { headerChunkBytes, headerProblem } from "../segment/batch-scan.js"
import type { OffsetIndex } from "../segment/offset-index.js"
import type { Damage } from "./segment-checks.js"

/** Bytes that are read at a time. Each read waits for another thread. */
export const checkStepBytes = 1024 * 1024
/** Small batches are checked in steps of this number. */
const batchesPerStep = 512

/** A segment at one moment. */
export interface CheckedSegment {
  readonly env: Pick<Env, "buffers" | "longWork">
  readonly file: Pick<File, "read">
  readonly index: OffsetIndex
  readonly epochs: LeaderEpochCache
  /** A check continues behind these. */
  readonly damages: readonly Damage[]
  readonly baseOffset: number
  /** Where the complete batches end in the file, and an offset that all of their records are below. */
  readonly end: number
  readonly endOffset: number
  /** The last batch must reach `endOffset`. */
  readonly isGapless: boolean
}

/** Where a check has ended. With a problem, this is the first batch that may be damaged. */
export interface Checked extends Boundary {
  readonly problem?: string
  /** See `Damage.isMisplaced`. */
  readonly isMisplaced?: boolean
  /** Where the next intact batch begins, if the lengths are right. */
  readonly following?: number
  /** The start of the last batch without a problem, or where the check began. */
  readonly previous?: number
}

const anyOffset = Number.NEGATIVE_INFINITY

export function epochProblem(epochs: LeaderEpochCache, bytes: Buffer, at: number): string | undefined {
  const epoch = batchLeaderEpoch(bytes, at)
  const expected = epochs.epochAt(batchBaseOffset(bytes, at))
  if (epoch === expected || epoch === -1 || expected === -1) return undefined
  return `leader epoch ${epoch} where ${expected} was expected`
}

/**
 * Checks the batches that begin in `[from, until)`. `from` is the start of a batch. Without `readsRecords` it checks
 * only headers, and the place of a problem is not exact. An unreadable block is a problem. Other read errors reject.
 */
export async function checkBatches(
  segment: CheckedSegment,
  from: number,
  until: number,
  readsRecords = true,
): Promise<Checked> {
  const { env, file, end, endOffset, damages, epochs } = segment
  const memory = env.buffers.take(Math.min(checkStepBytes, Math.max(headerChunkBytes, until - from + batchHeaderBytes)))
  let chunkStart = 0
  let chunkEnd = 0
  /** The chunk ends at a block that the disk cannot read. */
  let isUnreadable = false
  const fill = async (position: number, wantedEnd: number): Promise<void> => {
    const length = Math.min(memory.length, Math.min(end, wantedEnd + batchHeaderBytes) - position)
    chunkStart = position
    isUnreadable = false
    try {
      chunkEnd = position + (await file.read(memory, 0, length, position))
    } catch (error) {
      if (!(error instanceof UnreadableBlock)) throw error
      chunkEnd = error.position
      isUnreadable = true
    }
    if (length === checkStepBytes && env.longWork.mustPause()) await env.longWork.pause()
  }
  let position = from
  let nextOffset = segment.baseOffset
  // The previous batch, if it follows a gap. Then it may be the one whose offsets are wrong. Otherwise -1.
  let doubtedPosition = -1
  let doubtedOffset = -1
  let previous = from
  let size = 0
  const found = (problem: string, isMisplaced = false): Checked => {
    return { position, nextOffset, problem, isMisplaced, following: position + size, previous }
  }
  const cutShort = (): Checked =>
    isUnreadable ? found(`the disk cannot read byte ${chunkEnd} (EIO)`, true) : found("the file ends inside a batch")
  try {
    for (let count = 1; ; count++) {
      if (count % batchesPerStep === 0 && env.longWork.mustPause()) await env.longWork.pause()
      const known = damages.length === 0 ? undefined : damageAt(damages, position, nextOffset)
      if (known !== undefined) {
        position = known.end
        nextOffset = known.endOffset
        doubtedPosition = -1
        continue
      }
      if (position >= end) break
      const headerEnd = Math.min(end, position + batchHeaderBytes)
      if (headerEnd > chunkEnd)
        await fill(position, readsRecords || size < headerChunkBytes ? Math.max(until, position) : position)
      size = 0
      if (headerEnd > chunkEnd || headerEnd < position + magicEndBytes) return cutShort()
      const at = position - chunkStart
      const unusable = headerProblem(memory, at, end - position, anyOffset, false)
      const baseOffset = batchBaseOffset(memory, at)
      size = batchBytes(memory, at)
      if (unusable !== undefined) return found(unusable)
      if (baseOffset < nextOffset) {
        const overlap = found(`base offset ${baseOffset} where ${nextOffset} was expected`, true)
        if (doubtedPosition < 0) return overlap
        // Without compaction, the gap shows that only the previous batch is wrong.
        const following = segment.isGapless ? position : position + size
        return { ...overlap, position: doubtedPosition, nextOffset: doubtedOffset, following }
      }
      const isOld = isOldFormat(memory, at)
      const followsGap = baseOffset > nextOffset
      // A reader continues at the base offset of the next batch. After a gap, that one is checked too.
      if (position > until || (position === until && !followsGap)) return { position, nextOffset, previous }
      const lastOffset = batchLastOffset(memory, at)
      const wrongEpoch = epochProblem(epochs, memory, at)
      if (readsRecords) {
        const stored = batchChecksum(memory, at)
        let checksum = 0
        for (let done = position + (isOld ? oldChecksummedFrom : batchChecksummedFrom); done < position + size;) {
          if (done >= chunkEnd) await fill(done, Math.max(until, position + size))
          const to = Math.min(chunkEnd, position + size)
          if (to <= done) return cutShort()
          checksum = (isOld ? oldChecksumOf : crc32c)(memory, done - chunkStart, to - chunkStart, checksum)
          done = to
        }
        if (checksum !== stored) return found("the checksum does not match")
      }
      if (lastOffset >= endOffset) return found(`offset ${lastOffset} does not belong to the segment`, true)
      if (wrongEpoch !== undefined) return found(wrongEpoch, followsGap && segment.isGapless)
      doubtedPosition = followsGap ? position : -1
      doubtedOffset = nextOffset
      previous = position
      position += size
      nextOffset = lastOffset + 1
    }
    size = 0
    const lacksEnd = segment.isGapless && nextOffset < endOffset && (from < end || from === 0)
    return lacksEnd
      ? found(`records from ${nextOffset} to ${endOffset} are missing`, true)
      : { position, nextOffset, previous }
  } finally {
    env.buffers.give(memory)
  }
}

const damageAt = (damages: readonly Damage[], position: number, nextOffset: number): Damage | undefined =>
  damages.find((each) => each.position <= position && (position < each.end || isGapAt(each, position, nextOffset)))

const isGapAt = ({ end, endOffset }: Damage, position: number, nextOffset: number): boolean =>
  position === end && nextOffset < endOffset

/**
 * The first new damage up to the batch at `until`, after a check from `from` on has found a problem. Undefined: there
 * is none, so that position was wrong or the file has changed.
 */
export async function locateDamage(segment: CheckedSegment, from: number, until: number): Promise<Damage | undefined> {
  // Only an intact batch before the damage shows its first offset.
  for (let back = 1; ; back = 2 * back + headerChunkBytes) {
    const start = await segment.index.batchStartAtMost(from - back)
    const checked = await checkBatches(segment, start, until)
    const { position, nextOffset: offset, problem, isMisplaced = false } = checked
    if (problem === undefined) return undefined
    if (position === start && start > 0) continue
    const { position: end, nextOffset: endOffset } = await nextBatch(segment, checked)
    return { position, end, offset, endOffset, problem, isMisplaced, isLost: false }
  }
}

/** Where readers can continue: behind the damaged batch, at a later entry of the index, or at the segment's end. */
async function nextBatch(segment: CheckedSegment, damaged: Checked): Promise<Boundary> {
  const { file, index, end, endOffset } = segment
  const known = segment.damages.find(({ position }) => position > damaged.position)
  const last = { position: known?.position ?? end, nextOffset: known?.offset ?? endOffset }
  const header = Buffer.alloc(batchHeaderBytes)
  const isBatchAt = async (position: number): Promise<boolean> =>
    position > damaged.position &&
    position < last.position &&
    (await readAhead(file, header, batchHeaderBytes, position, 0)) === batchHeaderBytes &&
    headerProblem(header, 0, end - position, damaged.nextOffset + 1, false) === undefined &&
    batchLastOffset(header) < last.nextOffset
  const { following = -1 } = damaged
  if (await isBatchAt(following)) return { position: following, nextOffset: batchBaseOffset(header) }
  for (let at = await index.batchStartAfter(damaged.position); at < last.position; at = await index.batchStartAfter(at))
    if (await isBatchAt(at)) return { position: at, nextOffset: batchBaseOffset(header) }
  return last
}
