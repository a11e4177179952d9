import assert from "node:assert/strict"
import { test } from "node:test"
import { comparePosition, truncationOffset } from "./log-view.js"
import { MemoryLog } from "./fixtures/memory-log.js"

const valid = { kind: "valid" }
const diverging = (epoch: number, endOffset: number) => ({ kind: "diverging", epoch, endOffset })

test("a position continues the leader's log if its last epoch reaches that far there", () => {
  const log = MemoryLog.of(1, 1, 3, 3, 5)
  assert.deepEqual(comparePosition(log, 0, 0), valid)
  assert.deepEqual(comparePosition(log, 1, 1), valid)
  assert.deepEqual(comparePosition(log, 2, 1), valid)
  assert.deepEqual(comparePosition(log, 4, 3), valid)
  assert.deepEqual(comparePosition(log, 5, 5), valid)
  assert.deepEqual(comparePosition(log, 3, 1), diverging(1, 2))
  assert.deepEqual(comparePosition(log, 4, 2), diverging(1, 2))
  assert.deepEqual(comparePosition(log, 3, 4), diverging(3, 4))
  assert.deepEqual(comparePosition(log, 9, 5), diverging(5, 5))
})

test("records that are only in a snapshot are read from there, and a new replica reads everything from there", () => {
  const log = MemoryLog.of(3, 3, 5)
  log.logStartOffset = 100
  log.startSnapshot = { endOffset: 100, epoch: 2 }
  log.latestSnapshot = { endOffset: 102, epoch: 3 }
  const snapshot = { kind: "snapshot", id: log.latestSnapshot }
  assert.deepEqual(comparePosition(log, 0, 0), snapshot)
  assert.deepEqual(comparePosition(log, 99, 2), snapshot)
  assert.deepEqual(comparePosition(log, 100, 2), valid, "exactly where the older snapshot ends")
  assert.deepEqual(comparePosition(log, 100, 1), snapshot, "the same offset with other records")
  assert.deepEqual(comparePosition(log, 101, 1), snapshot)
  assert.deepEqual(comparePosition(log, 102, 3), valid)
  assert.deepEqual(comparePosition(log, 101, 2), diverging(2, 100))
})

test("a start of the log whose snapshot is missing does not count as the start of the log", () => {
  const log = MemoryLog.of(3, 3)
  log.logStartOffset = 100
  log.latestSnapshot = { endOffset: 102, epoch: 3 }
  assert.deepEqual(comparePosition(log, 50, 1), { kind: "snapshot", id: log.latestSnapshot })
})

test("a follower removes only records that are known to be wrong", () => {
  const log = MemoryLog.of(1, 1, 1, 4, 4)
  assert.equal(truncationOffset(log, { epoch: 4, endOffset: 4 }), 4)
  assert.equal(truncationOffset(log, { epoch: 1, endOffset: 2 }), 2)
  assert.equal(truncationOffset(log, { epoch: 1, endOffset: 9 }), 3)
  assert.equal(truncationOffset(log, { epoch: 3, endOffset: 9 }), 3, "an epoch it does not have")
})

// KIP-279: for any two logs, repeated fetching and truncating ends with one log being a prefix of the other, and
// removes no common records.
test("fetching and truncating makes every log a prefix of the leader's", () => {
  const logs = (length: number): number[][] =>
    length === 0
      ? [[]]
      : logs(length - 1).flatMap((log) => [
          log,
          ...[1, 2, 3, 4].filter((epoch) => epoch >= (log.at(-1) ?? 1)).map((epoch) => [...log, epoch]),
        ])
  const all = [...new Map(logs(4).map((log) => [log.join(), log])).values()]
  for (const ofLeader of all) {
    for (const ofFollower of all) {
      const leader = MemoryLog.of(...ofLeader, 5)
      const follower = MemoryLog.of(...ofFollower)
      let shared = 0
      while (shared < ofFollower.length && ofLeader[shared] === ofFollower[shared]) shared++
      // Raft's log matching: records that differ at an offset have different epochs, so equal epochs behind a
      // difference are impossible.
      if (ofFollower.slice(shared).some((epoch) => ofLeader.slice(shared).includes(epoch))) continue
      for (let round = 0; ; round++) {
        assert.ok(round < 10, "it ends")
        const comparison = comparePosition(leader, follower.logEndOffset, follower.lastEpoch)
        if (comparison.kind !== "diverging") break
        const truncateTo = truncationOffset(follower, comparison)
        assert.ok(
          truncateTo < follower.logEndOffset && truncateTo >= shared,
          `${ofFollower} against ${ofLeader} is truncated to ${truncateTo}`,
        )
        follower.truncateTo(truncateTo)
      }
      assert.equal(follower.logEndOffset, shared)
    }
  }
})
