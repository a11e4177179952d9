import assert from "node:assert/strict"
import { test } from "node:test"
import { loadServerConfig } from "../../core/config/server-config.js"
import { createTopics } from "../../core/protocol/messages/create-topics.js"
import { electLeaders } from "../../core/protocol/messages/elect-leaders.js"
import { metadata } from "../../core/protocol/messages/metadata.js"
import { produce } from "../../core/protocol/messages/produce.js"
import { World } from "../../core/sim/world.js"
import { encodeMetaProperties, metaPropertiesFile, replaceFile } from "../../broker/storage/files/checkpoint-files.js"
import { backupFile } from "../../broker/storage/directory/directory-identity.js"
import { openDirectories } from "./log-directories.js"
import { StartError } from "./node.js"
import { type BrokerWorld, inBrokerWorld, produceRequest } from "./fixtures/broker-world.js"
import { inClusterWorld } from "./fixtures/cluster-world.js"
import { copyDisk } from "./fixtures/disk-copy.js"

const topicNames = async (t: BrokerWorld) => (await t.metadata(null)).topics.map(({ name }) => name)

/** A node with these directories and a topic of four partitions, each with one record. */
async function filled(t: BrokerWorld, settings: Record<string, string>): Promise<void> {
  await t.start(settings)
  await t.createTopic("t", 4)
  for (let partition = 0; partition < 4; partition++) await t.produce(`${partition}`, { partition })
}

async function assertWhole(t: BrokerWorld): Promise<void> {
  assert.deepEqual(await topicNames(t), ["t"])
  for (let partition = 0; partition < 4; partition++)
    assert.deepEqual(await t.readAll("t", partition), [`${partition}`])
}

async function refusal(t: BrokerWorld, settings: Record<string, string>): Promise<string> {
  let message = "it started"
  await t.boot(settings).catch((error: unknown) => {
    assert.ok(error instanceof StartError, String(error))
    message = error.message
  })
  return message
}

const notStarted = { notStarted: true }

test("a node finds its metadata log at any position of log.dirs", async () => {
  await inBrokerWorld(async (t) => {
    await filled(t, { "log.dirs": "/a,/b" })
    await t.restart({ "log.dirs": "/b,/a" })
    await assertWhole(t)
    await t.restart({ "log.dirs": "/b,/a", "metadata.log.dir": "/a/" })
    await assertWhole(t)
  }, notStarted)
})

test("three controllers keep their topics if the order of log.dirs changes", async () => {
  await inClusterWorld([1, 2, 3], async (t) => {
    const settings = { "controller.quorum.voters": t.voters([1, 2, 3]) }
    await t.startAll({ ...settings, "log.dirs": "/a,/b" })
    const topic = { name: "t", numPartitions: 1, replicationFactor: 3, assignments: [], configs: [] }
    await t.ask(1, createTopics, { topics: [topic], timeoutMs: 5000 })
    await Promise.all([1, 2, 3].map((id) => t.stop(id)))
    await t.startAll({ ...settings, "log.dirs": "/b,/a" })
    const { topics } = await t.ask(1, metadata, {
      topics: null,
      includeClusterAuthorizedOperations: false,
      allowAutoTopicCreation: false,
      includeTopicAuthorizedOperations: false,
    })
    assert.deepEqual(
      topics.map(({ name }) => name),
      ["t"],
    )
  })
})

test("metadata.log.dir is refused if another log directory has the metadata log, and the error names both", async () => {
  await inBrokerWorld(async (t) => {
    await filled(t, { "log.dirs": "/a,/b" })
    await t.broker.stop()
    const message = await refusal(t, { "log.dirs": "/a,/b", "metadata.log.dir": "/b" })
    assert.match(message, /metadata\.log\.dir=\/b .* \/a .*set metadata\.log\.dir=\/a/)
    await t.start({ "log.dirs": "/a,/b", "metadata.log.dir": "/a" })
    await assertWhole(t)
  }, notStarted)
})

test("two log directories with a metadata log are refused by name", async () => {
  await inBrokerWorld(async (t) => {
    await filled(t, { "log.dirs": "/a" })
    await t.broker.stop()
    await t.node.env.disk.makeDirectory("/b/__cluster_metadata-0")
    await replaceFile(t.node.env.disk, "/b/__cluster_metadata-0", "quorum-state", Buffer.from("a vote"))
    for (const settings of [{}, { "metadata.log.dir": "/a" }, { "metadata.log.dir": "/b" }])
      assert.match(
        await refusal(t, { "log.dirs": "/a,/b", ...settings }),
        /\/a and \/b each have a metadata log.*newest is in \/a: move \/b\/__cluster_metadata-0 out/,
      )
  }, notStarted)
})

