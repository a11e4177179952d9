/**
 * Tests both values of `ottla.batch.validation` with malformed batches and floods of large ones, while nodes crash.
 *
 * No acknowledged batch is lost. A malformed batch harms no node and no other record: compaction, queues, the search
 * by time, tiering, backups and repairs go on, and a consumer names it.
 */
import { trustedMs } from "../../src/broker/storage/damage/segment-checks.js"
import { ClientCore } from "../../src/client/core.js"
import { batchChecksummedFrom } from "../../src/core/protocol/batch-header.js"
import { Errors } from "../../src/core/protocol/errors.js"
import { incrementalAlterConfigs } from "../../src/core/protocol/messages/incremental-alter-configs.js"
import { SeededRandom } from "../../src/core/sim/random.js"
import type { World } from "../../src/core/sim/world.js"
import { MirrorSite, topic } from "../../src/programs/node/fixtures/mirror-site.js"
import { Readers } from "./batches/readers.js"
import { SentBatches } from "./batches/sent-batches.js"
import { Faults } from "./mirror/faults.js"
import { expect } from "./mirror/model.js"
import type { Workload } from "./workload.js"

type Options = ReturnType<typeof drawOptions>

const setting = "ottla.batch.validation"
/** Together they exceed `busyBytesMin`, and each is between the two sizes of `writePathLimits`. */
const flood = { batches: 30, bytesMin: 50_000, bytesMax: 70_000 } as const

function drawOptions(random: SeededRandom) {
  const story = random.pick([
    "plain",
    "flood",
    "compaction",
    "compaction",
    "tiering",
    "queue",
    "unique",
    "repair",
  ] as const)
  return {
    story,
    brokers: story === "repair" ? 3 : random.pick([1, 1, 3]),
    partitions: story === "flood" ? random.pick([2, 20]) : random.pick([1, 2]),
    validation: random.pick(["header", "header", "header", "records"]),
    isDefault: random.chance(0.3),
    changesLive: random.chance(0.25),
    steps: random.between(6, 20),
    faultChance: random.pick([0, 0.1, 0.25]),
  }
}

const nodeSettings = ({ story, validation, isDefault, brokers }: Options) => ({
  ...(isDefault && { [setting]: validation }),
  "replica.lag.time.max.ms": "2000",
  "replica.socket.timeout.ms": "2000",
  "log.retention.check.interval.ms": "500",
  "log.cleaner.backoff.ms": "500",
  "log.initial.task.delay.ms": "0",
  "share.coordinator.state.topic.num.partitions": "1",
  ...(story === "repair" && { "ottla.hot.cache.bytes": "0" }),
  ...(story === "tiering" && {
    "remote.log.storage.system.enable": "true",
    "rsm.config.storage.s3.bucket.name": "bucket",
    "rlmm.config.remote.log.metadata.topic.num.partitions": "1",
    "rlmm.config.remote.log.metadata.topic.replication.factor": String(brokers),
    "rlmm.config.remote.log.metadata.topic.min.isr": "1",
    "remote.log.manager.task.interval.ms": "200",
    "ottla.remote.backup.interval.ms": "2000",
  }),
})

const topicSettings = ({ story, validation, isDefault }: Options) => ({
  ...(!isDefault && { [setting]: validation }),
  "internal.segment.bytes": story === "flood" ? "300000" : "500",
  "min.cleanable.dirty.ratio": "0",
  ...(story === "tiering" && { "remote.storage.enable": "true", "local.retention.bytes": "1" }),
})

async function alter(site: MirrorSite, name: string, value: string): Promise<void> {
  const resources = [{ resourceType: 2, resourceName: topic, configs: [{ name, configOperation: 0, value }] }]
  await site.until(`${name} is ${value}`, async () => {
    const answer = await site.askAny(incrementalAlterConfigs, { resources, validateOnly: false })
    return answer?.responses[0]?.errorCode === Errors.NONE
  })
}

