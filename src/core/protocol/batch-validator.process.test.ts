import assert from "node:assert/strict"
import { test } from "node:test"
import * as fc from "fast-check"
import { liveBufferBytes } from "../../../verify/harness/live-memory.js"
import { MalformedError } from "../base/reader.js"
import { batchAttributes, batchMaxTimestamp, compressionTypes, setInt32, setInt64 } from "./batch-header.js"
import {
  type BatchRules,
  type LargeBatch,
  type RefusedBatch,
  validateBatches,
  type ValidBatch,
} from "./batch-validator.js"
import { Errors } from "./errors.js"
import { malformations, malformedBatch } from "./fixtures/malformed-batches.js"
import { type BatchInput, buildBatch, hasValidChecksum, recordsOf, sealBatch } from "./record-batch.js"
import { recordFaultsMax } from "./record-walk.js"

const nowMs = 1_700_000_000_000
const rules: BatchRules = {
  produceVersion: 13,
  maxMessageBytes: 1048588,
  segmentBytes: 1 << 30,
  isCompacted: false,
  timestampType: "CreateTime",
  beforeMaxMs: 2 ** 63,
  afterMaxMs: 3600000,
  compressionType: "producer",
  nowMs,
}
const plain: BatchInput = {
  records: [
    { key: Buffer.from("a"), value: Buffer.from("one"), timestamp: nowMs },
    { key: null, value: Buffer.alloc(300, 7), timestamp: nowMs - 5, headers: [{ key: "h", value: Buffer.from("v") }] },
    { key: Buffer.from("c"), value: null, timestamp: nowMs - 1 },
  ],
}

/** Checks a large batch in steps. */
function validated(batch: Buffer | null, changed: Partial<BatchRules>): ValidBatch | RefusedBatch {
  const result = validateBatches(batch, { ...rules, ...changed })
  if (result.ok !== "later") return result
  const steps = result.check()
  for (;;) {
    const step = steps.next()
    if (step.done === true) return step.value
  }
}

function accepted(batch: Buffer, changed: Partial<BatchRules> = {}): ValidBatch {
  const result = validated(batch, changed)
  assert.ok(result.ok, JSON.stringify(result))
  return result
}

function refused(batch: Buffer | null, changed: Partial<BatchRules> = {}): RefusedBatch {
  const result = validated(batch, changed)
  assert.ok(!result.ok, "the batch was accepted")
  return result
}

/** Changes bytes of a batch and corrects its checksum, so that only the tested rule can refuse it. */
function altered(input: BatchInput, change: (batch: Buffer) => void): Buffer {
  const batch = buildBatch(input)
  change(batch)
  sealBatch(batch, 0, batch.length)
  return batch
}

for (const compression of compressionTypes) {
  test(`a valid ${compression} batch is returned as the same bytes in the same memory`, () => {
    const batch = buildBatch({ ...plain, compression, producerId: 7, producerEpoch: 2, baseSequence: 30 })
    const copy = Buffer.from(batch)
    const result = accepted(batch)
    assert.equal(result.bytes, batch)
    assert.ok(batch.equals(copy))
    const { bytes: _, ...facts } = result
    assert.deepEqual(facts, {
      ok: true,
      rebuilt: false,
      recordCount: 3,
      lastOffsetDelta: 2,
      maxTimestamp: nowMs,
      compression,
      isTransactional: false,
      producerId: 7,
      producerEpoch: 2,
      baseSequence: 30,
    })
  })
}

function setCount(batch: Buffer, count: number): void {
  setInt32(batch, 23, count - 1)
  setInt32(batch, 57, count)
}

