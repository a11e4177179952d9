import assert from "node:assert/strict"
import { test } from "node:test"
import { zeroUuid } from "../../core/base/ids.js"
import { Errors } from "../../core/protocol/errors.js"
import type { RaftCore } from "./core.js"
import { DiskPace, diskLateMs, diskStallMs } from "./disk-pace.js"
import { noElection } from "./election-state.js"
import type { OutgoingFetch, OutgoingVote, VoteRequest } from "./requests.js"
import { MemoryLog } from "./fixtures/memory-log.js"
import { coreOf, directory, fetched, fetchOf, followerOf, indulge, leaderOf, self, vote } from "./fixtures/one-core.js"
import { RaftTest, votersOf } from "./fixtures/raft-test.js"
import { VoterSet } from "./voter-set.js"

test("the only voter saves its vote and its leadership in one write, in an epoch that was never used before", () => {
  const first = (election = noElection, log = new MemoryLog()) =>
    coreOf({ voters: votersOf([1]), election, log }).take()!
  assert.deepEqual(first().persist, { leaderId: 1, leaderEpoch: 1, votedId: 1, votedDirectoryId: directory })
  assert.equal(first(noElection, MemoryLog.of(1, 7)).persist!.leaderEpoch, 8)
  assert.equal(first({ ...noElection, leaderEpoch: 9 }, MemoryLog.of(7)).persist!.leaderEpoch, 10)
  assert.deepEqual(first().send, [])
})

// Raft §5.4.2: a leader commits only records of its own epoch, and with them all older ones.
test("nothing is committed before a majority has a record of the leader's own epoch on its disks", () => {
  const log = MemoryLog.of(1, 1, 1)
  const core = leaderOf(log)
  assert.equal(core.epoch, 2)
  log.flush()
  core.onFetch({ ...fetched(3, 2), lastFetchedEpoch: 1 }, 1000)
  assert.equal(core.highWatermark, 0)
  core.onFetch(fetched(4, 2), 1000)
  assert.equal(core.highWatermark, 4)
})

test("a record that is not on the leader's own disk is not committed, whichever others have it", () => {
  const log = new MemoryLog()
  const core = leaderOf(log)
  core.onFetch(fetched(1), 1000)
  core.onFetch(fetched(1, 1, 3), 1000)
  assert.equal(core.highWatermark, 0)
  log.flush()
  core.onFlushed(1000)
  assert.equal(core.highWatermark, 1)
})

test("observers do not count, and neither does a node with a voter's id and another disk", () => {
  const log = new MemoryLog()
  const core = leaderOf(log)
  core.onVoters(
    new VoterSet(
      [1, 2, 3].map((id) => ({ id, directoryId: directory, endpoints: [], minKRaftVersion: 0, maxKRaftVersion: 1 })),
    ),
    true,
    1000,
  )
  log.flush()
  core.onFetch(fetched(1, 1, 9), 1000)
  core.onFetch({ ...fetched(1), replica: { id: 2, directoryId: "AAAAAAAAAAAAAAAAAAAAEQ" } }, 1000)
  assert.equal(core.highWatermark, 0)
  assert.equal(core.leaderState!.observers(core.voters, 1000).length, 2)
  core.onFetch({ ...fetched(1), replica: { id: 2, directoryId: directory } }, 1000)
  assert.equal(core.highWatermark, 1)
})

test("the high watermark never decreases, even if the voters change", () => {
  const log = new MemoryLog()
  const core = leaderOf(log)
  log.flush()
  core.onFetch(fetched(1), 1000)
  assert.equal(core.highWatermark, 1)
  core.onVoters(votersOf([1, 3, 4]), true, 1000)
  core.onFlushed(1000)
  assert.equal(core.highWatermark, 1)
})

