import assert from "node:assert/strict"
import { mock, test } from "node:test"
import { mirrorName, topic } from "./fixtures/mirror-site.js"
import {
  deleteWithoutTrace,
  hasDeletedKey,
  type Site,
  stop,
  tiered,
  tiering,
  withSites,
} from "./fixtures/mirror-stories.js"

const compacted = { "cleanup.policy": "compact", "segment.ms": "500", "min.cleanable.dirty.ratio": "0" }
const cleaning = { settings: { "log.cleaner.backoff.ms": "500" } }

async function failOver(
  a: Site,
  b: Site,
  settings: Record<string, string> = {},
  keys = ["1", "2", "3"],
): Promise<void> {
  await a.createTopic(1, settings)
  await a.send(keys)
  await b.follow(a)
  await stop(b)
}

const trim = (site: Site, before: bigint) => site.admin.deleteRecords([{ topic, partition: 0, before }])
const notesOf = async (site: Site): Promise<string> =>
  String((await site.admin.mirrors.describe(mirrorName)).failBackNotes)

/** The entries of one kind in the files that `describe` names. */
async function saved(site: Site, kind: string): Promise<unknown[]> {
  const notes = await notesOf(site)
  return [...(await site.savedValues())].flatMap(
    ([path, text]) => (notes.includes(path) && JSON.parse(text)[kind]) || [],
  )
}

test("a fail-back keeps the older records and the retention, and saves the settings that it replaces", () =>
  withSites(
    async (a, b) => {
      const settings = { ...tiered, "retention.ms": "-1", "max.message.bytes": "5000" }
      await failOver(a, b, settings)
      await a.offload()
      await b.set({ "retention.ms": "9000000", "max.message.bytes": "7000" })
      await trim(b, 2n)
      await a.follow(b, { failBack: true })
      await a.admin.mirrors.promote(mirrorName)
      assert.deepEqual((await a.offsets()).slice(0, 3), [0, 1, 2])
      const keys = ["max.message.bytes", "retention.ms"]
      const [found] = await a.admin.describeConfigs([{ type: "topic", name: topic, keys }])
      assert.deepEqual(found!.error ?? found!.configs.map(({ value }) => value).sort(), ["-1", "7000"])
      assert.deepEqual(await saved(a, "settings"), [{ type: "topic", name: topic, settings }])
    },
    { settings: tiering },
  ))

test("a fail-back brings back the keys that compaction has removed because of records that differ", () =>
  withSites(async (a, b) => {
    await failOver(a, b, compacted)
    await a.send(["1", "2"])
    await a.world.sleep(1000)
    await a.send(["z"])
    await a.until("the log is compacted", async () => (await a.offsets())[0] === 2)
    const own = (await a.read(0)).batches
    await a.commit("g", 6)
    await a.follow(b, { failBack: true })
    assert.deepEqual([await a.read(0), await a.savedBatches()], [await b.read(0), own])
    await a.admin.mirrors.promote(mirrorName)
    assert.equal(await a.offsetOf("g"), 3)
  }, cleaning))

test("following an unclean election brings back the keys that compaction has removed because of lost records", () =>
  withSites(
    async (a, b) => {
      await a.createTopic(1, compacted)
      await a.send(["1", "2"])
      await b.follow(a)
      await b.set({ "mirror.support.unclean.leader.election": "true" })
      const { leader } = a.partition(0)
      a.crash(3 - leader)
      await a.until("the follower is out of sync", () => a.partition(0).isr.length === 1)
      await a.send(["1"])
      await a.world.sleep(1000)
      await a.send(["z"])
      await b.until("the log is compacted", async () => (await b.offsets())[0] === 1)
      const own = (await b.read(0)).batches
      a.crash(leader)
      await a.start(3 - leader)
      await a.until("the stale replica leads", () => a.elect(0, 1).then(() => a.partition(0).leader === 3 - leader))
      await b.catchUp(a, 0)
      assert.deepEqual([await b.offsets(), await b.savedBatches()], [[0, 1], own])
    },
    { ...cleaning, brokers: 2 },
  ))

test("a fail-back revives no key whose tombstone the source has removed, also within minutes", () =>
  withSites(async (a, b) => {
    await failOver(a, b, { ...compacted, "delete.retention.ms": "2000" }, ["gone"])
    await deleteWithoutTrace(b)
    await a.follow(b, { failBack: true })
    assert.deepEqual([await hasDeletedKey(a), (await a.savedBatches()).length], [false, 1])
  }, cleaning))

test("a fail-back brings back records that only this cluster has trimmed", () =>
  withSites(async (a, b) => {
    await failOver(a, b)
    await trim(a, 2n)
    await a.follow(b, { failBack: true })
    assert.deepEqual(await a.read(0), await b.read(0))
  }))

test("a follower keeps the records below its former start after a fail-back and a crash", () =>
  withSites(
    async (a, b) => {
      await failOver(a, b)
      await trim(a, 2n)
      const follower = 3 - a.partition(0).leader
      await a.follow(b, { failBack: true })
      a.crash(follower)
      await a.start(follower)
      await a.until("the follower leads", () => a.moveLeader(0).then(() => a.partition(0).leader === follower))
      assert.deepEqual(await a.offsets(), await b.offsets())
    },
    { brokers: 2 },
  ))

