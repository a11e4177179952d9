import assert from "node:assert/strict"
import { test } from "node:test"
import { everyNth, isLong } from "../../../verify/harness/series.js"
import { readHealth } from "../../client/admin/placement/read-state.js"
import { ClientCore } from "../../client/core.js"
import { WireClient } from "../../core/net/wire-client.js"
import { Errors } from "../../core/protocol/errors.js"
import { createTopics } from "../../core/protocol/messages/create-topics.js"
import { deleteRecords } from "../../core/protocol/messages/delete-records.js"
import { fetch } from "../../core/protocol/messages/fetch.js"
import { findCoordinator } from "../../core/protocol/messages/find-coordinator.js"
import { produce } from "../../core/protocol/messages/produce.js"
import { produceRequest } from "./fixtures/broker-world.js"
import { clientPort, type ClusterWorld } from "./fixtures/cluster-world.js"
import { gap, ids, isWhole, otherThan, quorum, states, underLoad, victim } from "./fixtures/loaded-cluster.js"
import { TransactionalProducer } from "./fixtures/transactional-producer.js"

const capacityBytes = 1 << 30

/** Another program takes the free space, and with `isGreedy` also all that becomes free later. */
function fill(t: ClusterWorld, id: number, isGreedy = false): void {
  const { disk } = t.of(id).machine
  disk.options.capacityBytes = isGreedy ? 1 : disk.usedBytes
}

const hasNoRole = async (t: ClusterWorld, id: number): Promise<boolean> =>
  (await states(t, otherThan(id))).every(({ leaderId, isrNodes }) => leaderId !== id && !isrNodes.includes(id))

async function create(t: ClusterWorld, at: number, name: string, replicationFactor: number) {
  const topic = { name, numPartitions: 6, replicationFactor, assignments: [], configs: [] }
  const { topics } = await t.ask(at, createTopics, { topics: [topic], timeoutMs: 5000, validateOnly: false })
  assert.equal(topics[0]!.errorCode, Errors.NONE)
  return t.of(at).node!.image.topics.get(name)!.partitions
}

async function send(t: ClusterWorld, to: number, partition: number, topic = "t"): Promise<number> {
  const { responses } = await t.ask(to, produce, produceRequest("x", { topic, partition, timeoutMs: 30_000 }), {
    version: 12,
  })
  return responses[0]!.partitionResponses[0]!.errorCode
}

for (const [round, role] of everyNth(2, [...["the active controller", "another node"].entries()]))
  for (const isGreedy of everyNth(2, [false, true]))
    test(`with a full disk of ${role}${isGreedy ? " and no reserve left" : ""}, writes continue within 2 s`, () =>
      underLoad(1, async (t, pulses) => {
        await t.passTime(2000)
        const id = await victim(t, round)
        const gapMs = await gap(t, pulses, () => fill(t, id, isGreedy), 6000)
        assert.ok(gapMs <= 2000, `${gapMs} ms`)
        assert.ok(await hasNoRole(t, id))
        for (const pulse of pulses) pulse.stop()
        assert.ok((await create(t, otherThan(id), "new", 1)).every(({ replicas }) => !replicas.includes(id)))
        t.of(id).machine.disk.options.capacityBytes = capacityBytes
        await t.until("it is in sync again", isWhole(t, otherThan(id)))
      }))

test("a full follower that has all records of an idle partition does not delay the next one", () =>
  underLoad(1, async (t, pulses) => {
    for (const pulse of pulses) pulse.stop()
    await t.passTime(3000)
    fill(t, 3)
    await t.until("it has left", async () => (await hasNoRole(t, 3)) || undefined)
    for (const [partition, { leaderId }] of (await states(t, 1)).entries()) {
      await t.passTime(6100)
      const fromMs = t.world.nowMs
      assert.equal(await send(t, leaderId, partition), Errors.NONE)
      assert.ok(t.world.nowMs - fromMs < 1000)
    }
  }))

test("a broker whose disk hangs sends its producers away, names no old leaders, and is not ready", () =>
  underLoad(1, async (t, pulses) => {
    for (const pulse of pulses) pulse.stop()
    const id = await victim(t, 1)
    const fromMs = t.world.nowMs
    t.of(id).machine.disk.hang(15_000)
    assert.equal(await send(t, id, id - 1), Errors.NOT_LEADER_OR_FOLLOWER)
    assert.ok(t.world.nowMs - fromMs < 3000)
    await assert.rejects(states(t, id))
    const node = t.of(id).node!
    assert.equal(node.readiness().find(({ name }) => name === "metadata caught up")!.isOk, false)
    await t.passTime(7000)
    assert.deepEqual(
      node.conditions().map(({ kind }) => kind),
      ["disk-slow", "metadata-behind"],
    )
    await t.until("it is in sync again", isWhole(t, otherThan(id)))
    assert.equal((await states(t, id)).length, 3)
  }))

