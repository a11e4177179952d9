import assert from "node:assert/strict"
import { test } from "node:test"
import { MalformedError } from "../base/reader.js"
import { batchLastOffset, batchMaxTimestamp, setInt64 } from "./batch-header.js"
import { batchesIn, buildBatch, hasValidChecksum, recordsOf, timestampsOf } from "./record-batch.js"
import { RecordCursor } from "./record-cursor.js"
import { Reader } from "../base/reader.js"
import { oldEntries } from "./testdata/old-formats.js"

const text = (bytes: Buffer | null) => bytes?.toString() ?? null

for (const { name, magic, bytes, records } of oldEntries) {
  test(`${name}: is read as by Apache Kafka`, () => {
    const entries = [...batchesIn(bytes)]
    assert.equal(entries.at(-1)!.end, bytes.length)
    assert.ok(entries.every(({ start, end }) => hasValidChecksum(bytes, start, end)))
    const read = entries.flatMap(({ start }) =>
      [...recordsOf(bytes, start)].map(({ offset, timestamp, key, value }) => [
        offset,
        timestamp,
        text(key),
        text(value),
      ]),
    )
    assert.deepEqual(read, records)
    assert.equal(batchLastOffset(bytes, entries.at(-1)!.start), 104)
    assert.equal(batchMaxTimestamp(bytes, entries.at(-1)!.start), records.at(-1)![1])
    const timestamps = entries.flatMap(({ start, end }) => [...timestampsOf(bytes.subarray(start, end))])
    assert.deepEqual(
      timestamps.map((each) => [each!.offset, each!.timestamp]),
      records.map(([offset, timestamp]) => [offset, timestamp]),
    )
    const offsets = entries.flatMap(({ start }) => {
      const cursor = new RecordCursor(bytes, start, (payload) => new Reader(payload))
      const found: number[] = []
      while (cursor.next()) found.push(cursor.offset)
      return found
    })
    assert.deepEqual(offsets, [100, 101, 102, 103, 104])
  })

  test(`${name}: damage is detected`, () => {
    for (let at = 0; at < bytes.length; at++) {
      const damaged = Buffer.from(bytes)
      damaged[at]! ^= 0x10
      try {
        const entries = [...batchesIn(damaged)]
        // The checksum does not include offset and length, as in the newer format.
        const isValid = entries.every(({ start, end }) => hasValidChecksum(damaged, start, end))
        if (isValid) for (const { start } of entries) for (const _ of recordsOf(damaged, start));
      } catch (error) {
        assert.ok(error instanceof MalformedError, `${at}: ${String(error)}`)
      }
    }
  })

  if (magic === 1 && !name.includes("none"))
    test(`${name}: a wrapper with offset 0, as some versions of librdkafka sent it, starts at 0`, () => {
      const bytesAtZero = Buffer.from(bytes)
      setInt64(bytesAtZero, 0, 0)
      assert.deepEqual(
        [...recordsOf(bytesAtZero)].map(({ offset }) => offset),
        [0, 1, 2, 3, 4],
      )
    })
}

test("entries of all formats can follow each other", () => {
  const all = Buffer.concat([...oldEntries.map(({ bytes }) => bytes), buildBatch({ records: [{}], baseOffset: 105 })])
  const offsets = [...batchesIn(all)].flatMap(({ start }) => [...recordsOf(all, start)].map(({ offset }) => offset))
  assert.equal(offsets.length, oldEntries.length * 5 + 1)
  assert.equal(offsets.at(-1), 105)
})
