import assert from "node:assert/strict"
import { test } from "node:test"
import { everyNth, isLong } from "../../../../verify/harness/series.js"
import { decodeManifest } from "../../../broker/backup/manifest.js"
import { backUpLogs, restoreLogs } from "../../node/restore/logs-copy.js"
import { writeBackup } from "../../node/restore/metadata-copy.js"
import { restoreMetadata } from "../../node/restore/restore-metadata.js"
import { World } from "../../../core/sim/world.js"
import { backupIntervalMs, StoreSite, tieredTopic } from "./fixtures/store-site.js"
import { replaceFile } from "../../../broker/storage/files/checkpoint-files.js"
import { exposition } from "../../../core/observe/exposition.js"
import type { Disk } from "../../../core/env/env.js"

const interval = "ottla.remote.backup.interval.ms"
const noBackups = { [interval]: "0" }
const numbers = (from: number, to: number) => Array.from({ length: to - from }, (_, at) => from + at)

class Story {
  #sites = 0
  constructor(readonly world: World) {}
  get bucket() {
    return this.world.objects.bucket("bucket")
  }
  site(settings = {}, ids = [1]) {
    return new StoreSite(this.world, `site${this.#sites++}`, ids, settings)
  }
  keys(part: string) {
    return [...this.bucket.objects.keys()].filter((key) => key.includes(part)).sort()
  }
  get manifest() {
    return decodeManifest("", this.bucket.objects.get(this.keys("/manifests/").at(-1)!)!)
  }
  /** A running cluster with 30 saved records in `t`. */
  async filled(topic = {}, settings = {}, ids = [1]) {
    const site = await this.site(settings, ids).up()
    await site.create("t", topic)
    await send(site, 0, 30)
    await site.passTime(3 * backupIntervalMs)
    return site
  }
  async restored(settings = {}) {
    const site = this.site(settings)
    await site.restore()
    await site.recover()
    return site
  }
}

const story = (name: string, run: (t: Story) => Promise<void>) =>
  test(name, async () => {
    const world = new World(1)
    await world.run(() => run(new Story(world)), { virtualMsMax: 3_600_000 })
  })

async function send(site: StoreSite, from: number, to: number, topic = "t", bytes = 200) {
  const producer = site.client.producer({ linger: 0, compression: "none" })
  for (const number of numbers(from, to)) await producer.send({ topic, value: String(number).padEnd(bytes) })
  await producer.close()
}
const values = async (site: StoreSite, topic = "t") =>
  (await site.read(topic)).map(({ value }) => Number(String(value)))
const conditions = (site: StoreSite) => JSON.stringify(site.of(1).node!.conditions())

async function replaceDisk(site: StoreSite, id: number) {
  site.crash(id)
  await site.onStopped(id, async ({ env }) => {
    await env.disk.removeDirectory("/data")
    await env.disk.syncDirectory("/")
  })
}

story(
  "the store counts as a replica when the only disk of a partition is lost, and groups move back to its end",
  async (t) => {
    const site = await t.site(noBackups, [1, 2, 3]).up()
    await site.admin.createTopics([{ name: "t", assignments: [[3]], configs: tieredTopic }])
    await send(site, 0, 30)
    await site.passTime(6000)
    t.bucket.faults.refuse = "unavailable"
    await send(site, 30, 35)
    await site.admin.alterGroupOffsets("g", [{ topic: "t", partition: 0, offset: 35n }])
    await replaceDisk(site, 3)
    await site.start(3, site.settings)
    await site.passTime(3000)
    const refused = await site.recoverOnce({ acceptMissing: true })
    assert.match(refused.output, /t-0 must wait for the object store/)
    t.bucket.faults.refuse = undefined
    assert.match(await site.recover(), /t-0 +3 +30 +store.*group g was at offset 35/s)
    await send(site, 30, 32)
    assert.deepEqual(await values(site), numbers(0, 32))
    assert.equal((await site.admin.listGroupOffsets("g"))[0]!.offset, 30n)
  },
)

