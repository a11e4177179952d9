import assert from "node:assert/strict"
import { test } from "node:test"
import { InvariantError } from "../../core/base/assert.js"
import { zeroUuid } from "../../core/base/ids.js"
import { Errors } from "../../core/protocol/errors.js"
import { inLogWorld, type LogWorld, records, topicId } from "../storage/fixtures/log-world.js"
import { ledState, lonePartition } from "./fixtures/lone-partition.js"
import type { Partition } from "./partition.js"

/** A leader with 6 records on its disk. */
async function leaderIn(t: LogWorld): Promise<Partition> {
  const partition = lonePartition(t.log)
  partition.appendAsLeader(records(6), { origin: "client", nowMs: 0, requiredAcks: -1 })
  await t.log.flush()
  return partition
}

/** A fetch of broker 1. Resolves with its error. */
async function fetchAt(partition: Partition, fetchOffset: number, lastFetchedEpoch = -1, safeOffset = fetchOffset) {
  const request = { fetchOffset, lastFetchedEpoch, currentLeaderEpoch: -1, maxBytes: 1000, minOneMessage: true }
  const position = { replicaId: 1, brokerEpoch: 1, safeOffset, logStartOffset: 2 ** 62, directoryId: zeroUuid }
  const read = await partition.readAsFollower(request, 1, position)
  read.records?.release()
  return read.errorCode
}

test("no position of a follower breaks an invariant, and one that goes back does not lower the high watermark", () =>
  inLogWorld(async (t) => {
    const partition = await leaderIn(t)
    for (const offset of [-(2 ** 62), -1, 7, 2 ** 62])
      for (const epoch of [-9, -1, 0, 5, 2 ** 31 - 1]) await fetchAt(partition, offset, epoch)
    assert.equal(partition.highWatermark, 0)
    for (const offset of [6, 0]) assert.equal(await fetchAt(partition, offset), Errors.NONE)
    assert.equal(partition.highWatermark, 6)
  }))

test("no metadata breaks an invariant: epochs may go back, and the leader may change within an epoch", () =>
  inLogWorld(async (t) => {
    const partition = await leaderIn(t)
    for (const change of [
      { partitionEpoch: 2 },
      { leaderEpoch: 1 },
      { leaderEpoch: -7 },
      { leader: 1 },
      { isr: [] },
      { isr: [0, 8], replicas: [0, 1, 1] },
      {},
    ]) {
      partition.update({ ...ledState, ...change })
      await fetchAt(partition, 3)
    }
    assert.ok(partition.isLeader)
  }))

test("the high watermark does not go back when a follower continues in another directory", () =>
  inLogWorld(async (t) => {
    const copy = await t.manager.create("t", 1, { topicId, config: t.config })
    for (const log of [t.log, copy]) log.append(records(6), { origin: "client", leaderEpoch: 0, nowMs: 0 })
    const partition = lonePartition(t.log, { leader: 1 })
    partition.offsets.followHighWatermark(6)
    partition.replaceLog(copy)
    assert.equal(partition.highWatermark, 6)
  }))

test("a commit that an in-sync follower lacks stops the node before it is acknowledged", () =>
  inLogWorld(async (t) => {
    const partition = await leaderIn(t)
    partition.leadership!.waitsFor = () => false
    assert.throws(() => partition.followersChanged(), { name: "InvariantError", message: /all in-sync replicas \(t-0/ })
    assert.equal(partition.highWatermark, 0)
  }))

test("a follower's position that was not checked against the log stops the node", () =>
  inLogWorld(async (t) => {
    await assert.rejects(fetchAt(await leaderIn(t), 6, -1, 7), InvariantError)
  }))

test("a leadership that misses a change of the metadata stops the node", () =>
  inLogWorld(async (t) => {
    const partition = await leaderIn(t)
    partition.leadership!.update = () => {}
    assert.throws(() => partition.update({ ...ledState, partitionEpoch: 10 }), InvariantError)
  }))
