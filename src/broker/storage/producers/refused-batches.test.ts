import assert from "node:assert/strict"
import { test } from "node:test"
import { Errors } from "../../../core/protocol/errors.js"
import { buildBatch } from "../../../core/protocol/record-batch.js"
import { ProducerState } from "./producer-state.js"
import {
  AbsentPartitions,
  absentPartitionsMax,
  AwaitedBatches,
  awaitedProducersMax,
  RefusedBatches,
  refusedRunsMax,
} from "./refused-batches.js"

const { NOT_LEADER_OR_FOLLOWER, NOT_ENOUGH_REPLICAS, OUT_OF_ORDER_SEQUENCE_NUMBER, MESSAGE_TOO_LARGE } = Errors

const batch = (baseSequence: number, { count = 1, producerEpoch = 0, producerId = 7 } = {}) =>
  buildBatch({
    records: Array.from({ length: count }, () => ({ value: Buffer.from("v") })),
    ...{ producerId, producerEpoch, baseSequence },
  })

function verdict(state: ProducerState, bytes: Buffer): string | number {
  const check = state.check(bytes)
  return check.kind === "error" ? check.error : check.kind
}

/** The refused batches of a connection, for a partition that this broker has. */
function connection({ isAhead = false } = {}) {
  const refused = new RefusedBatches(new AbsentPartitions())
  const producers = new ProducerState()
  const home = { awaitAgain: (bytes: Buffer) => producers.awaitAgain(bytes), isAheadOfTurn: () => isAhead }
  return {
    producers,
    appended: (bytes: Buffer) => refused.appended("t", 0, bytes),
    refused: (records: Buffer | null, errorCode: number) => refused.refused("t", 0, records, errorCode, home),
  }
}

test("batches behind a refused first batch wait until it is sent again", () => {
  const state = new ProducerState()
  state.awaitAgain(batch(0, { count: 8 }))
  state.awaitAgain(batch(8, { count: 7 }))
  assert.equal(verdict(state, batch(8, { count: 7 })), OUT_OF_ORDER_SEQUENCE_NUMBER)
  assert.equal(verdict(state, batch(0, { count: 8 })), "append")
  state.record(batch(0, { count: 8 }))
  assert.equal(verdict(state, batch(8, { count: 7 })), "append")
})

test("batches behind a first batch that was undone wait too", () => {
  const state = new ProducerState()
  state.restore(7, state.record(batch(0x7fffffff)))
  assert.equal(verdict(state, batch(0)), OUT_OF_ORDER_SEQUENCE_NUMBER)
  assert.equal(verdict(state, batch(0x7fffffff)), "append")
})

test("a producer with a new epoch does not wait for batches of the old one", () => {
  const state = new ProducerState()
  state.awaitAgain(batch(0, { producerEpoch: 1 }))
  assert.equal(verdict(state, batch(5, { producerEpoch: 2 })), "append")
})

test("the number of remembered producers that never retried is limited", () => {
  const awaited = new AwaitedBatches()
  for (let producerId = 0; producerId < 3 * awaitedProducersMax; producerId++) awaited.awaitFrom(producerId, 0, 0)
  assert.equal(awaited.size, awaitedProducersMax)
})

test("a partition waits for a batch only after a temporary error", () => {
  const t = connection()
  t.refused(batch(0), MESSAGE_TOO_LARGE)
  assert.equal(verdict(t.producers, batch(1)), "append")
  t.refused(batch(0), NOT_ENOUGH_REPLICAS)
  assert.equal(verdict(t.producers, batch(1)), OUT_OF_ORDER_SEQUENCE_NUMBER)
})

test("a log waits for the first batch that came before the broker had the partition", () => {
  const absent = new AbsentPartitions()
  const refused = new RefusedBatches(absent)
  for (const sequence of [3, 5])
    assert.equal(refused.refused("t", 0, batch(sequence), NOT_LEADER_OR_FOLLOWER, undefined), NOT_LEADER_OR_FOLLOWER)
  const state = new ProducerState()
  state.awaitAll(absent.take("t", 0)!)
  assert.deepEqual([verdict(state, batch(5)), verdict(state, batch(3))], [OUT_OF_ORDER_SEQUENCE_NUMBER, "append"])
  assert.equal(absent.take("t", 0), undefined)
})

