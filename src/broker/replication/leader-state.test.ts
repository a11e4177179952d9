import assert from "node:assert/strict"
import { test } from "node:test"
import { zeroUuid } from "../../core/base/ids.js"
import type { PartitionImage } from "../metadata/image.js"
import { LeaderState, refusedPauseMs, type ReplicaBrokers } from "./leader-state.js"

const image: PartitionImage = {
  replicas: [0, 1, 2],
  isr: [0, 1, 2],
  removingReplicas: [],
  addingReplicas: [],
  leader: 0,
  leaderRecoveryState: 0,
  leaderEpoch: 5,
  partitionEpoch: 9,
  directories: [zeroUuid, zeroUuid, zeroUuid],
  elr: [],
  lastKnownElr: [],
  replicaChoice: 0,
}

class LeaderTest implements ReplicaBrokers {
  nowMsNow = 1000
  readonly lagTimeMaxMs = 100
  readonly epochs = new Map([
    [0, 10],
    [1, 11],
    [2, 12],
  ])
  readonly leader: LeaderState
  logEndOffset = 50

  constructor(state: Partial<PartitionImage> = {}, epochStartOffset = 20) {
    this.leader = new LeaderState(0, { ...image, ...state }, epochStartOffset, this.nowMsNow)
  }

  nowMs(): number {
    return this.nowMsNow
  }

  eligibleEpoch(brokerId: number): number | undefined {
    return this.epochs.get(brokerId)
  }

  isAlive(brokerId: number): boolean {
    return this.epochs.has(brokerId)
  }

  fetch(
    replicaId: number,
    safeOffset: number,
    brokerEpoch = 10 + replicaId,
    logStartOffset = 0,
    directoryId = zeroUuid,
  ): void {
    const fetch = { replicaId, brokerEpoch, safeOffset, logStartOffset, directoryId }
    this.leader.onFetch(this.leader.follower(replicaId)!, fetch, this.logEndOffset, this.nowMsNow)
  }

  committable(own = 50): number {
    return this.leader.committableOffset(own, this.logEndOffset, this)
  }
}

test("only positions of this leadership count: nothing can be committed before every in-sync follower has reported its position", () => {
  const t = new LeaderTest()
  assert.equal(t.committable(), -1)
  t.fetch(1, 40)
  assert.equal(t.committable(), -1)
  t.fetch(2, 30)
  assert.equal(t.committable(), 30)
  t.fetch(2, 50)
  assert.equal(t.committable(), 40)
  assert.equal(t.committable(35), 35)
  const next = new LeaderState(0, { ...image, leaderEpoch: 6 }, 50, 1000)
  assert.equal(next.committableOffset(50, 50, t), -1)
})

test("a follower that has lost records counts with those that it still has", () => {
  const t = new LeaderTest()
  t.fetch(1, 50)
  t.fetch(2, 50)
  t.fetch(2, 0)
  assert.equal(t.committable(), 0)
})

// KIP-858: a directory fails while its broker runs. The replica that is created in another directory does not have the
// old one's records.
test("a position that a follower reported for a replica in another directory does not let it join", () => {
  const failed = "AAAAAAAAAAAAAAAAAAAAEQ"
  const other = "AAAAAAAAAAAAAAAAAAAAEg"
  const t = new LeaderTest({ directories: [zeroUuid, zeroUuid, failed] })
  t.fetch(2, 50, 12, 0, failed)
  const fallenOut = { ...image, isr: [0, 1], directories: [zeroUuid, zeroUuid, other], partitionEpoch: 10 }
  t.leader.update(fallenOut, t.nowMsNow)
  assert.equal(t.leader.proposeExpansion(20, 0, t), undefined)
  t.fetch(2, 50, 12, 0, other)
  assert.deepEqual(t.leader.proposeExpansion(20, 0, t), [0, 1, 2])
})

test("a follower joins only when it has reached the high watermark and the start of the leader's epoch", () => {
  const t = new LeaderTest({ isr: [0, 1] }, 20)
  t.fetch(2, 19)
  assert.equal(t.leader.proposeExpansion(10, 0, t), undefined)
  t.fetch(2, 20)
  assert.equal(t.leader.proposeExpansion(21, 0, t), undefined)
  assert.deepEqual(t.leader.proposeExpansion(20, 0, t), [0, 1, 2])
  // One proposal at a time.
  assert.equal(t.leader.proposeExpansion(20, 0, t), undefined)
})