test("metadata.log.dir may be outside log.dirs, and has no partitions", async () => {
  const settings = { "log.dirs": "/a,/b", "metadata.log.dir": "/m" }
  await inBrokerWorld(async (t) => {
    await filled(t, settings)
    await t.restart(settings)
    await assertWhole(t)
    await t.crash("power", settings)
    await assertWhole(t)
    const folders = new Set(t.disk.paths().map((path) => path.split("/").slice(0, 3).join("/")))
    assert.ok(folders.has("/m/__cluster_metadata-0") && folders.has("/m/meta.properties"))
    assert.ok(![...folders].some((path) => /\/m\/t-|\/[ab]\/__cluster/.test(path)), [...folders].join(" "))
    assert.deepEqual(t.broker.directories, ["/a", "/b"])
  }, notStarted)
})

test("a single controller with partitions and without a metadata log does not start", async () => {
  await inBrokerWorld(async (t) => {
    await filled(t, { "log.dirs": "/a", "metadata.log.dir": "/m" })
    await t.broker.stop()
    assert.match(await refusal(t, { "log.dirs": "/a" }), /\/a has partitions.*metadata\.log\.dir/)
    assert.match(await refusal(t, { "log.dirs": "/a", "metadata.log.dir": "/other" }), /\/a has partitions.*\/other/)
    await t.start({ "log.dirs": "/a", "metadata.log.dir": "/m" })
    await assertWhole(t)
  }, notStarted)
})

test("a backup of logs is refused as a log directory", async () => {
  await inBrokerWorld(async (t) => {
    const { disk } = t.node.env
    await disk.makeDirectory("/backup/logs-1")
    await replaceFile(disk, "/backup", backupFile, Buffer.from("{}"))
    assert.match(await refusal(t, { "log.dirs": "/backup" }), /\/backup is a backup.*ottla cluster restore/)
  }, notStarted)
})

test("a directory with partitions that is only metadata.log.dir is refused, because they would not be served", async () => {
  await inBrokerWorld(async (t) => {
    await filled(t, { "log.dirs": "/a,/b" })
    await t.broker.stop()
    assert.match(
      await refusal(t, { "log.dirs": "/b", "metadata.log.dir": "/a" }),
      /\/a has partitions.*add it to log\.dirs/,
    )
  }, notStarted)
})

test("a metadata.log.dir outside log.dirs that earlier versions ignored stays ignored, with a warning", async () => {
  const warnings: string[] = []
  await inBrokerWorld(
    async (t) => {
      await filled(t, { "log.dirs": "/a" })
      await t.restart({ "log.dirs": "/a", "metadata.log.dir": "/m" })
      await assertWhole(t)
      assert.ok(warnings.some((line) => /metadata\.log\.dir/.test(line)))
      assert.ok(!t.disk.paths().some((path) => path.startsWith("/m")))
    },
    { ...notStarted, onLog: ({ message, fields }) => warnings.push(`${message} ${JSON.stringify(fields)}`) },
  )
})

test("a new disk may be at any position of log.dirs, and joins the cluster of the others", async () => {
  for (const order of ["/new,/data", "/data,/new"]) {
    await inBrokerWorld(async (t) => {
      await filled(t, { "log.dirs": "/data" })
      const { clusterId } = t.broker
      await t.restart({ "log.dirs": order })
      assert.equal(t.broker.clusterId, clusterId)
      await assertWhole(t)
      await t.restart({ "log.dirs": order.split(",").reverse().join(",") })
      await assertWhole(t)
    }, notStarted)
  }
})

test("an empty directory with another cluster id, left by a refused start, joins the cluster of the others", async () => {
  await inBrokerWorld(async (t) => {
    await filled(t, { "log.dirs": "/data" })
    const { clusterId } = t.broker
    await t.broker.stop()
    const { disk, random } = t.node.env
    await disk.makeDirectory("/new")
    const properties = { clusterId: random.uuid(), nodeId: 1, directoryId: random.uuid() }
    await replaceFile(disk, "/new", metaPropertiesFile, encodeMetaProperties(properties))
    await t.start({ "log.dirs": "/new,/data" })
    assert.equal(t.broker.clusterId, clusterId)
    await assertWhole(t)
    await t.restart({ "log.dirs": "/data,/new" })
    await assertWhole(t)
  }, notStarted)
})

