import assert from "node:assert/strict"
import { test } from "node:test"
import { crc32c } from "../../../core/base/crc32c.js"
import {
  buildBatch,
  controlRecordKey,
  controlRecordTypes,
  endTransactionMarkerValue,
} from "../../../core/protocol/record-batch.js"
import { Errors } from "../../../core/protocol/errors.js"
import { ProducerState, silentProducersMax } from "./producer-state.js"
import { records, startMs } from "../fixtures/log-world.js"

interface Sent {
  count?: number
  baseOffset?: number
  epoch?: number
  sequence: number
  transactional?: boolean
}

const batch = ({ count = 1, baseOffset = 0, epoch = 0, sequence, transactional = false }: Sent) =>
  records(count, {
    baseOffset,
    producerId: 9,
    producerEpoch: epoch,
    baseSequence: sequence,
    isTransactional: transactional,
    timestamp: startMs,
  })

function stateAfter(...sent: Sent[]): ProducerState {
  const state = new ProducerState()
  for (const one of sent) {
    assert.equal(state.check(batch(one)).kind, "append")
    state.record(batch(one))
  }
  return state
}

function verdict(state: ProducerState, sent: Sent): string | number {
  const check = state.check(batch(sent))
  return check.kind === "error" ? check.error : check.kind
}

test("sequence numbers must be consecutive", () => {
  const state = stateAfter({ sequence: 0, count: 3 })
  assert.equal(verdict(state, { sequence: 3 }), "append")
  assert.equal(verdict(state, { sequence: 4 }), Errors.OUT_OF_ORDER_SEQUENCE_NUMBER)
  assert.equal(verdict(state, { sequence: 1 }), Errors.OUT_OF_ORDER_SEQUENCE_NUMBER)
})

test("the sequence after 2^31 - 1 is 0, also inside a batch", () => {
  const state = stateAfter({ sequence: 0x7fffffff })
  assert.equal(verdict(state, { sequence: 0 }), "append")
  const across = stateAfter({ sequence: 0x7ffffffe, count: 3 })
  assert.equal(verdict(across, { sequence: 1 }), "append")
  assert.equal(verdict(across, { sequence: 0x7ffffffe, count: 3 }), "duplicate")
})

test("the last five batches are recognised with their offsets, and older ones are out of order", () => {
  const state = stateAfter(
    ...Array.from({ length: 7 }, (_, i) => ({ sequence: 2 * i, count: 2, baseOffset: 100 + 2 * i })),
  )
  assert.deepEqual(state.check(batch({ sequence: 4, count: 2 })), {
    kind: "duplicate",
    baseOffset: 104,
    lastOffset: 105,
    timestamp: startMs,
  })
  assert.equal(verdict(state, { sequence: 2, count: 2 }), Errors.OUT_OF_ORDER_SEQUENCE_NUMBER)
  assert.equal(verdict(state, { sequence: 4, count: 1 }), Errors.OUT_OF_ORDER_SEQUENCE_NUMBER)
})

test("an older epoch is refused, and a newer one starts at zero", () => {
  const state = stateAfter({ sequence: 0, epoch: 3 })
  assert.equal(verdict(state, { sequence: 1, epoch: 2 }), Errors.INVALID_PRODUCER_EPOCH)
  assert.equal(verdict(state, { sequence: 1, epoch: 4 }), Errors.OUT_OF_ORDER_SEQUENCE_NUMBER)
  assert.equal(verdict(state, { sequence: 0, epoch: 4 }), "append")
})

test("an unknown producer may start with any sequence number", () => {
  assert.equal(verdict(new ProducerState(), { sequence: 77 }), "append")
})

test("restoring the old entry undoes an append", () => {
  const state = stateAfter({ sequence: 0 })
  const previous = state.record(batch({ sequence: 1 }))
  assert.equal(verdict(state, { sequence: 2 }), "append")
  state.restore(9, previous)
  assert.equal(verdict(state, { sequence: 1 }), "append")
})

test("a producer is removed when it was idle long enough, but not during a transaction", () => {
  const idle = stateAfter({ sequence: 0 })
  assert.equal(idle.expire(999, 1000, startMs), 0)
  assert.equal(idle.expire(1000, 1000, startMs), 1)
  const open = stateAfter({ sequence: 0, transactional: true })
  assert.equal(open.expire(1000, 1000, startMs), 0)
})

test("the age of a producer is the time since its last request, whatever the wall clock and its records say", () => {
  const state = stateAfter({ sequence: 0 })
  state.heard(9, 500)
  assert.equal(state.expire(1499, 1000, startMs + 1_000_000), 0)
  assert.equal(state.expire(1500, 1000, startMs), 1)
})

