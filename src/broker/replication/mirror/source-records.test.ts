import assert from "node:assert/strict"
import { test } from "node:test"
import { crc32, gzipSync } from "node:zlib"
import { batchLeaderEpoch, batchMagic } from "../../../core/protocol/batch-header.js"
import { batchesIn, buildBatch, recordsOf } from "../../../core/protocol/record-batch.js"
import { sourceRecords } from "./source-records.js"

/** An entry of message format 1, without a key. */
function oldEntry(offset: number, value: Buffer, attributes = 0): Buffer {
  const entry = Buffer.concat([Buffer.alloc(34), value])
  entry.writeBigInt64BE(BigInt(offset))
  entry.writeInt32BE(entry.length - 12, 8)
  entry.set([1, attributes], 16)
  entry.writeBigInt64BE(1234n, 18)
  entry.writeInt32BE(-1, 26)
  entry.writeInt32BE(value.length, 30)
  entry.writeUInt32BE(crc32(entry.subarray(16)), 12)
  return entry
}

const batch = (baseOffset: number, leaderEpoch: number) =>
  buildBatch({ baseOffset, leaderEpoch, timestamp: 1234, records: [{ value: Buffer.from("new") }] })

test("old formats become v2 batches with their original offsets, from the fetched offset on", () => {
  const inner = [0, 1, 4].map((delta) => oldEntry(delta, Buffer.from(`in${delta}`)))
  const sent = [oldEntry(14, gzipSync(Buffer.concat(inner)), 1), oldEntry(15, Buffer.from("plain")), batch(16, 2)]
  const { bytes, hasGaps } = sourceRecords(Buffer.concat(sent), { fetchOffset: 11, lastEpoch: -1, epochMax: 9 })
  const batches = [...batchesIn(bytes)].map(({ start, end }) => bytes.subarray(start, end))
  const records = batches.flatMap((each) => [...recordsOf(each)])
  assert.deepEqual(
    records.map(({ offset, value, timestamp }) => `${offset} ${value} ${timestamp}`),
    ["11 in1 1234", "14 in4 1234", "15 plain 1234", "16 new 1234"],
  )
  assert.deepEqual(
    batches.map((each) => `${batchMagic(each)} ${batchLeaderEpoch(each)}`),
    ["2 -1", "2 -1", "2 2"],
  )
  assert.equal(hasGaps, false)
})

test("an incomplete last batch is dropped, and a damaged one is refused", () => {
  const position = { fetchOffset: 0, lastEpoch: 0, epochMax: 9 }
  const both = Buffer.concat([batch(0, 1), batch(5, 1)])
  assert.deepEqual(sourceRecords(both.subarray(0, -1), position).bytes, batch(0, 1))
  assert.equal(sourceRecords(both, position).hasGaps, true)
  both[both.length - 2]! ^= 1
  assert.throws(() => sourceRecords(both, position), /checksum/)
})
