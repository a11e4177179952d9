import assert from "node:assert/strict"
import { test } from "node:test"
import { type Uuid, zeroUuid } from "../../core/base/ids.js"
import { Errors } from "../../core/protocol/errors.js"
import { olderEpochMs } from "./following.js"
import type { OutgoingFetch, OutgoingVote } from "./requests.js"
import { MemoryLog } from "./fixtures/memory-log.js"
import { coreOf, directory, fetched, fetchOf, followerOf, indulge, leaderOf, vote } from "./fixtures/one-core.js"
import { noVoters, supportedKRaftVersions, VoterSet } from "./voter-set.js"

// Disks that are replaced by empty ones or by older copies (R6).

const diskOf = (id: number): Uuid => `AAAAAAAAAAAAAAAAAAAA${id}Q`
const knownDisks = new VoterSet(
  [1, 2, 3].map((id) => ({
    id,
    directoryId: id === 1 ? directory : diskOf(id),
    endpoints: [],
    ...supportedKRaftVersions,
  })),
)

/** A follower of node 2 in epoch 4 after a restart. All records below `committedOffset` were committed before. */
function restarted(log: MemoryLog, committedOffset: number) {
  const core = coreOf({ log, committedOffset })
  indulge(core)
  core.onBeginQuorumEpoch({ leaderId: 2, epoch: 4 }, undefined, 0)
  return { core, request: indulge(core).find(({ kind }) => kind === "fetch") as OutgoingFetch }
}
const answer = { errorCode: 0, leaderId: 2, epoch: 4, highWatermark: 3 }

test("a log is not truncated below the records that were committed before the restart, and the message names leader, offsets and remedy", () => {
  const diverging = { ...answer, comparison: { kind: "diverging", epoch: 2, endOffset: 2 } } as const
  const { core, request } = restarted(MemoryLog.of(1, 2, 2, 3), 3)
  core.onFetchAnswer(request, diverging, 0)
  const { broken, truncateTo } = core.take()!
  assert.equal(truncateTo, undefined)
  assert.match(
    broken!,
    /node 2 leads the quorum in epoch 4.*below offset 2, but here all metadata below offset 3 is committed/,
  )
  assert.match(broken!, /delete the data of node 2 and start it again, or .*`ottla cluster restore`/)
  // Records that were never committed are removed.
  const other = restarted(MemoryLog.of(1, 2, 2, 3), 2)
  other.core.onFetchAnswer(other.request, diverging, 0)
  assert.equal(other.core.take()!.truncateTo, 2)
})

test("a leader whose snapshot is older than this node's committed metadata is not followed, and a newer one is", () => {
  for (const [endOffset, isFollowed] of [
    [2, false],
    [1000, true],
  ] as const) {
    const { core, request } = restarted(MemoryLog.of(1, 2, 3), 3)
    core.onFetchAnswer(request, { ...answer, comparison: { kind: "snapshot", id: { endOffset, epoch: 3 } } }, 0)
    const { broken, fetchSnapshot } = core.take()!
    assert.equal(broken === undefined, isFollowed)
    assert.equal(fetchSnapshot !== undefined, isFollowed)
  }
})

test("a node whose log lacks known committed records does not stand for election, and does not vote for a log that lacks them", () => {
  const { core, request } = followerOf(MemoryLog.of(4))
  core.onFetchAnswer(request, { ...answer, highWatermark: 9, comparison: { kind: "valid" } }, 0)
  core.onAppended(true, 0)
  core.onFetchFailed(fetchOf(core), "refused", 0)
  core.onTick(core.nextTickMs)
  assert.equal(core.role, "follower")
  const grants = (lastOffset: number) => core.onVote(vote({ epoch: 5, lastEpoch: 4, lastOffset }), undefined, 0).granted
  assert.ok(!grants(8))
  assert.ok(grants(9))
})

test("a node that does not know the voters votes only for candidates that name its disk", () => {
  const core = coreOf({ voters: noVoters })
  const grants = (directoryId: Uuid | undefined) =>
    core.onVote(vote(), directoryId === undefined ? undefined : { id: 1, directoryId }, 0).granted
  assert.ok(!grants(undefined))
  assert.ok(!grants(zeroUuid))
  assert.ok(grants(directory))
  core.onTick(100_000)
  assert.equal(core.role, "unattached")
})