const good = () => buildBatch(plain)
const refusals: {
  rule: string
  batch: () => Buffer | null
  rules?: Partial<BatchRules>
  error: number
  says: RegExp
}[] = [
  { rule: "no records at all", batch: () => null, error: Errors.INVALID_RECORD, says: /at least one record batch/ },
  {
    rule: "an empty record set",
    batch: () => Buffer.alloc(0),
    error: Errors.INVALID_RECORD,
    says: /at least one record batch/,
  },
  {
    rule: "an incomplete batch",
    batch: () => good().subarray(0, -1),
    error: Errors.INVALID_RECORD,
    says: /at least one record batch/,
  },
  {
    rule: "two batches",
    batch: () => Buffer.concat([good(), good()]),
    error: Errors.INVALID_RECORD,
    says: /exactly one record batch/,
  },
  {
    rule: "bytes after the batch",
    batch: () => Buffer.concat([good(), Buffer.alloc(1)]),
    error: Errors.INVALID_RECORD,
    says: /exactly one/,
  },
  {
    rule: "a message set of magic 1",
    batch: () => altered(plain, (b) => (b[16] = 1)),
    error: Errors.INVALID_RECORD,
    says: /only allowed to contain record batches with magic version 2/,
  },
  {
    rule: "a length smaller than the header",
    batch: () => altered(plain, (b) => setInt32(b, 8, 48)),
    error: Errors.CORRUPT_MESSAGE,
    says: /less than the minimum/,
  },
  {
    rule: "a negative length",
    batch: () => altered(plain, (b) => setInt32(b, 8, -60)),
    error: Errors.CORRUPT_MESSAGE,
    says: /less than/,
  },
  {
    rule: "zstd before Produce 7",
    batch: () => buildBatch({ ...plain, compression: "zstd" }),
    rules: { produceVersion: 6 },
    error: Errors.UNSUPPORTED_COMPRESSION_TYPE,
    says: /not allowed to use ZStandard/,
  },
  {
    rule: "an unknown codec",
    batch: () => altered(plain, (b) => (b[22] = 5)),
    error: Errors.UNSUPPORTED_COMPRESSION_TYPE,
    says: /Unknown compression type id: 5/,
  },
  {
    rule: "a base offset other than 0",
    batch: () => buildBatch({ ...plain, baseOffset: 3 }),
    error: Errors.INVALID_RECORD,
    says: /baseOffset of the record batch should be 0, but it is 3/,
  },
  {
    rule: "more bytes than max.message.bytes",
    batch: good,
    rules: { maxMessageBytes: 100 },
    error: Errors.MESSAGE_TOO_LARGE,
    says: /exceeds the maximum configured value of 100/,
  },
  {
    rule: "a wrong checksum",
    batch: () => {
      const batch = good()
      batch[batch.length - 1]! ^= 1
      return batch
    },
    error: Errors.CORRUPT_MESSAGE,
    says: /Record is corrupt/,
  },
  {
    rule: "more bytes than segment.bytes",
    batch: good,
    rules: { segmentBytes: 100 },
    error: Errors.RECORD_LIST_TOO_LARGE,
    says: /exceeds the maximum configured segment size/,
  },
  {
    rule: "no record in the batch",
    batch: () => buildBatch({ records: [] }),
    error: Errors.INVALID_RECORD,
    says: /Invalid reported count/,
  },
  {
    rule: "a negative last offset delta",
    batch: () => altered(plain, (b) => setInt32(b, 23, -1)),
    error: Errors.INVALID_RECORD,
    says: /invalid offset range/,
  },
  {
    rule: "a record count that differs from the offset range",
    batch: () => altered(plain, (b) => setInt32(b, 23, 5)),
    error: Errors.INVALID_RECORD,
    says: /Inconsistent batch offset range/,
  },
  {
    rule: "more records than there are",
    batch: () => altered(plain, (b) => setCount(b, 4)),
    error: Errors.INVALID_RECORD,
    says: /Incorrect declared batch size/,
  },
  {
    rule: "fewer records than there are",
    batch: () => altered(plain, (b) => setCount(b, 2)),
    error: Errors.INVALID_RECORD,
    says: /records still remaining/,
  },
  {
    rule: "a control batch",
    batch: () => buildBatch({ ...plain, isControl: true }),
    error: Errors.INVALID_RECORD,
    says: /not allowed to write control records/,
  },
  {
    rule: "a producer id without a sequence",
    batch: () => buildBatch({ ...plain, producerId: 5, producerEpoch: 0 }),
    error: Errors.INVALID_RECORD,
    says: /Invalid sequence number -1/,
  },
  {
    rule: "the append-time bit from a producer",
    batch: () => buildBatch({ ...plain, timestampType: "LogAppendTime" }),
    error: Errors.INVALID_TIMESTAMP,
    says: /Producer should not set timestamp type to LogAppendTime/,
  },
  {
    rule: "offsets with a gap",
    batch: () => buildBatch({ records: [{ offsetDelta: 0 }, { offsetDelta: 2 }], lastOffsetDelta: 1 }),
    error: Errors.INVALID_RECORD,
    says: /incremental offsets, expected 1, found 2/,
  },
  {
    rule: "offsets with a gap under compression",
    batch: () =>
      buildBatch({ records: [{ offsetDelta: 0 }, { offsetDelta: 2 }], lastOffsetDelta: 1, compression: "lz4" }),
    error: Errors.INVALID_RECORD,
    says: /incremental offsets/,
  },
  {
    rule: "a payload that its codec cannot decode",
    batch: () => altered(plain, (b) => (b[22] = 3)),
    error: Errors.INVALID_RECORD,
    says: /Failed to decompress/,
  },
  {
    rule: "a batch that must be recompressed and is too large for that",
    batch: () => buildBatch({ records: [{ value: Buffer.alloc(17 << 20) }], compression: "zstd" }),
    rules: { compressionType: "gzip", maxMessageBytes: 100_000 },
    error: Errors.MESSAGE_TOO_LARGE,
    says: /compression.type is gzip, .*16777216 bytes at most. Send it with gzip, or with fewer records/,
  },
]

