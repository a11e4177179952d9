/** Creates a batch of records that all have the same value. The value itself hardly compresses. */
import { buildBatch } from "../../src/core/protocol/record-batch.js"

export function makeBatch(records: number, recordBytes: number, timestamp = Date.now()): Buffer {
  const value = Buffer.from(Array.from({ length: recordBytes }, (_, index) => (index * 167 + (index >> 3)) & 0xff))
  return buildBatch({ records: Array.from({ length: records }, () => ({ value, timestamp })) })
}