// M1: a follower may lead as soon as it is in sync, so it must have deleted all deleted records.
test("a follower joins only when it has deleted the records that the leader has deleted", () => {
  const t = new LeaderTest({ isr: [0, 1] })
  t.fetch(2, 50, 12, 29)
  assert.equal(t.leader.proposeExpansion(50, 30, t), undefined)
  t.fetch(2, 50, 12, 30)
  assert.deepEqual(t.leader.proposeExpansion(50, 30, t), [0, 1, 2])
})

// KIP-841, KIP-903.
test("a follower joins only if it is unfenced and has not restarted since it reported its position", () => {
  const t = new LeaderTest({ isr: [0] })
  t.fetch(1, 50, 7)
  t.fetch(2, 50)
  t.epochs.delete(2)
  assert.equal(t.leader.proposeExpansion(20, 0, t), undefined)
  t.fetch(1, 50, 11)
  assert.deepEqual(t.leader.proposeExpansion(20, 0, t), [0, 1])
  assert.deepEqual(t.leader.isrWithEpochs([0, 1], 10), [
    { brokerId: 0, brokerEpoch: 10 },
    { brokerId: 1, brokerEpoch: 11 },
  ])
})

// KIP-497.
test("a proposed member counts before the controller has decided, and a member that is to leave counts until then", () => {
  const t = new LeaderTest({ isr: [0, 1] })
  t.fetch(1, 50)
  t.fetch(2, 30)
  t.leader.proposeExpansion(25, 0, t)
  t.nowMsNow += 1000
  t.logEndOffset = 60
  t.fetch(1, 60)
  assert.equal(t.committable(60), 30)
  t.leader.update({ ...image, isr: [0, 1], partitionEpoch: 10 }, t.nowMsNow)
  assert.equal(t.leader.proposedIsr, undefined)
  assert.equal(t.committable(60), 60)
})

test("the high watermark waits for a follower that has just caught up, until it has joined", () => {
  const t = new LeaderTest({ isr: [0, 1] })
  t.fetch(1, 50)
  t.fetch(2, 50)
  t.logEndOffset = 70
  t.fetch(1, 70)
  assert.equal(t.committable(70), 50)
  t.nowMsNow += 101
  assert.equal(t.committable(70), 70)
})

test("the high watermark does not wait for a restarted follower while it is behind", () => {
  const t = new LeaderTest()
  t.fetch(1, 50)
  t.fetch(2, 50)
  t.leader.update({ ...image, isr: [0, 1], partitionEpoch: 10 }, t.nowMsNow)
  t.logEndOffset = 90
  t.fetch(1, 90)
  t.fetch(2, 50)
  assert.equal(t.committable(90), 90)
  t.fetch(2, 80)
  assert.equal(t.committable(90), 90)
  // It has reached the end that the log had at its last fetch, so it is about to join.
  t.fetch(2, 90)
  t.logEndOffset = 95
  t.fetch(1, 95)
  assert.equal(t.committable(95), 90)
})

test("the high watermark does not wait for a follower that restarts within the lag time while it is behind", () => {
  const t = new LeaderTest()
  for (const id of [1, 2]) t.fetch(id, 50)
  // A clean stop: the follower still fetches after it has left the in-sync set.
  t.leader.update({ ...image, isr: [0, 1], partitionEpoch: 10 }, t.nowMsNow)
  t.fetch(2, 50)
  t.logEndOffset = 80
  t.fetch(1, 80)
  t.nowMsNow += t.lagTimeMaxMs / 2
  t.epochs.set(2, 13)
  t.fetch(2, 50, 13)
  assert.equal(t.committable(80), 80)
})

test("a follower that was behind for longer than the lag time leaves, and without new records none falls behind", () => {
  const t = new LeaderTest()
  t.fetch(1, 50)
  t.fetch(2, 50)
  t.nowMsNow += 10_000
  assert.equal(t.leader.proposeShrink(50, t), undefined)
  t.logEndOffset = 60
  assert.equal(t.leader.proposeShrink(60, t), undefined)
  t.nowMsNow += 90
  t.fetch(1, 60)
  t.nowMsNow += 20
  assert.deepEqual(t.leader.proposeShrink(60, t), [0, 1])
  // It still counts for new records.
  t.fetch(1, 60)
  assert.equal(t.committable(60), 50)
  t.leader.proposalRefused(t.nowMsNow)
  assert.deepEqual(t.leader.proposeShrink(60, t), [0, 1])
})

