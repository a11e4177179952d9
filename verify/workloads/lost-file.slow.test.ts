import assert from "node:assert/strict"
import { test } from "node:test"
import { MirrorSite } from "../../src/programs/node/fixtures/mirror-site.js"
import { tieredBrokerSettings } from "../../src/programs/node/fixtures/tiered-site.js"
import { World } from "../../src/core/sim/world.js"
import { byTier } from "../harness/series.js"
import { type FileLoss, kindOfFile, loseFile } from "./lost-file.js"
import { Writer } from "./mirror/writer.js"
import { Reader } from "./tiered/reader.js"
import { deleteRecords } from "../../src/core/protocol/messages/delete-records.js"
import { incrementalAlterConfigs } from "../../src/core/protocol/messages/incremental-alter-configs.js"

/** A cluster whose topic has aborted transactions and several local segments. Broker 1 loses files. */
class Scene {
  readonly site: MirrorSite
  readonly writer: Writer
  readonly #reader: Reader
  startOffset = 0

  constructor(world: World, brokers: number) {
    world.objects.bucket("bucket")
    this.site = new MirrorSite(world, "a", brokers, {
      ...tieredBrokerSettings,
      "rlmm.config.remote.log.metadata.topic.min.isr": "1",
      "metadata.log.max.record.bytes.between.snapshots": "2000",
      "log.segment.delete.delay.ms": "0",
      "ottla.log.dir.reserve.bytes": "1048576",
    })
    this.writer = new Writer(this.site, world.random.fork("writer"), 1)
    this.#reader = new Reader(this.site, world.random.fork("reader"), 1)
  }

  get paths(): string[] {
    return this.site.machines.get(1)!.disk.paths()
  }

  async fill(): Promise<void> {
    for (let count = 0; count < 16 || !this.paths.some((path) => path.endsWith(".txnindex")); count++) {
      await this.writer.transact(0)
      await this.writer.surely(0)
      await this.writer.transact(0)
      await this.site.world.sleep(100)
    }
    await this.#reader.all(0, 0)
    await this.site.world.sleep(6000)
  }

  /** Broker 1 leads and has all records. */
  async check(what: string): Promise<void> {
    const { site } = this
    await site.until(`${what}: all are in sync, and broker 1 leads`, async () => {
      const partitions = [...site.image.topics.values()].flatMap((each) => each.partitions)
      if (partitions.some(({ isr, replicas }) => isr.length < replicas.length)) return false
      if (site.partition(0).leader !== 1) await site.moveLeader(0)
      return site.partition(0).leader === 1
    })
    assert.equal(await site.offset(0, -2), this.startOffset, what)
    assert.ok((await site.offset(0, -1)) >= this.writer.endOf(0), what)
    await this.#reader.all(0, 1).catch((error: Error) => assert.fail(`${what}: ${error.message}`))
  }
}

function scene(name: string, brokers: number, isTiered: boolean, story: (scene: Scene) => Promise<void>): void {
  test(name, async () => {
    const world = new World(1)
    await world.run(async () => {
      const made = new Scene(world, brokers)
      await made.site.startAll()
      const tiered = { "remote.storage.enable": "true", "local.retention.bytes": "3000" }
      await made.site.createTopic(1, { "internal.segment.bytes": "1000", ...(isTiered && tiered) })
      await made.fill()
      await story(made)
      await made.check("after the loss")
      await world.sleep(3000)
      await made.check("in the end")
    })
  })
}

const ways: Readonly<Record<string, Omit<FileLoss, "choose">>> = {
  "removed after a stop": { stop: "clean" },
  "removed after a crash": { stop: "kill" },
  damaged: { stop: "clean", damage: () => Buffer.from("damaged") },
}
const allCases = [1, 2].flatMap((brokers) => Object.keys(ways).map((way) => [brokers, way] as const))

