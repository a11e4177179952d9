import assert from "node:assert/strict"
import { mock } from "node:test"
import { type ObjectStore, ObjectStoreError } from "../../core/env/objects.js"
import { Errors } from "../../core/protocol/errors.js"
import { deleteRecords } from "../../core/protocol/messages/delete-records.js"
import { deleteTopics } from "../../core/protocol/messages/delete-topics.js"
import { fetch } from "../../core/protocol/messages/fetch.js"
import { findCoordinator } from "../../core/protocol/messages/find-coordinator.js"
import { incrementalAlterConfigs } from "../../core/protocol/messages/incremental-alter-configs.js"
import { listOffsets } from "../../core/protocol/messages/list-offsets.js"
import { offsetCommit } from "../../core/protocol/messages/offset-commit.js"
import { Lineage } from "../../broker/replication/tiered/lineage.js"
import { topic } from "./fixtures/mirror-site.js"
import { type Tiered, tiered } from "./fixtures/tiered-site.js"

const metadataTopic = "__remote_log_metadata"

async function alter({ site }: Tiered, settings: Record<string, string>, resourceName = topic): Promise<number> {
  const configs = Object.entries(settings).map(([name, value]) => ({ name, value, configOperation: 0 }))
  const resources = [{ resourceType: 2, resourceName, configs }]
  return (await site.ask(1, incrementalAlterConfigs, { resources, validateOnly: false }))!.responses[0]!.errorCode
}

async function metric({ site }: Tiered, name: string): Promise<number | undefined> {
  const series = (await site.nodes.get(1)!.metrics()).find((each) => each.name === name)
  return series && Number(Buffer.concat(series.text).toString().trim().split(" ").at(-1))
}

async function changeStore(t: Tiered, changes: (store: ObjectStore) => Partial<ObjectStore>): Promise<void> {
  t.site.envOf = (env) => ({
    ...env,
    objects: {
      open: (settings) => {
        const store = env.objects!.open(settings)
        return Object.assign(store, changes(store))
      },
    },
  })
  await t.restart()
}

async function loseMetadata(t: Tiered): Promise<void> {
  const path = `/data/${metadataTopic}-0`
  await t.restart(async () => {
    for (const name of await t.disk.list(path))
      if (name !== "partition.metadata") await t.disk.unlink(`${path}/${name}`)
    for (const name of ["recovery-point", "replication"]) await t.disk.unlink(`/data/${name}-offset-checkpoint`)
  })
}

for (const [name, value] of [
  ["retention.ms", "2000"],
  ["retention.bytes", "1000"],
] as const)
  tiered(`${name} passes records that the metadata and the store have lost, and these are reported`, async (t) => {
    await t.write(30, 100)
    await t.allRemote()
    t.bucket.objects.delete(t.bucket.segments[1]![0])
    await loseMetadata(t)
    await t.world.sleep(5000)
    const { problem, logStartOffset } = await t.describe()
    assert.equal(await alter(t, { [name]: value }), Errors.NONE)
    await t.site.until("the log starts after them", async () => (await t.describe()).logStartOffset >= 20)
    assert.equal(logStartOffset, 0)
    assert.match(problem ?? "", /offset 5 is not on the disk/)
    await t.site.until("no problem is left", async () => (await t.describe()).problem === null)
  })

tiered("retention.ms applies to the disk when all remote records are lost and the store refuses writes", async (t) => {
  await t.write(10, 100)
  await t.allRemote()
  for (const [key] of t.bucket.segments) t.bucket.objects.delete(key)
  t.bucket.faults.refuseWrites = "full"
  await loseMetadata(t)
  await t.write(10, 100)
  await alter(t, { "retention.ms": "2000" })
  await t.site.until("all has expired", async () => (await t.describe()).logStartOffset === 20)
})

tiered(
  "an empty cleanup.policy applies the retention of a tiered topic, as in Kafka",
  async (t) => {
    await t.write(10, 100)
    await t.allRemote()
    await alter(t, { "retention.ms": "2000" })
    await t.site.until("all has expired", async () => (await t.describe()).logStartOffset === 10)
  },
  { settings: { "cleanup.policy": "" } },
)