// Raft §5.2: one vote per epoch, for the first candidate. Raft §5.4.1: none for a candidate whose log lacks records.
test("a node votes for one candidate per epoch, and only if its log is at least as complete as its own", () => {
  const core = coreOf({ log: MemoryLog.of(1, 2, 2) })
  const grants = (request: Partial<VoteRequest>) => core.onVote(vote(request), undefined, 0).granted
  assert.ok(!grants({ lastEpoch: 1, lastOffset: 9 }), "an older last epoch")
  assert.ok(!grants({ lastEpoch: 2, lastOffset: 2 }), "a shorter log")
  assert.ok(grants({ lastEpoch: 2, lastOffset: 3 }))
  assert.ok(grants({ lastEpoch: 2, lastOffset: 3 }), "the same request again: the response was lost")
  assert.ok(!grants({ candidate: { id: 3, directoryId: zeroUuid }, lastEpoch: 4, lastOffset: 9 }), "another")
  assert.ok(
    grants({ candidate: { id: 3, directoryId: zeroUuid }, epoch: 6, lastEpoch: 4, lastOffset: 9 }),
    "a later epoch",
  )
})

test("a vote and a new epoch are on the disk before they are sent, and a pre-vote changes nothing and does not wait", () => {
  const core = coreOf()
  core.take()
  assert.ok(core.onVote(vote({ preVote: true, epoch: 0 }), undefined, 0).granted)
  assert.ok(!core.mustPersist)
  assert.ok(core.onVote(vote(), undefined, 0).granted)
  assert.ok(core.mustPersist)
  const { persist } = core.take()!
  assert.equal(persist!.votedId, 2)
  core.onPersisted(persist!, 0)
  assert.ok(!core.mustPersist)
  core.onVote(vote({ epoch: 8, lastEpoch: 9 }), undefined, 0)
  assert.ok(!core.mustPersist, "an invalid request changes nothing")
})

test("a node that led an epoch or followed in it votes for no other node in this epoch after a restart", () => {
  for (const leaderId of [1, 3]) {
    const election = { leaderId, leaderEpoch: 5, votedId: -1, votedDirectoryId: zeroUuid }
    const core = coreOf({ election })
    assert.ok(!core.onVote(vote(), undefined, 0).granted)
    assert.ok(core.onVote(vote({ epoch: 6 }), undefined, 0).granted)
  }
})

test("if the vote file is lost and the log is not, the node does not vote in an epoch of the log", () => {
  const core = coreOf({ log: MemoryLog.of(5) })
  assert.equal(core.epoch, 5)
  assert.ok(!core.onVote(vote({ lastEpoch: 4, lastOffset: 9 }), undefined, 0).granted)
  assert.ok(core.onVote(vote({ epoch: 6, lastEpoch: 5, lastOffset: 1 }), undefined, 0).granted)
})

test("requests with older epochs, for other nodes, of unknown nodes, and invalid ones are refused", () => {
  const core = coreOf({ election: { ...noElection, leaderEpoch: 5 } })
  const error = (request: Partial<VoteRequest>, voterKey = self as typeof self | undefined) =>
    core.onVote(vote(request), voterKey, 0).errorCode
  assert.equal(error({ epoch: 4 }), Errors.FENCED_LEADER_EPOCH)
  assert.equal(error({ candidate: { id: -1, directoryId: zeroUuid } }), Errors.INVALID_REQUEST)
  assert.equal(error({ candidate: self }), Errors.INVALID_REQUEST)
  assert.equal(error({ lastEpoch: 5 }), Errors.INVALID_REQUEST)
  assert.equal(error({ lastOffset: -1 }), Errors.INVALID_REQUEST)
  assert.equal(error({}, { id: 7, directoryId: directory }), Errors.INVALID_VOTER_KEY)
  // A node that lost its disk is another voter (R6).
  assert.equal(error({}, { id: 1, directoryId: "AAAAAAAAAAAAAAAAAAAAEQ" }), Errors.INVALID_VOTER_KEY)
  assert.equal(error({}, { id: 1, directoryId: zeroUuid }), Errors.NONE)
  // Two nodes with different voters in their settings could elect two leaders.
  assert.equal(error({ candidate: { id: 9, directoryId: zeroUuid } }), Errors.INCONSISTENT_VOTER_SET)
  assert.equal(
    core.onBeginQuorumEpoch({ leaderId: 9, epoch: 6 }, undefined, 0).errorCode,
    Errors.INCONSISTENT_VOTER_SET,
  )
  assert.equal(core.epoch, 5)
})

// KIP-853: a node with a newer log may know that the candidate is a voter.
test("if the log names the voters, an unknown candidate may be a voter already", () => {
  const core = coreOf()
  core.onVoters(votersOf([1, 2, 3]), true, 0)
  assert.ok(core.onVote(vote({ candidate: { id: 9, directoryId: directory } }), undefined, 0).granted)
})

