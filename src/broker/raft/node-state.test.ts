import assert from "node:assert/strict"
import { test } from "node:test"
import { InvariantError } from "../../core/base/assert.js"
import { Errors } from "../../core/protocol/errors.js"
import { noElection } from "./election-state.js"
import { MemoryLog } from "./fixtures/memory-log.js"
import { coreOf, fetched, followerOf, indulge, leaderOf, vote } from "./fixtures/one-core.js"
import type { PositionComparison } from "./log-view.js"

const epochs = [-9, 0, 1, 4, 5, 2 ** 31 - 1]
const offsets = [-9, 0, 2, 2 ** 62]
const ids = [-9, -1, 1, 2, 3]

test("no content of quorum-state breaks an invariant", () => {
  for (const leaderEpoch of epochs)
    for (const leaderId of ids)
      for (const votedId of ids) {
        const election = { ...noElection, leaderEpoch, leaderId, votedId }
        const core = coreOf({ election, log: MemoryLog.of(1, 4), committedOffset: votedId })
        core.onVote(vote({ epoch: core.epoch, lastEpoch: 4, lastOffset: 2 }), undefined, 0)
        core.onBeginQuorumEpoch({ leaderId: 3, epoch: core.epoch }, undefined, 0)
        for (const nowMs of [0, 5000, 10_000, 15_000]) {
          core.onTick(nowMs)
          indulge(core)
        }
      }
})

test("no response to a fetch breaks an invariant", () => {
  for (const epoch of epochs)
    for (const endOffset of offsets)
      for (const leaderId of ids) {
        const comparisons: PositionComparison[] = [
          { kind: "valid" },
          { kind: "diverging", epoch, endOffset },
          { kind: "snapshot", id: { epoch, endOffset } },
        ]
        for (const comparison of comparisons)
          for (const named of [epoch, 4]) {
            const { core, request } = followerOf(MemoryLog.of(1, 1, 3))
            const answer = { errorCode: Errors.NONE, leaderId, epoch: named, highWatermark: endOffset, comparison }
            if (core.onFetchAnswer(request, answer, 0)) core.onAppended(true, 0)
            indulge(core)
            assert.ok(core.highWatermark <= 3)
          }
      }
})

test("no request to a leader breaks an invariant", () => {
  for (const epoch of epochs)
    for (const offset of offsets)
      for (const id of ids) {
        const core = leaderOf(MemoryLog.of(1, 1, 3))
        core.onFetch({ ...fetched(offset, core.epoch, id), lastFetchedEpoch: epoch }, 1000)
        indulge(core)
        core.onBeginQuorumEpoch({ leaderId: id, epoch }, undefined, 1000)
        indulge(core)
        core.onVote(vote({ epoch, lastEpoch: epoch - 1, lastOffset: offset }), undefined, 1000)
        indulge(core)
      }
})

test("a follower does not read a snapshot of a later epoch than its leader's", () => {
  const { core, request } = followerOf(MemoryLog.of(1))
  const comparison = { kind: "snapshot", id: { epoch: 5, endOffset: 10 } } as const
  core.onFetchAnswer(request, { errorCode: Errors.NONE, leaderId: 2, epoch: 4, highWatermark: 10, comparison }, 0)
  assert.equal(core.take()?.fetchSnapshot, undefined)
})

test("a leader whose log has a later epoch stops the node before its decisions are carried out", () => {
  const log = MemoryLog.of(1)
  const core = leaderOf(log)
  log.append({ epoch: 9, value: "planted" })
  assert.throws(() => core.take(), { name: "InvariantError", message: /later epoch \(leader in epoch 2, .*epoch 9\)/ })
})

test("a stored vote that is ahead of the node, or behind a leader, stops the node", () => {
  for (const leaderEpoch of [0, 9])
    assert.throws(() => leaderOf().onPersisted({ ...noElection, leaderEpoch }, 1000), InvariantError)
})

test("a leader that commits records which are not on its disk stops the node", () => {
  const core = leaderOf()
  core.leaderState!.majorityOffset = () => 1
  assert.throws(() => core.onFlushed(1000), InvariantError)
})