const partitions = Array.from({ length: 40 }, (_, index) => index)
tiered(
  "one ListOffsets searches its remote partitions at the same time",
  async (t) => {
    for (const index of partitions) await t.write(1, 100, index)
    for (const index of partitions) await t.allRemote(index)
    t.bucket.faults.latencyMs = 100
    const topics = [{ name: topic, partitions: partitions.map((partitionIndex) => ({ partitionIndex, timestamp: 1 })) }]
    const answer = await t.site.ask(1, listOffsets, { replicaId: -1, isolationLevel: 0, topics, timeoutMs: 2000 })
    assert.deepEqual(
      answer!.topics[0]!.partitions.map(({ partitionIndex, errorCode, offset }) => [partitionIndex, errorCode, offset]),
      partitions.map((index) => [index, Errors.NONE, 0]),
    )
  },
  { partitions: partitions.length },
)

tiered(
  "a read_committed fetch does not look at all later segments again",
  async (t) => {
    await t.write(200, 100)
    await t.allRemote()
    const read = async (fetchOffset: number) => {
      const wanted = [{ partition: 0, fetchOffset, partitionMaxBytes: 1000 }]
      const topics = [{ topic, topicId: t.site.topicId, partitions: wanted }]
      const request = { maxWaitMs: 0, minBytes: 1, isolationLevel: 1, topics, forgottenTopicsData: [] }
      assert.ok((await t.site.ask(1, fetch, request))!.responses[0]!.partitions[0]!.records!.length > 0)
    }
    await read(0)
    const lookups = mock.method(Lineage.prototype, "piecesAt")
    for (let offset = 1; offset <= 20; offset++) await read(offset)
    lookups.mock.restore()
    assert.ok(lookups.mock.callCount() < 1000, `${lookups.mock.callCount()} lookups`)
  },
  { segmentBytes: 200 },
)

tiered("a segment does not count as unreadable after its object is restored", async (t) => {
  await t.write(5, 100)
  await t.allRemote()
  const [[key, bytes]] = t.bucket.segments as [[string, Buffer]]
  t.bucket.objects.delete(key)
  await t.fetch([0])
  assert.equal(await metric(t, "ottla_remote_unreadable_segments"), 1)
  t.bucket.objects.set(key, bytes)
  await t.expectAllRecords()
  assert.equal(await metric(t, "ottla_remote_unreadable_segments"), 0)
})

tiered("a segment does not count as unreadable after it is copied again", async (t) => {
  await t.write(7, 100)
  await t.site.until("it is copied", async () => (await t.describe()).remoteSegments === 1)
  for (const [key] of t.bucket.segments) t.bucket.objects.delete(key)
  await t.allRemote()
  await t.expectAllRecords()
  assert.equal(await metric(t, "ottla_remote_unreadable_segments"), 0)
})

tiered("a problem is not shown after its records have expired", async (t) => {
  await t.write(5, 100)
  await t.allRemote()
  t.bucket.faults.refuse = "denied"
  await t.write(7, 100)
  await t.fetch([0])
  await t.site.until("copying fails", async () => (await t.describe()).problem?.includes("store.json") === true)
  await alter(t, { "retention.ms": "2000" })
  await t.site.until("all has expired", async () => (await t.describe()).logStartOffset === 12)
  t.bucket.faults.refuse = undefined
  await t.site.until("no problem is left", async () => (await t.describe()).problem === null)
})

tiered("a group that is behind the local records has a lag in time", async (t) => {
  await t.write(10, 100)
  await t.allRemote()
  await t.world.sleep(20_000)
  await t.site.ask(1, findCoordinator, { key: "", keyType: 0, coordinatorKeys: ["g"] })
  await t.site.until("the offset is committed", async () => {
    const topics = [
      {
        name: topic,
        topicId: t.site.topicId,
        partitions: [{ partitionIndex: 0, committedOffset: 1, committedMetadata: null }],
      },
    ]
    const answer = await t.site.ask(1, offsetCommit, { groupId: "g", memberId: "", topics })
    return answer!.topics[0]!.partitions[0]!.errorCode === Errors.NONE
  })
  const seconds = (await metric(t, "ottla_group_lag_seconds")) ?? -1
  assert.ok(seconds > 20 && seconds < 30, String(seconds))
})

