import assert from "node:assert/strict"
import { test } from "node:test"
import { isControlBatch } from "../../core/protocol/batch-header.js"
import {
  type BatchInput,
  batchesIn,
  buildBatch,
  controlRecordKey,
  controlRecordTypes,
  endTransactionMarkerValue,
  recordsOf,
} from "../../core/protocol/record-batch.js"
import { defaultCleanerSettings } from "../storage/compaction/log-cleaner.js"
import { CleaningStopped } from "../storage/compaction/segment-replacement.js"
import { inReplicationWorld, type ReplicationTest } from "./fixtures/replication-test.js"

const deleteRetentionMs = 100
const all = [0, 1, 2]

/** Broker 0 leads, and all three replicas have the key "user". */
const inCompactedTopic = (story: (t: ReplicationTest) => Promise<void>, cluster = {}): Promise<void> =>
  inReplicationWorld(
    async (t) => {
      await t.createTopic()
      await write(t, "user", "data")
      await story(t)
    },
    {
      cluster,
      directories: ["/a", "/b"],
      config: { cleanupPolicy: { compact: true, delete: false }, deleteRetentionMs, minCleanableDirtyRatio: 0 },
    },
  )

const wallMs = (t: ReplicationTest): number => t.clients.env.clock.wallMs()

type Bytes = string | Buffer
async function write(t: ReplicationTest, key: Bytes, value: Bytes | null, more?: Partial<BatchInput>): Promise<void> {
  const nowMs = wallMs(t)
  const records = [{ key: Buffer.from(key), value: value === null ? null : Buffer.from(value), timestamp: nowMs }]
  const leader = t.replica(t.controller.partition("t").leader)
  assert.ok(
    leader.appendAsLeader(buildBatch({ records, ...more }), { origin: "coordinator", nowMs, requiredAcks: 1 }).ok,
  )
  await t.pass(50)
}

const producer = { isTransactional: true, producerId: 7, producerEpoch: 0 }
const end = (t: ReplicationTest, how: "abort" | "commit"): Promise<void> =>
  write(t, controlRecordKey(controlRecordTypes[how]), endTransactionMarkerValue(0), { ...producer, isControl: true })

/** Ends the active segment, and waits until the followers know the high watermark. */
async function roll(t: ReplicationTest): Promise<void> {
  for (let count = 0; count < 2; count++) await write(t, "other", "x".repeat(600))
  await t.pass(600)
}

/** Three runs remove the records of a transaction, start the time of its marker, and remove that. */
async function compact(t: ReplicationTest, ids: readonly number[], runs = 3): Promise<void> {
  for (let run = 0; run < runs; run++) {
    await roll(t)
    for (const id of ids) await t.lives[id]!.logs.cleaner.run()
  }
}

/** The records of a replica, without those that only fill segments. */
async function content(t: ReplicationTest, id: number): Promise<string> {
  const bytes = await t.bytes(id)
  const records = [...batchesIn(bytes)].flatMap(({ start }) =>
    [...recordsOf(bytes, start)].map(({ key, value }) => (isControlBatch(bytes, start) ? "marker" : `${key}=${value}`)),
  )
  return records.filter((text) => !text.startsWith("other")).join(" ")
}

async function bringBack(t: ReplicationTest, id: number): Promise<void> {
  await t.start(id)
  await t.pass(2000)
  assert.ok(t.controller.partition("t").isr.includes(id))
}

for (const leader of [0, 1])
  test(`a late replica gets a deletion from ${leader === 0 ? "the leader" : "a former follower"}, and then all remove the tombstone`, () =>
    inCompactedTopic(async (t) => {
      t.crash(2)
      await write(t, "user", null)
      await compact(t, [0, 1])
      t.controller.elect("t", 0, leader)
      await bringBack(t, 2)
      // The time of the tombstone begins only here, so readers of the late replica see it too.
      await compact(t, all, 1)
      for (const id of [2, 1, 0]) assert.equal(await content(t, id), "user=null")
      await compact(t, all, 1)
      for (const id of all) assert.equal(await content(t, id), "")
    }))

