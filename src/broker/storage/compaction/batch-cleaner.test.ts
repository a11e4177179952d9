import assert from "node:assert/strict"
import { test } from "node:test"
import {
  attributeBits,
  batchAttributes,
  batchBaseOffset,
  batchBaseSequence,
  batchBaseTimestamp,
  batchCompression,
  batchLastOffset,
  batchLastSequence,
  batchMaxTimestamp,
  batchProducerEpoch,
  batchProducerId,
  batchRecordCount,
  compressionTypes,
} from "../../../core/protocol/batch-header.js"
import {
  type BatchInput,
  buildBatch,
  controlRecordKey,
  controlRecordTypes,
  endTransactionMarkerValue,
  hasValidChecksum,
  recordsOf,
} from "../../../core/protocol/record-batch.js"
import { BatchCleaner, type CleaningRules } from "./batch-cleaner.js"
import { TransactionWalk } from "./transaction-walk.js"

const nowMs = 1_000_000
const day = 86_400_000

/** `last`: the offset of the last record of each key. */
function rules(last: Record<string, number>, more: Partial<CleaningRules> = {}): CleaningRules {
  const group: string[] = []
  const keys = {
    prepare: (index: number, bytes: Uint8Array, at: number, length: number) => {
      group[index] = Buffer.from(bytes.subarray(at, at + length)).toString()
    },
    load: () => {},
    get: (index: number) => last[group[index]!] ?? -1,
  }
  return {
    keys,
    mappedEnd: 1000,
    transactions: new TransactionWalk([]),
    lastBatches: new Map(),
    nowMs,
    deleteRetentionMs: day,
    replicatedOffset: 1000,
    epochAt: () => 3,
    ...more,
  }
}

const batchOf = (records: [key: string | null, value: string | null][], more: Partial<BatchInput> = {}) =>
  buildBatch({
    baseOffset: 10,
    leaderEpoch: 3,
    records: records.map(([key, value], index) => ({
      key: key === null ? null : Buffer.from(key),
      value: value === null ? null : Buffer.from(value),
      timestamp: 500 + index,
      headers: [{ key: "h", value: Buffer.from(String(index)) }],
    })),
    producerId: 7,
    producerEpoch: 2,
    baseSequence: 40,
    ...more,
  })

const clean = (batch: Buffer, given: CleaningRules, mustStay = false) =>
  new BatchCleaner(given).clean(batch, 0, batch.length, mustStay)

const identity = (batch: Buffer) =>
  [batchBaseOffset, batchLastOffset, batchBaseSequence, batchLastSequence, batchProducerId, batchProducerEpoch].map(
    (field) => field(batch),
  )

const contents = (batch: Buffer) =>
  [...recordsOf(batch)].map(({ offset, timestamp, key, value, headers }) => [
    offset,
    timestamp,
    key?.toString(),
    value?.toString() ?? null,
    headers[0]!.value!.toString(),
  ])

for (const compression of compressionTypes)
  test(`the last record of each key stays with its offset, timestamp and headers (${compression})`, () => {
    const batch = batchOf(
      [
        ["a", "1"],
        ["b", "2"],
        ["a", "3"],
        [null, "4"],
        ["c", "5"],
      ],
      { compression },
    )
    const cleaned = clean(batch, rules({ a: 12, b: 11, c: 99 }))!
    assert.deepEqual(contents(cleaned), [
      [11, 501, "b", "2", "1"],
      [12, 502, "a", "3", "2"],
    ])
    assert.deepEqual(identity(cleaned), identity(batch))
    assert.equal(batchCompression(cleaned), batchCompression(batch))
    assert.equal(batchMaxTimestamp(cleaned), 502)
    assert.ok(hasValidChecksum(cleaned, 0, cleaned.length))
  })

test("a batch without obsolete records stays as it is", () => {
  const batch = batchOf([
    ["a", "1"],
    ["b", "2"],
  ])
  assert.ok(clean(batch, rules({ a: 10, b: 11 }))!.equals(batch))
})

test("records behind the known keys stay, also without a key", () => {
  const batch = batchOf([
    ["a", "1"],
    ["a", "2"],
    [null, "3"],
    ["a", null],
  ])
  const cleaned = clean(batch, rules({ a: 11 }, { mappedEnd: 12 }))!
  assert.deepEqual(
    contents(cleaned).map(([offset]) => offset),
    [11, 12, 13],
  )
  assert.equal(batchAttributes(cleaned) & attributeBits.deleteHorizon, 0)
})

