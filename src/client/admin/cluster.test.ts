import assert from "node:assert/strict"
import { resolve } from "node:path"
import { test } from "node:test"
import type { Admin } from "./admin.js"
import { errorOf, inAdminWorld, inThreeNodes, refusal } from "./fixtures/admin-world.js"

test("brokers and the quorum are described, and a lost broker is fenced", () =>
  inThreeNodes(async (t, admin) => {
    const { clusterId, brokers } = await admin.describeCluster()
    assert.equal(clusterId.length, 22)
    assert.deepEqual(
      brokers.map(({ id, host, isFenced }) => [id, host, isFenced]),
      [1, 2, 3].map((id) => [id, t.addressOf(id), false]),
    )
    const quorum = await admin.describeQuorum()
    assert.deepEqual(quorum.voters.map(({ id }) => id).sort(), [1, 2, 3])
    assert.ok(quorum.highWatermark > 0n && quorum.voters.some(({ id }) => id === quorum.leaderId))
    t.crash(2)
    await t.passTime(20_000)
    const after = await admin.describeCluster({ includeFenced: true })
    assert.deepEqual(
      after.brokers.map(({ id, isFenced }) => [id, isFenced]),
      [
        [1, false],
        [2, true],
        [3, false],
      ],
    )
    assert.equal((await admin.describeCluster()).brokers.length, 2)
    await admin.unregisterBroker(2)
    assert.equal((await admin.describeCluster({ includeFenced: true })).brokers.length, 2)
    assert.match(await errorOf(admin.unregisterBroker(77)), /^BROKER_ID_NOT_REGISTERED: the removal of broker 77: /)
  }))

test("a signal ends a call before its time limit with its reason, and no timer is left", () =>
  inAdminWorld(async (t, admin) => {
    await admin.listTopics()
    t.node.crash("kill")
    const stop = new AbortController()
    const listed = admin.listTopics({ signal: stop.signal })
    const changed = admin.deleteTopics(["t"], { signal: stop.signal })
    await t.passTime(2_000)
    stop.abort(new Error("it takes too long"))
    await assert.rejects(listed, /it takes too long/)
    await assert.rejects(changed, /it takes too long/)
    await assert.rejects(admin.listTopics({ signal: stop.signal }), /it takes too long/)
  }))

test("reassignments of replicas are listed while they run and can be cancelled", () =>
  inThreeNodes(async (t, admin) => {
    await admin.createTopics([{ name: "t", assignments: [[1], [1]] }])
    t.crash(3)
    await t.passTime(20_000)
    const [begun, missing] = await admin.alterPartitionReassignments([
      { topic: "t", partition: 0, replicas: [3, 1] },
      { topic: "missing", partition: 0, replicas: [1] },
    ])
    assert.equal(begun!.error, undefined)
    assert.match(refusal(missing), /^UNKNOWN_TOPIC_OR_PARTITION: the reassignment of missing-0: /)
    assert.deepEqual(await admin.listPartitionReassignments(), [
      { topic: "t", partition: 0, replicas: [3, 1], adding: [3], removing: [] },
    ])
    assert.deepEqual(await admin.listPartitionReassignments([{ topic: "t", partition: 1 }]), [])
    const [cancelled, idle] = await admin.alterPartitionReassignments([
      { topic: "t", partition: 0, replicas: null },
      { topic: "t", partition: 1, replicas: null },
    ])
    assert.equal(cancelled!.error, undefined)
    assert.match(refusal(idle), /^NO_REASSIGNMENT_IN_PROGRESS: /)
    assert.deepEqual(await admin.listPartitionReassignments(), [])
  }))

test("electLeaders returns a result for each named partition, and without names only for partitions that need an election", () =>
  inThreeNodes(async (_t, admin) => {
    await admin.createTopics([{ name: "t", assignments: [[1, 2, 3]] }])
    await admin.alterPartitionReassignments([{ topic: "t", partition: 0, replicas: [2, 1, 3] }])
    const named = await admin.electLeaders([
      { topic: "t", partition: 0 },
      { topic: "missing", partition: 0 },
    ])
    assert.equal(named[0]!.error ?? named[0]!.elected, true)
    assert.match(refusal(named[1]), /^UNKNOWN_TOPIC_OR_PARTITION: the election of missing-0: /)
    const [again] = await admin.electLeaders([{ topic: "t", partition: 0 }])
    assert.equal(again!.error ?? again!.elected, false)
    assert.deepEqual(await admin.electLeaders(), [])
  }))

