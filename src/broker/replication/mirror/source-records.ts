/** Verifies the records that a source has sent, and converts the message formats 0 and 1 to record batches. */
import type { LeaderEpoch, Offset } from "../../../core/base/ids.js"
import {
  attributeBits,
  batchAttributes,
  batchCompression,
  batchLeaderEpoch,
  compressionTypes,
  isOldFormat,
} from "../../../core/protocol/batch-header.js"
import { oldRecordsOf } from "../../../core/protocol/old-formats.js"
import { batchesIn, buildBatch, type RecordView } from "../../../core/protocol/record-batch.js"
import { nodeRecordBytesMax } from "../../../core/protocol/record-outline.js"
import { checkFetchedRecords } from "../fetched-records.js"
import { Setback } from "./setback.js"

/** Old messages are decompressed, and a batch is built for about this many bytes of them. */
const convertedBatchBytes = 1 << 20

export interface SourcePosition {
  readonly fetchOffset: Offset
  /** Epoch of the last record in the destination. */
  readonly lastEpoch: LeaderEpoch
  /** The largest epoch that a batch may have. */
  readonly epochMax: LeaderEpoch
}

/** Returns complete v2 batches. Errors: Setback. */
export function sourceRecords(
  records: Buffer,
  { fetchOffset, lastEpoch, epochMax }: SourcePosition,
): { readonly bytes: Buffer; readonly hasGaps: boolean } {
  const rules = { fetchOffset, lastEpoch, currentLeaderEpoch: epochMax }
  let checked = checkFetchedRecords(records, rules)
  if (checked.ok && checked.hasOldFormats)
    checked = checkFetchedRecords(converted(checked.bytes, fetchOffset, lastEpoch), rules)
  if (!checked.ok) throw new Setback("counted", `The source has sent invalid records: ${checked.problem}.`)
  return checked
}

/** Each old entry becomes its own batches, so that all leaders build the same ones. They get the previous epoch. */
function converted(bytes: Buffer, fetchOffset: Offset, lastEpoch: LeaderEpoch): Buffer {
  const batches: Buffer[] = []
  let leaderEpoch = lastEpoch
  for (const { start, end } of batchesIn(bytes)) {
    if (!isOldFormat(bytes, start)) {
      leaderEpoch = batchLeaderEpoch(bytes, start)
      batches.push(bytes.subarray(start, end))
      continue
    }
    const hasAppendTime = (batchAttributes(bytes, start) & attributeBits.logAppendTime) !== 0
    try {
      for (const records of inParts(oldRecordsOf(bytes, start, end, nodeRecordBytesMax), fetchOffset)) {
        const baseOffset = records[0]!.offset
        batches.push(
          buildBatch({
            baseOffset,
            leaderEpoch,
            compression: compressionTypes[batchCompression(bytes, start)]!,
            timestampType: hasAppendTime ? "LogAppendTime" : "CreateTime",
            records: records.map((record) => ({ ...record, offsetDelta: record.offset - baseOffset })),
          }),
        )
      }
    } catch (error) {
      throw new Setback("counted", `The source has sent an invalid message of an old format: ${error}.`)
    }
  }
  return Buffer.concat(batches)
}

function* inParts(records: Iterable<RecordView>, fromOffset: Offset): Generator<RecordView[]> {
  let part: RecordView[] = []
  let bytes = 0
  for (const record of records) {
    if (record.offset < fromOffset) continue
    part.push(record)
    bytes += 20 + (record.key?.length ?? 0) + (record.value?.length ?? 0)
    if (bytes < convertedBatchBytes) continue
    yield part
    part = []
    bytes = 0
  }
  if (part.length > 0) yield part
}
