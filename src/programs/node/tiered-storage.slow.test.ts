import assert from "node:assert/strict"
import { test } from "node:test"
import { isLong } from "../../../verify/harness/series.js"
import { metadataPartitionOf } from "../../broker/coordinator/tiered/segment-records.js"
import { exposition } from "../../core/observe/exposition.js"
import { metrics } from "../../core/observe/metrics.js"
import { Errors } from "../../core/protocol/errors.js"
import { alterReplicaLogDirs } from "../../core/protocol/messages/alter-replica-log-dirs.js"
import { deleteTopics } from "../../core/protocol/messages/delete-topics.js"
import { describeRemoteLogs } from "../../core/protocol/messages/describe-remote-logs.js"
import { syncRemoteSegments } from "../../core/protocol/messages/sync-remote-segments.js"
import { noTrailer, type RemoteSegment } from "../../broker/storage/tiered/remote-segment.js"
import { topic } from "./fixtures/mirror-site.js"
import { tiered } from "./fixtures/tiered-site.js"

tiered(
  "consumers of a segment with several chunks share one download of each, and a seek needs two requests",
  async (t) => {
    await t.write(40, 500_000)
    await t.allRemote()
    Object.assign(t.bucket.faults, { latencyMs: 50, latencyJitterMs: 0 })
    const [before, beganMs] = [t.bucket.counts.getBytes, t.world.nowMs]
    assert.ok((await t.fetch([3]))[0]!.records!.length > 0)
    assert.ok(t.world.nowMs - beganMs < 3 * 50)
    await Promise.all([t.expectAllRecords(), t.expectAllRecords(), t.expectAllRecords()])
    assert.ok(t.bucket.counts.getBytes - before < 1.1 * 40 * 500_000)
  },
  { segmentBytes: 30_000_000 },
)

if (isLong)
  tiered(
    "records that are read once are not written to the disk, and no chunk is downloaded more than twice",
    async (t) => {
      await t.write(130, 500_000)
      await t.allRemote()
      await t.expectAllRecords()
      assert.equal(await t.disk.stat("/data/remote-log-index-cache"), undefined)
      await t.expectAllRecords()
      await t.expectAllRecords()
      const before = t.bucket.counts.getBytes
      await t.expectAllRecords()
      assert.equal(t.bucket.counts.getBytes, before)
      assert.ok(before < 2.1 * 130 * 500_000)
    },
    { segmentBytes: 100_000_000 },
  )

tiered(
  "one fetch reads all its remote partitions at the same time",
  async (t) => {
    const indexes = [0, 1, 2, 3, 4, 5]
    for (const index of indexes) await t.write(3, 100, index)
    for (const index of indexes) await t.allRemote(index)
    t.bucket.faults.latencyMs = 150
    const answers = await t.fetch(indexes.map(() => 0))
    assert.ok(answers.every(({ records }) => records!.length > 0))
  },
  { partitions: 6 },
)

tiered(
  "the quotas limit uploads and reads by bytes",
  async (t) => {
    let beganMs = t.world.nowMs
    await t.write(30, 10_000)
    await t.allRemote()
    assert.ok(t.world.nowMs - beganMs > 11_000)
    beganMs = t.world.nowMs
    await t.expectAllRecords()
    assert.ok(t.world.nowMs - beganMs > 4000)
  },
  {
    segmentBytes: 35_000,
    broker: {
      "remote.log.manager.copy.max.bytes.per.second": "20000",
      "remote.log.manager.fetch.max.bytes.per.second": "50000",
    },
  },
)