for (const [missed, next, left] of [
  ["abort", "commit", "user=data a=newer b=second marker"],
  ["commit", "abort", "user=data a=newer marker"],
] as const)
  test(`a late replica gets the ${missed} of a transaction whose records are gone, and then all remove the marker`, () =>
    inCompactedTopic(async (t) => {
      await write(t, "a", "first", { ...producer, baseSequence: 0 })
      t.crash(2)
      await end(t, missed)
      await write(t, "a", "newer")
      await write(t, "b", "second", { ...producer, baseSequence: 1 })
      await end(t, next)
      await compact(t, [0, 1])
      await bringBack(t, 2)
      const aborted = await t.log(2).abortedTransactions(0, t.log(2).logEndOffset)
      assert.deepEqual(
        aborted.map(({ firstOffset }) => firstOffset),
        [missed === "abort" ? 1 : 4],
      )
      await compact(t, all)
      for (const id of all) assert.equal(await content(t, id), left)
    }))

test("a follower keeps a tombstone although its old metadata says that all replicas are in sync", () =>
  inCompactedTopic(async (t) => {
    t.controller.subscribers.delete(1)
    t.crash(2)
    await write(t, "user", null)
    await compact(t, [1])
    assert.deepEqual(t.replica(1).state.isr, all)
    assert.equal(await content(t, 1), "user=null")
  }))

test("a broker that has just started keeps an expired tombstone until its leader has responded", () =>
  inCompactedTopic(async (t) => {
    await write(t, "user", null)
    await compact(t, [1], 1)
    await roll(t)
    await t.pass(1000)
    t.cut(0, 1)
    t.crash(1, "kill", false)
    await t.start(1)
    const { cleaner } = t.lives[1]!.logs
    await cleaner.run()
    assert.ok(cleaner.counts.readBytes > 0)
    assert.deepEqual(t.replica(1).state.isr, all)
    assert.equal(await content(t, 1), "user=null")
  }))

test("a replica that is added during a run stops the removal, until it is no longer assigned", () =>
  inCompactedTopic(async (t) => {
    await write(t, "user", null)
    await compact(t, [0], 1)
    await roll(t)
    const { compaction } = t.log(0)
    const run = compaction.run(await compaction.plan(wallMs(t)), { ...defaultCleanerSettings, bytesPerSecond: 500 })
    const isWriting = () => t.nodes[0]!.disk.paths().some((path) => path.endsWith(".cleaned"))
    while (!isWriting()) await t.pass(5)
    t.controller.change("t", 0, { replicas: [...all, 3], addingReplicas: [3] })
    await assert.rejects(run, CleaningStopped)
    await compact(t, [0], 1)
    assert.equal(await content(t, 0), "user=null")
    t.controller.change("t", 0, { replicas: all, addingReplicas: [] })
    await compact(t, [0], 1)
    assert.equal(await content(t, 0), "")
  }))

test("no offset counts as replicated while the log is copied to another directory", () =>
  inCompactedTopic(async (t) => {
    await t.lives[0]!.replicas.moveToDirectory("t", 0, t.log(0).path.startsWith("/a") ? "/b" : "/a")
    assert.equal(t.replica(0).replicatedOffset, 0)
    await t.pass(500)
    assert.equal(t.log(0).listener.replicatedOffset, 1)
  }))

/** Broker 2 learns nothing of this: it loses its replica, the key is deleted, and it gets the replica again. */
async function deleteWhileUnassigned(t: ReplicationTest): Promise<void> {
  t.controller.change("t", 0, { leader: 0, replicas: [0, 1], isr: [0, 1] })
  await t.pass(100)
  await write(t, "user", null)
  await compact(t, [0, 1])
  assert.equal(await content(t, 0), "")
  t.controller.change("t", 0, { replicas: all, addingReplicas: [2] })
}

const isSetAside = (t: ReplicationTest): boolean => t.nodes[2]!.disk.paths().some((path) => path.includes("-stray/"))

test("a replica that was unassigned while its broker was stopped sets its old log aside", () =>
  inCompactedTopic(async (t) => {
    t.crash(2)
    await deleteWhileUnassigned(t)
    await bringBack(t, 2)
    assert.equal(await content(t, 2), "")
    assert.ok(isSetAside(t))
  }))