test("a second leader in the same epoch is refused", () => {
  const core = coreOf()
  assert.equal(core.onBeginQuorumEpoch({ leaderId: 2, epoch: 4 }, undefined, 0).errorCode, Errors.NONE)
  const other = core.onBeginQuorumEpoch({ leaderId: 3, epoch: 4 }, undefined, 0)
  assert.deepEqual(other, { errorCode: Errors.INCONSISTENT_VOTER_SET, leaderId: 2, epoch: 4 })
})

// KIP-996.
test("a voter refuses a pre-vote while it hears from its leader, and grants it otherwise", () => {
  const log = MemoryLog.of(4)
  const { core, request } = followerOf(log)
  const asks = () => core.onVote(vote({ preVote: true, epoch: 4, lastEpoch: 4, lastOffset: 1 }), undefined, 0).granted
  assert.ok(asks(), "it has never had a response")
  core.onFetchAnswer(
    request,
    { errorCode: 0, leaderId: 2, epoch: 4, comparison: { kind: "valid" }, highWatermark: 1 },
    0,
  )
  assert.ok(!asks())
  core.onAppended(true, 0)
  core.onFetchFailed(fetchOf(core), "timed out", 0)
  assert.ok(!asks(), "it may only be slow")
  core.onTick(core.nextTickMs)
  core.onFetchFailed(fetchOf(core), "refused", 0)
  assert.ok(asks())
})

test("a leader grants no pre-vote", () => {
  assert.ok(!leaderOf().onVote(vote({ preVote: true, epoch: 1 }), undefined, 1000).granted)
})

test("a leader of an older epoch steps down when it hears of a newer one, and reports this once", () => {
  const core = leaderOf()
  core.onBeginQuorumEpoch({ leaderId: 3, epoch: 2 }, undefined, 1000)
  const effects = core.take()!
  assert.ok(effects.resigned)
  assert.equal(core.role, "follower")
  assert.equal(core.take()?.resigned ?? false, false)
})

test("a fetch position is sent only when the whole log is on the disk", () => {
  const log = MemoryLog.of(4)
  log.append({ epoch: 4, value: "x" })
  const { core, request } = followerOf(log)
  assert.equal(request, undefined)
  log.flush()
  assert.equal(fetchOf(core).fetchOffset, 2)
})

test("a fetch in a new epoch waits until the epoch is on the disk", () => {
  const core = coreOf()
  core.take()
  core.onBeginQuorumEpoch({ leaderId: 2, epoch: 4 }, undefined, 0)
  const { persist, send, sendAfterPersist } = core.take()!
  assert.equal(persist!.leaderEpoch, 4)
  assert.deepEqual([send.length, sendAfterPersist.map(({ kind }) => kind)], [0, ["fetch"]])
})

test("a node does not stand for election while its log is not on the disk or is full", () => {
  const log = MemoryLog.of(4)
  const { core, request } = followerOf(log)
  log.append({ epoch: 4, value: "x" })
  core.onFetchFailed(request, "refused", 0)
  core.onTick(100)
  assert.equal(core.role, "follower")
  log.flush()
  log.takesAppends = false
  core.onTick(200)
  assert.equal(core.role, "follower")
  log.takesAppends = true
  core.onTick(300)
  assert.equal(core.role, "prospective")
})

test("a follower is never truncated below its high watermark, because committed records would be lost", () => {
  const { core, request } = followerOf(MemoryLog.of(1, 2, 4))
  const answer = { errorCode: 0, leaderId: 2, epoch: 4, highWatermark: 3 }
  core.onFetchAnswer(request, { ...answer, comparison: { kind: "valid" } }, 0)
  core.onAppended(true, 0)
  assert.equal(core.highWatermark, 3)
  core.onFetchAnswer(fetchOf(core), { ...answer, comparison: { kind: "diverging", epoch: 2, endOffset: 2 } }, 0)
  const effects = core.take()!
  assert.match(effects.broken!, /all metadata below offset 3 is committed/)
  assert.equal(effects.truncateTo, undefined)
})