test("a tombstone gets a delete horizon first, and is removed by a run after it", () => {
  const batch = batchOf([
    ["a", "1"],
    ["b", null],
    ["c", "3"],
  ])
  const last = { a: 99, b: 11, c: 12 }
  const first = clean(batch, rules(last))!
  assert.equal(batchBaseTimestamp(first), nowMs + day)
  assert.notEqual(batchAttributes(first) & attributeBits.deleteHorizon, 0)
  assert.deepEqual(contents(first), [
    [11, 501, "b", null, "1"],
    [12, 502, "c", "3", "2"],
  ])
  const early = clean(first, rules(last, { nowMs: nowMs + day - 1 }))!
  assert.ok(early.equals(first), "the horizon does not move")
  const late = clean(first, rules(last, { nowMs: nowMs + day }))!
  assert.deepEqual(contents(late), [[12, 502, "c", "3", "2"]])
  assert.deepEqual(identity(late), identity(batch))
})

test("an empty batch stays if it is the last one of a producer, or of a file", () => {
  const batch = batchOf(
    [
      ["a", "1"],
      ["a", "2"],
    ],
    { compression: "gzip" },
  )
  const last = { a: 99 }
  assert.equal(clean(batch, rules(last)), undefined)
  const live = { lastBatches: new Map([[7, { lastOffset: 11, producerEpoch: 2 }]]) }
  for (const empty of [clean(batch, rules(last, live))!, clean(batch, rules(last), true)!]) {
    assert.equal(empty.length, 61)
    assert.deepEqual([batchRecordCount(empty), batchCompression(empty)], [0, 0])
    assert.deepEqual([batchBaseTimestamp(empty), batchMaxTimestamp(empty)], [-1, 501])
    assert.deepEqual(identity(empty), identity(batch))
    assert.ok(hasValidChecksum(empty, 0, empty.length))
    assert.ok(clean(empty, rules(last, live))!.equals(empty))
    assert.equal(clean(empty, rules(last)), undefined)
  }
})

const marker = (offset: number, type: number, producerId = 7) =>
  buildBatch({
    baseOffset: offset,
    records: [{ key: controlRecordKey(type), value: endTransactionMarkerValue(1), timestamp: 900 }],
    isControl: true,
    isTransactional: true,
    producerId,
    producerEpoch: 2,
  })

test("a marker stays while its transaction has a batch, and then until its delete horizon", () => {
  const data = batchOf([["a", "1"]], { isTransactional: true })
  const commit = marker(11, controlRecordTypes.commit)
  const withData = new BatchCleaner(rules({ a: 10 }))
  assert.ok(withData.clean(data, 0, data.length, false)!.equals(data))
  assert.ok(withData.clean(commit, 0, commit.length, false)!.equals(commit))
  const alone = clean(commit, rules({}))!
  assert.equal(batchBaseTimestamp(alone), nowMs + day)
  assert.deepEqual(
    [...recordsOf(alone)].map(({ offset, timestamp, key }) => [offset, timestamp, key!.toString("hex")]),
    [[11, 900, "00000001"]],
  )
  assert.ok(clean(alone, rules({}))!.equals(alone))
  assert.equal(clean(alone, rules({}, { nowMs: nowMs + day })), undefined)
})

test("markers are not records with a key: none replaces another one", () => {
  const cleaner = new BatchCleaner(rules({ "\0\0\0\u0001": 99 }))
  for (const offset of [10, 20, 30]) {
    const commit = marker(offset, controlRecordTypes.commit, offset)
    assert.equal(batchLastOffset(cleaner.clean(commit, 0, commit.length, false)!), offset)
  }
})

test("records of an aborted transaction are removed at once, and its marker in a later run", () => {
  const aborted = [{ producerId: 7, firstOffset: 10, lastOffset: 12, lastStableOffset: 10 }]
  const last = { a: 10, b: 20 }
  const data = batchOf([["a", "1"]], { isTransactional: true })
  const abort = marker(12, controlRecordTypes.abort)
  const later = batchOf([["b", "2"]], { isTransactional: true, baseOffset: 20 })
  const transactions = new TransactionWalk(aborted)
  const first = new BatchCleaner(rules(last, { transactions }))
  assert.equal(first.clean(data, 0, data.length, false), undefined)
  assert.ok(first.clean(abort, 0, abort.length, false)!.equals(abort))
  assert.deepEqual(transactions.takeKept(), aborted)
  assert.ok(first.clean(later, 0, later.length, false)!.equals(later))
  const second = new TransactionWalk(aborted)
  const marked = clean(abort, rules(last, { transactions: second }))!
  assert.equal(batchBaseTimestamp(marked), nowMs + day)
  assert.deepEqual(second.takeKept(), [])
  // Its marker is gone, but the list still has the transaction.
  const third = new BatchCleaner(rules(last, { transactions: new TransactionWalk(aborted) }))
  assert.ok(third.clean(later, 0, later.length, false)!.equals(later))
})
