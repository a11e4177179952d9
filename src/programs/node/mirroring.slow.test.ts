import assert from "node:assert/strict"
import { test } from "node:test"
import { changeMirroredPartitions } from "../../broker/controller/rules/mirrors-partitions.js"
import { HeldFileError } from "../../core/env/windows/held-files.js"
import { emptyImage } from "../../broker/metadata/image.js"
import { mirrorRecords, mirrorStates } from "../../broker/metadata/mirrors.js"
import { decodeRecord, encodeRecord } from "../../broker/metadata/records.js"
import { replayBatch } from "../../broker/metadata/replay.js"
import { snapshotRecords } from "../../broker/metadata/snapshot.js"
import { batchBaseOffset } from "../../core/protocol/batch-header.js"
import { Errors } from "../../core/protocol/errors.js"
import { alterMirrorPartitions } from "../../core/protocol/messages/alter-mirror-partitions.js"
import { createPartitions } from "../../core/protocol/messages/create-partitions.js"
import { deleteRecords } from "../../core/protocol/messages/delete-records.js"
import { deleteTopics } from "../../core/protocol/messages/delete-topics.js"
import { describeConfigs } from "../../core/protocol/messages/describe-configs.js"
import { describeMirrors } from "../../core/protocol/messages/describe-mirrors.js"
import { endTxn } from "../../core/protocol/messages/end-txn.js"
import { findCoordinator } from "../../core/protocol/messages/find-coordinator.js"
import { initProducerId } from "../../core/protocol/messages/init-producer-id.js"
import { buildBatch } from "../../core/protocol/record-batch.js"
import { World } from "../../core/sim/world.js"
import { MirrorSite, topic } from "./fixtures/mirror-site.js"

const batch = (value: string) => buildBatch({ records: [{ value: Buffer.from(value) }] })

async function write(site: MirrorSite, value: string, index = 0): Promise<void> {
  await site.until("a write", async () => (await site.write(index, batch(value)))?.errorCode === Errors.NONE)
}

async function deleteTopic(site: MirrorSite): Promise<void> {
  await site.askAny(deleteTopics, {
    topics: [{ name: topic, topicId: "A".repeat(22) }],
    topicNames: [],
    timeoutMs: 1000,
  })
  await site.until("the topic is deleted", () => !site.image.topics.has(topic))
}

/** `b` mirrors the topic of `a`, which has one record. */
function mirrored(story: (a: MirrorSite, b: MirrorSite) => Promise<void>, { brokers = 1, partitions = 1 } = {}) {
  const world = new World(1)
  return world.run(async () => {
    const [a, b] = [new MirrorSite(world, "a", 1), new MirrorSite(world, "b", brokers)]
    await Promise.all([a.startAll(), b.startAll()])
    await a.createTopic(partitions)
    await write(a, "first")
    assert.equal(await b.mirror(a), null)
    await b.catchUp(a, 0)
    await story(a, b)
  })
}

const stop = (site: MirrorSite) => site.alter("stop").then(() => site.reach("STOPPED"))

test("a mirrored topic refuses records, deletions and partitions, and shows its mirror, until it is stopped", () =>
  mirrored(async (_, b) => {
    const attempts = async () => {
      const resources = [{ resourceType: 2, resourceName: topic, configurationKeys: ["mirror.name"] }]
      const deletion = { topics: [{ name: topic, partitions: [{ partitionIndex: 0, offset: 1 }] }], timeoutMs: 1000 }
      const growth = { topics: [{ name: topic, count: 2, assignments: null }], timeoutMs: 1000, validateOnly: false }
      return [
        (await b.write(0, batch("x")))!.errorCode,
        (await b.askAny(deleteRecords, deletion))!.topics[0]!.partitions[0]!.errorCode,
        (await b.askAny(createPartitions, growth))!.results[0]!.errorCode,
        (await b.askAny(describeConfigs, { resources }))!.results[0]!.configs[0]?.value,
      ]
    }
    const refused = Errors.INVALID_REQUEST
    assert.deepEqual(await attempts(), [refused, refused, refused, "m"])
    assert.match((await b.alter("delete"))!, /still copies t/)
    await stop(b)
    assert.deepEqual(await attempts(), [0, 0, 0, undefined])
  }))

test("the old source refuses writes while it is marked as read-only", () =>
  mirrored(async (a) => {
    await a.alter("makeReadOnly")
    assert.match((await a.write(0, batch("x")))!.errorMessage!, /made read-only/)
    await a.alter("makeWritable")
    assert.equal((await a.write(0, batch("x")))!.errorCode, Errors.NONE)
  }))