test("a follower whose connection to the leader is refused stands for election within 50 ms, and waits longer each time the others disagree", () => {
  const { core, request } = followerOf(MemoryLog.of(4))
  let [nowMs, fetch] = [0, request]
  for (const [randomMs, withinMs] of [
    [50, 51],
    [100, 101],
    [200, 201],
  ] as const) {
    assert.ok(randomMs < withinMs)
    core.onFetchFailed(fetch, "refused", nowMs)
    assert.ok(core.nextTickMs <= nowMs + withinMs)
    nowMs = core.nextTickMs
    core.onTick(nowMs)
    assert.equal(core.role, "prospective")
    for (const request of core.take()!.send) {
      const refused = { errorCode: 0, leaderId: 2, epoch: 4, granted: false }
      core.onVoteAnswer(request as OutgoingVote, refused, nowMs)
    }
    assert.equal(core.role, "follower")
    fetch = fetchOf(core)
  }
})

/** A follower of node 2 that knows that node 2 is gone, and stands for election. Returns its requests to the others. */
function standingOf(log: MemoryLog) {
  const { core, request } = followerOf(log)
  core.onFetchFailed(request, "refused", 0)
  core.onTick(core.nextTickMs)
  assert.equal(core.role, "prospective")
  const asked = core.take()!.send as OutgoingVote[]
  return { core, toLeader: asked.find(({ to }) => to === 2)!, toOther: asked.find(({ to }) => to === 3)! }
}
const refusedVote = { errorCode: 0, leaderId: -1, epoch: 4, granted: false }

test("a candidate that was refused one vote, and needs that of a voter that is gone, stands again without waiting for the timeout", () => {
  for (const isGoneFirst of [true, false]) {
    const { core, toLeader, toOther } = standingOf(MemoryLog.of(4))
    if (isGoneFirst) core.onRequestFailed(toLeader, "refused", 0)
    assert.equal(core.role, "prospective", "a voter that restarts may respond soon")
    core.onVoteAnswer(toOther, refusedVote, 0)
    if (!isGoneFirst) core.onRequestFailed(toLeader, "refused", 0)
    assert.equal(core.role, "follower")
  }
})

test("two candidates in the same epoch stand again soon if the third voter is gone", () => {
  const { core, toOther } = standingOf(MemoryLog.of(4))
  core.onVoteAnswer(toOther, { ...refusedVote, granted: true }, 0)
  assert.equal(core.role, "candidate")
  const asked: OutgoingVote[] = []
  for (let effects = core.take(); effects !== undefined; effects = core.take()) {
    if (effects.persist !== undefined) core.onPersisted(effects.persist, 0)
    asked.push(...([...effects.send, ...effects.sendAfterPersist] as OutgoingVote[]))
  }
  core.onVoteAnswer(asked.find(({ to }) => to === 3)!, { ...refusedVote, epoch: 5 }, 0)
  core.onRequestFailed(asked.find(({ to }) => to === 2)!, "refused", 0)
  core.onTick(50)
  assert.equal(core.role, "prospective")
})

test("a voter with an older log that asks for votes itself is asked again", () => {
  const { core, toOther } = standingOf(MemoryLog.of(4, 4))
  core.onVoteAnswer(toOther, refusedVote, 0)
  assert.equal(core.role, "prospective")
  core.take()
  const behind = vote({
    preVote: true,
    epoch: 4,
    lastEpoch: 4,
    lastOffset: 1,
    candidate: { id: 3, directoryId: zeroUuid },
  })
  assert.ok(!core.onVote(behind, undefined, 0).granted)
  assert.deepEqual(
    core.take()!.send.map(({ kind, to }) => `${kind} ${to}`),
    ["vote 3"],
  )
})

test("followers leave a leader that responds that it no longer leads", () => {
  const { core, request } = followerOf(MemoryLog.of(4))
  const answer = { errorCode: Errors.NOT_LEADER_OR_FOLLOWER, leaderId: -1, epoch: 4, highWatermark: -1 }
  core.onFetchAnswer(request, { ...answer, comparison: { kind: "valid" } }, 0)
  core.onTick(51)
  assert.equal(core.role, "prospective")
})

test("a leader with a full disk hands over, and the only voter waits until there is room", () => {
  const core = leaderOf()
  core.onAppendsLost(1000)
  assert.equal(core.role, "resigned")
  const lonely = coreOf({ voters: votersOf([1]) })
  lonely.onPersisted(lonely.take()!.persist!, 0)
  lonely.onLeaderChangeAppended(0, 0)
  lonely.onAppendsLost(0)
  assert.equal(lonely.role, "leader")
})

