/**
 * Reads the batches of a segment file one after the other, in bounded memory.
 *
 * It checks headers and, if requested, checksums. It decodes nothing else, and the caller decides what a problem means.
 * A length field is not trusted beyond the end of the file.
 */
import { crc32c } from "../../../core/base/crc32c.js"
import type { File } from "../../../core/env/env.js"
import {
  batchBaseOffset,
  batchBytes,
  batchChecksum,
  batchChecksummedFrom,
  batchHeaderBytes,
  batchLastOffsetDelta,
  batchMagic,
  entryBytesMin,
  isOldFormat,
  magicEndBytes,
} from "../../../core/protocol/batch-header.js"
import { oldChecksummedFrom, oldChecksumOf } from "../../../core/protocol/old-formats.js"
import { readAhead } from "../files/resource-errors.js"

/** Bytes of the file in memory during a scan that reads everything. */
export const scanChunkBytes = 1024 * 1024
/** Bytes read at a time by a scan that needs only headers: an index interval and a little more. */
export const headerChunkBytes = 8 * 1024
/** After a batch of this size, such a scan expects another large one and reads only its beginning. */
const skippedBatchBytesMin = 64 * 1024

/**
 * Bytes of a batch that a visitor may read if checksums are not verified: a header and the single record of a control
 * batch.
 */
export const visibleBytes = batchHeaderBytes + 67

export const checksumProblem = "checksum does not match"

export interface ScanResult {
  /** End of the last valid batch that was visited. */
  readonly position: number
  /** Offset of the next record. */
  readonly nextOffset: number
  /** Why the scan ended before `end`. Undefined: it reached `end`, or `visit` stopped it. */
  readonly problem?: string
}

export interface ScanOptions {
  /** Start of a batch. */
  readonly from: number
  /** Exclusive. A header or batch that does not end before it is a problem. */
  readonly end: number
  /** Smallest base offset that the first batch may have. */
  readonly fromOffset: number
  /** Offsets must have no gaps. This holds for logs that are never compacted. */
  readonly gapless?: boolean
  readonly checkCrc?: boolean
  readonly chunkBytes?: number
}

/**
 * Calls `visit` with each batch in order. `bytes` has its header at `at`; without checksums it has only `visibleBytes`
 * of the batch. `position` and `size` tell where the batch is in the file. If `visit` returns false, the scan stops
 * before this batch. Rejects only if a read fails.
 */
export async function scanBatches(
  file: Pick<File, "read">,
  options: ScanOptions,
  visit: (bytes: Buffer, at: number, position: number, size: number) => boolean | undefined,
): Promise<ScanResult> {
  const { end, gapless = false, checkCrc = false } = options
  const chunk = Buffer.allocUnsafe(
    Math.max(
      visibleBytes,
      Math.min(options.chunkBytes ?? (checkCrc ? scanChunkBytes : headerChunkBytes), end - options.from),
    ),
  )
  let chunkStart = options.from
  let chunkEnd = options.from
  let position = options.from
  let nextOffset = options.fromOffset
  let readBytes = chunk.length
  const stop = (problem: string): ScanResult => ({ position, nextOffset, problem })
  const fill = async (from: number): Promise<void> => {
    chunkStart = from
    chunkEnd = from + (await readAhead(file, chunk, Math.min(readBytes, end - from), from, visibleBytes))
  }

  while (position < end) {
    if (end - position < magicEndBytes) return stop("shorter than a batch header")
    if (position < chunkStart || Math.min(end, position + visibleBytes) > chunkEnd) await fill(position)
    if (Math.min(end, position + batchHeaderBytes) > chunkEnd) return stop("the file ends inside a batch header")
    const at = position - chunkStart
    const problem = headerProblem(chunk, at, end - position, nextOffset, gapless)
    if (problem !== undefined) return stop(problem)
    const size = batchBytes(chunk, at)
    const baseOffset = batchBaseOffset(chunk, at)
    const following = baseOffset + batchLastOffsetDelta(chunk, at) + 1
    if (!checkCrc) {
      if (visit(chunk, at, position, size) === false) return { position, nextOffset }
      readBytes = size < skippedBatchBytesMin ? chunk.length : Math.min(chunk.length, headerChunkBytes)
    } else {
      const header = Buffer.from(chunk.subarray(at, at + batchHeaderBytes))
      const isOld = isOldFormat(header)
      let crc = 0
      let done = position + (isOld ? oldChecksummedFrom : batchChecksummedFrom)
      while (done < position + size) {
        if (done >= chunkEnd) await fill(done)
        const until = Math.min(chunkEnd, position + size)
        if (until <= done) return stop("the file ends inside a batch")
        crc = (isOld ? oldChecksumOf : crc32c)(chunk, done - chunkStart, until - chunkStart, crc)
        done = until
      }
      if (crc !== batchChecksum(header)) return stop(checksumProblem)
      if (visit(header, 0, position, size) === false) return { position, nextOffset }
    }
    position += size
    nextOffset = following
  }
  return { position, nextOffset }
}

/**
 * Returns what is wrong with a header, or undefined. It does not read the bytes after the header. `room`: bytes up to
 * the end.
 */
export function headerProblem(
  bytes: Buffer,
  at: number,
  room: number,
  nextOffset: number,
  gapless: boolean,
): string | undefined {
  const size = batchBytes(bytes, at)
  if (size < entryBytesMin(bytes, at)) return `batch length ${size} is too small`
  if (size > room) return `batch of ${size} bytes does not fit into the remaining ${room} bytes`
  if (batchMagic(bytes, at) > 2) return `magic ${batchMagic(bytes, at)}`
  if (batchLastOffsetDelta(bytes, at) < 0) return `last offset delta ${batchLastOffsetDelta(bytes, at)}`
  const baseOffset = batchBaseOffset(bytes, at)
  // A batch in an old format (magic 0 or 1) with several messages has its last offset in the header, not its first.
  const isExact = gapless && !isOldFormat(bytes, at)
  if (isExact ? baseOffset !== nextOffset : baseOffset < nextOffset)
    return `base offset ${baseOffset} where ${nextOffset} was expected`
  return undefined
}