test("a broker without a controller and without other brokers refuses only what it cannot commit", () =>
  underLoad(1, async (t, pulses) => {
    for (const pulse of pulses) pulse.stop()
    const own = (await create(t, 1, "single", 1)).findIndex(({ leader }) => leader === 1)
    t.crash(2)
    t.crash(3)
    await t.passTime(10_000)
    assert.equal((await states(t, 1)).length, 3)
    assert.equal(await send(t, 1, own, "single"), Errors.NONE)
    const fromMs = t.world.nowMs
    for (let tries = 0; tries < 3; tries++) assert.equal(await send(t, 1, 0), Errors.NOT_LEADER_OR_FOLLOWER)
    assert.ok(t.world.nowMs - fromMs < 7000)
  }))

if (isLong)
  test("a broker that sends heartbeats but that its followers cannot reach gives up its roles, once", () =>
    underLoad(1, async (t, pulses) => {
      const id = otherThan((await quorum(t)).leaderId)
      const block = () => {
        for (const other of ids) t.world.network.blockConnections(`node-${other}`, `node-${id}`)
      }
      assert.ok((await gap(t, pulses, block, 9000)) < 8000)
      for (const pulse of pulses) pulse.stop()
      assert.ok(await hasNoRole(t, id))
      const other = t.of(otherThan(id)).node!
      assert.deepEqual(
        t
          .of((await quorum(t)).leaderId)
          .node!.conditions()
          .map(({ text }) => text),
        [
          `cannot reach broker ${id}`,
          `broker ${id} has had to give up its leaderships: its link to another broker is broken`,
        ],
      )
      const { offset } = other.image
      await t.passTime(40_000)
      assert.equal(other.image.offset, offset)
      t.world.network.heal()
      await t.until("it is in sync again", isWhole(t, id))
    }))

const connect = (t: ClusterWorld, id: number) =>
  WireClient.connect(t.clients.env.network, { host: t.addressOf(id), port: clientPort })

test("with two full disks of three, producers are refused before their records are appended", () =>
  underLoad(1, async (t, pulses) => {
    await t.passTime(2000)
    fill(t, 2)
    fill(t, 3)
    await t.passTime(6000)
    for (const pulse of pulses) pulse.stop()
    for (const partition of [0, 1, 2]) assert.equal(await send(t, 1, partition), Errors.NOT_ENOUGH_REPLICAS)
  }))

test("a full disk is a problem in the health of the cluster, not only a warning", () =>
  underLoad(1, async (t) => {
    fill(t, 2)
    await t.passTime(3000)
    const client = new ClientCore(t.clients.env, { bootstrap: [`${t.addressOf(1)}:${clientPort}`] })
    const { problems } = await readHealth(client.admin())
    await client.close()
    assert.ok(
      problems.some(({ kind }) => kind === "disk-space"),
      JSON.stringify(problems),
    )
  }))

test("a broker without descriptors sends its readers away, although it cannot ask other brokers", () =>
  underLoad(1, async (t) => {
    const id = await victim(t, 1)
    const reader = await connect(t, id)
    t.of(id).machine.disk.options.openFilesMax = 0
    t.world.network.withoutDescriptors.add(`node-${id}`)
    await t.until("it has left", async () => (await hasNoRole(t, id)) || undefined)
    await t.passTime(3000)
    const topics = [{ topic: "t", partitions: [{ partition: id - 1, fetchOffset: 0, partitionMaxBytes: 1 }] }]
    const { responses } = await reader.send(fetch, 12, {
      maxWaitMs: 0,
      minBytes: 1,
      topics,
      forgottenTopicsData: [],
    } as never)
    assert.equal(responses[0]!.partitions[0]!.errorCode, Errors.NOT_LEADER_OR_FOLLOWER)
  }))

test("a replaced coordinator and leader gives a transactional producer only errors that lead to the new one", () =>
  underLoad(
    1,
    async (t, pulses) => {
      for (const pulse of pulses) pulse.stop()
      const { nodeId: id } = await t.ask(
        1,
        findCoordinator,
        { key: "a", keyType: 1, coordinatorKeys: [] },
        { version: 3 },
      )
      const producer = new TransactionalProducer(await connect(t, id), "a", 2)
      await t.until("it has an id", async () => (await producer.init()) === Errors.NONE || undefined)
      for (const other of ids) t.world.network.cutLink(`node-${id}`, `node-${other}`)
      await t.passTime(5000)
      assert.equal(await producer.end(true), Errors.NOT_COORDINATOR)
      assert.equal(await producer.produce(["x"], "t", id - 1), Errors.NOT_LEADER_OR_FOLLOWER)
    },
    { "transaction.state.log.num.partitions": "1" },
  ))

test("a follower that could not store a deletion of records returns to the in-sync set of an idle partition", () =>
  underLoad(1, async (t, pulses) => {
    for (const pulse of pulses) pulse.stop()
    await t.passTime(2000)
    const { options } = t.of(3).machine.disk
    options.openFilesMax = 0
    const topics = [{ name: "t", partitions: [{ partitionIndex: 0, offset: 5 }] }]
    await t.ask(1, deleteRecords, { topics, timeoutMs: 500 })
    await t.until("it has left", async () => (await hasNoRole(t, 3)) || undefined)
    options.openFilesMax = 4096
    await t.until("it is in sync again", isWhole(t, 1))
  }))