test("log directories are described by broker, and replicas move between them", () =>
  inAdminWorld(
    async (_t, admin, client) => {
      await client.producer().send({ topic: "t", partition: 0, value: "x".repeat(1000) })
      const [own, missing] = await admin.describeLogDirs([1, 9])
      assert.ok(own!.error === undefined)
      assert.deepEqual(
        own!.directories.map(({ path, error }) => [path, error]),
        [
          ["/data", undefined],
          ["/more", undefined],
        ],
      )
      const from = own!.directories.find(({ replicas }) =>
        replicas.some(({ topic, partition, bytes }) => topic === "t" && partition === 0 && bytes > 1000n),
      )!
      assert.match(refusal(missing), /^BROKER_NOT_AVAILABLE: broker 9: it is not running\. Running brokers: 1$/)
      const to = from.path === "/data" ? "/more" : "/data"
      const [moved, nowhere] = await Promise.all(
        [to, "/nowhere"].map(
          async (path) => (await admin.alterReplicaLogDirs([{ broker: 1, topic: "t", partition: 0, path }]))[0],
        ),
      )
      assert.equal(moved!.error, undefined)
      assert.match(refusal(nowhere), /^LOG_DIR_NOT_FOUND: replica t-0 of broker 1: /)
    },
    { settings: { "log.dirs": "/data,/more" } },
  ))

const directoryOf = async (admin: Admin, topic: string): Promise<string | undefined> =>
  (await admin.describeLogDirs([1]))
    .flatMap((broker) => (broker.error === undefined ? broker.directories : []))
    .find(({ replicas }) => replicas.some((one) => one.topic === topic))?.path

test("a relative log directory is described by its absolute path, and a move accepts both", () =>
  inAdminWorld(
    async (_t, admin) => {
      await admin.createTopics([{ name: "moved", partitions: 1 }])
      const path = (await directoryOf(admin, "moved"))!
      assert.equal(path, resolve("data"))
      for (const each of [path, `${path}/`, "data"])
        assert.equal(
          (await admin.alterReplicaLogDirs([{ broker: 1, topic: "moved", partition: 0, path: each }]))[0]!.error,
          undefined,
        )
    },
    { settings: { "log.dirs": "data" } },
  ))

test("a replica is created in the directory to which it was moved before it existed", () =>
  inAdminWorld(
    async (_t, admin) => {
      for (const topic of ["a", "b", "c"]) {
        const [early] = await admin.alterReplicaLogDirs([{ broker: 1, topic, partition: 0, path: "/more" }])
        assert.match(refusal(early), /^UNKNOWN_TOPIC_OR_PARTITION/)
        await admin.createTopics([{ name: topic, partitions: 1 }])
        assert.equal(await directoryOf(admin, topic), "/more")
      }
    },
    { settings: { "log.dirs": "/data,/more" } },
  ))

test("a replica is not moved if the folder of its copy cannot have the whole name of the topic", () =>
  inAdminWorld(
    async (_t, admin) => {
      const topic = "x".repeat(249)
      await admin.createTopics([{ name: topic, partitions: 1 }])
      const path = (await directoryOf(admin, topic)) === "/data" ? "/more" : "/data"
      const [moved] = await admin.alterReplicaLogDirs([{ broker: 1, topic, partition: 0, path }])
      assert.match(refusal(moved), /^INVALID_TOPIC_EXCEPTION/)
    },
    { settings: { "log.dirs": "/data,/more" } },
  ))

test("features are described with their active and supported levels, and an unsupported level is refused", () =>
  inAdminWorld(async (_t, admin) => {
    const features = await admin.describeFeatures()
    const version = features.find(({ name }) => name === "metadata.version")!
    assert.ok(version.level >= version.minVersion && version.level <= version.maxVersion)
    const [refused] = await admin.updateFeatures([{ name: "metadata.version", level: 9999 }])
    assert.match(refusal(refused), /^INVALID_UPDATE_VERSION: .*feature metadata\.version\. /)
    const same = { name: "metadata.version", level: version.level }
    assert.equal((await admin.updateFeatures([same], { validateOnly: true }))[0]!.error, undefined)
  }))

test("removing an unknown voter is refused, and so is adding an existing one", () =>
  inThreeNodes(async (t, admin) => {
    const { voters } = await admin.describeQuorum()
    const [first] = voters
    assert.match(
      await errorOf(admin.removeVoter({ id: 99, directoryId: first!.directoryId })),
      /^VOTER_NOT_FOUND: the removal of voter 99: /,
    )
    const endpoint = { name: "CONTROLLER", host: t.addressOf(first!.id), port: 9093 }
    assert.match(
      await errorOf(admin.addVoter({ id: first!.id, directoryId: first!.directoryId, endpoint })),
      /^DUPLICATE_VOTER: /,
    )
  }))
