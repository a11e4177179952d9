import assert from "node:assert/strict"
import { readFileSync } from "node:fs"
import { join } from "node:path"
import { test } from "node:test"
import { byTier } from "../../../verify/harness/series.js"
import { createTopics } from "../../core/protocol/messages/create-topics.js"
import { deleteTopics } from "../../core/protocol/messages/delete-topics.js"
import { initProducerId } from "../../core/protocol/messages/init-producer-id.js"
import { apiVersions } from "../../core/protocol/messages/api-versions.js"
import { encodeRecord } from "../../broker/metadata/records.js"
import { bootstrapFeatures } from "../../broker/requests/features.js"
import { Node, StartError } from "./node.js"
import { type BrokerWorld, inBrokerWorld } from "./fixtures/broker-world.js"
import { loadServerConfig } from "../../core/config/server-config.js"

const metadataFolder = "/data/__cluster_metadata-0"

test("records, topics and settings survive a kill and a power cut", async () => {
  await inBrokerWorld(async (t) => {
    const topicId = await t.createTopic("t", 2, { "retention.ms": "86400000" })
    await t.produce("a")
    await t.crash("kill")
    await t.produce("b")
    await t.crash("power")
    assert.deepEqual(await t.readAll(), ["a", "b"])
    const { topics } = await t.metadata(["t"])
    assert.equal(topics[0]!.topicId, topicId)
    assert.equal(topics[0]!.partitions.length, 2)
  })
})

test("after a clean stop the next start recovers nothing", async () => {
  await inBrokerWorld(async (t) => {
    await t.createTopic()
    await t.produce("a")
    await t.broker.stop()
    assert.ok(t.disk.paths().includes("/data/.kafka_cleanshutdown"))
    t.world.logLines.length = 0
    await t.start()
    assert.ok(!t.disk.paths().includes("/data/.kafka_cleanshutdown"))
    assert.deepEqual(
      t.world.logLines.filter(({ message }) => /recover/i.test(message)),
      [],
    )
    assert.deepEqual(await t.readAll(), ["a"])
  })
})

test("a start that was interrupted at any disk operation can be repeated, and the cluster has its features", async () => {
  let operations = 0
  await inBrokerWorld(
    async (t) => {
      await t.boot()
      operations = t.disk.operationCount
    },
    { notStarted: true },
  )
  assert.ok(operations > 20)
  for (let at = 1; at <= operations; at += byTier(5, 1)) {
    for (const how of ["kill", "power"] as const) {
      await inBrokerWorld(
        async (t) => {
          t.disk.intercept = ({ number }) => (number === at ? { crash: how, when: "after" } : undefined)
          await Promise.race([t.boot(), t.passTime(5000)])
          t.disk.intercept = undefined
          if (!t.node.alive) t.node.restart()
          else return
          await t.start()
          const { finalizedFeatures } = await t.client.send(apiVersions, 4, {
            clientSoftwareName: "a",
            clientSoftwareVersion: "1",
          })
          assert.deepEqual(
            new Map(finalizedFeatures.map(({ name, maxVersionLevel }) => [name, maxVersionLevel])),
            // Its own disk is the first voter, identified by its id.
            new Map([
              ...bootstrapFeatures.map((each) => [each.name, each.featureLevel] as const),
              ["kraft.version", 1],
            ]),
            `cut off by ${how} at operation ${at}`,
          )
          await t.createTopic()
        },
        { notStarted: true, seed: `${at} ${how}` },
      )
    }
  }
})

test("metadata is unchanged after a crash at any disk operation of creating and deleting topics", async () => {
  const story = async (t: Parameters<Parameters<typeof inBrokerWorld>[0]>[0], done: (step: string) => void) => {
    await t.createTopic("a", 2)
    done("a")
    await t.createTopic("b", 1, { "retention.ms": "86400000" })
    done("b")
    assert.equal(await t.deleteTopic("a"), 0)
    done("not a")
  }
  let first = 0
  let last = 0
  await inBrokerWorld(async (t) => {
    first = t.disk.operationCount + 1
    await story(t, () => {})
    last = t.disk.operationCount
  })
  for (let at = first; at <= last; at++) {
    await inBrokerWorld(
      async (t) => {
        const steps: string[] = []
        t.disk.intercept = ({ number }) => (number === at ? { crash: "power", when: "after" } : undefined)
        await t.orDeath(
          story(t, (step) => steps.push(step)),
          5000,
        )
        t.disk.intercept = undefined
        if (t.node.alive) return
        t.node.restart()
        await t.start()
        const names = (await t.metadata(null)).topics.map(({ name }) => name)
        if (steps.includes("b")) assert.ok(names.includes("b"), `crash at ${at}`)
        if (steps.includes("not a")) assert.ok(!names.includes("a"), `crash at ${at}`)
        else if (steps.includes("b")) assert.ok(names.length <= 2)
        else if (steps.includes("a")) assert.ok(names.includes("a"), `crash at ${at}`)
        for (const name of names) {
          const { partitions } = (await t.metadata([name!])).topics[0]!
          for (const { partitionIndex } of partitions)
            assert.equal((await t.produce("x", { topic: name!, partition: partitionIndex })).errorCode, 0)
        }
        assert.deepEqual(t.fatal, [])
      },
      { seed: at },
    )
  }
})