tiered("a changed or missing object is reported by name, and is read again when it is restored", async (t) => {
  await t.write(20, 100)
  await t.allRemote()
  const [[key, bytes], [, other]] = t.bucket.segments as [[string, Buffer], [string, Buffer]]
  const flipped = Buffer.from(bytes)
  flipped[7]! ^= 1
  for (const wrong of [undefined, other, bytes.subarray(0, 100), flipped]) {
    if (wrong === undefined) t.bucket.objects.delete(key)
    else t.bucket.objects.set(key, wrong)
    assert.equal((await t.fetch([0]))[0]!.errorCode, Errors.UNKNOWN_SERVER_ERROR)
    assert.ok((await t.describe()).problem?.includes(key))
  }
  t.bucket.objects.set(key, bytes)
  await t.expectAllRecords()
  assert.equal((await t.describe()).problem, null)
})

tiered("a damaged local segment is not copied and not removed", async (t) => {
  t.bucket.faults.refuseWrites = "full"
  await t.write(20, 100)
  const file = await t.disk.open(`/data/${topic}-0/${"0".repeat(20)}.log`)
  await file.write([Buffer.from("x")], 100)
  await file.close()
  t.bucket.faults.refuseWrites = undefined
  await t.site.until("the damage is reported", async () => /\.log is damaged/.test((await t.describe()).problem ?? ""))
  await t.world.sleep(5000)
  assert.deepEqual([t.bucket.segments.length, (await t.describe()).localStartOffset], [0, 0])
})

tiered("an upload reports an unreadable block as damage, and its segment stays", async (t) => {
  t.bucket.faults.refuseWrites = "full"
  await t.write(20, 100)
  t.site.machines.get(1)!.disk.makeUnreadable(`/data/${topic}-0/${"0".repeat(20)}.log`, 0)
  t.bucket.faults.refuseWrites = undefined
  await t.site.until("the damage is reported", () =>
    t.site.nodes
      .get(1)!
      .conditions()
      .some(({ kind }) => kind === "damaged-data"),
  )
  await t.world.sleep(5000)
  assert.deepEqual([t.bucket.segments.length, (await t.describe()).localStartOffset], [0, 0])
})

tiered("a store that cannot be used is reported before a segment is full", async (t) => {
  t.bucket.faults.refuse = "no-bucket"
  await t.restart()
  await t.site.until("it is logged", () => t.world.logLines.some(({ message }) => message.includes("cannot be used")))
  assert.match((await t.describe()).problem!, /no-bucket/)
  t.bucket.faults.refuse = undefined
  await t.site.until("the problem ends", async () => (await t.describe()).problem === null)
})

tiered("a broker with a tiered topic has every metric of tiered storage", async (t) => {
  await t.write(1, 100)
  await t.allRemote()
  const text = exposition(await t.site.nodes.get(1)!.metrics()).toString()
  for (const name of Object.keys(metrics))
    if (name.startsWith("ottla_remote_")) assert.ok(text.includes(`${name}{`), name)
  assert.match(text, /^ottla_remote_log_segments\{.*topic="t".*\} 1$/m)
})

tiered("an upload whose response was lost is not repeated", async (t) => {
  t.bucket.faults.latencyMs = 1000
  await t.write(1, 100)
  await t.site.until("the upload has begun", () => t.bucket.counts.puts === 2)
  t.bucket.faults.lostAnswerChance = 1
  await t.site.until("the object exists", () => t.bucket.segments.length === 1)
  await t.world.sleep(600)
  t.bucket.faults.lostAnswerChance = 0
  await t.allRemote()
  assert.equal(t.bucket.counts.puts, 2, "the marker and the segment")
})

tiered("objects that the metadata has lost are found again", async (t) => {
  await t.write(20, 100)
  await t.allRemote()
  const path = "/data/__remote_log_metadata-0"
  await t.restart(async () => {
    for (const name of await t.disk.list(path))
      if (name !== "partition.metadata") await t.disk.unlink(`${path}/${name}`)
    for (const name of ["recovery-point", "replication"]) await t.disk.unlink(`/data/${name}-offset-checkpoint`)
  })
  await t.expectAllRecords()
  assert.ok(t.world.logLines.some(({ message }) => message.includes("that the metadata lacked")))
})

