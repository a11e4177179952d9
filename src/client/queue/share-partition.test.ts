import assert from "node:assert/strict"
import { test } from "node:test"
import { Errors } from "../../core/protocol/errors.js"
import { Ack } from "./lock.js"
import { SharePartition } from "./share-partition.js"

const newPartition = () => new SharePartition("t", "id", 0, () => {})

test("one lost lock fails only its own acknowledgement, although the broker refuses whole requests", () => {
  const partition = newPartition()
  const results = new Map<number, string | undefined>()
  for (let offset = 63; offset >= 0; offset--)
    partition.acquire(offset, offset, 1).acknowledge(Ack.accept, [(error) => void results.set(offset, error?.code)])
  let requests = 0
  for (; results.size < 64; requests++) {
    const hasLost = partition.send().some(({ firstOffset, lastOffset }) => firstOffset <= 37 && lastOffset >= 37)
    partition.answered(hasLost ? Errors.INVALID_RECORD_STATE : Errors.NONE, null, 0)
  }
  assert.deepEqual(
    [...results].filter(([, code]) => code !== undefined),
    [[37, "LOCK_LOST"]],
  )
  assert.ok(requests <= 20, `${requests} requests`)
  assert.equal(partition.locks.size, 0)
})

test("a renewal that is sent again does not replace a later final acknowledgement", () => {
  const partition = newPartition()
  const lock = partition.acquire(5, 5, 1)
  lock.acknowledge(Ack.renew)
  partition.send()
  lock.acknowledge(Ack.reject)
  partition.unanswered()
  assert.deepEqual(partition.send(), [{ firstOffset: 5, lastOffset: 5, acknowledgeTypes: [Ack.reject] }])
})

test("an acknowledgement is never sent for a later delivery of its record", () => {
  const partition = newPartition()
  const [sent, waiting] = [partition.acquire(0, 0, 1), partition.acquire(1, 1, 1)]
  sent.acknowledge(Ack.release)
  partition.send()
  waiting.acknowledge(Ack.reject)
  for (const offset of [0, 1]) partition.acquire(offset, offset, 2)
  partition.unanswered()
  assert.deepEqual(partition.send(), [])
  assert.deepEqual([sent.lost?.code, waiting.lost?.code, partition.locks.size], ["LOCK_LOST", "LOCK_LOST", 2])
})
