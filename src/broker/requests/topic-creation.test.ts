import assert from "node:assert/strict"
import { test } from "node:test"
import { zeroUuid } from "../../core/base/ids.js"
import { type ClusterWorld, inClusterWorld } from "../../programs/node/fixtures/cluster-world.js"
import { Errors } from "../../core/protocol/errors.js"
import { createTopics } from "../../core/protocol/messages/create-topics.js"
import { findCoordinator } from "../../core/protocol/messages/find-coordinator.js"
import { metadata } from "../../core/protocol/messages/metadata.js"
import { streamsGroupHeartbeat } from "../../core/protocol/messages/streams-group-heartbeat.js"

type Settings = Record<string, string>

const ofController = { "num.partitions": "2", "default.replication.factor": "3" }

/** Starts a controller with `ofController`, and three brokers with these settings. */
const withSeparateController = (ofBrokers: Settings, story: (t: ClusterWorld) => Promise<void>): Promise<void> =>
  inClusterWorld([1, 2, 3, 9], async (t) => {
    const common = { "controller.quorum.voters": t.voters([9]), "offsets.topic.num.partitions": "1" }
    await Promise.all([
      t.start(9, { ...common, ...ofController, "process.roles": "controller" }),
      t.startAll({ ...common, ...ofBrokers, "process.roles": "broker" }, [1, 2, 3]),
    ])
    await story(t)
  })

const noOperations = { includeClusterAuthorizedOperations: false, includeTopicAuthorizedOperations: false }

const described = async (t: ClusterWorld, name: string, allowAutoTopicCreation: boolean) =>
  (await t.ask(1, metadata, { topics: [{ name, topicId: zeroUuid }], allowAutoTopicCreation, ...noOperations }))
    .topics[0]!

/** The numbers of partitions and of replicas. Undefined: the topic does not exist. */
async function sizeOf(t: ClusterWorld, name: string, mayCreate = false): Promise<number[] | undefined> {
  const { partitions } = await described(t, name, mayCreate)
  return partitions[0] && [partitions.length, partitions[0].replicaNodes.length]
}

test("an automatically created topic gets each number from the broker if that sets it, and else from the controller", async () => {
  const cases: readonly (readonly [Settings, number[]])[] = [
    [{ "num.partitions": "6", "default.replication.factor": "2" }, [6, 2]],
    [{ "num.partitions": "1" }, [1, 3]],
    [{ "default.replication.factor": "1" }, [2, 1]],
    [{}, [2, 3]],
  ]
  for (const [settings, size] of cases)
    await withSeparateController(settings, async (t) => assert.deepEqual(await sizeOf(t, "orders", true), size))
})

test("a broker's number of replicas that no request can hold is refused", () =>
  withSeparateController({ "default.replication.factor": "65537" }, async (t) =>
    assert.equal((await described(t, "orders", true)).errorCode, Errors.INVALID_REPLICATION_FACTOR),
  ))

test("CreateTopics without numbers gets those of the controller, as in Kafka", () =>
  withSeparateController({ "num.partitions": "6", "default.replication.factor": "2" }, async (t) => {
    const topic = { name: "orders", numPartitions: -1, replicationFactor: -1, assignments: [], configs: [] }
    await t.ask(1, createTopics, { topics: [topic], timeoutMs: 1000 })
    assert.deepEqual(await t.until("the topic exists", () => sizeOf(t, "orders")), [2, 3])
  }))

test("an internal topic of a streams group without a number of replicas gets that of the broker", () =>
  withSeparateController({ "default.replication.factor": "2" }, async (t) => {
    await sizeOf(t, "orders", true)
    const changelog = (name: string, replicationFactor: number) => ({
      ...{ name, replicationFactor },
      ...{ partitions: 0, topicConfigs: [] },
    })
    const subtopology = {
      ...{ subtopologyId: "0", sourceTopics: ["orders"], sourceTopicRegex: [], copartitionGroups: [] },
      ...{ repartitionSinkTopics: [], repartitionSourceTopics: [] },
      stateChangelogTopics: [changelog("by-default", 0), changelog("given", 1)],
    }
    const size = await t.until("the changelogs exist", async () => {
      const { coordinators } = await t.ask(1, findCoordinator, { key: "", coordinatorKeys: ["app"] })
      if (coordinators[0]!.errorCode !== Errors.NONE) return undefined
      await t.ask(coordinators[0]!.nodeId, streamsGroupHeartbeat, {
        ...{ groupId: "app", memberId: "m", memberEpoch: 0, endpointInformationEpoch: 0, rebalanceTimeoutMs: 60_000 },
        ...{ activeTasks: [], standbyTasks: [], warmupTasks: [], processId: "p" },
        topology: { epoch: 0, subtopologies: [subtopology] },
      })
      return sizeOf(t, "by-default")
    })
    assert.deepEqual(
      [size, await sizeOf(t, "given")],
      [
        [2, 2],
        [2, 1],
      ],
    )
  }))
