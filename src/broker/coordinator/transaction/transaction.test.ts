import assert from "node:assert/strict"
import { test } from "node:test"
import { Errors } from "../../../core/protocol/errors.js"
import {
  abortByCoordinator,
  addPartitions,
  completed,
  type Decision,
  endTransaction,
  initProducer,
  type Occasion,
  type ProducerIdentity,
  statuses,
  type Transaction,
} from "./transaction.js"

const firstId = 1000
const nextId = 2000
const occasion: Occasion = { nowMs: 5, newProducerId: nextId }
const partitions = [{ topic: "t", partitionIds: [0] }]

const state = (decision: Decision): Transaction => {
  assert.equal(typeof decision, "object", `error ${String(decision)}`)
  return decision as Transaction
}

const identity = ({ producerId, producerEpoch }: Transaction): ProducerIdentity => ({ producerId, producerEpoch })

/** A transactional id whose producer has this epoch and no transaction. */
const idle = (producerEpoch = 0): Transaction => ({
  ...state(initProducer(undefined, 60_000, undefined, 2, { nowMs: 0, newProducerId: firstId })),
  producerEpoch,
})

const open = (producerEpoch = 0, version = 2): Transaction => {
  const current = idle(producerEpoch)
  return state(addPartitions(current, identity(current), partitions, version, occasion))
}

const end = (current: Transaction, isCommit: boolean, producer = identity(current), version = 2): Decision =>
  endTransaction(current, producer, isCommit, version, occasion)

for (const [name, epoch] of Object.entries({ "a new epoch": 3, "a new id": 32_766 }))
  test(`while a transaction ends, the producer has to wait, also with ${name} for the next one`, () => {
    const ending = state(end(open(epoch), true))
    const next = identity(completed(ending, occasion))
    assert.deepEqual(
      next,
      epoch === 3 ? { producerId: firstId, producerEpoch: 4 } : { producerId: nextId, producerEpoch: 0 },
    )
    assert.equal(addPartitions(ending, next, partitions, 2, occasion), Errors.CONCURRENT_TRANSACTIONS)
    assert.equal(end(ending, false, next), Errors.CONCURRENT_TRANSACTIONS)
    assert.equal(initProducer(ending, 60_000, next, 2, occasion), Errors.CONCURRENT_TRANSACTIONS)
    const ended = completed(ending, occasion)
    assert.equal(state(addPartitions(ended, next, partitions, 2, occasion)).transactionStatus, statuses.ongoing)
  })

test("the same end again gets the same answer, and the other one is refused", () => {
  for (const isCommit of [true, false])
    for (const version of [0, 2]) {
      const before = open(3, version)
      const ended = completed(state(end(before, isCommit, identity(before), version)), occasion)
      assert.equal(end(ended, isCommit, identity(before), version), Errors.NONE)
      if (isCommit || version === 0)
        assert.equal(end(ended, !isCommit, identity(before), version), Errors.INVALID_TXN_STATE)
    }
})

test("the commit of a transaction that the coordinator has aborted is refused with an error from which clients recover", () => {
  const before = open(3)
  const aborted = completed(state(abortByCoordinator(before, 2, occasion)), occasion)
  assert.equal(end(aborted, true, identity(before)), Errors.PRODUCER_FENCED)
  assert.equal(end(aborted, false, identity(before)), Errors.NONE)
})

test("a producer that the coordinator has fenced cannot continue with an earlier epoch", () => {
  const first = idle(3)
  const second = state(initProducer(first, 60_000, identity(first), 1, occasion))
  const third = state(addPartitions(second, identity(second), partitions, 0, occasion))
  const aborted = completed(state(abortByCoordinator(third, 1, occasion)), occasion)
  for (const { producerEpoch } of [first, second])
    assert.equal(
      initProducer(aborted, 60_000, { producerId: firstId, producerEpoch }, 1, occasion),
      Errors.PRODUCER_FENCED,
    )
})