for (const order of everyNth(2, ["before", "after"]))
  story(`segments after a backup in a folder are recovered, with its logs restored ${order} recover`, async (t) => {
    const site = await t.filled(tieredTopic, noBackups)
    await site.create("local")
    await send(site, 0, 5, "local")
    await site.admin.deleteRecords([{ topic: "local", partition: 0, before: 2n }])
    const { endOffset, ...metadata } = await site.admin.readClusterMetadata()
    await site.stop(1)
    await site.onStopped(1, async ({ env, config }) => {
      await writeBackup(env.disk, "/metadata", { ...metadata, endOffset: Number(endOffset), createdMs: 0 })
      await backUpLogs(env, config, "/logs")
      await env.disk.syncDirectory("/")
    })
    await send(await site.up(), 30, 60)
    await site.passTime(6000)
    await replaceDisk(site, 1)
    await site.onStopped(1, (options) => restoreMetadata({ ...options, from: "/metadata" }))
    if (order === "after") {
      assert.equal((await (await site.up()).recoverOnce()).isDone, false)
      assert.deepEqual(await values(site), numbers(0, 60))
      await site.stop(1)
    }
    await site.onStopped(1, ({ env, config }) => restoreLogs(env, config, "/logs"))
    await (await site.up()).recover()
    assert.deepEqual([await values(site), await values(site, "local")], [numbers(0, 60), numbers(2, 5)])
  })

story("segments without any backup are restored under a given name, and no record is downloaded for it", async (t) => {
  const first = await t.site(noBackups).up()
  await first.create("t", { ...tieredTopic, "internal.segment.bytes": "100000" })
  await send(first, 0, 30, "t", 40_000)
  await first.passTime(6000)
  first.destroy()
  const site = t.site(noBackups)
  const { getBytes } = t.bucket.counts
  const [, topicId] = /recovered-(\S+)/.exec(await site.restore({ dryRun: true }))!
  assert.match(await site.restore({ topic: [`t=${topicId}`] }), /^t +1 +\d{4}-/m)
  await site.recover()
  await site.passTime(3000)
  assert.ok(t.bucket.counts.getBytes - getBytes < 10_000)
  assert.deepEqual(await values(site), numbers(0, 30))
})

story("a restored cluster changes nothing in the store until the operator allows it", async (t) => {
  ;(await t.filled(tieredTopic)).destroy()
  await t.world.sleep(1000)
  const { puts, deletes } = t.bucket.counts
  const trial = await t.restored()
  await send(trial, 30, 60)
  await trial.admin.deleteRecords([{ topic: "t", partition: 0, before: 20n }])
  await trial.passTime(60_000)
  assert.deepEqual([t.bucket.counts.puts, t.bucket.counts.deletes], [puts, deletes])
  assert.match(conditions(trial), /saves nothing.*ottla.remote.delete.enable=true/)
  await trial.set("ottla.remote.delete.enable", "true")
  await trial.passTime(60_000)
  assert.deepEqual([conditions(trial), t.keys("s/0000000000-")], ["[]", []])
  trial.destroy()
  assert.deepEqual(await values(await t.restored()), numbers(20, 60))
})

if (isLong)
  story("an original that still runs keeps its backups, and warns of the restored cluster", async (t) => {
    const original = await t.filled()
    await (await t.restored()).set("ottla.remote.delete.enable", "true")
    await original.passTime(90_000)
    assert.match(conditions(original), /a restored copy of this cluster/)
    assert.equal(t.keys("/packs/0000000000-").length, 1)
  })

story("a new cluster with the id of a lost one does not replace its backups", async (t) => {
  const first = await t.filled()
  const identity = await first.of(1).machine.env.disk.readFile("/data/meta.properties", 1000)
  first.destroy()
  const empty = t.site()
  await empty.onStopped(1, async ({ env: { disk } }) => {
    await disk.makeDirectory("/data")
    await disk.syncDirectory("/")
    await replaceFile(disk, "/data", "meta.properties", identity)
  })
  await (await empty.up()).create("other")
  await empty.passTime(90_000)
  assert.match(conditions(empty), /backups of an earlier cluster/)
  assert.deepEqual(await values(await t.restored()), numbers(0, 30))
})

story("a store with two clusters needs the id of one", async (t) => {
  const { clusterId } = (await t.filled()).of(1).node!
  await t.filled()
  await assert.rejects(t.site().restore(), new RegExp(`--cluster-id.*${clusterId} +backup of`, "s"))
  assert.match(await t.site().restore({ clusterId }), new RegExp(`cluster ${clusterId}`))
})

for (const [part, topic] of [
  ["/packs/", {}],
  [".seg", tieredTopic],
] as const)
  story(`recover waits if a needed object is damaged: ${part}`, async (t) => {
    ;(await t.filled(topic)).destroy()
    for (const key of part === ".seg" ? t.keys(part).slice(1, 2) : t.keys(part)) t.bucket.objects.get(key)!.fill(1)
    const site = t.site()
    await site.restore()
    assert.match((await site.recoverOnce()).output, /t-0 must wait.*(damaged|no object has offsets 3 to 5)/)
    assert.match(await site.recover({ acceptMissing: true }), /t-0: (offsets 0 to \d+ are lost|no object has)/)
  })

