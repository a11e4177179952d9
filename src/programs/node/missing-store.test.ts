import assert from "node:assert/strict"
import { test } from "node:test"
import { resourceTypes } from "../../broker/metadata/image.js"
import { createTopics } from "../../core/protocol/messages/create-topics.js"
import { incrementalAlterConfigs } from "../../core/protocol/messages/incremental-alter-configs.js"
import { type ClusterWorld, inClusterWorld } from "./fixtures/cluster-world.js"
import { tieredBrokerSettings as store } from "./fixtures/tiered-site.js"

type Settings = Record<string, string>

const interval = "ottla.remote.backup.interval.ms"
const tiered = { "remote.storage.enable": "true" }
const namesSettings = /remote\.log\.storage\.system\.enable=true.*rsm\.config\./

const settingsOf = (t: ClusterWorld, id: number, settings: Settings): Settings => ({
  "controller.quorum.voters": t.voters([1]),
  "process.roles": id === 1 ? "broker,controller" : "broker",
  ...settings,
})
const start = (t: ClusterWorld, id: number, settings: Settings = {}) => t.start(id, settingsOf(t, id, settings))
const refusal = (t: ClusterWorld, id: number) => t.refusal(id, settingsOf(t, id, {}))

/** Both resolve with the error message. Null: it has succeeded. */
async function create(t: ClusterWorld, name: string, settings: Settings) {
  const configs = Object.entries(settings).map(([name, value]) => ({ name, value }))
  const topics = [{ name, numPartitions: 1, replicationFactor: 1, assignments: [], configs }]
  return (await t.ask(1, createTopics, { topics, timeoutMs: 5000 })).topics[0]!.errorMessage
}
async function alter(t: ClusterWorld, topic: string, settings: Settings) {
  const configs = Object.entries(settings).map(([name, value]) => ({ name, value, configOperation: 0 }))
  const resourceType = topic === "" ? resourceTypes.broker : resourceTypes.topic
  const resources = [{ resourceType, resourceName: topic, configs }]
  return (await t.ask(1, incrementalAlterConfigs, { resources, validateOnly: false })).responses[0]!.errorMessage
}

const story = (name: string, run: (t: ClusterWorld) => Promise<void>, first: Settings = {}) =>
  test(name, () =>
    inClusterWorld([1, 2], async (t) => {
      t.world.objects.bucket("bucket")
      await start(t, 1, { ...store, ...first })
      await run(t)
    }),
  )

story("a new broker without a store is refused while a topic is tiered, and leaves no registration", async (t) => {
  assert.equal(await create(t, "events", tiered), null)
  const reason = await refusal(t, 2)
  assert.match(reason, /broker 2 has no object store, but the topic events has remote\.storage\.enable=true/)
  assert.match(reason, namesSettings)
  assert.equal(t.of(1).node!.image.brokers.has(2), false)
  await alter(t, "events", { "remote.storage.enable": "false", "remote.log.delete.on.disable": "true" })
  await start(t, 2)
})

story("a broker that has lost the settings of its store is refused while the cluster saves backups", async (t) => {
  await start(t, 2, store)
  assert.equal(await alter(t, "", { [interval]: "30000" }), null)
  await t.stop(2)
  assert.match(await refusal(t, 2), /but the cluster saves backups there \(ottla\.remote\.backup\.interval\.ms\)/)
  await alter(t, "", { [interval]: "0" })
  await start(t, 2)
})

story(
  "backups that only the file of another broker turns on also need the store",
  async (t) => {
    assert.match(await refusal(t, 2), /saves backups/)
    await t.stop(1)
    await start(t, 1)
    await start(t, 2)
  },
  { [interval]: "30000" },
)

story("tiering and backups are turned on only when each registered broker has a store", async (t) => {
  await start(t, 2)
  await create(t, "plain", {})
  const turnOn = async () => [
    await create(t, "events", tiered),
    await alter(t, "plain", tiered),
    await alter(t, "", { [interval]: "30000" }),
  ]
  await t.stop(2)
  for (const message of await turnOn()) {
    assert.match(message ?? "accepted", /broker 2 has none/)
    assert.match(message!, namesSettings)
  }
  await start(t, 2, store)
  assert.deepEqual(await turnOn(), [null, null, null])
})

story("backups in the files of the brokers are turned on node by node, with warnings until the end", async (t) => {
  await start(t, 2)
  await t.stop(1)
  await start(t, 1, { ...store, [interval]: "30000" })
  assert.ok(t.hasLogged(/warn .*saves backups.*broker 2 has none/))
  await t.stop(2)
  const conditions = (await start(t, 2)).conditions()
  assert.match(conditions.map(({ text }) => text).join(), /no object store, but the cluster saves backups/)
  await t.stop(2)
  assert.deepEqual((await start(t, 2, { ...store, [interval]: "30000" })).conditions(), [])
})