for (const { rule, batch, rules: changed, error, says } of refusals.filter(
  (each) => each.error === Errors.INVALID_RECORD,
))
  test(`refused piece by piece: ${rule}`, () => {
    const bytes = batch()
    if (bytes === null) return
    const result = refused(bytes, { ...changed, wholePayloadBytesMax: 1 })
    assert.equal(result.error, error)
    assert.match(result.message, says)
  })

test("bytes after an lz4 frame are ignored, as in Kafka", () => {
  const batch = Buffer.concat([buildBatch({ ...plain, compression: "lz4" }), Buffer.of(1)])
  setInt32(batch, 8, batch.length - 12)
  sealBatch(batch, 0, batch.length)
  assert.equal(validateBatches(batch, rules).ok, true)
  assert.equal([...recordsOf(batch)].length, plain.records.length)
})

for (const compression of ["gzip", "snappy", "lz4", "zstd"] as const)
  test(`a ${compression} batch with forty megabytes of records is accepted and read with limited memory`, () => {
    const value = Buffer.from('{"id":1,"state":"idle"}'.repeat(45_000))
    const batch = buildBatch({
      compression,
      records: Array.from({ length: 40 }, (_, index) => ({ value, timestamp: nowMs - index })),
    })
    const result = validateBatches(batch, { ...rules, maxMessageBytes: 4 << 20 })
    assert.equal(result.ok, "later")
    const before = liveBufferBytes()
    let most = 0
    let steps = 0
    const checked = (result as LargeBatch).check()
    let step = checked.next()
    for (; step.done !== true; step = checked.next(), steps++)
      if (steps === 8 || steps % 200 === 199) most = Math.max(most, liveBufferBytes() - before)
    assert.ok(step.value.ok && step.value.bytes === batch && step.value.maxTimestamp === nowMs)
    assert.ok(steps >= 9, `${steps} steps`)
    let count = 0
    for (const record of recordsOf(batch)) {
      assert.equal(record.offset, count++)
      assert.ok(record.value!.equals(value))
    }
    assert.equal(count, 40)
    assert.ok(most < 8 << 20, `${most} bytes`)
  })

test("a decompression bomb with one endless record is checked in steps with limited memory", () => {
  const batch = buildBatch({ compression: "zstd", records: [{ value: Buffer.alloc(200 << 20) }] })
  const result = validateBatches(batch, rules) as LargeBatch
  const checked = result.check()
  const before = liveBufferBytes()
  let steps = 0
  let step = checked.next()
  for (; step.done !== true; step = checked.next())
    if (++steps % 500 === 0) assert.ok(liveBufferBytes() - before < 8 << 20)
  assert.ok(step.value.ok)
  assert.ok(steps > 1_000)
})

for (const { rule, batch, rules: changed, error, says } of refusals) {
  test(`refused: ${rule}`, () => {
    const result = refused(batch(), changed)
    assert.equal(result.error, error)
    assert.match(result.message, says)
  })
}

