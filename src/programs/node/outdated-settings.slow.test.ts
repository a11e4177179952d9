import assert from "node:assert/strict"
import { test } from "node:test"
import { resourceTypes } from "../../broker/metadata/image.js"
import { takeFreeSpace } from "../../broker/storage/fixtures/other-program.js"
import { Errors } from "../../core/protocol/errors.js"
import { incrementalAlterConfigs } from "../../core/protocol/messages/incremental-alter-configs.js"
import { buildBatch } from "../../core/protocol/record-batch.js"
import { World } from "../../core/sim/world.js"
import { MirrorSite, topic } from "./fixtures/mirror-site.js"
import { tieredBrokerSettings } from "./fixtures/tiered-site.js"

type Settings = Record<string, string>

const controller = 0
const count = 6

/** A controller, and brokers with a topic that has `count` records. */
function story(name: string, brokers: number, file: Settings, own: Settings, run: (t: MirrorSite) => Promise<void>) {
  test(name, async () => {
    const world = new World(1)
    await world.run(async () => {
      world.objects.bucket("bucket")
      const often = { "log.retention.check.interval.ms": "500", "replica.high.watermark.checkpoint.interval.ms": "200" }
      const t = await new MirrorSite(world, "a", brokers, {
        ...often,
        "log.cleaner.backoff.ms": "500",
        ...file,
      }).startAll()
      await t.createTopic(1, { "internal.segment.bytes": "200", ...own })
      for (let left = count; left > 0; left--) {
        const timestamp = t.machines.get(1)!.clock.wallMs()
        const batch = buildBatch({ timestamp, records: [{ key: Buffer.from("k"), value: Buffer.alloc(100) }] })
        await t.until("a write", async () => (await t.write(0, batch))?.errorCode === Errors.NONE)
      }
      await world.sleep(800)
      await run(t)
      assert.deepEqual(t.fatal, [])
    })
  })
}

async function alter(t: MirrorSite, through: number, settings: Settings): Promise<void> {
  const configs = Object.entries(settings).map(([name, value]) => ({ name, configOperation: 0, value }))
  const resources = [{ resourceType: resourceTypes.topic, resourceName: topic, configs }]
  const answer = await t.ask(through, incrementalAlterConfigs, { resources, validateOnly: false })
  assert.equal(answer?.responses[0]?.errorCode, Errors.NONE)
}

/** The number of files with records. */
const segments = (t: MirrorSite, id: number, folder = `${topic}-0`): number => {
  const { disk } = t.machines.get(id)!
  return disk
    .paths()
    .filter((path) => path.includes(`/${folder}/`) && path.endsWith(".log") && disk.peek(path)!.length > 0).length
}

const waits = (t: MirrorSite): unknown[] =>
  t.world.logLines.filter(({ message }) => message.startsWith("cleanup waits")).map(({ fields }) => fields?.reason)

for (const [name, value] of [
  ["log.retention.ms", "1000"],
  ["log.cleanup.policy", "compact"],
] as const)
  story(
    `a broker that starts before the controller does not apply ${name} of its file, and says why once`,
    2,
    { [name]: value },
    { "retention.ms": "-1", "cleanup.policy": "delete" },
    async (t) => {
      for (const id of t.machines.keys()) t.crash(id)
      const started = t.start(1)
      await t.world.sleep(5000)
      assert.deepEqual([segments(t, 1), waits(t)], [count, ["it has not registered with a controller yet"]])
      await Promise.all([started, t.start(controller), t.start(2)])
      await alter(t, 1, { "retention.ms": "1" })
      await t.until("retention works", () => segments(t, 1) === 0)
    },
  )

const tiered = { "remote.storage.enable": "true", "retention.ms": "-1" }

for (const [role, name, file, own] of [
  ["leader", "retention.ms", {}, {}],
  ["follower", "local.retention.ms", tieredBrokerSettings, tiered],
] as const)
  story(
    `a ${role} that is cut off while ${name} is raised deletes nothing`,
    2,
    file,
    { ...own, [name]: "4000" },
    async (t) => {
      const { leader } = t.partition(0)
      const id = role === "leader" ? leader : 3 - leader
      t.world.network.cutLink(t.machines.get(id)!.name, t.machines.get(controller)!.name)
      await alter(t, 3 - id, { [name]: "-1" })
      await t.world.sleep(6000)
      t.world.network.heal()
      await t.until("both are in sync", () => t.partition(0).isr.length === 2)
      await t.world.sleep(600)
      assert.deepEqual([segments(t, 1), segments(t, 2)], [count, count])
      assert.deepEqual(waits(t), ["it has no contact with a majority of controllers"])
    },
  )

story(
  "a log that belongs to no topic is not deleted by the default retention",
  1,
  { "log.retention.ms": "1000" },
  { "retention.ms": "-1" },
  async (t) => {
    await t.nodes.get(1)!.stop()
    const { disk } = t.machines.get(1)!.env
    await disk.rename(`/data/${topic}-0`, "/data/unknown-0")
    const watermarks = await disk.open("/data/replication-offset-checkpoint", {})
    await watermarks.truncate(0)
    await watermarks.write([Buffer.from(`0\n1\nunknown 0 ${count}\n`)], 0)
    await watermarks.close()
    t.crash(1)
    await t.start(1)
    await t.world.sleep(3000)
    assert.equal(segments(t, 1, "unknown-0"), count)
  },
)

for (const [when, restarts, file] of [
  ["while it runs", false, {}],
  ["at its start", true, {}],
  ["at its start, after an election", true, {}],
  ["at its start, behind a snapshot", true, { "metadata.log.max.record.bytes.between.snapshots": "1" }],
] as const)
  story(
    `a broker without room for metadata frees its disk ${when}, and only by the present retention`,
    2,
    { "ottla.log.dir.reserve.bytes": "0", ...file },
    { "internal.segment.bytes": "500000", "retention.ms": "5000" },
    async (t) => {
      const machine = t.machines.get(1)!
      for (let left = 4; left > 0; left--) {
        const records = [{ key: null, value: Buffer.alloc(400_000) }]
        await t.write(0, buildBatch({ timestamp: machine.clock.wallMs(), records }))
      }
      await t.world.sleep(1000)
      if (restarts) await t.nodes.get(1)!.stop()
      if (restarts) t.crash(1)
      takeFreeSpace(machine.disk)
      // Without a rate these lists have no effect. They make the metadata larger than the room that is freed below.
      const list = Array(8000).fill("0:9").join()
      for (const role of ["leader", "follower"]) await alter(t, 2, { [`${role}.replication.throttled.replicas`]: list })
      for (const value of ["6000", "7000", "-1"]) await alter(t, 2, { "retention.ms": value })
      if (when.includes("election")) {
        t.crash(controller)
        await t.start(controller)
      }
      if (restarts) void t.start(1)
      await t.world.sleep(500)
      // This is room for checkpoints, but too little to accept appends again.
      takeFreeSpace(machine.disk, 40_000)
      await t.world.sleep(6000)
      assert.deepEqual([t.nodes.has(1), segments(t, 1)], [true, 4])
      await alter(t, 2, { "retention.ms": "1" })
      await t.until("the disk is freed", () => segments(t, 1) === 0)
      await t.until("both are in sync", () => t.nodes.has(1) && t.partition(0).isr.length === 2)
      const hasSetting = (path: string): boolean =>
        path.includes("/__cluster_metadata-0/") && machine.disk.peek(path)!.includes("retention.ms\x021")
      await t.until("the metadata is stored", () => machine.disk.paths().some(hasSetting))
    },
  )
