import assert from "node:assert/strict"
import { test } from "node:test"
import { loadServerConfig } from "../../core/config/server-config.js"
import { Errors } from "../../core/protocol/errors.js"
import { alterReplicaLogDirs } from "../../core/protocol/messages/alter-replica-log-dirs.js"
import { createTopics } from "../../core/protocol/messages/create-topics.js"
import { describeLogDirs } from "../../core/protocol/messages/describe-log-dirs.js"
import { incrementalAlterConfigs } from "../../core/protocol/messages/incremental-alter-configs.js"
import { type BrokerWorld, inBrokerWorld } from "./fixtures/broker-world.js"

const settings = { "log.dirs": "/a,/b" }

async function cordon(t: BrokerWorld, value: string, resourceName = "1"): Promise<string> {
  const { responses } = await t.client.send(incrementalAlterConfigs, 1, {
    validateOnly: false,
    resources: [{ resourceType: 4, resourceName, configs: [{ name: "cordoned.log.dirs", configOperation: 0, value }] }],
  })
  await t.passTime(50)
  return `${responses[0]!.errorCode} ${responses[0]!.errorMessage}`
}

async function create(t: BrokerWorld, name: string): Promise<number> {
  const topics = [{ name, numPartitions: 4, replicationFactor: 1, assignments: [], configs: [] }]
  return (await t.client.send(createTopics, 7, { topics, timeoutMs: 1000 })).topics[0]!.errorCode
}

async function directories(t: BrokerWorld): Promise<string[]> {
  const { results } = await t.client.send(describeLogDirs, 5, { topics: null })
  return results.map(
    ({ logDir, isCordoned, topics }) =>
      `${logDir} ${isCordoned ? "cordoned" : "open"} ${topics.flatMap(({ partitions }) => partitions).length}`,
  )
}

test("a cordoned directory is reported, and gets neither new nor moved logs", () =>
  inBrokerWorld(
    async (t) => {
      await cordon(t, "/a")
      assert.equal(await create(t, "t"), Errors.NONE)
      assert.deepEqual(await directories(t), ["/a cordoned 0", "/b open 4"])
      const dirs = [{ path: "/a", topics: [{ name: "t", partitions: [0] }] }]
      const move = async () =>
        (await t.client.send(alterReplicaLogDirs, 2, { dirs })).results[0]!.partitions[0]!.errorCode
      assert.equal(await move(), Errors.INVALID_REPLICA_ASSIGNMENT)
      await cordon(t, "")
      assert.equal(await move(), Errors.NONE)
    },
    { settings },
  ))

test("a broker whose directories are all cordoned gets no topic, and a dynamic value replaces that of the file", () =>
  inBrokerWorld(
    async (t) => {
      assert.equal(await create(t, "t"), Errors.INVALID_REPLICATION_FACTOR)
      await cordon(t, "")
      assert.equal(await create(t, "t"), Errors.NONE)
      await cordon(t, "/b, /a")
      assert.equal(await create(t, "u"), Errors.INVALID_REPLICATION_FACTOR)
      await t.restart()
      assert.equal(await create(t, "u"), Errors.INVALID_REPLICATION_FACTOR)
      assert.deepEqual(await directories(t), ["/a cordoned 2", "/b cordoned 2"])
    },
    { settings: { ...settings, "cordoned.log.dirs": "*" } },
  ))

test("unknown directories and * beside others are refused, in a file and as a change", () =>
  inBrokerWorld(
    async (t) => {
      const refused = { "/a,/c": /Missing entries : \/c$/, "*,/a": /must not contain other values/ }
      for (const [value, reason] of Object.entries(refused)) {
        assert.match(loadServerConfig({ overrides: { ...settings, "cordoned.log.dirs": value } }).errors.join(), reason)
        assert.match(await cordon(t, value), new RegExp(`^42 .*${reason.source}`))
      }
      assert.match(await cordon(t, "*", ""), /^42 .*broker id must be specified/)
      assert.match(await cordon(t, "*", "2"), /^42 Unexpected broker id/)
    },
    { settings },
  ))