test("a loop, a second mirror and an unrelated topic are refused", () =>
  mirrored(async (a, b) => {
    assert.match((await b.mirror(a, {}, {}, "other"))!, /only one source/)
    await a.alter("create", {}, { settings: { "bootstrap.servers": b.bootstrap } })
    const back = { topicId: a.topicId, partitions: 1, chain: [b.clusterId, a.clusterId] }
    assert.match((await a.alter("addTopics", back))!, /would be a loop/)
    const unrelated = { topicId: a.world.random.uuid(), partitions: 1, chain: [b.clusterId] }
    assert.match((await a.alter("addTopics", unrelated))!, /another topic with the name t/)
    assert.equal((await a.read(0)).batches.length, 1)
  }))

test("a topic that the source creates again fails and keeps its records", () =>
  mirrored(async (a, b) => {
    const before = await b.read(0)
    await deleteTopic(a)
    await a.createTopic(1)
    for (const value of ["one", "two"]) await write(a, value)
    await b.reach("FAILED")
    assert.match((await b.progress(0))!.problem!, /created again at the source/)
    assert.deepEqual(await b.read(0), before)
  }))

test("a replica that has missed the deletion of a stopped topic gives up its log when the mirror creates it again", () =>
  mirrored(
    async (a, b) => {
      await stop(b)
      await write(b, "local")
      b.crash(2)
      await deleteTopic(b)
      for (const value of ["one", "two", "three"]) await write(a, value)
      await b.until("the broker is fenced", () => b.image.brokers.get(2)!.fenced)
      assert.equal(await b.mirror(a), null)
      await b.start(2)
      await b.until("it is in sync", () => b.partition(0).isr.length === 2)
      await b.catchUp(a, 0)
      await b.until("it leads", () => b.moveLeader(0).then(() => b.partition(0).leader === 2))
      assert.deepEqual(await b.read(0), await a.read(0))
    },
    { brokers: 2 },
  ))

test("secrets are not described, and wrong settings are refused", () =>
  mirrored(async (_, b) => {
    assert.equal(await b.alter("alter", {}, { settings: { "sasl.password": "s3cret" } }), null)
    const [described] = (await b.askAny(describeMirrors, {}))!.mirrors
    assert.deepEqual(described!.settings.at(-1), { name: "sasl.password", value: null })
    for (const [name, value, reason] of [
      ["sasl.pasword", "s3cret", /^Unknown mirror config name: sasl.pasword$/],
      ["bootstrap.servers", "no port", /host:port/],
      ["security.protocol", "SASL_SSL", /needs sasl.mechanism/],
    ] as const)
      assert.match((await b.alter("alter", {}, { settings: { [name]: value } }))!, reason)
  }))

test("the lag in time grows while the source is not reachable, which never fails the partition", () =>
  mirrored(async (a, b) => {
    a.crash(1)
    const conditions = () =>
      b.nodes
        .get(1)!
        .conditions()
        .map(({ kind, level, text }) => `${kind} ${level}: ${text}`)
        .join()
    await a.world.sleep(50_000)
    assert.equal(conditions(), "")
    await a.world.sleep(11_000)
    assert.match(conditions(), /^mirror near: the mirror \S+ copies nothing for \d partitions?: .*not reachable/)
    const { lagMs, problem, state } = (await b.progress(0))!
    assert.ok(lagMs >= 60_000, String(lagMs))
    assert.deepEqual([mirrorStates[state], /not reachable/.test(problem!)], ["MIRRORING", true])
    const series = await b.nodes.get(1)!.metrics()
    assert.ok(JSON.stringify(series).includes("ottla_mirror_lag_seconds"))
    await a.start(1)
    await write(a, "later")
    await b.catchUp(a, 0)
    assert.equal((await b.progress(0))!.lagMs, 0)
    await a.world.sleep(2000)
    assert.equal(conditions(), "")
  }))

test("a cluster with a mirror assigns producer ids that the source does not use", () =>
  mirrored(async (a, b) => {
    const request = { transactionalId: null, transactionTimeoutMs: 0 }
    assert.equal((await a.askAny(initProducerId, request))!.producerId, 0)
    assert.ok((await b.askAny(initProducerId, request))!.producerId >= 2 ** 32)
  }))

test("the controller refuses a report with an old leader epoch or state epoch, or with a state that cannot follow", () =>
  mirrored(async (_, b) => {
    const { stateEpoch } = b.mirrored(0)!
    const { leaderEpoch } = b.partition(0)
    const valid = {
      topicId: b.topicId,
      partitionIndex: 0,
      leaderEpoch,
      stateEpoch,
      state: mirrorStates.indexOf("FAILED"),
    }
    const errorOf = (change: object) => {
      const full = { epochAbove: -1, gapEndOffset: -1, caughtUpAtMs: -1, remark: null, ...valid, ...change }
      const request = alterMirrorPartitions.request.create({ brokerId: 1, partitions: [full as never] })
      return changeMirroredPartitions(b.image, request).response.partitions[0]!.errorCode
    }
    const changes = [
      {},
      { leaderEpoch: leaderEpoch - 1 },
      { stateEpoch: stateEpoch + 1 },
      { state: mirrorStates.indexOf("STOPPED") },
    ]
    assert.deepEqual(changes.map(errorOf), [
      0,
      Errors.FENCED_LEADER_EPOCH,
      Errors.INVALID_UPDATE_VERSION,
      Errors.INVALID_REQUEST,
    ])
  }))