story("a missing pack is written again, and a damaged manifest is replaced by the one before it", async (t) => {
  const first = await t.filled()
  for (const key of t.keys("/packs/")) t.bucket.objects.delete(key)
  assert.match(await t.site().restore({ dryRun: true }), /^t +1 +NOT complete/m)
  await first.passTime(10_000)
  first.destroy()
  await t.world.sleep(1000)
  t.bucket.objects.get(t.keys("/manifests/").at(-1)!)!.fill(1, 20, 30)
  assert.deepEqual(await values(await t.restored()), numbers(0, 30))
})

if (isLong)
  story("chunks and objects do not grow with the number of backups, and deleted records leave the store", async (t) => {
    const site = await t.filled()
    for (const number of numbers(30, 230)) {
      await send(site, number, number + 1, "t", 3000)
      await site.passTime(backupIntervalMs / 2)
    }
    assert.ok(t.manifest.logs.every(({ chunks }) => chunks.length < 25))
    assert.ok(t.keys("/backups/").length < 110)
    assert.deepEqual(await values(await t.restored()), numbers(0, 230))
    await site.admin.deleteTopics(["t"])
    await site.passTime(60_000)
    assert.deepEqual(t.keys("/packs/"), [])
  })

if (isLong)
  story("a log that is larger than a request is saved in packs of its own", async (t) => {
    const site = await t.site(noBackups).up()
    await site.create("t")
    await send(site, 0, 22, "t", 900_000)
    await site.set(interval, "2000")
    await site.passTime(5000)
    assert.equal(t.keys("/packs/").length, 3)
    assert.deepEqual(await values(await t.restored()), numbers(0, 22))
  })

story("a backup has no password, and the restore names those to set again", async (t) => {
  const site = await t.filled()
  const settings = { "bootstrap.servers": "source:9092", "ssl.key.password": "very-secret" }
  await site.admin.mirrors.create({ name: "east", settings })
  await site.passTime(backupIntervalMs)
  assert.ok([...t.bucket.objects.values()].every((bytes) => !bytes.includes("very-secret")))
  assert.match(await t.site().restore({ dryRun: true }), /set again: ssl.key.password of the mirror east/)
})

for (const settings of everyNth(2, [{}, noBackups]))
  story(`the metric has the age of the oldest record that the store lacks: ${JSON.stringify(settings)}`, async (t) => {
    const site = await t.filled(tieredTopic, settings)
    const age = async () =>
      Number(
        /^ottla_remote_unsaved_age_seconds\S* (.*)/m.exec(String(exposition(await site.of(1).node!.metrics())))![1],
      )
    assert.equal(await age(), 0)
    t.bucket.faults.refuseWrites = "denied"
    await send(site, 30, 31)
    await site.passTime(40_000)
    assert.ok(Math.abs((await age()) - 40) < 2)
    if (settings !== noBackups) assert.match(conditions(site), /is not complete/)
    t.bucket.faults.refuseWrites = undefined
    await site.passTime(60_000)
    assert.equal(await age(), 0)
  })

story("a producer that outlives its cluster cannot commit a part of its transaction", async (t) => {
  const site = await t.filled()
  const producer = site.client.producer({ transactionalId: "writer" })
  const committed = producer.transaction(async (transaction) => {
    await transaction.send({ topic: "t", value: "30" })
    await site.passTime(backupIntervalMs)
    t.bucket.faults.refuseWrites = "denied"
    await transaction.send({ topic: "t", value: "31" })
    await replaceDisk(site, 1)
    await site.restore()
    await site.recover()
  })
  await assert.rejects(committed, /FENCED|INVALID_TXN_STATE|INVALID_PRODUCER_EPOCH|aborted/i)
  await send(site, 30, 32)
  assert.deepEqual(await values(site), numbers(0, 32))
})

story("transactions in segments after the backup are restored only with --latest", async (t) => {
  const first = await t.filled(tieredTopic)
  await first.set(interval, "3600000")
  await first.passTime(2000)
  await first.client
    .producer({ transactionalId: "writer" })
    .transaction((each) => each.send({ topic: "t", value: "30" }))
  await first.passTime(6000)
  for (const latest of [false, true]) {
    const site = t.site()
    await site.restore()
    assert.equal(/t-0: offsets 30 to 31 .*--latest/.test(await site.recover({ latest })), !latest)
    assert.deepEqual(await values(site), numbers(0, latest ? 31 : 30))
  }
})