test("a leader that cannot append its first record resigns", () => {
  const raft = new RaftTest({ voters: [1, 2, 3] })
  raft.startAll()
  raft.stand(1)
  raft.settle()
  const core = raft.core(1)
  core.onLeaderChangeAppended(undefined, raft.nowMs)
  assert.equal(core.role, "resigned")
})

test("a node that is no voter does not stand for election", () => {
  const raft = new RaftTest({ voters: [1, 2, 3], observers: [4] })
  raft.start(4)
  raft.pass(60_000)
  assert.equal(raft.core(4).role, "unattached")
  assert.equal(raft.core(4).epoch, 0)
})

test("a node that is no longer a voter does not disturb the others", () => {
  const raft = new RaftTest({ voters: [1, 2, 3] })
  raft.startAll()
  raft.stand(1)
  raft.settle()
  for (const id of [1, 2]) raft.setVoters(id, [1, 2])
  raft.drop(3, 1)
  for (let round = 0; round < 50; round++) {
    raft.pass(100)
    raft.drop(3, 1)
    raft.settle()
  }
  assert.deepEqual([raft.core(1).role, raft.core(1).epoch], ["leader", 1])
})

test("after a failure of its log, a node leaves the quorum", () => {
  const core = leaderOf()
  core.halt()
  assert.ok(core.take()!.resigned)
  assert.equal(core.nextTickMs, Number.POSITIVE_INFINITY)
  assert.equal(core.onVote(vote(), undefined, 0).errorCode, Errors.BROKER_NOT_AVAILABLE)
  assert.equal(core.onFetch(fetched(0), 0).errorCode, Errors.BROKER_NOT_AVAILABLE)
})

/** A leader of three nodes, with one record of its own on its disk that both others have at `nowMs`. */
function settledLeader(): { core: RaftCore; log: MemoryLog } {
  const log = new MemoryLog()
  const core = leaderOf(log)
  log.flush()
  core.onFlushed(1000)
  for (const id of [2, 3]) core.onFetch(fetched(1, 1, id), 1000)
  return { core, log }
}

test("a leader whose disk hangs hands over when the others have all records that they can get", () => {
  const { core, log } = settledLeader()
  log.append({ epoch: 1, value: "a" })
  core.onFlushed(2000)
  for (const id of [2, 3]) core.onFetch(fetched(2, 1, id), 2010)
  assert.ok(core.nextTickMs <= 2000 + diskStallMs)
  core.onTick(core.nextTickMs)
  core.onTick(2000 + diskStallMs - 1)
  assert.equal(core.role, "leader")
  core.onTick(2000 + diskStallMs)
  assert.equal(core.role, "resigned")
})

test("a leader whose writes hang hands over, even if the others have no records that it lacks", () => {
  const { core, log } = settledLeader()
  log.append({ epoch: 1, value: "a" })
  log.writtenOffset = 1
  core.onFlushed(2000)
  core.onTick(core.nextTickMs)
  core.onTick(2000 + diskStallMs)
  assert.equal(core.role, "resigned")
})

test("a leader that was paused does not treat this as a hanging disk, because the disk's result arrives a moment later", () => {
  const { core, log } = settledLeader()
  log.append({ epoch: 1, value: "a" })
  core.onFlushed(2000)
  const afterMs = 2000 + 2 * diskStallMs
  for (const id of [2, 3]) core.onFetch(fetched(2, 1, id), afterMs)
  core.onTick(afterMs)
  log.flush()
  core.onFlushed(afterMs)
  core.onTick(afterMs + diskStallMs)
  assert.equal(core.role, "leader")
})

test("a leader without records to write hands over when its disk does not complete other writes", () => {
  const { core, log } = settledLeader()
  log.diskStalledMs = diskStallMs - 1
  for (const id of [2, 3]) core.onFetch(fetched(1, 1, id), 2000)
  assert.equal(core.role, "leader")
  log.diskStalledMs = diskStallMs
  for (const id of [2, 3]) core.onFetch(fetched(1, 1, id), 2500)
  assert.equal(core.role, "resigned")
})