test("a follower that reaches the end that the log had at its last fetch was caught up at that time", () => {
  const t = new LeaderTest()
  t.fetch(1, 50)
  t.fetch(2, 50)
  // The follower is always one step behind a log that grows.
  for (let step = 0; step < 10; step++) {
    t.nowMsNow += 60
    const before = t.logEndOffset
    t.logEndOffset += 10
    t.fetch(1, before)
    t.fetch(2, before)
    assert.equal(t.leader.proposeShrink(t.logEndOffset, t), undefined)
  }
})

// KIP-966.
test("a topic cannot need more in-sync replicas than it has", () => {
  assert.equal(new LeaderTest({ isr: [0] }).leader.isUnderMinIsr(2), true)
  assert.equal(new LeaderTest({ isr: [0, 1] }).leader.isUnderMinIsr(2), false)
  assert.equal(new LeaderTest({ isr: [0], replicas: [0] }).leader.isUnderMinIsr(2), false)
})

test("replicas that are being added do not raise the minimum of in-sync replicas", () => {
  assert.equal(new LeaderTest({ isr: [0], addingReplicas: [1, 2] }).leader.isUnderMinIsr(2), false)
  assert.equal(new LeaderTest({ isr: [0], addingReplicas: [2] }).leader.isUnderMinIsr(2), true)
})

// KIP-107.
test("the low watermark is the smallest log start offset of the live replicas, and unknown until each has reported it", () => {
  const t = new LeaderTest()
  t.fetch(1, 50, 11, 30)
  assert.equal(t.leader.lowWatermark(40, t), -1)
  t.epochs.delete(2)
  assert.equal(t.leader.lowWatermark(40, t), 30)
  t.fetch(1, 50, 11, 45)
  assert.equal(t.leader.lowWatermark(40, t), 40)
})

test("a refused follower is not proposed again with every fetch", () => {
  const t = new LeaderTest({ isr: [0, 1] })
  t.fetch(2, 50)
  assert.deepEqual(t.leader.proposeExpansion(50, 0, t), [0, 1, 2])
  t.leader.proposalRefused(t.nowMsNow)
  t.fetch(2, 50)
  assert.equal(t.leader.proposeExpansion(50, 0, t), undefined)
  t.nowMsNow += refusedPauseMs
  assert.deepEqual(t.leader.proposeExpansion(50, 0, t), [0, 1, 2])
})

test("a follower that the controller refuses neither delays commits nor keeps another follower out", () => {
  const t = new LeaderTest({ isr: [0] })
  t.fetch(1, 50)
  t.fetch(2, 50)
  assert.deepEqual(t.leader.proposeExpansion(50, 0, t), [0, 1, 2])
  t.leader.proposalRefused(t.nowMsNow)
  t.logEndOffset = 60
  assert.equal(t.committable(60), 60)
  t.nowMsNow += refusedPauseMs
  assert.deepEqual(t.leader.proposeExpansion(50, 0, t), [0, 1])
  t.leader.proposalRefused(t.nowMsNow)
  assert.deepEqual(t.leader.proposeExpansion(50, 0, t), [0, 2])
})

test("commits do not wait for a follower outside the in-sync set that needs many seconds for each fetch", () => {
  const t = Object.assign(new LeaderTest({ isr: [0] }), { lagTimeMaxMs: 30_000 }) as LeaderTest
  t.fetch(1, 40)
  t.nowMsNow += 10_000
  t.logEndOffset = 60
  t.fetch(1, 50)
  assert.equal(t.committable(60), 60)
})

test("a replica that the metadata names twice is one follower", () => {
  const t = new LeaderTest({ replicas: [0, 1, 1], isr: [0, 1] })
  t.nowMsNow += 1000
  t.fetch(1, 50)
  assert.equal(t.leader.proposeShrink(50, t), undefined)
  assert.equal(t.committable(), 50)
})

test("an in-sync broker without a replica is proposed without an epoch, so that the controller decides", () => {
  const { leader } = new LeaderTest({ isr: [0, 7] })
  assert.deepEqual(leader.isrWithEpochs([7], 10), [{ brokerId: 7, brokerEpoch: -1 }])
})
