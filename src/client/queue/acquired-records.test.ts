import assert from "node:assert/strict"
import { test } from "node:test"
import { buildBatch } from "../../core/protocol/record-batch.js"
import { readAcquired } from "./acquired-records.js"

function batch(baseOffset: number, ...values: string[]): Buffer {
  const bytes = buildBatch({ records: values.map((value) => ({ key: null, value: Buffer.from(value), timestamp: 0 })) })
  bytes.writeBigInt64BE(BigInt(baseOffset))
  return bytes
}

function read(batches: readonly Buffer[], ...ranges: [first: number, last: number][]): string {
  const found: string[] = []
  const acquired = ranges.map(([firstOffset, lastOffset], index) => ({ firstOffset, lastOffset, deliveryCount: index }))
  readAcquired({ topic: "t", index: 0 }, Buffer.concat(batches), acquired, undefined, {
    record: ({ value }, offset, { deliveryCount: count }, error) =>
      void found.push(`${error?.code ?? value}@${offset}#${count}`),
    gap: (first, last) => void found.push(`gap ${first}-${last}`),
  })
  return found.join(" ")
}

test("only acquired offsets are reported, and those without records are gaps", () => {
  const batches = [batch(0, "a", "b", "c", "d"), batch(1e9, "e", "f")]
  const expected = "b@1#0 d@3#1 gap 4-999999999 e@1000000000#1 gap 1000000002-1000000003"
  assert.equal(read(batches, [1, 1], [3, 1e9], [1e9 + 2, 1e9 + 3]), expected)
})

test("the offsets of a damaged or incomplete batch are unreadable and never a gap", () => {
  const damaged = batch(1, "b", "c")
  // The last offset in its header now excludes "c".
  damaged.writeInt32BE(0, 23)
  const batches = [batch(0, "a"), damaged, batch(3, "d"), batch(5, "f"), batch(6, "g").subarray(0, 30)]
  const expected = "a@0#0 CORRUPT_MESSAGE@1#0 CORRUPT_MESSAGE@2#0 d@3#0 gap 4-4 f@5#0 CORRUPT_MESSAGE@6#0"
  assert.equal(read(batches, [0, 6]), expected)
})