async function write(world: World, options: Options, site: MirrorSite, sent: SentBatches, faults: Faults) {
  const random = world.random.fork("steps")
  const mayCrash = (): void => {
    if (random.chance(options.faultChance)) faults.crash(site, random.pick([...site.machines.keys()]))
  }
  for (let step = 0; step < options.steps; step++) {
    await sent.write(random.int(options.partitions), random.chance(0.3))
    if (options.story === "flood" && step % 10 === 3) {
      const sendTwice = async (): Promise<void> => {
        for (let left = 2; left > 0; left--)
          await sent.write(random.int(options.partitions), false, random.between(flood.bytesMin, flood.bytesMax))
      }
      const sending = Promise.all(Array.from({ length: flood.batches }, sendTwice))
      await world.sleep(random.magnitude(1, 100))
      if (random.chance(0.7)) await faults.blackout(site)
      await sending
    }
    mayCrash()
    if (random.chance(options.faultChance / 2)) await faults.elect(site, 1)
    if (options.changesLive && random.chance(0.2)) {
      sent.validation = undefined
      await alter(site, setting, random.pick(["header", "records"]))
    }
    await world.sleep(random.magnitude(1, 400))
  }
  await (random.chance(0.5) ? faults.blackout(site) : faults.end())
}

/** Changes a bit of a malformed batch on the disk of its leader, where the next reader finds it. */
async function damage(world: World, site: MirrorSite, sent: SentBatches): Promise<number> {
  const batch = sent.all.find(({ isMalformed, baseOffset }) => isMalformed && baseOffset !== undefined)
  if (batch === undefined) return 0
  await site.until("all replicas are in sync", () => site.partition(batch.partition).isr.length === 3)
  await world.sleep(trustedMs + 10_000)
  const { disk } = site.machines.get(site.partition(batch.partition).leader)!
  const kept = batch.bytes.subarray(batchChecksummedFrom)
  for (const path of disk.paths().filter((each) => each.endsWith(".log") && each.includes(`/${topic}-`))) {
    const at = Buffer.from(disk.peek(path)!).indexOf(kept)
    if (at >= 0) disk.flipBit(path, at + kept.length - 1, 0)
  }
  await site.read(batch.partition)
  await site.until("the batch is repaired", () => world.logLines.some(({ message }) => /were repaired/.test(message)))
  return 1
}

async function run(world: World, options: Options) {
  const { story, brokers, partitions } = options
  const site = new MirrorSite(world, "a", brokers, nodeSettings(options))
  const faults = new Faults(world, world.random.fork("faults"), [site, site], partitions)
  const { env } = world.addNode("readers")
  const sent = new SentBatches(site, world.random.fork("batches"), env.clock.wallMs() - 1000)
  sent.validation = options.validation
  const bucket = world.objects.bucket("bucket")
  await site.startAll()
  await site.createTopic(partitions, topicSettings(options))
  await write(world, options, site, sent, faults)
  const indexes = [...Array(partitions).keys()]
  if (story === "compaction") await alter(site, "cleanup.policy", "compact")
  if (story === "compaction" || story === "tiering") await world.sleep(4000)
  const repairs = story === "repair" ? await damage(world, site, sent) : 0
  const client = new ClientCore(env, { bootstrap: site.bootstrap })
  const readers = new Readers(site, client, sent)
  for (const index of indexes) {
    await readers.consume(index, story === "compaction")
    if (story !== "compaction" && story !== "flood") await readers.search(index)
  }
  if (story === "queue" || story === "unique") await readers.work(indexes, story === "unique")
  await client.close()
  await site.until("all replicas are in sync", () => indexes.every((at) => site.partition(at).isr.length === brokers))
  // The node that finds the damage logs one error.
  const harm = world.logLines.filter(({ level }) => level === "error")[repairs]
  expect(harm === undefined, `a node has logged an error: ${harm?.message} ${JSON.stringify(harm?.fields)}`)
  const stored = sent.all.filter(({ baseOffset }) => baseOffset !== undefined)
  return { batches: stored.length, ...readers.counts, repairs, objects: bucket.segments.length, ...faults.counts }
}

export const batchesWorkload: Workload = {
  name: "batches",
  prepare(seed) {
    const options = drawOptions(new SeededRandom(seed).fork("options"))
    return { options, world: {}, run: (world) => run(world, options) }
  },
}
