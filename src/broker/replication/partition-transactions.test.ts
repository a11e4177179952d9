import assert from "node:assert/strict"
import { test } from "node:test"
import { Errors } from "../../core/protocol/errors.js"
import { ProducerState } from "../storage/producers/producer-state.js"
import type { Partition } from "./partition.js"
import { PartitionTransactions } from "./partition-transactions.js"

const producer = { producerId: 1000, producerEpoch: 3 }

function confirmed() {
  const partition = { leaderEpoch: 5, isLeader: true, log: { producers: new ProducerState() } }
  const transactions = new PartitionTransactions(partition as unknown as Partition)
  const confirmation = transactions.beginConfirmation(producer)
  confirmation.errorCode = Errors.NONE
  return { partition, transactions, confirmation }
}

const marker = { ...producer, isCommit: false, coordinatorEpoch: 0, transactionVersion: 0 }

test("a confirmation is valid until a marker of the producer arrives", () => {
  const { transactions, confirmation } = confirmed()
  transactions.beginMarker({ ...marker, producerId: 1001 })
  assert.equal(transactions.check(producer, confirmation), Errors.NONE)
  transactions.beginMarker(marker)
  assert.equal(transactions.check(producer, confirmation), Errors.CONCURRENT_TRANSACTIONS)
})

test("the marker of the previous transaction leaves the confirmation of the next one valid", () => {
  const { transactions, confirmation } = confirmed()
  transactions.beginMarker({ ...marker, transactionVersion: 2 })
  assert.equal(transactions.check(producer, confirmation), Errors.NONE)
})

test("a confirmation is void after a change of leaders, because another leader may have written the marker", () => {
  const { partition, transactions, confirmation } = confirmed()
  partition.leaderEpoch = 7
  assert.equal(transactions.check(producer, confirmation), Errors.CONCURRENT_TRANSACTIONS)
})

test("a confirmation is valid for its producer only", () => {
  const { transactions, confirmation } = confirmed()
  assert.equal(transactions.check({ ...producer, producerId: 1001 }, confirmation), Errors.INVALID_PRODUCER_ID_MAPPING)
})

test("records are sent again if the broker became their leader after it had asked the coordinator", () => {
  const { transactions, confirmation } = confirmed()
  transactions.endConfirmation(confirmation)
  assert.equal(transactions.check(producer, undefined), Errors.CONCURRENT_TRANSACTIONS)
})

test("records of a transaction without a producer id are refused for good", () => {
  const { transactions } = confirmed()
  assert.equal(transactions.check({ producerId: -1, producerEpoch: -1 }, undefined), Errors.INVALID_TXN_STATE)
})
