import assert from "node:assert/strict"
import { test } from "node:test"
import * as fc from "fast-check"
import type { AbortedTransaction } from "../../core/protocol/aborted-transactions.js"
import { batchHeaderBytes, setInt32 } from "../../core/protocol/batch-header.js"
import {
  buildBatch,
  controlRecordKey,
  controlRecordTypes,
  endTransactionMarkerValue,
} from "../../core/protocol/record-batch.js"
import { UnreadableError } from "../errors.js"
import { Position } from "./position.js"
import { sealBatch } from "../../core/protocol/record-batch.js"

const batch = (baseOffset: number, count: number, producerId: number, isTransactional = producerId >= 0): Buffer =>
  buildBatch({
    baseOffset,
    producerId,
    isTransactional,
    records: Array.from({ length: count }, (_, index) => ({ value: Buffer.from(`${baseOffset + index}`) })),
  })

const marker = (baseOffset: number, producerId: number, type: "abort" | "commit"): Buffer =>
  buildBatch({
    baseOffset,
    producerId,
    isTransactional: true,
    isControl: true,
    records: [{ key: controlRecordKey(controlRecordTypes[type]), value: endTransactionMarkerValue(0) }],
  })

const reading = (offset: number, isReadCommitted = true): Position => {
  const position = new Position("t", 0, { isReadCommitted, checkCrcs: true })
  position.seek(offset)
  return position
}

const take = (position: Position): string[] => {
  const values: string[] = []
  for (let record = position.next(); record !== undefined; record = position.next()) values.push(String(record.value))
  return values
}

/**
 * Producers 1 and 2 write at the same time, each with one committed and one aborted transaction. Offsets 3 and 10 are
 * not part of a transaction.
 */
const mixed: readonly Buffer[] = [
  batch(0, 2, 1),
  batch(2, 1, 2),
  batch(3, 1, -1),
  marker(4, 1, "abort"),
  batch(5, 1, 1),
  marker(6, 2, "commit"),
  marker(7, 1, "commit"),
  batch(8, 1, 2),
  marker(9, 2, "abort"),
  batch(10, 1, 2, false),
]
// Brokers list aborted transactions in the order in which they ended, not by offset.
const aborted: readonly AbortedTransaction[] = [
  { producerId: 2, firstOffset: 8 },
  { producerId: 1, firstOffset: 0 },
]

test("with read_committed, records of aborted transactions are skipped and all others are returned", () => {
  const position = reading(0)
  position.add(Buffer.concat(mixed), aborted)
  assert.deepEqual(take(position), ["2", "3", "5", "10"])
  assert.equal(position.offset, 11)
})

test("with read_uncommitted, records of aborted transactions are returned too, but no markers", () => {
  const position = reading(0, false)
  position.add(Buffer.concat(mixed), aborted)
  assert.deepEqual(take(position), ["0", "1", "2", "3", "5", "8", "10"])
})

test("reading that starts inside an aborted transaction skips the rest of it, but not the records after its marker", () => {
  const inside = reading(1)
  // The response starts with the complete batch.
  inside.add(Buffer.concat(mixed), aborted)
  assert.deepEqual(take(inside), ["2", "3", "5", "10"])
  const atMarker = reading(4)
  atMarker.add(Buffer.concat(mixed.slice(3)), aborted)
  assert.deepEqual(take(atMarker), ["5", "10"])
})

test("an aborted transaction that continues in the next response is listed there again", () => {
  const position = reading(0)
  const first = [{ producerId: 1, firstOffset: 0 }]
  position.add(batch(0, 2, 1), first)
  position.add(Buffer.concat([batch(2, 2, 1), marker(4, 1, "abort"), batch(5, 1, 1)]), first)
  assert.deepEqual(take(position), ["5"])
  assert.equal(position.offset, 6)
})