story("the store replaces no replica of a partition that has a leader", async (t) => {
  const { admin } = await t.filled()
  const [result] = await admin.recoverFromStore([{ topic: "t", partition: 0, broker: 1 }])
  assert.equal(result!.error ?? result!.problem, "it has a leader now")
})

if (isLong)
  story("a lost segment of the only replica stays in the backup, and is recovered", async (t) => {
    const site = await t.filled({ "internal.segment.bytes": "1000" })
    const restartWithout = async (remove: (disk: Disk) => Promise<void>) => {
      await site.stop(1)
      await remove(site.of(1).machine.restart().disk)
      await (await site.up()).passTime(90_000)
    }
    await restartWithout((disk) => disk.unlink(`/data/t-0/${"0".repeat(20)}.log`))
    await restartWithout((disk) => disk.removeDirectory("/data/t-0"))
    await site.recover()
    assert.deepEqual(await values(site), numbers(0, 30))
  })

story("a cluster that has lost its store and a log continues with an empty store that has the marker", async (t) => {
  const site = await t.filled(tieredTopic)
  await site.stop(1)
  for (const key of [...t.bucket.objects.keys()]) if (!key.endsWith("store.json")) t.bucket.objects.delete(key)
  await site.of(1).machine.restart().disk.removeDirectory("/data/t-0")
  await (await site.up()).recover({ acceptMissing: true })
  assert.deepEqual(await values(site), [])
})

if (isLong)
  story("one node can restore a cluster of three, and then accepts transactions", async (t) => {
    const first = await t.filled({}, {}, [1, 2, 3])
    await first.admin.createTopics([{ name: "single", assignments: [[3]] }])
    const transact = ({ client }: StoreSite, value: string) =>
      client.producer({ transactionalId: "writer" }).transaction((each) => each.send({ topic: "single", value }))
    await transact(first, "0")
    await first.passTime(backupIntervalMs)
    const trial = t.site()
    await trial.restore()
    await trial.admin.alterPartitionReassignments([{ topic: "single", partition: 0, replicas: [1] }])
    await trial.recover({ acceptMissing: true })
    await transact(trial, "1")
    await trial.passTime(1000)
    assert.deepEqual([await values(trial), await values(trial, "single")], [numbers(0, 30), [0, 1]])
    assert.deepEqual(await trial.admin.listPartitionReassignments(), [])
  })

if (isLong)
  story("an unclean election does not replace the records in the store by an empty replica", async (t) => {
    const unclean = { "unclean.leader.election.enable": "true", "unclean.leader.election.interval.ms": "1000" }
    const site = await t.site(unclean, [1, 2, 3]).up()
    await site.admin.createTopics([{ name: "t", assignments: [[3]] }])
    await send(site, 0, 30)
    await site.passTime(2 * backupIntervalMs)
    await replaceDisk(site, 3)
    await site.start(3, site.settings)
    const restored = t.site(unclean, [1, 2, 3])
    await restored.restore()
    await site.passTime(3000)
    for (const each of [site, restored]) {
      await each.recover()
      assert.deepEqual(await values(each), numbers(0, 30))
    }
  })

if (isLong)
  story("recover elects no other replica if the chosen one fails before its election", async (t) => {
    const ids = [1, 2, 3]
    const first = await t.site({}, ids).up()
    await first.admin.createTopics([{ name: "t", assignments: [[3, 2]] }])
    await send(first, 0, 30)
    await first.passTime(2 * backupIntervalMs)
    const site = t.site({}, ids)
    await site.restore()
    await site.passTime(1000)
    const { electLeaders } = site.admin
    const afterCrash: typeof electLeaders = async (...args) => {
      Object.assign(site.admin, { electLeaders })
      site.crash(3, "power")
      await site.passTime(15_000)
      return electLeaders(...args)
    }
    Object.assign(site.admin, { electLeaders: afterCrash })
    const { isDone, output } = await site.recoverOnce()
    await site.start(3, site.settings)
    await site.recover()
    assert.deepEqual(await values(site), numbers(0, 30))
    assert.match(output, /must wait for broker 3, which may have more records/)
    assert.equal(isDone, false)
  })