test("a fail-back copies nothing again for expired records, or for a compacted log that does not differ", () =>
  withSites(async (a, b) => {
    await a.createTopic(1, { "cleanup.policy": "compact,delete", "retention.ms": "5000" })
    await a.send(["1"])
    await b.follow(a, { settings: { "mirror.topic.properties.exclude": "retention.*" } })
    await a.until("the record has expired", async () => (await a.offset(0, -2)) === 1)
    await a.send(["2"])
    await b.catchUp(a, 0)
    await stop(b)
    await b.send(["3"])
    await a.follow(b, { failBack: true, accept: ["setting"] })
    assert.deepEqual([await a.offset(0, -2), await a.savedBatches()], [1, []])
  }))

for (const [from, to] of [
  ["delete", "compact"],
  ["compact", "delete"],
] as const)
  test(`a fail-back saves all records before the policy ${to} of the source can remove one`, () =>
    withSites(async (a, b) => {
      await failOver(a, b, { ...compacted, "cleanup.policy": from }, ["1", "1"])
      await a.world.sleep(1000)
      await a.send(["2"])
      if (from === "compact") await a.set({ "retention.ms": "1" })
      await b.set({ "cleanup.policy": to })
      await a.world.sleep(2000)
      const own = (await a.read(0)).batches
      const full = mock.method(a.machines.get(1)!.env.disk, "freeBytes", async () => ({
        free: 1 << 29,
        total: 2 ** 40,
      }))
      const following = a.follow(b, { failBack: true, accept: ["setting"] })
      await a.reach("FAILED")
      await a.world.sleep(2000)
      full.mock.restore()
      await a.alter("recover")
      await following
      assert.deepEqual(await a.savedBatches(), own)
    }, cleaning))

test("a group that has members at a fail-back is corrected when they have left, and prevents a promotion until then", () =>
  withSites(async (a, b) => {
    await failOver(a, b)
    await b.commit("both", 2)
    await a.send(["a1", "a2"])
    await b.send(["b1", "b2", "b3"])
    const groups = ["both", "here"]
    for (const groupId of groups) await a.commit(groupId, 4)
    const consumers = groups.map((groupId) =>
      a.client.consumer({ group: groupId, topics: [topic], autoCommit: false, from: "latest" }),
    )
    for (const consumer of consumers) await consumer.poll({ timeout: 10_000 })
    await a.follow(b, { failBack: true })
    await assert.rejects(a.admin.mirrors.promote(mirrorName, { timeout: 20_000 }), /both.*members/)
    a.crash(1)
    await a.start(1)
    for (const consumer of consumers) await consumer.close()
    await a.until("the groups are empty", async () =>
      (await a.admin.listGroups()).every(({ state }) => state === "Empty"),
    )
    await a.admin.mirrors.promote(mirrorName)
    assert.deepEqual([await a.offsetOf("both"), await a.offsetOf("here")], [2, 3])
    const former = groups.map((groupId) => ({ groupId, topic, partition: 0, offset: 4, metadata: "" }))
    assert.deepEqual(new Set(await saved(a, "offsets")), new Set(former))
  }))

test("the settings of a group are saved, also if a new topic of the source replaces them before the fail-back", () =>
  withSites(async (a, b) => {
    await failOver(a, b)
    const name = "share.session.timeout.ms"
    for (const [site, value] of [
      [a, "50000"],
      [b, "55000"],
    ] as const)
      await site.admin.incrementalAlterConfigs([{ type: "group", name: "g", changes: [{ name, value }] }])
    await b.admin.createTopics([{ name: "new" }])
    await a.admin.mirrors.create({ name: mirrorName, settings: { "bootstrap.servers": b.bootstrap } })
    await a.admin.mirrors.start(mirrorName)
    assert.deepEqual(await saved(a, "settings"), [{ type: "group", name: "g", settings: { [name]: "50000" } }])
  }))

test("an offset that both clusters have is saved before it moves to the start of the log", () =>
  withSites(async (a, b) => {
    await failOver(a, b)
    for (const site of [a, b]) await Promise.all([site.commit("g", 1), trim(site, 2n)])
    await a.follow(b, { failBack: true })
    await a.until("the offset has moved", async () => (await a.offsetOf("g")) === 2)
    assert.match(JSON.stringify(await saved(a, "offsets")), /"offset":1/)
  }))

test("a fail-back keeps and names the topics that the source lacks", () =>
  withSites(async (a, b) => {
    await a.admin.createTopics([{ name: "deleted" }])
    await failOver(a, b)
    await b.admin.deleteTopics(["deleted"])
    await a.follow(b, { failBack: true })
    assert.match(await notesOf(a), /The source lacks these topics.*: deleted\./)
    assert.ok(a.image.topics.has("deleted"))
  }))

test("the reason why a fail-back refuses a topic stays", () =>
  withSites(async (a, b) => {
    await failOver(a, b)
    await a.admin.createPartitions([{ name: topic, count: 2 }])
    await a.admin.mirrors.create({ name: mirrorName, settings: { "bootstrap.servers": b.bootstrap } })
    await a.admin.mirrors.start(mirrorName, { failBack: true })
    await a.world.sleep(7000)
    assert.match((await a.admin.mirrors.describe(mirrorName)).skipped[0]!.reason, /Add partitions there/)
  }))