test("if all records of a response are skipped, the position is after them", () => {
  const position = reading(0)
  position.add(Buffer.concat([batch(0, 2, 1), marker(2, 1, "abort")]), [{ producerId: 1, firstOffset: 0 }])
  assert.deepEqual(take(position), [])
  assert.equal(position.offset, 3)
  assert.equal(position.fetchOffset, 3)
})

test("the lag counts only readable records", () => {
  for (const [isReadCommitted, lag] of [
    [true, 4],
    [false, 10],
  ] as const) {
    const position = reading(0, isReadCommitted)
    position.highWatermark = 10
    position.lastStableOffset = 4
    assert.equal(position.lag, lag)
  }
})

const damages: Record<string, (bytes: Buffer) => void> = {
  "a bit of a value": (bytes) => void (bytes[bytes.length - 2]! ^= 1),
  "its last offset, which is then too high": (bytes) => setInt32(bytes, 23, 1_000),
  "its last offset, which is then too low": (bytes) => setInt32(bytes, 23, -5),
  "its compression, to one that does not exist": (bytes) => {
    bytes[22] = 7
    sealBatch(bytes, 0, bytes.length)
  },
  "a record's length, under a valid checksum": (bytes) => {
    bytes[batchHeaderBytes] = 0x7e
    sealBatch(bytes, 0, bytes.length)
  },
}

for (const [damage, apply] of Object.entries(damages))
  for (const hasNext of [true, false])
    test(`a batch with damage in ${damage} is reported after the records before it, for each call, and not skipped (${hasNext ? "in the middle" : "at the end"})`, () => {
      const bad = batch(2, 3, -1)
      apply(bad)
      const isCodecUnknown = damage.startsWith("its compression")
      const expectedCode = isCodecUnknown ? "UNSUPPORTED_COMPRESSION_TYPE" : "CORRUPT_MESSAGE"
      const position = reading(0, false)
      position.highWatermark = hasNext ? 7 : 5
      position.add(Buffer.concat([batch(0, 2, -1), bad, ...(hasNext ? [batch(5, 2, -1)] : [])]))
      assert.deepEqual(
        [position.next(), position.next()].map((record) => String(record?.value)),
        ["0", "1"],
      )
      for (let times = 0; times < 3; times++) {
        assert.throws(
          () => position.next(),
          (error: unknown) => {
            assert.ok(error instanceof UnreadableError)
            const { code, topic, partition, offset, retriable } = error
            assert.deepEqual([code, topic, partition, offset, retriable], [expectedCode, "t", 0, 2n, false])
            if (hasNext || damage !== "its last offset, which is then too low") {
              assert.equal(error.nextOffset, 5n)
              assert.match(error.message, /^t-0 cannot be read at offset 2: .*To skip this, seek to offset 5$/)
            }
            return true
          },
        )
        assert.deepEqual([position.offset, position.isStuck, position.hasNext], [2, true, true])
      }
      position.seek(5)
      assert.equal(position.isStuck, false)
      // A broker that trusts the damaged header sends the batch again.
      if (hasNext) position.add(Buffer.concat([bad, batch(5, 2, -1)]))
      if (hasNext) assert.deepEqual(take(position), ["5", "6"])
    })

test("bytes that are not a batch are reported like a damaged one", () => {
  const position = reading(0, false)
  position.add(Buffer.concat([batch(0, 1, -1), Buffer.alloc(100, 9)]))
  assert.equal(String(position.next()?.value), "0")
  for (const _ of [1, 2]) assert.throws(() => position.next(), /t-0 cannot be read at offset 1: .*not a record batch/)
  assert.equal(position.offset, 1)
})

test("a response without one complete batch is an error, because a retry would return the same", () => {
  const position = reading(0, false)
  position.add(batch(0, 1, -1).subarray(0, 65))
  assert.throws(() => position.next(), /t-0 cannot be read at offset 0: .*part of the record batch/)
  assert.equal(position.fetchOffset, 0)
})