story("a partition that was added after the backup is restored from its segments", async (t) => {
  const first = await t.filled(tieredTopic)
  await first.set(interval, "3600000")
  await first.passTime(2000)
  await first.admin.createPartitions([{ name: "t", count: 3 }])
  await first.admin.describeTopics(["t"])
  await first.client.producer().send({ topic: "t", partition: 2, value: "30" })
  await first.passTime(6000)
  assert.deepEqual(
    (await values(await t.restored())).sort((a, b) => a - b),
    numbers(0, 31),
  )
})

story("segments after the backup need --latest if the cluster has schemas, whose ids are used again", async (t) => {
  const first = await t.filled(tieredTopic)
  await first.set(interval, "3600000")
  await first.create("_schemas", { "cleanup.policy": "compact" })
  await first.passTime(2000)
  await send(first, 30, 31)
  await first.passTime(6000)
  assert.deepEqual(await values(await t.restored()), numbers(0, 30))
})

for (const settings of everyNth(2, [{}, noBackups]))
  story(`recover waits for the first objects of a log: ${JSON.stringify(settings)}`, async (t) => {
    const site = await t.filled(tieredTopic, settings)
    const [key] = t.keys(".seg")
    const object = t.bucket.objects.get(key!)!
    await site.stop(1)
    t.bucket.objects.delete(key!)
    await site.of(1).machine.restart().disk.removeDirectory("/data/t-0")
    assert.match((await (await site.up()).recoverOnce()).output, /t-0 must wait.*no object has offsets 0 to 2/)
    t.bucket.objects.set(key!, object)
    await site.recover()
    assert.deepEqual(await values(site), numbers(0, 30))
  })

story("a damaged pack costs only its own records", async (t) => {
  const first = await t.filled()
  const before = t.keys("/packs/")
  await send(first, 30, 40)
  await first.passTime(backupIntervalMs)
  for (const key of before) t.bucket.objects.get(key)!.fill(1)
  const site = t.site()
  await site.restore()
  await site.recover({ acceptMissing: true })
  assert.deepEqual(await values(site), numbers(30, 40))
})

story("backups continue if all manifests are damaged", async (t) => {
  const site = await t.filled()
  await site.stop(1)
  for (const key of t.keys("/manifests/")) t.bucket.objects.get(key)!.fill(1)
  await (await site.up()).passTime(2 * backupIntervalMs)
  assert.deepEqual(await values(await t.restored()), numbers(0, 30))
})

if (isLong)
  story("a copy that takes over the store neither deletes nor hides later backups of the original", async (t) => {
    const original = await t.filled()
    const copy = await t.restored()
    await send(original, 30, 40)
    await original.passTime(backupIntervalMs)
    original.destroy()
    await copy.set("ottla.remote.delete.enable", "true")
    await copy.passTime(90_000)
    const site = t.site()
    const [, backup] = /--backup.*?(0000000000-\d+)/s.exec(await site.restore({ dryRun: true }))!
    await site.restore({ backup: backup! })
    await site.recover()
    assert.deepEqual(await values(site), numbers(0, 40))
    copy.destroy()
    await (await original.up()).passTime(2 * backupIntervalMs)
    await assert.rejects(t.site().restore(), /Choose one with --backup/)
  })

if (isLong)
  story("a partition that a restored cluster adds gets no records from that of the original", async (t) => {
    const original = await t.filled(tieredTopic)
    const copy = await t.restored()
    for (const [site, count] of [
      [original, 5],
      [copy, 1],
    ] as const) {
      await site.set("ottla.remote.delete.enable", "true")
      await site.admin.createPartitions([{ name: "t", count: 2 }])
      await site.client.producer().sendAll(numbers(0, count).map(() => ({ topic: "t", partition: 1, value: "-1" })))
      await site.passTime(6000)
      site.destroy()
    }
    assert.equal((await values(await t.restored())).length, 31)
  })

story("recover waits for a choice if it would leave out more than the interval", async (t) => {
  const first = await t.filled(tieredTopic)
  await first.set(interval, "0")
  await first.passTime(60_000)
  await first.client
    .producer({ transactionalId: "writer" })
    .transaction((each) => each.send({ topic: "t", value: "30" }))
  await first.passTime(6000)
  const site = t.site()
  await site.restore()
  assert.match((await site.recoverOnce()).output, /t-0 must wait.*--latest uses them/)
  await site.recover({ latest: true })
  assert.deepEqual(await values(site), numbers(0, 31))
})