for (const [brokers, way] of byTier(allCases.slice(0, 1), allCases))
  scene(`no kind of file takes records with it (${way}; brokers: ${brokers})`, brokers, true, async (t) => {
    const done = new Set<string>()
    const choose = (paths: readonly string[]): string | undefined => {
      const left = paths.filter((path) => !done.has(kindOfFile(path)) && !path.includes("__transaction"))
      // Damage in an earlier segment is found by the read that reaches it.
      return way === "removed after a stop" ? left[0] : left.at(-1)
    }
    for (;;) {
      const { path, refusal } = await loseFile(t.site, 1, { ...ways[way]!, choose })
      if (path === undefined) break
      done.add(kindOfFile(path))
      if (refusal !== undefined)
        assert.match(path, /\.log$|\.journal$|\.checkpoint$|meta\.properties|quorum-state/, refusal)
      await t.check(path)
    }
    for (const kind of ["local-start-checkpoint", "N.txnindex", "N.snapshot"])
      assert.ok(done.has(`/data/t-N/${kind}`), kind)
  })

scene("a replica that has lost all files of its first segment fetches them again", 2, false, async (t) => {
  const { disk } = t.site.machines.get(1)!.env
  const files = t.paths.filter((path) => /t-0\/0{20}\./.test(path))
  for (const path of files.filter((each) => !each.endsWith(".log"))) await disk.unlink(path)
  await loseFile(t.site, 1, { stop: "clean", choose: () => files.find((path) => path.endsWith(".log")) })
})

scene("a follower without local-start-checkpoint deletes nothing when it leads", 2, true, async (t) => {
  await loseFile(t.site, 1, { stop: "clean", choose: () => "/data/t-0/local-start-checkpoint" })
})

for (const way of ["removed after a crash", "damaged"])
  scene(`the only replica of a tiered log gets its first snapshot back (${way})`, 1, true, async (t) => {
    const path = t.paths.sort().find((each) => /\/t-0.*snapshot$/.test(each))!
    const read = () => t.site.machines.get(1)!.env.disk.readFile(path, 1 << 20)
    const before = await read()
    await loseFile(t.site, 1, { ...ways[way]!, choose: () => path })
    assert.deepEqual(await read(), before)
  })

scene("a tiered replica without any copy of its first snapshot is fetched again", 2, true, async (t) => {
  await t.site.machines.get(1)!.env.disk.unlink("/data/t-0/local-start-producers")
  await loseFile(t.site, 1, {
    ...ways.damaged!,
    choose: (paths) => paths.find((path) => /\/t-0.*snapshot$/.test(path)),
  })
  await t.site.until("its folder is set aside", () => t.paths.some((path) => path.includes("-stray/")))
})

scene("a log that was tiered after a trim is readable without the checkpoint of its start", 1, false, async (t) => {
  const { site } = t
  const offset = (await site.offset(0, -1)) - 3
  const configs = Object.entries({ "remote.storage.enable": "true", "local.retention.bytes": "0" })
  await site.ask(1, deleteRecords, {
    topics: [{ name: "t", partitions: [{ partitionIndex: 0, offset }] }],
    timeoutMs: 1000,
  })
  await site.world.sleep(3000)
  const resources = [
    {
      resourceType: 2,
      resourceName: "t",
      configs: configs.map(([name, value]) => ({ name, value, configOperation: 0 })),
    },
  ]
  await site.ask(1, incrementalAlterConfigs, { resources, validateOnly: false })
  await site.until("records are remote", async () => (await site.offset(0, -4)) > offset)
  await loseFile(site, 1, { stop: "clean", choose: () => "/data/log-start-offset-checkpoint" })
  await site.world.sleep(3000)
  t.startOffset = offset
})

scene("a wrong offset in local-start-checkpoint removes no segment", 1, true, async (t) => {
  const damage = (content: Buffer): Buffer => Buffer.concat([Buffer.from("9"), content])
  await loseFile(t.site, 1, { stop: "clean", choose: () => "/data/t-0/local-start-checkpoint", damage })
})