for (const compression of ["none", "zstd"] as const) {
  test(`a compacted topic refuses a ${compression} record without a key and returns its index`, () => {
    const result = refused(buildBatch({ ...plain, compression }), { isCompacted: true })
    assert.equal(result.error, Errors.INVALID_RECORD)
    assert.deepEqual(
      result.recordErrors!.map(({ index }) => index),
      [1],
    )
    assert.match(result.recordErrors![0]!.message, /without key/)
  })

  test(`a ${compression} record outside the timestamp range is refused with its index`, () => {
    const ahead = { timestamp: nowMs + 3600001 }
    const edge = { timestamp: nowMs + 3600000 }
    const result = refused(buildBatch({ records: [edge, ahead, edge, ahead], compression }))
    assert.equal(result.error, Errors.INVALID_TIMESTAMP)
    assert.deepEqual(
      result.recordErrors!.map(({ index }) => index),
      [1, 3],
    )
    accepted(buildBatch({ records: [edge], compression }))
  })
}

test("a record that is too old is refused, and one at the limit is not", () => {
  const back = (ms: number) => buildBatch({ records: [{ timestamp: nowMs - ms }] })
  assert.equal(refused(back(1001), { beforeMaxMs: 1000 }).error, Errors.INVALID_TIMESTAMP)
  accepted(back(1000), { beforeMaxMs: 1000 })
})

test("a record without a timestamp is in every range", () => {
  const result = accepted(buildBatch({ records: [{}] }), { beforeMaxMs: 1000 })
  assert.equal(result.maxTimestamp, -1)
})

test("the number of reported records is limited", () => {
  const records = Array.from({ length: recordFaultsMax + 5 }, () => ({}))
  const result = refused(buildBatch({ records }), { isCompacted: true })
  assert.equal(result.recordErrors!.length, recordFaultsMax)
  assert.match(result.message, new RegExp(`${recordFaultsMax + 5} record errors in total`))
})

test("a wrong maximum timestamp is corrected", () => {
  const batch = altered(plain, (b) => setInt64(b, 35, 12345))
  const result = accepted(batch)
  assert.equal(result.maxTimestamp, nowMs)
  assert.equal(batchMaxTimestamp(result.bytes), nowMs)
  assert.ok(hasValidChecksum(result.bytes, 0, result.bytes.length))
})

test("on a LogAppendTime topic, the batch gets the broker's time, whatever timestamps its records have", () => {
  const batch = buildBatch({ records: [{ timestamp: 1 }, { timestamp: nowMs * 2 }] })
  const result = accepted(batch, { timestampType: "LogAppendTime" })
  assert.equal(result.maxTimestamp, nowMs)
  assert.equal(batchAttributes(result.bytes), 8)
  assert.ok(hasValidChecksum(result.bytes, 0, result.bytes.length))
  assert.deepEqual(
    [...recordsOf(result.bytes)].map(({ timestamp }) => timestamp),
    [nowMs, nowMs],
  )
})

for (const from of compressionTypes) {
  for (const to of compressionTypes.filter((type) => type !== from)) {
    test(`a topic with compression.type ${to} stores a ${from} batch recompressed, with the same records`, () => {
      const batch = buildBatch({ ...plain, compression: from, producerId: 7, producerEpoch: 2, baseSequence: 30 })
      const result = accepted(batch, { compressionType: to })
      assert.ok(result.rebuilt)
      assert.equal(result.compression, to)
      assert.equal(result.producerId, 7)
      assert.deepEqual([...recordsOf(result.bytes)], [...recordsOf(batch)])
      assert.ok(accepted(result.bytes).bytes.equals(result.bytes))
    })
  }
}

test("a batch that exceeds max.message.bytes after decompression for storage is refused", () => {
  const batch = buildBatch({ records: [{ value: Buffer.alloc(5000) }], compression: "gzip" })
  const result = refused(batch, { compressionType: "none", maxMessageBytes: 1000 })
  assert.equal(result.error, Errors.MESSAGE_TOO_LARGE)
})