test("if too many partitions are absent, the first one is forgotten", () => {
  const absent = new AbsentPartitions()
  for (let partition = 0; partition <= absentPartitionsMax; partition++) absent.awaitedOf("t", partition)
  assert.equal(absent.take("t", 0), undefined)
  assert.notEqual(absent.take("t", 1), undefined)
})

test("batches behind a refused one get its error once, also beyond the largest number", () => {
  const t = connection()
  const refused = (sequence: number, error: number, count = 1) => t.refused(batch(sequence, { count }), error)
  assert.equal(refused(0x7ffffffe, NOT_LEADER_OR_FOLLOWER, 3), NOT_LEADER_OR_FOLLOWER)
  assert.equal(refused(1, OUT_OF_ORDER_SEQUENCE_NUMBER, 2), NOT_LEADER_OR_FOLLOWER)
  assert.equal(refused(3, OUT_OF_ORDER_SEQUENCE_NUMBER), NOT_LEADER_OR_FOLLOWER)
  assert.equal(refused(3, OUT_OF_ORDER_SEQUENCE_NUMBER), OUT_OF_ORDER_SEQUENCE_NUMBER)
})

test("a batch that arrives too early gets a temporary error once, and no other", () => {
  const t = connection({ isAhead: true })
  const refused = (sequence: number, options = {}) => t.refused(batch(sequence, options), OUT_OF_ORDER_SEQUENCE_NUMBER)
  assert.deepEqual([refused(5), refused(6)], [NOT_ENOUGH_REPLICAS, NOT_ENOUGH_REPLICAS])
  assert.deepEqual([refused(5), refused(6)], [OUT_OF_ORDER_SEQUENCE_NUMBER, OUT_OF_ORDER_SEQUENCE_NUMBER])
  t.appended(batch(5))
  assert.equal(refused(6), NOT_ENOUGH_REPLICAS)
  assert.equal(refused(6, { producerEpoch: 1 }), NOT_ENOUGH_REPLICAS)
  assert.equal(refused(6, { producerId: 8 }), NOT_ENOUGH_REPLICAS)
})

test("a client that connects again gets the temporary error once more", () => {
  const producers = [connection({ isAhead: true }), connection({ isAhead: true })]
  for (const t of producers) assert.equal(t.refused(batch(5), OUT_OF_ORDER_SEQUENCE_NUMBER), NOT_ENOUGH_REPLICAS)
})

test("a permanent error is returned unchanged and does not affect later batches", () => {
  const t = connection()
  assert.equal(t.refused(batch(0), MESSAGE_TOO_LARGE), MESSAGE_TOO_LARGE)
  assert.equal(t.refused(batch(1), OUT_OF_ORDER_SEQUENCE_NUMBER), OUT_OF_ORDER_SEQUENCE_NUMBER)
  for (const records of [null, Buffer.alloc(3), batch(-1, { producerId: -1, producerEpoch: -1 })])
    assert.equal(t.refused(records, NOT_LEADER_OR_FOLLOWER), NOT_LEADER_OR_FOLLOWER)
})

test("if a connection has too many refused batches, the oldest is forgotten", () => {
  const t = connection()
  for (let producerId = 0; producerId <= refusedRunsMax; producerId++)
    t.refused(batch(0, { producerId }), NOT_LEADER_OR_FOLLOWER)
  const next = (producerId: number) => t.refused(batch(1, { producerId }), OUT_OF_ORDER_SEQUENCE_NUMBER)
  assert.deepEqual([next(0), next(1)], [OUT_OF_ORDER_SEQUENCE_NUMBER, NOT_LEADER_OR_FOLLOWER])
})