test("a replica that was unassigned while its broker got no metadata sets its old log aside", () =>
  inCompactedTopic(async (t) => {
    const subscriber = t.controller.subscribers.get(2)!
    t.controller.subscribers.delete(2)
    await deleteWhileUnassigned(t)
    t.controller.subscribers.set(2, subscriber)
    subscriber.imageChanged()
    await t.pass(2000)
    assert.ok(t.controller.partition("t").isr.includes(2))
    assert.equal(await content(t, 2), "")
  }))

test("the old log of an added replica stays as long as the partition has no leader", () =>
  inCompactedTopic(async (t) => {
    t.crash(2)
    await deleteWhileUnassigned(t)
    for (const id of [1, 0]) t.crash(id)
    await t.start(2)
    await t.pass(2000)
    assert.equal(await content(t, 2), "user=data")
    await bringBack(t, 0)
    assert.equal(await content(t, 2), "")
  }))

test("an added replica keeps its log while the metadata relies on it", () =>
  inCompactedTopic(async (t) => {
    for (const id of [1, 2]) t.crash(id)
    t.controller.change("t", 0, { addingReplicas: [2], isr: [0], elr: [2] })
    await bringBack(t, 2)
    assert.ok(!isSetAside(t))
  }))

const newReplicas: Record<string, (t: ReplicationTest) => void> = {
  "an added replica": (t) => t.controller.change("t", 0, { addingReplicas: [2] }),
  "a replica on a new disk": () => {},
}
const leaderChanges: Record<string, (t: ReplicationTest) => Promise<void>> = {
  "while it runs": async (t) => t.controller.elect("t", 0, 1),
  "while it is stopped": async (t) => {
    for (const id of [2, 0]) t.crash(id)
    await t.start(2)
  },
}

for (const [replica, assign] of Object.entries(newReplicas))
  for (const [when, changeLeader] of Object.entries(leaderChanges))
    test(`${replica} misses no deletion and no abort if it gets a leader that has compacted further ${when}`, () =>
      inCompactedTopic(
        async (t) => {
          await write(t, "a", "aborted", { ...producer, baseSequence: 0 })
          await roll(t)
          await write(t, "user", null)
          await end(t, "abort")
          await write(t, "b", "committed", { ...producer, baseSequence: 1 })
          await end(t, "commit")
          await compact(t, [1])
          const left = "b=committed marker"
          assert.equal(await content(t, 1), left)
          t.crash(2)
          t.nodes[2]!.disk.replaceWithEmpty()
          assign(t)
          await t.start(2)
          while (t.log(2).logEndOffset < 2) await t.world.sleep(0.01)
          t.cut(0, 2)
          await t.pass(100)
          assert.ok(t.log(2).logEndOffset <= 4, "it lacks the tombstone")
          await changeLeader(t)
          await t.pass(2000)
          assert.ok(t.controller.partition("t").isr.includes(2))
          assert.equal(await content(t, 2), left)
        },
        { fetchMaxBytes: 1 },
      ))

test("changes of the leader leave no folders of the unfinished copies of a new replica", () =>
  inCompactedTopic(
    async (t) => {
      for (let count = 0; count < 3; count++) await roll(t)
      t.crash(2)
      t.nodes[2]!.disk.replaceWithEmpty()
      await t.start(2)
      for (const leader of [1, 0, 1]) {
        while ((t.lives[2]!.logs.get("t", 0)?.logEndOffset ?? 0) < 2) await t.world.sleep(0.01)
        const copy = t.log(2)
        t.controller.elect("t", 0, leader)
        while (t.lives[2]!.logs.get("t", 0) === copy) await t.world.sleep(0.01)
      }
      await t.pass(2000)
      assert.deepEqual(await t.bytes(2), await t.bytes(1))
      const folders = t.nodes[2]!.disk.paths().filter((path) => path.endsWith("/partition.metadata"))
      assert.equal(folders.length, 1, folders.join(" "))
    },
    { fetchMaxBytes: 1 },
  ))

test("a replica that has been in sync keeps its log when the leader changes", () =>
  inCompactedTopic(async (t) => {
    t.crash(2)
    t.nodes[2]!.disk.replaceWithEmpty()
    await bringBack(t, 2)
    t.crash(2)
    t.controller.elect("t", 0, 1)
    await bringBack(t, 2)
    assert.ok(!isSetAside(t))
  }))