test("a copy of a log directory beside the original is refused by name", async () => {
  await inBrokerWorld(async (t) => {
    await filled(t, { "log.dirs": "/a,/b" })
    await t.broker.stop()
    const { disk } = t.node.env
    await disk.makeDirectory("/copy")
    await replaceFile(disk, "/copy", metaPropertiesFile, await disk.readFile(`/b/${metaPropertiesFile}`, 1000))
    assert.match(await refusal(t, { "log.dirs": "/a,/b,/copy" }), /\/b and \/copy have the same directory\.id/)
    // Otherwise an operator could keep the copy of the metadata log and remove the original.
    await copyDisk(t.node, "/a", t.node, "/copy")
    assert.match(await refusal(t, { "log.dirs": "/copy,/a,/b" }), /\/copy and \/a have the same directory\.id/)
  }, notStarted)
})

test("a broker that starts with a misspelt log.dirs reports the missing directory, and continues when it is corrected", async () => {
  await inClusterWorld([1, 2, 3], async (t) => {
    const settings = { "controller.quorum.voters": t.voters([1, 2, 3]) }
    await t.startAll(settings)
    const topicOn = (name: string, ...brokerIds: number[]) => ({
      name,
      numPartitions: -1,
      replicationFactor: -1,
      assignments: [{ partitionIndex: 0, brokerIds }],
      configs: [],
    })
    await t.ask(1, createTopics, { topics: [topicOn("t", 3, 1, 2), topicOn("single", 3)], timeoutMs: 5000 })
    const leaders = async () => {
      const { topics } = await t.ask(1, metadata, {
        topics: null,
        includeClusterAuthorizedOperations: false,
        allowAutoTopicCreation: false,
        includeTopicAuthorizedOperations: false,
      })
      return Object.fromEntries(topics.map(({ name, partitions }) => [name!, partitions[0]!.leaderId]))
    }
    /** Stores a record in the topic that only broker 3 has. Resolves with its offset. */
    const store = () =>
      t.until("a record is stored", async () => {
        const answer = await t.ask(3, produce, produceRequest("x", { topic: "single" }), { version: 12 })
        const { errorCode, baseOffset } = answer.responses[0]!.partitionResponses[0]!
        return errorCode === 0 ? baseOffset : undefined
      })
    assert.equal(await store(), 0)
    const warning =
      /node-3 warn broker 3 has started without log directories .*: \S{22} \(partitions: 2\)\. .*log\.dirs is wrong/
    await t.stop(3)
    await t.start(3, settings)
    assert.ok(!t.hasLogged(warning))
    await t.stop(3)
    await t.start(3, { ...settings, "log.dirs": "/dta" })
    assert.ok(t.hasLogged(warning))
    assert.equal((await leaders()).single, -1)
    await t.stop(3)
    await t.start(3, settings)
    // `ottla cluster recover` does the same.
    const topicPartitions = [{ topic: "single", partitions: [0] }]
    await t.until("the only replica leads again", async () => {
      await t.ask(1, electLeaders, { electionType: 1, topicPartitions, timeoutMs: 5000 })
      return (await leaders()).single === 3 || undefined
    })
    assert.equal(await store(), 1)
  })
})

test("a single node reports a new data directory, as a warning if a settings file has its roles", async () => {
  const roles = "process.roles=broker,controller\n"
  for (const [properties, level] of [
    [roles, "warn"],
    ["", "info"],
  ] as const) {
    const lines: string[] = []
    const world = new World(1, { onLog: ({ level, message }) => lines.push(`${level} ${message}`) })
    await world.run(async () => {
      const { env } = world.addNode("node")
      const { config, errors } = loadServerConfig({ properties, overrides: { "log.dirs": "/dta" } })
      assert.deepEqual(errors, [])
      for (let starts = 0; starts < 2; starts++) {
        const logs = await openDirectories(env, config!, { configOf: () => assert.fail() })
        await logs.close()
      }
    })
    const warnings = lines.filter((line) => line.includes("a new data directory was created at /dta"))
    assert.equal(warnings.length, 1)
    assert.match(warnings[0]!, level === "warn" ? /^warn .*If it had data before, .*correct log\.dirs/ : /^info /)
  }
})