test("producer ids are never assigned twice, also after a crash", async () => {
  await inBrokerWorld(async (t) => {
    const seen = new Set<number>()
    for (let life = 0; life < 4; life++) {
      const ids = await Promise.all(
        Array.from({ length: 5 }, () =>
          t.client.send(initProducerId, 5, { transactionalId: null, transactionTimeoutMs: 0 }),
        ),
      )
      for (const { errorCode, producerId, producerEpoch } of ids) {
        assert.deepEqual([errorCode, producerEpoch], [0, 0])
        assert.ok(!seen.has(producerId))
        seen.add(producerId)
      }
      await t.crash(life % 2 === 0 ? "kill" : "power")
    }
  })
})

test("snapshots limit the size of the metadata log, and a node starts from one", async () => {
  await inBrokerWorld(
    async (t) => {
      for (let round = 0; round < 40; round++) {
        await t.createTopic(`t${round}`, 3)
        if (round % 2 === 0) assert.equal(await t.deleteTopic(`t${round}`), 0)
      }
      await t.passTime(100_000)
      const snapshots = () => t.disk.paths().filter((path) => /__cluster_metadata-0\/[\d-]+\.checkpoint$/.test(path))
      assert.equal(snapshots().length, 1)
      assert.ok(
        !t.disk.paths().includes(`${metadataFolder}/${"0".repeat(20)}.log`),
        "the log has let go of its beginning",
      )
      const topics = async () =>
        (await t.metadata(null)).topics.map(
          ({ name, topicId, partitions }) => `${name} ${topicId} ${partitions.length}`,
        )
      const before = await topics()
      await t.crash("power")
      assert.deepEqual((await topics()).sort(), before.sort())
      assert.equal(before.length, 20)
    },
    { settings: { "metadata.log.max.record.bytes.between.snapshots": "2000" } },
  )
})

test("records that a restarted node reads count for the next snapshot", async () => {
  await inBrokerWorld(
    async (t) => {
      const snapshots = () => t.disk.paths().filter((path) => /__cluster_metadata-0\/[\d-]+\.checkpoint$/.test(path))
      for (let round = 0; round < 12 && snapshots().length === 0; round++) {
        await t.createTopic(`t${round}`)
        await t.restart()
        await t.passTime(1000)
      }
      assert.equal(snapshots().length, 1)
    },
    { settings: { "metadata.log.max.record.bytes.between.snapshots": "3000" } },
  )
})

test("a node whose metadata log has a failed disk stops", async () => {
  await inBrokerWorld(async (t) => {
    t.disk.intercept = ({ kind, path }) =>
      kind === "sync" && path.includes("__cluster_metadata") ? { error: "EIO" } : undefined
    void t.createTopic().catch(() => {})
    await t.passTime(1000)
    assert.equal(t.fatal.length, 1)
    assert.match(t.fatal[0]!, /EIO/)
  })
})

/** Creates a directory as `kafka-storage format` does. */
async function formattedByKafka(t: BrokerWorld, checkpoint: string, path = "bootstrap.checkpoint"): Promise<void> {
  const { disk } = t.node.env
  await disk.makeDirectory("/data")
  if (path.includes("/")) await disk.makeDirectory(`/data/${path.split("/")[0]}`)
  for (const [name, content] of [
    [path, readFileSync(join(process.cwd(), "src/broker/metadata/testdata", checkpoint))],
    [
      "meta.properties",
      Buffer.from("version=1\ncluster.id=4L6g3nShT-eMCtK--X86sw\nnode.id=1\ndirectory.id=uJwFSXvTQmmqMBF2kqSg5w\n"),
    ],
  ] as const) {
    const file = await disk.open(`/data/${name}`, { create: true })
    await file.write([content], 0)
    await file.close()
  }
}

async function finalizedFeatures(t: BrokerWorld): Promise<Map<string, number>> {
  const answer = await t.client.send(apiVersions, 4, { clientSoftwareName: "a", clientSoftwareVersion: "1" })
  return new Map(answer.finalizedFeatures.map(({ name, maxVersionLevel }) => [name, maxVersionLevel]))
}

test("a directory that kafka-storage has formatted is used with its features", async () => {
  await inBrokerWorld(
    async (t) => {
      await formattedByKafka(t, "kafka-4.3.1-bootstrap.checkpoint")
      await t.start()
      assert.equal(t.broker.clusterId, "4L6g3nShT-eMCtK--X86sw")
      const features = await finalizedFeatures(t)
      assert.equal(features.get("metadata.version"), 30)
      assert.ok(features.size >= 5)
    },
    { notStarted: true },
  )
})

