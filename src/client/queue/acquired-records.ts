/**
 * Finds the acquired records in the batches of a ShareFetch response.
 *
 * The batches also contain records of other members. Invariant: each acquired offset is reported once, in ascending
 * order: as a record, as part of a gap, or as unreadable.
 */
import { attributeBits, batchAttributes, batchLastOffset, isControlBatch } from "../../core/protocol/batch-header.js"
import { DecompressError } from "../../core/protocol/compression/compression.js"
import { batchEnd, hasValidChecksum, recordsOf } from "../../core/protocol/record-batch.js"
import { beyondBudgetText } from "../../core/protocol/record-outline.js"
import type { ConsumerRecord } from "../record.js"
import { ClientError } from "../errors.js"

export interface AcquiredRange {
  readonly firstOffset: number
  readonly lastOffset: number
  readonly deliveryCount: number
  readonly uncounted?: number
  readonly wasInterrupted?: boolean
}

export interface AcquiredSink {
  /** With `error`, the record has neither key, value nor headers. */
  record(record: ConsumerRecord, offset: number, range: AcquiredRange, error?: ClientError): void
  /** Offsets that compaction has removed or that end a transaction. */
  gap(firstOffset: number, lastOffset: number): void
}

/** Brokers lock at most this number of records of a partition. Further unreadable offsets are not reported. */
const unreadableMax = 10_000

/** `recordBytesMax`: see `Env`. */
export function readAcquired(
  { topic, index: partition }: { readonly topic: string; readonly index: number },
  bytes: Buffer,
  ranges: readonly AcquiredRange[],
  recordBytesMax: number | undefined,
  sink: AcquiredSink,
): void {
  let rangeIndex = 0
  /** The first offset that is not reported yet. */
  let next = ranges[0]?.firstOffset ?? Number.POSITIVE_INFINITY
  /** Set from a damaged batch up to the next record, because the offsets in its header may be wrong. */
  let damage: unknown
  let unreadable = 0
  const passed = (offset: number) => {
    next = offset + 1
    if (next > ranges[rangeIndex]!.lastOffset) next = ranges[++rangeIndex]?.firstOffset ?? Number.POSITIVE_INFINITY
  }
  const emptyAt = (offset: number): ConsumerRecord => {
    return { topic, partition, offset: BigInt(offset), timestamp: -1, key: null, value: null, headers: [] }
  }
  const skipTo = (endOffset: number) => {
    while (next < endOffset) {
      const range = ranges[rangeIndex]!
      const last = Math.min(range.lastOffset, endOffset - 1)
      if (damage === undefined) sink.gap(next, last)
      else
        for (let offset = next; offset <= last && unreadable++ < unreadableMax; offset++) {
          const empty = emptyAt(offset)
          sink.record(empty, offset, range, unreadableError(empty, damage))
        }
      passed(last)
    }
  }
  for (let at = 0; at < bytes.length && rangeIndex < ranges.length;) {
    const end = batchEnd(bytes, at)
    if (typeof end === "string") {
      damage = new Error("the bytes there are not a complete record batch")
      break
    }
    try {
      if (!hasValidChecksum(bytes, at, end)) throw new Error("the checksum of its record batch does not match")
      const lastOffset = batchLastOffset(bytes, at)
      const hasAppendTime = (batchAttributes(bytes, at) & attributeBits.logAppendTime) !== 0
      const isControl = isControlBatch(bytes, at)
      if (lastOffset >= next)
        for (const view of recordsOf(bytes, at, undefined, undefined, recordBytesMax)) {
          const { offset, timestamp, key, value, headers } = view
          skipTo(offset)
          damage = undefined
          if (offset === next && !isControl) {
            const record = { topic, partition, offset: BigInt(offset), timestamp, key, value, headers }
            const range = ranges[rangeIndex]!
            if (view.isOutline) sink.record(emptyAt(offset), offset, range, oversizedError(record, recordBytesMax!))
            else sink.record(hasAppendTime ? { ...record, timestampType: "LogAppendTime" } : record, offset, range)
            passed(offset)
          }
          if (next > lastOffset) break
        }
      skipTo(lastOffset + 1)
    } catch (error) {
      damage = error
    }
    at = end
  }
  skipTo(Number.POSITIVE_INFINITY)
}

function unreadableError({ topic, partition, offset }: ConsumerRecord, damage: unknown): ClientError {
  const cause = damage instanceof Error ? damage.cause : undefined
  const isMissing = cause instanceof DecompressError && cause.kind === "unavailable"
  const why = damage instanceof Error ? damage.message : String(damage)
  const message = `${topic}-${partition} cannot be read at offset ${offset}: ${why}`
  return new ClientError(isMissing ? "UNSUPPORTED_COMPRESSION_TYPE" : "CORRUPT_MESSAGE", message, false, damage)
}

function oversizedError({ topic, partition, offset }: ConsumerRecord, bytesMax: number): ClientError {
  const message = `${topic}-${partition} cannot be read at offset ${offset}: ${beyondBudgetText(bytesMax)}`
  return new ClientError("MESSAGE_TOO_LARGE", message, false)
}
