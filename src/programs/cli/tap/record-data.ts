/**
 * Decodes the records that pass through the tap, and shortens them for the output.
 *
 * Limits the number of records and the size of each key and value.
 */
import { MalformedError } from "../../../core/base/reader.js"
import { batchesIn, recordsOf } from "../../../core/protocol/record-batch.js"
import { bytesData } from "../records/record-format.js"
import type { PartitionFacts } from "./exchange.js"
import type { RecordsOfPartition } from "./facts.js"

/** Maximum number of records reported for one exchange. */
export const recordsMax = 1000
/** Maximum number of bytes reported of a key or a value. */
export const dataBytesMax = 200

export interface RecordData {
  readonly topic: string
  readonly partition: number
  /** Null: a producer's record that has no offset yet. */
  readonly offset: number | null
  readonly timestamp: number | null
  /** The beginning of the key, as text, or as base64 if it is not text. */
  readonly key: string | null
  readonly keyEncoding: "utf8" | "base64" | null
  /** Size of the whole key. */
  readonly keyBytes: number | null
  readonly value: string | null
  readonly valueEncoding: "utf8" | "base64" | null
  readonly valueBytes: number | null
  readonly headers: readonly { readonly key: string; readonly value: string | null }[]
}

/**
 * Returns at most `recordsMax` records. Damaged records, or records that cannot be decompressed, end their partition.
 */
export function recordsData(partitions: readonly RecordsOfPartition[]): RecordData[] {
  const found: RecordData[] = []
  for (const { topic, partition, bytes } of partitions) {
    try {
      for (const { start } of batchesIn(bytes))
        for (const { offset, timestamp, key, value, headers } of recordsOf(bytes, start)) {
          if (found.length === recordsMax) return found
          const [keyData, valueData] = [bytesData(beginning(key)), bytesData(beginning(value))]
          found.push({
            topic,
            partition,
            offset,
            timestamp: timestamp < 0 ? null : timestamp,
            key: keyData.text,
            keyEncoding: keyData.encoding,
            keyBytes: key?.length ?? null,
            value: valueData.text,
            valueEncoding: valueData.encoding,
            valueBytes: value?.length ?? null,
            headers: headers.map((header) => ({ key: header.key, value: bytesData(beginning(header.value)).text })),
          })
        }
    } catch (error) {
      if (!(error instanceof MalformedError)) throw error
    }
  }
  return found
}

/** Replaces the offsets in a Produce request, which begin at 0, by the offsets from the response. */
export const recordsFrom = (records: readonly RecordData[], partitions: readonly PartitionFacts[]): RecordData[] =>
  records.map((record) => {
    const { topic, partition, offset } = record
    const base = partitions.find((each) => each.topic === topic && each.partition === partition)?.offset ?? null
    return { ...record, offset: base === null || offset === null ? null : base + offset }
  })

/**
 * Returns the first `dataBytesMax` bytes or a few less: a character is not split, because the result would not be text.
 */
function beginning(bytes: Buffer | null): Buffer | null {
  if (bytes === null || bytes.length <= dataBytesMax) return bytes
  let end = dataBytesMax
  while (end > dataBytesMax - 4 && (bytes[end]! & 0xc0) === 0x80) end--
  return bytes.subarray(0, end)
}