test("the first fetch from a leader, and the first after a failure, gets a response at once", () => {
  const { core, request } = followerOf(MemoryLog.of(4))
  assert.equal(request.mayWait, false)
  const answer = { errorCode: Errors.NONE, leaderId: 2, epoch: 4, highWatermark: -1 }
  core.onFetchAnswer(request, { ...answer, comparison: { kind: "valid" } }, 0)
  core.onAppended(true, 0)
  const next = fetchOf(core)
  assert.equal(next.mayWait, true)
  core.onFetchFailed(next, "timed out", 0)
  core.onTick(core.nextTickMs)
  const again = indulge(core).findLast(({ kind }) => kind === "fetch") as OutgoingFetch
  assert.equal(again.mayWait, false)
})

test("a leader whose disk hangs stays if the others' disks are no better, or if they have no majority without it", () => {
  for (const others of [[], [2]]) {
    const { core, log } = settledLeader()
    log.append({ epoch: 1, value: "a" })
    core.onFlushed(2000)
    for (const id of others) core.onFetch(fetched(2, 1, id), 2010)
    let ticks = 0
    for (let nowMs = 2000; nowMs < 5000; nowMs = Math.max(nowMs + 1, core.nextTickMs), ticks++) {
      for (const id of [2, 3]) core.onFetch(fetched(others.includes(id) ? 2 : 1, 1, id), nowMs)
      core.onTick(nowMs)
      indulge(core)
    }
    assert.equal(core.role, "leader", `${others}`)
    assert.ok(ticks < 100)
  }
})

test("a leader whose disk is slower than the others for two seconds hands over", () => {
  for (const [lateMs, role] of [
    [diskLateMs + 50, "resigned"],
    [diskLateMs - 10, "leader"],
  ] as const) {
    const { core, log } = settledLeader()
    for (let nowMs = 2000; nowMs < 6000 && core.role === "leader"; nowMs += 500) {
      log.append({ epoch: 1, value: "a" })
      core.onFlushed(nowMs)
      for (const id of [2, 3]) core.onFetch(fetched(log.logEndOffset, 1, id), nowMs + 5)
      log.flush()
      core.onFlushed(nowMs + 5 + lateMs)
    }
    assert.equal(core.role, role, `${lateMs}`)
  }
})

test("a leader that was slow once, or while the others were slow too, stays", () => {
  const { core, log } = settledLeader()
  for (let nowMs = 2000; nowMs < 20_000; nowMs += 500) {
    log.append({ epoch: 1, value: "a" })
    core.onFlushed(nowMs)
    const isLate = nowMs % 1500 !== 0
    if (isLate) for (const id of [2, 3]) core.onFetch(fetched(log.logEndOffset, 1, id), nowMs + 5)
    log.flush()
    core.onFlushed(nowMs + 200)
    if (!isLate) for (const id of [2, 3]) core.onFetch(fetched(log.logEndOffset, 1, id), nowMs + 205)
  }
  assert.equal(core.role, "leader")
})

test("if every disk is slow, leaders wait longer each time before they hand over", () => {
  const pace = new DiskPace()
  const log = new MemoryLog()
  for (let times = 0, nowMs = 0; times < 3; times++, nowMs += 100_000) {
    pace.begin()
    log.append({ epoch: 1, value: "a" })
    assert.equal(pace.update(log, log.flushedOffset + 1, nowMs), false)
    const patienceMs = diskStallMs * 2 ** times
    assert.equal(pace.update(log, log.flushedOffset + 1, pace.nextLookMs), false)
    assert.equal(pace.update(log, log.flushedOffset + 1, nowMs + patienceMs - 1), false)
    assert.equal(pace.update(log, log.flushedOffset + 1, nowMs + patienceMs), true)
    pace.handedOver()
    log.flush()
    pace.update(log, -1, nowMs + patienceMs + 1000)
  }
  // The disk is fast again.
  log.append({ epoch: 1, value: "a" })
  pace.update(log, -1, 900_000)
  log.flush()
  pace.update(log, -1, 900_001)
  pace.begin()
  log.append({ epoch: 1, value: "a" })
  pace.update(log, log.flushedOffset + 1, 910_000)
  pace.update(log, log.flushedOffset + 1, pace.nextLookMs)
  assert.equal(pace.update(log, log.flushedOffset + 1, 910_000 + diskStallMs), true)
})
