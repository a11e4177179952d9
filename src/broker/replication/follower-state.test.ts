import assert from "node:assert/strict"
import { test } from "node:test"
import { LeaderEpochCache } from "../storage/log/leader-epoch-cache.js"
import { truncationOffset } from "./follower-state.js"

/** Builds a log from epochs in the form `epoch@start` and its end. */
function log(epochs: string, logEndOffset: number) {
  const cache = new LeaderEpochCache(
    epochs.split(" ").flatMap((each) => {
      const [epoch, startOffset] = each.split("@").map(Number)
      return each === "" ? [] : [{ epoch: epoch!, startOffset: startOffset! }]
    }),
  )
  return { logEndOffset, endOffsetForEpoch: (epoch: number) => cache.endOffsetFor(epoch, logEndOffset) }
}

// KIP-101, KIP-279.
for (const [what, own, end, leaders, expected] of [
  ["the leader's end of the same epoch, if that is lower", "0@0 1@10", 30, [1, 20], 20],
  ["this log's end of that epoch, if that is lower", "0@0 1@10 3@15", 30, [1, 20], 15],
  ["this log's end of the largest epoch below an unknown one", "0@0 1@10 3@15", 30, [2, 25], 15],
  ["this end even if the leader's is lower: then the leader is asked again", "0@0 3@15", 30, [2, 5], 15],
  ["the leader's end, if this log has no epoch that old", "4@10", 30, [2, 5], 5],
  ["at most this log's end", "1@0", 10, [1, 20], 10],
  ["zero, if the leader has no records", "1@0", 10, [0, 0], 0],
] as const) {
  test(`a log is truncated to ${what}`, () => {
    const [leaderEpoch, endOffset] = leaders
    assert.equal(truncationOffset(log(own, end), { leaderEpoch, endOffset }), expected)
  })
}
