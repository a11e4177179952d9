import assert from "node:assert/strict"
import { test } from "node:test"
import { crc32 } from "node:zlib"
import { batchCompression } from "../../../core/protocol/batch-header.js"
import { type BatchInput, buildBatch, recordsOf } from "../../../core/protocol/record-batch.js"
import { outgoingOf } from "./batches.js"

const batch = (baseOffset: number, deltas: number[], more: Partial<BatchInput> = {}, size = 1): Buffer =>
  buildBatch({
    baseOffset,
    records: deltas.map((offsetDelta) => ({ offsetDelta, value: Buffer.alloc(size) })),
    ...more,
  })

test("a large batch keeps its bytes, and small ones are combined with their compression", () => {
  const large = batch(0, [0, 1], {}, 10_000)
  const [first, second, ...rest] = outgoingOf([large, batch(2, [0]), batch(4, [0, 1], { compression: "gzip" })], 0, 6)
  assert.equal(first!.bytes, large)
  assert.deepEqual(second!.spans, [
    { source: 2, count: 1 },
    { source: 4, count: 2 },
  ])
  assert.deepEqual([batchCompression(second!.bytes), rest], [1, []])
})

test("gaps of compaction are closed, and records outside the range are left out", () => {
  const [only] = outgoingOf([batch(10, [0, 2, 5, 6], {}, 10_000)], 11, 16)
  assert.deepEqual(only!.spans, [
    { source: 12, count: 1 },
    { source: 15, count: 1 },
  ])
  assert.deepEqual(
    [...recordsOf(only!.bytes)].map(({ offset }) => offset),
    [0, 1],
  )
  assert.deepEqual(outgoingOf([batch(0, [], { lastOffsetDelta: 4 })], 0, 5), [])
})

test("a message of an old format becomes a batch of the present one", () => {
  // Format 1: magic, attributes, timestamp 7, no key, the value "v".
  const body = Buffer.from("01000000000000000007ffffffff0000000176", "hex")
  const header = Buffer.alloc(16)
  header.writeBigInt64BE(42n)
  header.writeInt32BE(body.length + 4, 8)
  header.writeUInt32BE(crc32(body), 12)
  const [{ bytes, spans } = assert.fail()] = outgoingOf([Buffer.concat([header, body])], 0, 43)
  const [record] = recordsOf(bytes)
  assert.deepEqual([bytes[16], String(record!.value), record!.timestamp], [2, "v", 7])
  assert.deepEqual(spans, [{ source: 42, count: 1 }])
})
