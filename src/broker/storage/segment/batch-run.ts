/**
 * Finds where a run of complete batches in a segment file ends, with as few and as small reads as the index allows.
 *
 * A run starts and ends at batch boundaries that were read from headers. The index only tells where to read.
 */
import type { File } from "../../../core/env/env.js"
import { batchBaseOffset, batchBytes, batchHeaderBytes, batchLastOffset } from "../../../core/protocol/batch-header.js"
import { headerProblem } from "./batch-scan.js"
import type { OffsetIndex } from "./offset-index.js"

/** Bytes read at a time to find a batch: one index interval and a header. */
export const readScanBytes = 4096 + 512

/** The memory of an earlier read. New memory of this size costs more than the read. */
let unusedTail: Buffer | undefined

/** A boundary between batches, with the offset of the next record. */
export interface Boundary {
  readonly position: number
  readonly nextOffset: number
}

/** The limits do not allow the first batch. */
export interface NoRun {
  readonly firstBatchBytes: number
}

export interface RunLimits {
  /** Position in the file where the complete batches of the segment end. */
  readonly end: number
  /** Exclusive. Batches that reach this offset are not included. */
  readonly maxOffset: number
  readonly maxBytes: number
  /** The first batch may be larger than `maxBytes`. */
  readonly minOneMessage: boolean
}

/**
 * The end of the run that starts at `position` with the batch whose base offset is `baseOffset`. Undefined: there is
 * no such batch, or the index is wrong, and a search finds out which. Rejects only if a read fails.
 *
 * Needs at most two reads, which run at the same time: one of the first header and one where the last header may be.
 */
export async function endOfRunAt(
  file: File,
  index: OffsetIndex,
  position: number,
  baseOffset: number,
  limits: RunLimits,
): Promise<Boundary | NoRun | undefined> {
  const { end, maxBytes } = limits
  if (position + batchHeaderBytes > end) return undefined
  const positionMax = Math.min(end, position + maxBytes)
  const candidate = await lastCandidate(index, positionMax, limits)
  const near = candidate <= position || positionMax - position <= readScanBytes
  const tail = unusedTail ?? Buffer.allocUnsafe(readScanBytes)
  unusedTail = undefined
  const header = near ? tail : Buffer.allocUnsafe(batchHeaderBytes)
  const reading = file.read(header, 0, near ? tailBytes(position, positionMax, end) : batchHeaderBytes, position)
  const counts = near
    ? [await reading]
    : await Promise.all([reading, file.read(tail, 0, tailBytes(candidate, positionMax, end), candidate)])
  // The rest is synchronous, so the next read cannot overwrite it.
  unusedTail = tail
  if (counts[0]! < batchHeaderBytes) return undefined
  if (headerProblem(header, 0, end - position, baseOffset, true) !== undefined) return undefined
  const size = batchBytes(header)
  const first = { position: position + size, nextOffset: batchLastOffset(header) + 1 }
  if (!allowed(size, first.nextOffset, limits)) return { firstBatchBytes: size }
  if (near) {
    const run = wholeBatches(header, counts[0]!, position, baseOffset, positionMax, limits)
    return run !== undefined && run.position > position ? run : first
  }
  return first.position > candidate
    ? undefined
    : wholeBatches(tail, counts[1]!, candidate, first.nextOffset, positionMax, limits)
}

/**
 * Like `endOfRunAt`, if the header of the first batch has already been read: it has `size` bytes at `position`, and
 * `nextOffset` follows it. Needs one read.
 */
export async function endOfRunAfter(
  file: File,
  index: OffsetIndex,
  position: number,
  size: number,
  nextOffset: number,
  limits: RunLimits,
): Promise<Boundary | NoRun> {
  if (!allowed(size, nextOffset, limits)) return { firstBatchBytes: size }
  const first = { position: position + size, nextOffset }
  const positionMax = Math.min(limits.end, position + limits.maxBytes)
  if (first.position + batchHeaderBytes > positionMax) return first
  const from = Math.max(first.position, await lastCandidate(index, positionMax, limits))
  const tail = Buffer.allocUnsafe(tailBytes(from, positionMax, limits.end))
  const count = await file.read(tail, 0, tail.length, from)
  return wholeBatches(tail, count, from, nextOffset, positionMax, limits) ?? first
}

function allowed(size: number, nextOffset: number, { maxOffset, maxBytes, minOneMessage }: RunLimits): boolean {
  return nextOffset <= maxOffset && (size <= maxBytes || minOneMessage)
}

/** The last batch start within the limits that the index knows. No read before this position is needed. */
function lastCandidate(index: OffsetIndex, positionMax: number, { end, maxOffset }: RunLimits): Promise<number> {
  // The index of an active segment may be ahead of the file: a batch that starts at `end` is not written yet.
  return index.batchStartAtMost(Math.min(positionMax, end - 1), maxOffset - 1)
}

/**
 * Bytes to read from a batch start on: a header, and the bytes before `positionMax` that may contain further headers.
 */
function tailBytes(from: number, positionMax: number, end: number): number {
  return Math.min(end - from, Math.max(batchHeaderBytes, Math.min(readScanBytes, positionMax - from)))
}

/**
 * The end of the complete batches within the limits in `bytes`, of which `count` were read at `position`. The run may
 * be shorter than possible if further headers lie behind these bytes. Undefined: there is no valid header at
 * `position`. Damage behind valid batches is reported to the reader that asks for it.
 */
function wholeBatches(
  bytes: Buffer,
  count: number,
  position: number,
  fromOffset: number,
  positionMax: number,
  { end, maxOffset }: RunLimits,
): Boundary | undefined {
  let at = 0
  let next = fromOffset
  while (at + batchHeaderBytes <= count) {
    if (headerProblem(bytes, at, end - position - at, next, false) !== undefined) break
    const size = batchBytes(bytes, at)
    const nextOffset = batchLastOffset(bytes, at) + 1
    if (nextOffset > maxOffset || position + at + size > positionMax) {
      if (at === 0) return { position, nextOffset: batchBaseOffset(bytes, at) }
      break
    }
    at += size
    next = nextOffset
  }
  return at === 0 ? undefined : { position: position + at, nextOffset: next }
}