test("a batch that is incomplete at the end of a response is complete in the next one", () => {
  const position = reading(0, false)
  position.add(Buffer.concat([batch(0, 1, -1), batch(1, 1, -1).subarray(0, 65)]))
  assert.deepEqual(take(position), ["0"])
  assert.equal(position.fetchOffset, 1)
})

test("without checkCrcs, damaged records are returned, as by Kafka's consumer", () => {
  const position = new Position("t", 0, { isReadCommitted: false, checkCrcs: false })
  position.seek(0)
  const bytes = batch(0, 1, -1)
  bytes[bytes.length - 2]! ^= 1
  position.add(bytes)
  assert.deepEqual(take(position), ["1"])
})

const inEpoch = (baseOffset: number, count: number, leaderEpoch: number): Buffer => {
  const bytes = batch(baseOffset, count, -1)
  setInt32(bytes, 12, leaderEpoch)
  return bytes
}

test("after a truncation, the position and the records below it are kept, and reading continues where the logs diverge", () => {
  const position = reading(0, false)
  position.add(Buffer.concat([inEpoch(0, 5, 1), inEpoch(5, 5, 1)]))
  position.add(Buffer.concat([inEpoch(10, 5, 2), inEpoch(15, 5, 2)]))
  for (let count = 0; count < 3; count++) position.next()
  assert.equal(position.truncate(2, 15), true)
  assert.deepEqual([position.offset, position.fetchOffset, position.lastEpoch], [3, 15, 2])
  // The leader has no records of epoch 2.
  assert.equal(position.truncate(1, 10), true)
  assert.deepEqual([position.offset, position.fetchOffset, position.lastEpoch], [3, 10, 1])
  position.add(inEpoch(10, 2, 3))
  assert.deepEqual(take(position), ["3", "4", "5", "6", "7", "8", "9", "10", "11"])
})

test("a truncation inside the current batch drops the rest of it", () => {
  const position = reading(0, false)
  position.add(Buffer.concat([inEpoch(0, 5, 1), inEpoch(5, 5, 2)]))
  for (let count = 0; count < 7; count++) position.next()
  assert.equal(position.truncate(1, 8), true)
  assert.deepEqual([position.offset, position.fetchOffset, position.bufferedBytes], [7, 7, 0])
  assert.equal(position.next(), undefined)
})

test("a position after the point where the logs diverge moves back to it", () => {
  const position = reading(0, false)
  position.add(Buffer.concat([inEpoch(0, 5, 1), inEpoch(5, 5, 1)]))
  for (let count = 0; count < 7; count++) position.next()
  assert.equal(position.truncate(1, 4), false)
  assert.deepEqual([position.offset, position.fetchOffset, position.lastEpoch], [4, 4, 1])
})

test("with any damage in a response, records are returned as they were written, and an error does not move", async () => {
  const batches = [batch(0, 3, -1), batch(3, 2, 7), batch(5, 4, -1)]
  const answer = Buffer.concat(batches)
  // The checksum does not include base offsets, because brokers write them.
  const starts = [0, batches[0]!.length, batches[0]!.length + batches[1]!.length]
  const isBaseOffset = (at: number) => starts.some((start) => at >= start && at < start + 8)
  await fc.assert(
    fc.property(fc.nat(answer.length), fc.array(fc.tuple(fc.nat(answer.length - 1), fc.nat(255))), (length, hits) => {
      const damaged = Buffer.from(answer.subarray(0, length))
      for (const [at, value] of hits) if (at < length && !isBaseOffset(at)) damaged[at] = value
      const position = reading(0)
      position.add(damaged)
      try {
        for (let record = position.next(); record !== undefined; record = position.next())
          assert.match(String(record.value), /^[0-8]$/)
      } catch (error) {
        assert.ok(error instanceof UnreadableError, String(error))
        const { offset } = position
        assert.equal(error.offset, BigInt(offset))
        assert.ok(error.nextOffset > error.offset)
        assert.throws(
          () => position.next(),
          (again) => again === error,
        )
        assert.equal(position.offset, offset)
      }
    }),
    { numRuns: 2000 },
  )
})
