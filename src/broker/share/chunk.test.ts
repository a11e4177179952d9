import assert from "node:assert/strict"
import { test } from "node:test"
import { notBeforeHeader } from "../../core/protocol/not-before.js"
import { buildBatch, type RecordView, recordsOf } from "../../core/protocol/record-batch.js"
import { letterBatches } from "../queues/letter-batches.js"
import { Chunk, notBeforeOf } from "./chunk.js"

const large = Buffer.alloc(17 << 20)
const key = Buffer.from("k")
const delay = { key: notBeforeHeader, value: Buffer.from("5000") }
const batch = buildBatch({
  records: [
    { key, value: large, headers: [delay] },
    { key, value: null, headers: [{ key: "h", value: large }, delay] },
    { key, value: key },
  ],
  compression: "zstd",
})
const records = (): RecordView[] => Array.from(new Chunk(batch, 0, undefined).recordsFrom(0), ({ record }) => record!)

test("of a job beyond the budget, a broker reads the key, the delay and whether it is a tombstone", () => {
  assert.deepEqual(
    records().map((record) => [record.offset, `${record.key}`, record.value?.length, notBeforeOf(record)]),
    [
      [0, "k", 0, 5000],
      [1, "k", undefined, 5000],
      [2, "k", 1, undefined],
    ],
  )
})

test("the letter of such a job has none of its parts, and tells a redrive to read the job at its offset", () => {
  const job = { offset: 0, attempts: 1, reason: "failed", isExpired: false, content: records()[0] }
  const letterIn = (form: "whole" | "key-and-value"): RecordView => {
    const [letters] = letterBatches({ topic: "t", partition: 0, group: "g" }, form, [job], 1 << 20, 0)
    return [...recordsOf(letters as Buffer)][0]!
  }
  for (const letter of [letterIn("whole"), letterIn("key-and-value")])
    assert.ok(letter.key === null && letter.value === null)
  assert.deepEqual(letterIn("whole").headers[0], { key: "ottla-unreadable", value: Buffer.alloc(0) })
})