test("a valid batch with any change that affects the checksum is refused", () => {
  for (const compression of compressionTypes) {
    const batch = buildBatch({ ...plain, compression, producerId: 1, producerEpoch: 1, baseSequence: 1 })
    for (let at = 21; at < batch.length; at++) {
      for (const flip of [0x01, 0x80, 0xff]) {
        const damaged = Buffer.from(batch)
        damaged[at]! ^= flip
        assert.ok(!validateBatches(damaged, rules).ok, `${compression} at ${at}`)
      }
    }
  }
})

test("for any records the result is a value, and accepted batches can be read", async () => {
  const inputs = compressionTypes.map((compression) => buildBatch({ ...plain, compression }))
  const hits = fc.array(fc.tuple(fc.integer({ min: 8, max: 500 }), fc.nat(255)), { minLength: 1, maxLength: 6 })
  await fc.assert(
    fc.property(fc.constantFrom(...inputs), hits, (batch, changes) => {
      const damaged = Buffer.from(batch)
      for (const [at, value] of changes) damaged[at % damaged.length] = value
      sealBatch(damaged, 0, damaged.length)
      const result = validated(damaged, {})
      if (result.ok) assert.equal([...recordsOf(result.bytes)].length, result.recordCount)
    }),
    { numRuns: 2000 },
  )
})

const trusting = { trustsCompression: true } as const
const codecs = ["gzip", "snappy", "lz4", "zstd"] as const
const keyed = [0, 1, 2].map((n) => ({ key: Buffer.from(`k${n}`), value: Buffer.from("v") }))

test("a malformed batch is stored as it is only if its compression is trusted", () => {
  for (const codec of codecs)
    for (const kind of malformations) {
      const batch = malformedBatch(kind, keyed, codec, nowMs)
      assert.equal(refused(batch).error, Errors.INVALID_RECORD, `${codec}, ${kind}`)
      assert.equal(accepted(batch, trusting).bytes, batch)
    }
})

test("a trusted batch is still opened where its records are needed", () => {
  const malformed = (change: (batch: Buffer) => void = () => {}): Buffer => {
    const batch = malformedBatch("other bytes", keyed, "lz4", nowMs)
    change(batch)
    sealBatch(batch, 0, batch.length)
    return batch
  }
  refused(malformed(), { ...trusting, isCompacted: true })
  refused(malformed(), { ...trusting, compressionType: "zstd" })
  refused(
    malformed((batch) => setInt64(batch, 35, -1)),
    trusting,
  )
  const countless = malformed((batch) => {
    setInt32(batch, 23, 1_999_999)
    setInt32(batch, 57, 2_000_000)
  })
  refused(countless, trusting)
  accepted(malformed(), { ...trusting, compressionType: "lz4" })
})

test("a trusted batch needs its checksum, and timestamps within the limits", () => {
  const damaged = buildBatch({ ...plain, compression: "zstd" })
  damaged[damaged.length - 1]! ^= 1
  assert.equal(refused(damaged, trusting).error, Errors.CORRUPT_MESSAGE)
  for (const timestamp of [nowMs - 1001, nowMs + rules.afterMaxMs + 1]) {
    const batch = buildBatch({ records: keyed, timestamp, compression: "zstd" })
    assert.equal(refused(batch, { ...trusting, beforeMaxMs: 1000 }).error, Errors.INVALID_TIMESTAMP)
  }
})

test("a trusted batch gets the time of its append", () => {
  const batch = buildBatch({ records: keyed, timestamp: 5, compression: "zstd" })
  const { bytes } = accepted(batch, { ...trusting, timestampType: "LogAppendTime" })
  assert.ok(hasValidChecksum(bytes, 0, bytes.length))
  assert.deepEqual(
    [...recordsOf(bytes, 0)].map(({ timestamp }) => timestamp),
    [nowMs, nowMs, nowMs],
  )
})

test("a reader of a malformed batch gets an error before its last offset, and no offset outside it", () => {
  for (const wholeBytesMax of [undefined, 1])
    for (const kind of malformations) {
      const batch = malformedBatch(kind, keyed, "zstd", nowMs)
      const offsets: number[] = []
      assert.throws(() => {
        for (const { offset } of recordsOf(batch, 0, wholeBytesMax)) offsets.push(offset)
      }, MalformedError)
      assert.deepEqual(offsets, [0, 1].slice(0, offsets.length), kind)
    }
})
