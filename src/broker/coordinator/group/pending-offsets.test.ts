import assert from "node:assert/strict"
import { test } from "node:test"
import { zeroUuid } from "../../../core/base/ids.js"
import type { GroupRecordOf } from "./group-records.js"
import { offsetTombstone } from "./offset-store.js"
import { PendingOffsets } from "./pending-offsets.js"

const commit = (offset: number): GroupRecordOf<"OffsetCommit"> => ({
  type: "OffsetCommit",
  key: { group: "g", topic: "t", partition: 0 },
  value: { offset, leaderEpoch: -1, metadata: "", commitTimestamp: 1, expireTimestamp: -1, topicId: zeroUuid },
})

const [first, second] = [1000, 1001]

test("if two transactions commit offsets of a partition, the later offset counts, in whichever order they end", () => {
  for (const order of [
    [first, second],
    [second, first],
  ]) {
    const pending = new PendingOffsets()
    pending.add(commit(5), first)
    pending.add(commit(7), second)
    const counted = order.flatMap((producerId) => pending.end(producerId, true))
    assert.equal(counted.at(-1)?.value?.offset, 7)
  }
})

test("an offset that is committed outside of a transaction counts until the transaction commits a later one", () => {
  const pending = new PendingOffsets()
  pending.add(commit(5), first)
  pending.replay(commit(6))
  assert.deepEqual(pending.end(first, true), [])
  pending.add(commit(5), second)
  pending.replay(commit(6))
  pending.add(commit(7), second)
  assert.deepEqual(pending.end(second, true), [commit(7)])
})

test("a deleted offset is deleted in open transactions too", () => {
  const pending = new PendingOffsets()
  pending.add(commit(5), first)
  pending.replay(offsetTombstone("g", "t", 0))
  assert.equal(pending.has("g", "t", 0), false)
  assert.deepEqual(pending.end(first, true), [])
})