test("a snapshot has the mirrors, and the deletion of a topic removes its states", () =>
  mirrored(async (_, b) => {
    await stop(b)
    const records = [...snapshotRecords(b.image)].map((record) => decodeRecord(encodeRecord(record)))
    const { mirrors } = replayBatch(emptyImage, records, 0, 0)
    assert.deepEqual([...mirrorRecords(mirrors)], [...mirrorRecords(b.image.mirrors)])
    assert.equal(mirrors.partitions.get(b.topicId)!.stopped, 1)
    await deleteTopic(b)
    assert.deepEqual([b.image.mirrors.topics.size, b.image.mirrors.partitions.size], [0, 0])
  }))

test("records from a transaction on that is open at a gap are saved and removed, so that readers do not wait", () =>
  mirrored(async (a, b) => {
    const coordinator = { key: "", keyType: 1, coordinatorKeys: ["tx"] }
    const { producerId, producerEpoch } = await a.until("a producer id", async () => {
      await a.askAny(findCoordinator, coordinator)
      const answer = await a.askAny(initProducerId, { transactionalId: "tx", transactionTimeoutMs: 60_000 })
      return answer?.errorCode === Errors.NONE && answer
    })
    const producer = { producerId, producerEpoch }
    const open = buildBatch({
      records: [{ value: Buffer.from("open") }],
      ...producer,
      baseSequence: 0,
      isTransactional: true,
    })
    assert.equal((await a.write(0, open, "tx"))!.errorCode, Errors.NONE)
    await b.catchUp(a, 0)
    await b.alter("pause").then(() => b.reach("PAUSED"))
    await a.askAny(endTxn, { transactionalId: "tx", ...producer, committed: false })
    await a.until("the marker", async () => (await a.offset(0, -1)) === 3)
    await a.askAny(deleteRecords, {
      topics: [{ name: topic, partitions: [{ partitionIndex: 0, offset: 3 }] }],
      timeoutMs: 1000,
    })
    await write(a, "after")
    await b.alter("resume")
    await b.catchUp(a, 0)
    assert.equal(await b.offset(0, -1, 1), 4)
    assert.deepEqual(
      (await b.read(0)).batches.map((each) => batchBaseOffset(each)),
      [0, 3],
    )
    assert.ok(Buffer.concat(await b.savedBatches()).includes("open"))
    assert.match(b.mirrored(0)!.remark!, /deleted the offsets 1 to 2 .* has saved them in .*\.diverged/)
  }))

test("records that the copy has deleted with the source do not return after a kill while the source is down", () =>
  mirrored(async (a, b) => {
    await write(a, "second")
    await b.catchUp(a, 0)
    await a.askAny(deleteRecords, {
      topics: [{ name: topic, partitions: [{ partitionIndex: 0, offset: 1 }] }],
      timeoutMs: 1000,
    })
    await b.until("the copy follows the start", async () => (await b.offset(0, -2)) === 1)
    await b.world.sleep(1000)
    a.crash(a.partition(0).leader)
    const { leader } = b.partition(0)
    b.crash(leader)
    await b.start(leader)
    assert.equal(await b.offset(0, -2), 1)
  }))

test("a checkpoint file that another program holds does not stop a copy that deletes records", () =>
  mirrored(async (a, b) => {
    await b.world.sleep(10_000)
    const { disk } = b.machines.get(1)!.env
    const rename = disk.rename.bind(disk)
    let refused = 0
    disk.rename = async (from, to) => {
      if (!to.endsWith("-offset-checkpoint")) return rename(from, to)
      refused++
      throw new HeldFileError("EBUSY", "rename", to)
    }
    await a.askAny(deleteRecords, {
      topics: [{ name: topic, partitions: [{ partitionIndex: 0, offset: 1 }] }],
      timeoutMs: 1000,
    })
    await b.until("the copy stores its start", () => refused > 0)
    await write(a, "second")
    await b.catchUp(a, 0)
    assert.deepEqual(b.fatal, [])
  }))

test("300 partitions stop within a second", () =>
  mirrored(
    async (a, b) => {
      await write(a, "last", 299)
      await b.catchUp(a, 299)
      const beganMs = b.world.nowMs
      await stop(b)
      assert.ok(b.world.nowMs - beganMs < 1000, `${b.world.nowMs - beganMs} ms`)
      assert.deepEqual(b.mirrored(299)!.lastMirrored, { clusterId: a.clusterId, epoch: 0, offset: 1 })
    },
    { partitions: 300 },
  ))