test("a feature that the administrator has left off stays off", async () => {
  await inBrokerWorld(
    async (t) => {
      await formattedByKafka(t, "kafka-4.3.1-bootstrap-group-version-0.checkpoint")
      await t.start()
      assert.equal((await finalizedFeatures(t)).get("group.version"), undefined)
      await t.restart()
      assert.equal((await finalizedFeatures(t)).get("group.version"), undefined)
    },
    { notStarted: true },
  )
})

test("the first records that kafka-storage 4.4 has put into the first snapshot are written to the log", async () => {
  await inBrokerWorld(
    async (t) => {
      const snapshot = "__cluster_metadata-0/00000000000000000000-0000000000.checkpoint"
      await formattedByKafka(t, "kafka-4.4.0-first-snapshot-group-version-0.checkpoint", snapshot)
      await t.start()
      const features = await finalizedFeatures(t)
      assert.deepEqual([features.get("metadata.version"), features.get("group.version")], [30, undefined])
      // Other nodes get only the log.
      const log = await t.node.env.disk.readFile(`${metadataFolder}/00000000000000000000.log`, 1 << 20)
      assert.ok(
        log.includes(
          encodeRecord({ type: "FeatureLevelRecord", value: { name: "metadata.version", featureLevel: 30 } }),
        ),
      )
      await t.restart()
      assert.deepEqual(await finalizedFeatures(t), features)
    },
    { notStarted: true },
  )
})

test("two brokers can run in one process", async () => {
  await inBrokerWorld(async (t) => {
    const other = await t.boot({
      listeners: `PLAINTEXT://${t.node.address}:9093`,
      "log.dirs": "/other",
      "node.id": "2",
    })
    await t.createTopic()
    await t.produce("mine")
    const client = await t.connect(9093)
    const answer = await client.send(createTopics, 7, {
      topics: [{ name: "t", numPartitions: 1, replicationFactor: 1, assignments: [], configs: [] }],
    })
    assert.equal(answer.topics[0]!.errorCode, 0)
    assert.deepEqual((await t.fetch(0, { client })).values, [])
    assert.deepEqual((await t.fetch(0)).values, ["mine"])
    await other.stop()
  })
})

const startErrors: readonly { rule: string; settings: Record<string, string>; message: RegExp; insecure?: boolean }[] =
  [
    {
      rule: "another node's directory",
      settings: { "node.id": "7" },
      message: /belongs to node 1, and this is node 7/,
    },
    {
      rule: "a listener that others reach, without --insecure",
      settings: { listeners: "PLAINTEXT://0.0.0.0:9092" },
      message: /--insecure/,
      insecure: false,
    },
  ]
for (const { rule, settings, message, insecure } of startErrors) {
  test(`a start is refused for ${rule}, and the same directory starts afterwards`, async () => {
    await inBrokerWorld(async (t) => {
      await t.broker.stop()
      const { config, errors } = loadServerConfig({
        overrides: { listeners: `PLAINTEXT://${t.node.address}:9092`, "log.dirs": "/data", ...settings },
      })
      assert.deepEqual(errors, [])
      await assert.rejects(
        Node.start(t.node.env, config!, { insecure: insecure ?? true, onFatal: () => {} }),
        (error) => error instanceof StartError && message.test(error.message),
      )
      await t.start()
      await t.createTopic()
    })
  })
}

test("a start is refused for a directory or a port in use, and releases everything", async () => {
  await inBrokerWorld(async (t) => {
    await assert.rejects(
      t.boot(),
      (error) => error instanceof StartError && /in use by another process/.test(error.message),
    )
    const listeners = `A://${t.node.address}:9100,B://${t.node.address}:9092`
    const settings = {
      listeners,
      "listener.security.protocol.map": "A:PLAINTEXT,B:PLAINTEXT,CONTROLLER:PLAINTEXT",
      "inter.broker.listener.name": "A",
      "log.dirs": "/other",
    }
    await assert.rejects(t.boot(settings), (error) => error instanceof StartError && /listeners/.test(error.message))
    // Its first listener was open already.
    await t.boot({ listeners: `PLAINTEXT://${t.node.address}:9100`, "log.dirs": "/other" })
  })
})

test("a topic that two clients create and delete at the same time leaves no log", async () => {
  await inBrokerWorld(async (t) => {
    const other = await t.connect()
    for (let round = 0; round < 5; round++) {
      const made = t.createTopic(`t${round}`, 4)
      // The request of the second connection arrives while the logs are being created.
      await t.passTime(0.2 * (round + 1))
      const gone = await other.send(deleteTopics, 6, {
        topics: [{ name: `t${round}`, topicId: "AAAAAAAAAAAAAAAAAAAAAA" }],
        topicNames: [],
        timeoutMs: 1000,
      })
      await made
      if (gone.responses[0]!.errorCode !== 0) assert.equal(await t.deleteTopic(`t${round}`), 0)
    }
    await t.passTime(120_000)
    assert.deepEqual(
      t.disk.paths().filter((path) => /^\/data\/t\d/.test(path)),
      [],
    )
  })
})