tiered("a log without its epoch file, as in a backup, keeps its remote records", async (t) => {
  await t.write(10, 100)
  await t.restart()
  await t.write(10, 100)
  await t.allRemote()
  await t.restart(() => t.disk.unlink(`/data/${topic}-0/leader-epoch-checkpoint`))
  await t.expectAllRecords()
  assert.match((await t.disk.readFile(`/data/${topic}-0/leader-epoch-checkpoint`, 1000)).toString(), /^0\n2\n/)
})

tiered(
  "a replica that moves to another directory keeps its remote records",
  async (t) => {
    await t.write(20, 100)
    await t.allRemote()
    await t.write(2, 100)
    const path = (await t.disk.stat(`/data/${topic}-0`)) === undefined ? "/data" : "/other"
    await t.site.ask(1, alterReplicaLogDirs, { dirs: [{ path, topics: [{ name: topic, partitions: [0] }] }] })
    await t.site.until("it has moved", () => t.disk.stat(`${path}/${topic}-0`))
    await t.restart()
    await t.expectAllRecords()
  },
  { broker: { "log.dirs": "/data,/other" } },
)

tiered("the metadata refuses former leaders and stale changes, and its log is replaced by a snapshot", async (t) => {
  await t.write(20, 100)
  await t.allRemote()
  await t.restart()
  const { leaderEpoch } = t.site.partition(0)
  const sync = async (epoch: number, changes: { fromState: number; segment: RemoteSegment }[]) => {
    const partitions = [{ topicId: t.site.topicId, partition: 0, leaderEpoch: epoch, knownVersion: -1, changes }]
    return (await t.site.ask(1, syncRemoteSegments, { brokerId: 1, partitions }))!.partitions[0]!
  }
  const { segments } = await sync(-1, [])
  const junk = { ...segments[0]!, ...noTrailer }
  assert.equal(
    (await sync(leaderEpoch - 1, [{ fromState: 1, segment: { ...junk, state: 2 } }])).errorCode,
    Errors.FENCED_LEADER_EPOCH,
  )
  assert.deepEqual((await sync(leaderEpoch, [{ fromState: 0, segment: { ...junk, state: 2 } }])).segments, segments)

  const failed = Array.from({ length: 3400 }, () => ({ ...junk, segmentId: t.site.machines.get(1)!.env.random.uuid() }))
  await sync(
    leaderEpoch,
    failed.flatMap((each) => [{ fromState: -1, segment: { ...each, state: 0 } }]),
  )
  await sync(
    leaderEpoch,
    failed.flatMap((each) => [{ fromState: 0, segment: { ...each, state: 2 } }]),
  )
  const topics = [{ name: "__remote_log_metadata", partitions: [0] }]
  await t.site.until("the log is short", async () => {
    const { logStartOffset, highWatermark } = (await t.site.ask(1, describeRemoteLogs, { topics }))!.topics[0]!
      .partitions[0]!
    return logStartOffset > 10_000 && highWatermark - logStartOffset < 4000
  })
  await t.restart()
  assert.deepEqual((await sync(-1, [])).segments, segments)
})

tiered("the topic of the metadata cannot be deleted while it is needed", async (t) => {
  await t.write(1, 100)
  await t.allRemote()
  const topics = [{ name: "__remote_log_metadata", topicId: "AAAAAAAAAAAAAAAAAAAAAA" }]
  const answer = await t.site.ask(1, deleteTopics, { topics, topicNames: [], timeoutMs: 1000 })
  assert.equal(answer!.responses[0]!.errorCode, Errors.INVALID_REQUEST)
})

test("a partition has the same metadata partition as in Apache Kafka", () => {
  const found = [0, 1, 2, 77].map((partition) =>
    metadataPartitionOf({ topicId: "q1Sh-9_ISia_zwGINzRvyQ", partition }, 50),
  )
  assert.deepEqual(found, [42, 33, 19, 2])
})