tiered("the topic of the metadata keeps its records whatever its settings are", async (t) => {
  await t.write(10, 100)
  await t.allRemote()
  await alter(t, { "retention.ms": "1000" }, metadataTopic)
  await t.world.sleep(10_000)
  await t.restart()
  await t.expectAllRecords()
  assert.ok(!t.world.logLines.some(({ message }) => message.includes("that the metadata lacked")))
})

tiered(
  "the topic of the metadata cannot be deleted if tiering is switched on in capital letters",
  async (t) => {
    await t.write(1, 100)
    await t.allRemote()
    const topics = [{ name: metadataTopic, topicId: "AAAAAAAAAAAAAAAAAAAAAA" }]
    const answer = await t.site.ask(1, deleteTopics, { topics, topicNames: [], timeoutMs: 1000 })
    assert.equal(answer!.responses[0]!.errorCode, Errors.INVALID_REQUEST)
  },
  { settings: { "remote.storage.enable": "TRUE" } },
)

tiered("an object is deleted only after the delay, in which reads end and late writes arrive", async (t) => {
  await t.write(1, 100)
  await t.allRemote()
  await alter(t, { "retention.ms": "2000" })
  await t.site.until("the segment has expired", async () => (await t.describe()).logStartOffset === 1)
  await t.world.sleep(1200)
  assert.equal(t.bucket.segments.length, 1)
  await t.site.until("the object is deleted", () => t.bucket.segments.length === 0)
})

tiered("the parts of an upload that a restart has interrupted are removed", async (t) => {
  await t.write(1, 100)
  await t.allRemote()
  await changeStore(t, () => ({
    put(key, _source, signal) {
      t.bucket.uploads.add({ key })
      return new Promise((_, reject) =>
        signal?.addEventListener("abort", () => reject(new ObjectStoreError("closed", key))),
      )
    },
  }))
  await t.write(1, 100)
  await t.site.until("an upload has parts", () => t.bucket.uploads.size > 0)
  await changeStore(t, () => ({}))
  await t.allRemote()
  await t.site.until("no parts are left", () => t.bucket.uploads.size === 0)
})

tiered("objects are deleted although the store refuses to list uploads", async (t) => {
  await t.write(10, 100)
  await t.allRemote()
  await changeStore(t, () => ({ abortUploads: () => Promise.reject(new ObjectStoreError("denied", "refused")) }))
  t.bucket.faults.refuseWrites = "full"
  await t.write(7, 100)
  await t.world.sleep(130_000)
  t.bucket.faults.refuseWrites = undefined
  await t.allRemote()
  await alter(t, { "retention.ms": "2000" })
  await t.site.until("expired objects are deleted", () => t.bucket.segments.length === 0)
  await alter(t, { "retention.ms": "-1" })
  await t.write(7, 100)
  await t.allRemote()
  const topics = [{ name: topic, topicId: "AAAAAAAAAAAAAAAAAAAAAA" }]
  await t.site.ask(1, deleteTopics, { topics, topicNames: [], timeoutMs: 1000 })
  await t.site.until("the objects of the topic are deleted", () => t.bucket.segments.length === 0)
})

tiered(
  "local records are served while a remote partition of the same fetch cannot be read",
  async (t) => {
    await t.write(5, 100)
    await t.allRemote()
    t.bucket.faults.refuse = "denied"
    await t.write(1, 5000, 1)
    for (let tries = 0; tries < 10; tries++) if ((await t.fetch([0, 0], 1000))[1]!.records!.length > 0) return
    assert.fail("no records")
  },
  { partitions: 2, segmentBytes: 10_000 },
)

for (const ignores of [false, true])
  tiered(`conditional writes are tested once, and no object stays (the store ignores them: ${ignores})`, async (t) => {
    await changeStore(t, (store) => {
      const put = store.put.bind(store)
      return {
        mayIgnoreConditions: true,
        put: (key, source) => {
          if (ignores) t.bucket.objects.delete(key)
          // The test cannot delete its own object.
          if (source.bytesMax === 0) store.delete = () => Promise.reject(new ObjectStoreError("denied", "refused"))
          return put(key, source)
        },
      }
    })
    await t.write(20, 100)
    await t.allRemote()
    const warnings = t.world.logLines.filter(({ message }) => message.includes("ignores If-None-Match"))
    assert.deepEqual([warnings.length, t.bucket.counts.keysWrittenTwice], [Number(ignores), 1])
    const { remoteSegments } = await t.describe()
    assert.equal(t.bucket.segments.length, remoteSegments + 1)
    await changeStore(t, () => ({}))
    await t.site.until("the object of the test is deleted", () => t.bucket.segments.length === remoteSegments)
  })