test("of the producers without a request since the start, the newest stay, and all with recent records", () => {
  const write = (state: ProducerState, producerId: number, timestamp: number) =>
    state.record(records(1, { baseOffset: producerId, producerId, producerEpoch: 0, baseSequence: 0, timestamp }))
  const count = silentProducersMax + 10
  const before = new ProducerState()
  for (let id = 0; id < count; id++) write(before, id, startMs)
  const loaded = ProducerState.decodeSnapshot(before.encodeSnapshot(), 50)!
  assert.equal(loaded.expire(60, 1000, startMs + 999), 0)
  loaded.heard(0, 60)
  assert.equal(loaded.expire(60, 1000, startMs + 1000), 9)
  assert.ok(loaded.get(0) !== undefined && loaded.get(1) === undefined && loaded.get(10) !== undefined)
})

const commitMarker = ({ baseOffset = 0, epoch = 0, coordinatorEpoch = 0 }) =>
  buildBatch({
    records: [{ key: controlRecordKey(controlRecordTypes.commit), value: endTransactionMarkerValue(coordinatorEpoch) }],
    baseOffset,
    producerId: 9,
    producerEpoch: epoch,
    isTransactional: true,
    isControl: true,
    timestamp: startMs,
  })

test("a transaction is open from its first batch to its marker", () => {
  const state = stateAfter(
    { sequence: 0, baseOffset: 40, transactional: true },
    { sequence: 1, baseOffset: 41, transactional: true },
  )
  assert.equal(state.firstUnstableOffset(42), 40)
  state.record(commitMarker({ baseOffset: 42, coordinatorEpoch: 12 }))
  assert.equal(state.firstUnstableOffset(42), 40, "the marker is not committed")
  assert.equal(state.firstUnstableOffset(43), -1)
  assert.equal(state.get(9)?.coordinatorEpoch, 12)
  assert.equal(verdict(state, { sequence: 2 }), "append")
})

test("a snapshot restores every remembered batch, and is refused if one bit is wrong", () => {
  const state = stateAfter({ sequence: 0, count: 2, baseOffset: 10 }, { sequence: 2, count: 2, baseOffset: 12 })
  const bytes = state.encodeSnapshot()
  assert.equal(bytes.length, 10 + 2 * 46)
  const restored = ProducerState.decodeSnapshot(bytes)!
  assert.deepEqual(restored.get(9), state.get(9))
  assert.equal(verdict(restored, { sequence: 0, count: 2 }), "duplicate")
  assert.equal(verdict(restored, { sequence: 2, count: 2 }), "duplicate")
  assert.equal(verdict(restored, { sequence: 4 }), "append")
  for (let bit = 0; bit < bytes.length * 8; bit++) {
    const bad = Buffer.from(bytes)
    bad[bit >> 3]! ^= 1 << (bit & 7)
    assert.equal(ProducerState.decodeSnapshot(bad), undefined, `bit ${bit}`)
  }
  assert.equal(ProducerState.decodeSnapshot(bytes.subarray(0, 9)), undefined)
})

test("a snapshot of Apache Kafka has one entry per producer, and a newer epoch replaces an older one", () => {
  const older = stateAfter({ sequence: 0 }).encodeSnapshot().subarray(10)
  const newer = stateAfter({ sequence: 0, epoch: 1, baseOffset: 1 }).encodeSnapshot().subarray(10)
  const bytes = Buffer.concat([Buffer.alloc(10), older, newer])
  bytes.writeInt16BE(1, 0)
  bytes.writeInt32BE(2, 6)
  bytes.writeUInt32BE(crc32c(bytes, 6), 2)
  const restored = ProducerState.decodeSnapshot(bytes)!
  assert.equal(restored.get(9)?.producerEpoch, 1)
  assert.equal(restored.get(9)?.batches.length, 1)
})

test("a marker can be written again until the next transaction has records, and a late one is refused", () => {
  const marker = (producerEpoch: number, transactionVersion: number) => ({
    producerId: 9,
    producerEpoch,
    isCommit: true,
    coordinatorEpoch: 3,
    transactionVersion,
  })
  const state = new ProducerState()
  state.record(batch({ sequence: 0, epoch: 4, transactional: true }))
  // With transaction version 2, this is a marker of the previous transaction.
  assert.equal(state.checkMarker(marker(4, 2)), Errors.INVALID_PRODUCER_EPOCH)
  assert.equal(state.checkMarker(marker(4, 0)), Errors.NONE)
  assert.equal(state.checkMarker(marker(5, 2)), Errors.NONE)
  state.record(commitMarker({ baseOffset: 1, epoch: 5, coordinatorEpoch: 3 }))
  // The first one may not be committed yet, so the coordinator has to wait for this one.
  assert.equal(state.checkMarker(marker(5, 2)), Errors.NONE)
  assert.equal(state.checkMarker({ ...marker(5, 2), coordinatorEpoch: 2 }), Errors.TRANSACTION_COORDINATOR_FENCED)
  state.record(batch({ baseOffset: 2, sequence: 0, epoch: 5, transactional: true }))
  assert.equal(state.checkMarker(marker(5, 2)), Errors.INVALID_PRODUCER_EPOCH)
})
