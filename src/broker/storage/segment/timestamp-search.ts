/**
 * Finds the first record with at least a given timestamp in a segment file, or the largest timestamp without its
 * record.
 *
 * Most batches are judged by their headers. Only a batch that may contain the result is decoded, in bounded memory and
 * with pauses for other work. If its producer has sent it malformed, its header stands for all its records. So a search
 * never passes such a batch, and the reader that starts there reports it.
 */
import { MalformedError } from "../../../core/base/reader.js"
import type { File, Timers } from "../../../core/env/env.js"
import {
  attributeBits,
  batchAttributes,
  batchBaseOffset,
  batchLastOffset,
  batchLeaderEpoch,
  batchMaxTimestamp,
  batchRecordCount,
  isOldFormat,
} from "../../../core/protocol/batch-header.js"
import { hasValidChecksum, type RecordTimestamp, timestampsOf } from "../../../core/protocol/record-batch.js"
import { scanBatches } from "./batch-scan.js"

export interface TimestampedOffset {
  readonly timestamp: number
  readonly offset: number
  /** Leader epoch of the record. -1: unknown. */
  readonly leaderEpoch: number
}

/**
 * The first record at or above `fromOffset` with at least `timestamp`, in the batches of `file` from position `from` to
 * `end`. Rejects with `MalformedError` if a batch must be decoded and is damaged.
 */
export async function findTimestamp(
  file: File,
  from: number,
  end: number,
  baseOffset: number,
  timestamp: number,
  fromOffset: number,
  timers: Timers,
): Promise<TimestampedOffset | undefined> {
  let position = from
  for (;;) {
    const candidates: { position: number; size: number }[] = []
    await scanBatches(file, { from: position, end, fromOffset: baseOffset }, (bytes, at, batchPosition, size) => {
      if (batchMaxTimestamp(bytes, at) < timestamp || batchLastOffset(bytes, at) < fromOffset) return true
      if (isWithoutRecords(bytes, at)) return true
      candidates.push({ position: batchPosition, size })
      return false
    })
    const candidate = candidates[0]
    if (candidate === undefined) return undefined
    const batch = Buffer.allocUnsafe(candidate.size)
    const count = await file.read(batch, 0, candidate.size, candidate.position)
    if (count < candidate.size) throw new MalformedError(`a batch of ${candidate.size} bytes ends after ${count}`)
    const found = await firstRecordAtLeast(batch, timestamp, fromOffset, timers)
    if (found !== undefined) return found
    position = candidate.position + candidate.size
  }
}

/**
 * The largest timestamp of the records at or above `fromOffset`. -1: there is none. Decodes only the batch that
 * contains `fromOffset`, and reads the headers of the others. Rejects like `findTimestamp`.
 */
export async function largestTimestamp(
  file: File,
  end: number,
  baseOffset: number,
  fromOffset: number,
  timers: Timers,
): Promise<number> {
  let largest = -1
  const straddling: { position: number; size: number }[] = []
  await scanBatches(file, { from: 0, end, fromOffset: baseOffset }, (bytes, at, position, size) => {
    if (batchLastOffset(bytes, at) < fromOffset || isWithoutRecords(bytes, at)) return true
    if (batchBaseOffset(bytes, at) < fromOffset) straddling.push({ position, size })
    else largest = Math.max(largest, batchMaxTimestamp(bytes, at))
    return true
  })
  for (const { position, size } of straddling) {
    const batch = Buffer.allocUnsafe(size)
    const count = await file.read(batch, 0, size, position)
    if (count < size) throw new MalformedError(`a batch of ${size} bytes ends after ${count}`)
    await findRecord(batch, fromOffset, timers, ({ offset, timestamp }) => {
      if (offset >= fromOffset) largest = Math.max(largest, timestamp)
      return false
    })
  }
  return largest
}

/** Compaction has removed all records of the batch, and its header still has their largest timestamp. */
export const isWithoutRecords = (bytes: Buffer, at: number): boolean =>
  !isOldFormat(bytes, at) && batchRecordCount(bytes, at) === 0

/** The first record that matches. */
async function findRecord(
  batch: Buffer,
  fromOffset: number,
  timers: Timers,
  matches: (record: RecordTimestamp) => boolean,
): Promise<RecordTimestamp | undefined> {
  try {
    for (const record of timestampsOf(batch)) {
      if (record === undefined) await new Promise<void>((resolve) => timers.soon(resolve))
      else if (matches(record)) return record
    }
    return undefined
  } catch (error) {
    if (!(error instanceof MalformedError) || !hasValidChecksum(batch, 0, batch.length)) throw error
    const whole = { offset: Math.max(batchBaseOffset(batch), fromOffset), timestamp: batchMaxTimestamp(batch) }
    return matches(whole) ? whole : undefined
  }
}

/** The first record of one batch with at least this timestamp. */
export async function firstRecordAtLeast(
  batch: Buffer,
  timestamp: number,
  fromOffset: number,
  timers: Timers,
): Promise<TimestampedOffset | undefined> {
  const baseOffset = batchBaseOffset(batch)
  const leaderEpoch = batchLeaderEpoch(batch)
  const logAppendTime = (batchAttributes(batch) & attributeBits.logAppendTime) !== 0
  if (logAppendTime && !isOldFormat(batch)) {
    const appendTime = batchMaxTimestamp(batch)
    return appendTime >= timestamp
      ? { timestamp: appendTime, offset: Math.max(baseOffset, fromOffset), leaderEpoch }
      : undefined
  }
  const isWanted = (record: RecordTimestamp) => record.timestamp >= timestamp && record.offset >= fromOffset
  const found = await findRecord(batch, fromOffset, timers, isWanted)
  return found && { ...found, leaderEpoch }
}