tiered("the topic of the metadata can be deleted only if objects may stay in the store", async (t) => {
  await t.write(1, 100)
  await t.allRemote()
  const remove = async (name: string) => {
    const topics = [{ name, topicId: "AAAAAAAAAAAAAAAAAAAAAA" }]
    return (await t.site.ask(1, deleteTopics, { topics, topicNames: [], timeoutMs: 1000 }))!.responses[0]!.errorCode
  }
  t.bucket.faults.refuse = "denied"
  assert.deepEqual([await remove(topic), await remove(metadataTopic)], [Errors.NONE, Errors.INVALID_REQUEST])
  const configs = [{ name: "ottla.remote.delete.enable", value: "false", configOperation: 0 }]
  const resources = [{ resourceType: 4, resourceName: "", configs }]
  await t.site.ask(1, incrementalAlterConfigs, { resources, validateOnly: false })
  assert.equal(await remove(metadataTopic), Errors.NONE)
})

tiered("an object that the metadata lacks is reported once, and kept", async (t) => {
  const warnings = () =>
    t.world.logLines.map((line) => JSON.stringify(line)).filter((line) => /does not name/.test(line))
  await t.write(20, 100)
  await t.allRemote()
  await t.world.sleep(5000)
  assert.deepEqual(warnings(), [])
  const [[key, bytes]] = t.bucket.segments as [[string, Buffer]]
  const other = key.replace(/.{22}\.seg$/, `${"A".repeat(22)}.seg`)
  t.bucket.objects.set(other, bytes)
  await t.restart()
  await t.world.sleep(10_000)
  assert.equal(warnings().length, 1)
  assert.ok(warnings()[0]!.includes(other) && t.bucket.objects.has(other))
})

tiered("the object of an interrupted upload is used only if all its records are right", async (t) => {
  let damaged: string | undefined
  await changeStore(t, (store) => {
    const put = store.put.bind(store)
    return {
      async put(key, source, signal) {
        await put(key, source, signal)
        if (damaged !== undefined || !key.endsWith(".seg")) return
        damaged = key
        t.bucket.objects.get(key)![100]! ^= 1
        throw new ObjectStoreError("unavailable", "the answer was lost")
      },
    }
  })
  await t.write(3, 600)
  await t.allRemote()
  await t.expectAllRecords()
  await t.site.until("the damaged object is deleted", async () => !t.bucket.objects.has(damaged!))
})

tiered("remote records that were deleted with the end of tiering do not return after a kill", async (t) => {
  await t.write(10, 600)
  await t.allRemote()
  const off = { "remote.storage.enable": "false", "remote.log.delete.on.disable": "true" }
  assert.equal(await alter(t, off), Errors.NONE)
  const start = await t.site.until("the records are deleted", async () => (await t.site.offset(0, -2)) || undefined)
  await t.world.sleep(1000)
  const stored = await t.disk.readFile("/data/log-start-offset-checkpoint", 4096)
  assert.ok(stored.includes(`${topic} 0 ${start}\n`), String(stored))
})

tiered(
  "without the checkpoint of a trim, objects that wait for their deletion do not hold the start below a gap",
  async (t) => {
    await t.write(4, 600)
    await t.allRemote()
    await t.write(1, 100)
    const topics = [{ name: topic, partitions: [{ partitionIndex: 0, offset: 5 }] }]
    await t.site.ask(1, deleteRecords, { topics, timeoutMs: 1000 })
    await t.write(4, 600)
    await t.allRemote()
    await t.restart(() => t.disk.unlink("/data/log-start-offset-checkpoint"))
    assert.ok(t.bucket.segments.some(([key]) => key.includes("/00000000000000000000-")))
    await t.site.until("the log starts where it was trimmed", async () => (await t.site.offset(0, -2)) === 5)
    assert.equal((await t.fetch([5]))[0]!.errorCode, Errors.NONE)
  },
  { broker: { "ottla.remote.delete.delay.ms": "600000" } },
)
