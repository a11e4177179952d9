/**
 * Turns committed batches of the source into batches for the destination.
 *
 * A large batch keeps its bytes and gets only a new header. Records are decoded if their batch is small, has gaps, has
 * an old format or the broker's time, or is too large for the destination.
 */
import { thrownText } from "../../../client/thrown-text.js"
import {
  attributeBits,
  batchAttributes,
  batchBaseOffset,
  batchCompression,
  batchLastOffsetDelta,
  batchRecordCount,
  type CompressionType,
  compressionTypes,
  isOldFormat,
} from "../../../core/protocol/batch-header.js"
import { buildBatch, type RecordInput, type RecordView, recordsOf } from "../../../core/protocol/record-batch.js"

/** Consecutive offsets of the source. */
export interface Span {
  readonly source: number
  count: number
}

export interface Outgoing {
  /** The writer overwrites the header. */
  readonly bytes: Buffer
  /** Where its records come from, in their order. */
  readonly spans: readonly Span[]
}

/** A request has one batch per partition. So smaller batches are combined. */
const keptBytesMin = { compressed: 4 << 10, plain: 15 << 10 }
const combinedBytesMax = 256 << 10
const recordOverheadBytes = 24
const needsDecoding = attributeBits.logAppendTime | attributeBits.deleteHorizon

const sizeOf = ({ key, value, headers = [] }: RecordInput): number =>
  headers.reduce(
    (sum, header) => sum + header.key.length + (header.value?.length ?? 0) + 4,
    recordOverheadBytes + (key?.length ?? 0) + (value?.length ?? 0),
  )

export class UnreadableBatch extends Error {
  override name = "UnreadableBatch"
  constructor(
    readonly offset: number,
    readonly nextOffset: number,
    cause: unknown,
  ) {
    super(thrownText(cause), { cause })
  }
}

function* readRecords(batch: Buffer): Generator<RecordView> {
  try {
    yield* recordsOf(batch)
  } catch (error) {
    const offset = batchBaseOffset(batch)
    // The header of an old format has only the offset of its last record.
    throw new UnreadableBatch(offset, offset + (isOldFormat(batch) ? 0 : batchLastOffsetDelta(batch)) + 1, error)
  }
}

/** Returns batches with the records from offset `from` to before `to`. Errors: UnreadableBatch. */
export function outgoingOf(batches: readonly Buffer[], from: number, to: number, bytesMax = Infinity): Outgoing[] {
  const outgoing: Outgoing[] = []
  let records: RecordInput[] = []
  let spans: Span[] = []
  let bytes = 0
  let compression: CompressionType = "none"
  const finish = () => {
    if (records.length > 0) outgoing.push({ bytes: buildBatch({ records, compression }), spans })
    ;[records, spans, bytes] = [[], [], 0]
  }
  for (const batch of batches) {
    if (!isOldFormat(batch) && batchBaseOffset(batch) >= to) break
    const type = compressionTypes[batchCompression(batch)] ?? "none"
    const isWorthKeeping =
      batches.length === 1 || batch.length >= keptBytesMin[type === "none" ? "plain" : "compressed"]
    if (isWorthKeeping && batch.length <= bytesMax && isWhole(batch, from, to)) {
      finish()
      outgoing.push({ bytes: batch, spans: [{ source: batchBaseOffset(batch), count: batchRecordCount(batch) }] })
      continue
    }
    for (const record of readRecords(batch)) {
      const { offset, key, value, headers, timestamp } = record
      if (offset < from || offset >= to) continue
      const size = sizeOf(record)
      if (bytes + size > Math.min(bytesMax, combinedBytesMax)) finish()
      if (records.length === 0 || type !== "none") compression = type
      records.push({ key, value, headers, timestamp })
      bytes += size
      const last = spans.at(-1)
      if (last !== undefined && last.source + last.count === offset) last.count++
      else spans.push({ source: offset, count: 1 })
    }
  }
  finish()
  return outgoing
}

function isWhole(batch: Buffer, from: number, to: number): boolean {
  if (isOldFormat(batch) || (batchAttributes(batch) & needsDecoding) !== 0) return false
  const [first, count] = [batchBaseOffset(batch), batchRecordCount(batch)]
  return count === batchLastOffsetDelta(batch) + 1 && first >= from && first + count <= to
}

/** Returns batches with these records of the mirror itself. */
export function batchesOf(records: readonly RecordInput[], timestamp: number): Outgoing[] {
  const groups: RecordInput[][] = []
  let bytes = Infinity
  for (const record of records) {
    const size = sizeOf(record)
    bytes += size
    if (bytes > combinedBytesMax) {
      groups.push([])
      bytes = size
    }
    groups.at(-1)!.push(record)
  }
  return groups.map((records) => ({ bytes: buildBatch({ records, timestamp }), spans: [] }))
}