test("if most disks that vote were replaced, the node reports which ones and what helps", () => {
  const core = coreOf({ voters: knownDisks, log: MemoryLog.of(1) })
  indulge(core)
  core.onTick(1000)
  const troubles: string[] = []
  for (const request of core.take()!.send as OutgoingVote[]) {
    core.onVoteAnswer(
      request,
      { errorCode: Errors.INVALID_VOTER_KEY, leaderId: -1, epoch: core.epoch, granted: false },
      1000,
    )
    troubles.push(...(core.take()?.troubles ?? []))
  }
  assert.equal(troubles.length, 1)
  assert.match(
    troubles[0]!,
    new RegExp(`node 2 voted with directory ${diskOf(2)}, node 3 .*${diskOf(3)}\\. Start these`),
  )
})

test("a leader reports that the disk of a replica has returned to an earlier state, and that two processes have copies of one disk", () => {
  const log = MemoryLog.of(1, 1, 1)
  const core = leaderOf(log)
  log.flush()
  const fetch = (processId: Uuid, fetchOffset: number) => {
    core.onFetch(
      { ...fetched(fetchOffset, 2), lastFetchedEpoch: 1, replica: { id: 2, directoryId: diskOf(2) }, processId },
      1000,
    )
    return core.take()?.troubles ?? []
  }
  const [first, second, third] = [1, 2, 3].map((each) => `BBBBBBBBBBBBBBBBBBBB${each}Q`) as [Uuid, Uuid, Uuid]
  assert.deepEqual([...fetch(first, 1), ...fetch(first, 3), ...fetch(first, 2)], [], "a late request changes nothing")
  assert.deepEqual(fetch(second, 3), [], "a restart")
  assert.deepEqual(fetch(second, 3), [])
  assert.match(
    fetch(third, 1)[0]!,
    /the disk of node 2 .* had the metadata below offset 3, and now has it only below 1/,
  )
  assert.deepEqual([...fetch(third, 3), ...fetch(second, 3)], [], "a late request of a process that has ended")
  assert.match([...fetch(third, 3), ...fetch(second, 3)][0]!, /two processes run as node 2, with copies of one disk/)
})

test("a node fetches records that it cannot use less and less often", () => {
  const { core, request } = followerOf(MemoryLog.of(4))
  let [nowMs, next, asked] = [0, request, 0]
  while (nowMs < 60_000) {
    asked++
    core.onFetchAnswer(next, { ...answer, comparison: { kind: "valid" } }, nowMs)
    core.onAppended(false, nowMs)
    nowMs = core.nextTickMs
    core.onTick(nowMs)
    const fetch = indulge(core).findLast(({ kind }) => kind === "fetch")
    if (fetch === undefined) break
    next = fetch as OutgoingFetch
  }
  assert.ok(asked < 20, `${asked} requests`)
})

test("a node that only hears of leaders of an older epoch reports this after a while", () => {
  const core = coreOf({
    election: { leaderId: -1, leaderEpoch: 12, votedId: -1, votedDirectoryId: zeroUuid },
    voters: noVoters,
  })
  const troubles: string[] = []
  for (let nowMs = 0; nowMs < 2 * olderEpochMs; nowMs = Math.max(nowMs + 1, core.nextTickMs)) {
    core.onTick(nowMs)
    const fetch = indulge(core).findLast(({ kind }) => kind === "fetch") as OutgoingFetch | undefined
    if (fetch === undefined) continue
    const old = { errorCode: Errors.UNKNOWN_LEADER_EPOCH, leaderId: 3, epoch: 6, highWatermark: -1 }
    core.onFetchAnswer(fetch, { ...old, comparison: { kind: "valid" } }, nowMs)
    const reported = core.take()?.troubles ?? []
    if (reported.length > 0) assert.ok(nowMs > olderEpochMs)
    troubles.push(...reported)
  }
  assert.match(troubles[0]!, /node 3 leads the quorum in epoch 6, and this node has already seen epoch 12/)
})
