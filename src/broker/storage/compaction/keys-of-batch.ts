/** Adds the keys of a batch to the map of a compaction run. */
import { batchBaseOffset, batchRecordCount, isOldFormat } from "../../../core/protocol/batch-header.js"
import { recordsOf } from "../../../core/protocol/record-batch.js"
import { type KeyMap, keysAtOnceMax } from "./key-map.js"
import { withPayload, PayloadRecords } from "./payload-records.js"

const records = new PayloadRecords()
const offsets = new Float64Array(keysAtOnceMax)

/**
 * Adds the keys at and above `fromOffset`. Returns -1 if all fit, else the offset of the first record whose key does
 * not. Errors: MalformedError, OversizedBatch.
 */
export function keysOf(bytes: Buffer, at: number, end: number, fromOffset: number, keys: KeyMap): number {
  if (isOldFormat(bytes, at)) return oldKeysOf(bytes, at, fromOffset, keys)
  return withPayload(bytes, at, end, (payload) => newKeysOf(bytes, at, payload, fromOffset, keys))
}

function newKeysOf(bytes: Buffer, at: number, payload: Buffer, fromOffset: number, keys: KeyMap): number {
  const baseOffset = batchBaseOffset(bytes, at)
  records.open(payload)
  for (let left = batchRecordCount(bytes, at); left > 0;) {
    let count = 0
    for (; left > 0 && count < keysAtOnceMax; left--) {
      records.next()
      const offset = baseOffset + records.offsetDelta
      if (records.keyBytes < 0 || offset < fromOffset) continue
      offsets[count] = offset
      keys.prepare(count++, payload, records.keyAt, records.keyBytes)
    }
    keys.load(count)
    for (let index = 0; index < count; index++) if (!keys.put(index, offsets[index]!)) return offsets[index]!
  }
  records.close()
  return -1
}

function oldKeysOf(bytes: Buffer, at: number, fromOffset: number, keys: KeyMap): number {
  for (const { offset, key } of recordsOf(bytes, at)) {
    if (key === null || offset < fromOffset) continue
    keys.prepare(0, key, 0, key.length)
    if (!keys.put(0, offset)) return offset
  }
  return -1
}
