import assert from "node:assert/strict"
import { test } from "node:test"
import { zeroUuid } from "../../core/base/ids.js"
import { type BrokerRegistration, emptyImage } from "../metadata/image.js"
import { Errors } from "../../core/protocol/errors.js"
import { createTopics } from "../../core/protocol/messages/create-topics.js"
import { findCoordinator } from "../../core/protocol/messages/find-coordinator.js"
import { metadata } from "../../core/protocol/messages/metadata.js"
import { InternalTopicCreation, leavingWaitMs, startingWaitMs } from "./internal-topic-creation.js"
import { type ClusterWorld, inClusterWorld } from "../../programs/node/fixtures/cluster-world.js"

const ids = [1, 2, 3]
const settingsOf = (t: ClusterWorld) => ({
  "controller.quorum.voters": t.voters(ids),
  "offsets.topic.num.partitions": "1",
})

async function askForCoordinator(t: ClusterWorld, id: number): Promise<number> {
  const { coordinators } = await t.ask(id, findCoordinator, { key: "", keyType: 0, coordinatorKeys: ["g"] })
  return coordinators[0]!.errorCode
}

const groupsWork = (t: ClusterWorld, id: number, withinMs?: number) =>
  t.until(
    "the group has a coordinator",
    async () => (await askForCoordinator(t, id)) === Errors.NONE || undefined,
    withinMs,
  )

async function offsetsReplicas(t: ClusterWorld, id: number): Promise<number[]> {
  const { topics } = await t.ask(id, metadata, {
    topics: [{ topicId: zeroUuid, name: "__consumer_offsets" }],
    includeClusterAuthorizedOperations: false,
    includeTopicAuthorizedOperations: false,
  })
  return [...topics[0]!.partitions[0]!.replicaNodes].sort()
}

test("the topic of offsets gets a replica on a dead broker when the first group asks", () =>
  inClusterWorld(ids, async (t) => {
    await t.startAll(settingsOf(t))
    t.crash(3)
    await t.passTime(20_000)
    await groupsWork(t, 1)
    assert.deepEqual(await offsetsReplicas(t, 1), ids)
  }))

/** A broker without leaderships stops at once, without a controlled shutdown. */
async function startAllLeading(t: ClusterWorld): Promise<void> {
  await t.startAll(settingsOf(t))
  const assignments = [{ partitionIndex: 0, brokerIds: [3, 1] }]
  const topic = { name: "t", numPartitions: -1, replicationFactor: -1, assignments, configs: [] }
  const { topics } = await t.ask(1, createTopics, { topics: [topic], timeoutMs: 5000 })
  assert.equal(topics[0]!.errorCode, Errors.NONE)
}

test("the topic of offsets gets all replicas if the first group asks while a broker stops", () =>
  inClusterWorld(ids, async (t) => {
    await startAllLeading(t)
    const stopping = t.stop(3)
    await t.until("broker 3 hands over", () => t.hasLogged(/"brokerId":3.*"state":"controlled-shutdown"/) || undefined)
    assert.equal(await askForCoordinator(t, 1), Errors.COORDINATOR_NOT_AVAILABLE)
    await groupsWork(t, 1, 5000)
    assert.deepEqual(await offsetsReplicas(t, 1), ids)
    await stopping
  }))

test("new topics get replicas on a stopped broker", () =>
  inClusterWorld(ids, async (t) => {
    await startAllLeading(t)
    await t.stop(3)
    await groupsWork(t, 1, 1000)
    assert.deepEqual(await offsetsReplicas(t, 1), ids)
    const topic = { name: "u", numPartitions: 1, replicationFactor: 3, assignments: [], configs: [] }
    const { topics } = await t.ask(1, createTopics, { topics: [topic], timeoutMs: 5000 })
    assert.equal(topics[0]!.errorCode, Errors.NONE, topics[0]!.errorMessage ?? "")
  }))

test("the topic of offsets gets all replicas if the first group asks while a slow node of a new cluster starts", () =>
  inClusterWorld(ids, async (t) => {
    Object.assign(t.of(2).machine.disk.options, { syncLatencyNs: { least: 100_000_000, spread: 0 } })
    const starting = t.startAll(settingsOf(t))
    const first = await t.until("one serves", () => ids.find((id) => t.of(id).node))
    await groupsWork(t, first)
    await starting
    assert.deepEqual(await offsetsReplicas(t, first), ids)
  }))

test("groups wait a moment for a broker that is not registered yet, but not forever", () =>
  inClusterWorld(ids, async (t) => {
    const settings = { ...settingsOf(t), "controller.quorum.voters": t.voters([2, 3]) }
    const controllers = t.startAll({ ...settings, "process.roles": "controller" }, [2, 3])
    await t.start(1, { ...settings, "process.roles": "broker" })
    await controllers
    await groupsWork(t, 1, startingWaitMs + 1000)
    assert.deepEqual(await offsetsReplicas(t, 1), [1])
  }))

test("a single broker creates the topic of offsets at once", () =>
  inClusterWorld([1], async (t) => {
    await t.start(1, { "offsets.topic.num.partitions": "1" })
    assert.equal(await askForCoordinator(t, 1), Errors.NONE)
  }))

test("groups do not wait forever for a broker that stops, and not at all for one that cannot have replicas", async () => {
  const registered = (brokerId: number, more: Partial<BrokerRegistration> = {}): [number, BrokerRegistration] => [
    brokerId,
    {
      brokerId,
      brokerEpoch: brokerId * 10,
      incarnationId: zeroUuid,
      endPoints: [],
      features: [],
      rack: null,
      fenced: false,
      inControlledShutdown: false,
      logDirs: ["d"],
      cordonedLogDirs: [],
      machineId: null,
      recordedIn: [],
      objectStore: -1,
      ...more,
    },
  ]
  let nowMs = 0
  let third = registered(3, { inControlledShutdown: true })
  const factors: number[] = []
  const creation = new InternalTopicCreation({
    topics: {
      create(topics) {
        factors.push(...topics.map(({ replicationFactor }) => replicationFactor))
        return Promise.resolve(new Map())
      },
    },
    image: () => ({ ...emptyImage, brokers: new Map([registered(1), registered(2), third]) }),
    voters: () => [1],
    env: { clock: { monotonicMs: () => nowMs, wallMs: () => 0 }, log: { log() {} } },
    settings: { t: { numPartitions: 1, replicationFactor: 3, replicationFactorIsDefault: true, configs: {} } },
  })
  const factorAt = async (ms: number) => {
    nowMs = ms
    await creation.ensure("t")
    return factors.pop()
  }
  assert.equal(await factorAt(0), undefined)
  assert.equal(await factorAt(leavingWaitMs - 1), undefined)
  // Its next process stops too.
  third = registered(3, { inControlledShutdown: true, brokerEpoch: 31 })
  assert.equal(await factorAt(leavingWaitMs), undefined)
  assert.equal(await factorAt(2 * leavingWaitMs), 2)
  third = registered(3, { cordonedLogDirs: ["d"] })
  assert.equal(await factorAt(2 * leavingWaitMs), 2)
})
