/**
 * Tests tiered storage while nodes crash, leaders move and the object store fails.
 *
 * Every offset from the log start on is read with the bytes that were committed, and only retention moves the start. In
 * the end the disks are small, no key was written twice, and the bucket has no object that the metadata lacks.
 */
import { MirrorSite, topic } from "../../src/programs/node/fixtures/mirror-site.js"
import { batchLastOffset, batchMaxTimestamp } from "../../src/core/protocol/batch-header.js"
import { Errors } from "../../src/core/protocol/errors.js"
import { deleteTopics } from "../../src/core/protocol/messages/delete-topics.js"
import { incrementalAlterConfigs } from "../../src/core/protocol/messages/incremental-alter-configs.js"
import { syncRemoteSegments } from "../../src/core/protocol/messages/sync-remote-segments.js"
import { healthyBucket, type SimulatedBucket } from "../../src/core/sim/objects.js"
import { SeededRandom } from "../../src/core/sim/random.js"
import type { World } from "../../src/core/sim/world.js"
import { unexpectedFailure } from "../../src/broker/replication/tiered/tier-context.js"
import { loseAnyFile, loseFile } from "./lost-file.js"
import { Faults } from "./mirror/faults.js"
import { entriesOf, expect } from "./mirror/model.js"
import { Writer } from "./mirror/writer.js"
import { drawOptions, type Options } from "./tiered/options.js"
import { Reader } from "./tiered/reader.js"
import type { Workload } from "./workload.js"

const intervalMs = 200
const deleteDelayMs = 3000
const retentionMs = 4000
const metadataTopic = "__remote_log_metadata"

const nodeSettings = ({ cacheBytes, skipsCopied }: Options) => ({
  "replica.lag.time.max.ms": "2000",
  "replica.socket.timeout.ms": "2000",
  "log.retention.check.interval.ms": "500",
  "log.initial.task.delay.ms": "0",
  "remote.log.storage.system.enable": "true",
  "rsm.config.storage.s3.bucket.name": "bucket",
  "rsm.config.fetch.chunk.cache.size": String(cacheBytes),
  "rlmm.config.remote.log.metadata.topic.num.partitions": "1",
  "rlmm.config.remote.log.metadata.topic.min.isr": "1",
  "remote.log.manager.task.interval.ms": String(intervalMs),
  "follower.fetch.last.tiered.offset.enable": String(skipsCopied),
  "ottla.remote.delete.delay.ms": String(deleteDelayMs),
})

class TieredRun {
  readonly #random: SeededRandom
  readonly #site: MirrorSite
  readonly #bucket: SimulatedBucket
  readonly #faults: Faults
  readonly #writer: Writer
  readonly #reader: Reader
  readonly #indexes: number[]
  readonly #segmentBytes: number
  readonly #retentionBytes: number

  constructor(
    private readonly world: World,
    private readonly options: Options,
  ) {
    this.#random = world.random.fork("workload")
    this.#bucket = world.objects.bucket("bucket")
    const site = (this.#site = new MirrorSite(world, "a", options.brokers, nodeSettings(options)))
    this.#faults = new Faults(world, this.#random, [site, site], options.partitions)
    this.#writer = new Writer(site, this.#random, options.partitions)
    this.#reader = new Reader(site, this.#random, options.partitions)
    this.#indexes = Array.from({ length: options.partitions }, (_, index) => index)
    this.#segmentBytes = options.isLarge ? 400_000 : 400
    this.#retentionBytes = 4 * this.#segmentBytes
  }

  async run(): Promise<Record<string, number>> {
    const { story, steps, partitions, localSegments } = this.options
    const site = this.#site
    await site.startAll()
    await site.createTopic(partitions, {
      "remote.storage.enable": "true",
      "internal.segment.bytes": String(this.#segmentBytes),
      "local.retention.bytes": String(localSegments * this.#segmentBytes),
      "file.delete.delay.ms": "0",
      ...(story === "retention-by-time" && { "retention.ms": String(retentionMs) }),
      ...((story === "retention-by-size" || story === "refusing-store") && {
        "retention.bytes": String(this.#retentionBytes),
      }),
    })
    if (story.startsWith("retention") || story === "refusing-store" || story === "delete-records")
      for (const history of this.#reader.histories) history.deletableBelow = Number.POSITIVE_INFINITY
    await this.#steps(steps)
    if (story === "unclean-election") await this.#uncleanElection()
    if (story === "new-disk") await this.#newDisk()
    if (story === "damaged-objects") await this.#damagedObjects()
    if (story === "refusing-store") await this.#refusingStore()
    if (story === "switch-off") await this.#switchOff()
    if (story === "cut-off-leader") await this.#cutOffLeader()
    if (story === "empty-store") await this.#emptyStore()
    if (story === "lost-local-start") await this.#loseFile(`/data/${topic}-0/local-start-checkpoint`)
    for (let count = 0; count < this.options.lostFiles; count++) await this.#loseFile()
    await this.#steps(5)
    await this.#settle()
    if (story === "slow-store") this.#bucket.faults.latencyMs = 700
    else if (this.options.hasStoreFaults)
      Object.assign(this.#bucket.faults, { corruptReadChance: 0.2, spuriousMissingChance: 0.1 })
    await this.#checkRecords()
    Object.assign(this.#bucket.faults, healthyBucket)
    await this.#checkObjects()
    const counts = { objects: this.#bucket.segments.length, ...this.#faults.counts, ...this.#reader.counts }
    if (this.options.deletesTopic) await this.#deleteTopic()
    expect(this.#bucket.counts.keysWrittenTwice === 0, "a key was written twice")
    expect(site.fatal.length === 0, `a node has stopped: ${site.fatal[0]}`)
    const bug = this.world.logLines.find(({ message }) => message === unexpectedFailure)
    expect(bug === undefined, `${unexpectedFailure}: ${JSON.stringify(bug?.fields)}`)
    return counts
  }

  async #write(index: number): Promise<void> {
    const [writer, random] = [this.#writer, this.#random]
    const { hasTransactions, isLarge } = this.options
    if (isLarge && random.chance(0.6))
      await writer.write(index, { records: [{ key: null, value: Buffer.alloc(random.magnitude(1000, 150_000), 7) }] })
    if (hasTransactions && random.chance(0.25)) await writer.transact(index)
    else if (random.chance(0.3)) await writer.idempotent(index)
    else await writer.write(index)
    await this.#reader.follow(index)
  }

  async #steps(count: number): Promise<void> {
    const [site, random, faults] = [this.#site, this.#random, this.#faults]
    const { story, faultChance, hasStoreFaults } = this.options
    for (let step = 0; step < count; step++) {
      const index = random.pick(this.#indexes)
      await this.#write(index)
      if (story === "delete-records" && random.chance(0.1)) await this.#writer.deleteSome(index)
      if (random.chance(faultChance)) {
        if (random.chance(0.6)) faults.crash(site, random.pick([...site.machines.keys()]))
        else await faults.elect(site, 1)
      }
      if (hasStoreFaults && random.chance(0.15)) this.#changeStore()
      if (random.chance(0.4)) await this.#reader.sample(index)
      if (random.chance(0.7)) await this.world.sleep(random.magnitude(5, 600))
    }
  }

  #changeStore(): void {
    const random = this.#random
    const chance = random.pick([0.1, 0.5])
    const fault = random.pick([
      {},
      { failChance: chance },
      { lostAnswerChance: chance },
      { lateWriteChance: chance, lateWriteMs: deleteDelayMs / 2 },
      { spuriousMissingChance: chance },
      { corruptReadChance: chance },
      { latencyMs: 300 },
      { refuse: random.pick(["unavailable", "credentials", "no-bucket"] as const) },
      { refuseWrites: random.pick(["denied", "full"] as const) },
    ])
    Object.assign(this.#bucket.faults, healthyBucket, fault)
  }

  async #heal(): Promise<void> {
    Object.assign(this.#bucket.faults, healthyBucket)
    await this.#faults.end()
    await this.#site.until("all replicas are in sync", () =>
      [topic, metadataTopic]
        .flatMap((name) => this.#site.image.topics.get(name)?.partitions ?? [])
        .every(({ isr, replicas }) => isr.length === replicas.length),
    )
  }

  /** Resolves when all that can be copied is copied, and each replica is within its local retention. */
  async #settle(): Promise<void> {
    const site = this.#site
    await this.#heal()
    await site.until("no transaction is open", async () => {
      const open = await Promise.all(
        this.#indexes.map(async (index) => (await site.offset(index, -1, 1)) < (await site.offset(index, -1))),
      )
      if (open.includes(true)) await this.#writer.transact(0)
      return !open.includes(true)
    })
    const bytesMax = (this.options.localSegments + 1) * this.#segmentBytes
    for (const index of this.#indexes) {
      await site.until("all is copied", async () => (await this.#reader.describe(index))?.copyLagSegments === 0)
      for (const id of site.brokerIds)
        await site.until(`broker ${id} removes its copies`, async () => (await this.#localBytes(id, index)) <= bytesMax)
    }
  }

  async #localBytes(id: number, index: number): Promise<number> {
    const { disk } = this.#site.machines.get(id)!.env
    const path = `/data/${topic}-${index}`
    let bytes = 0
    for (const name of await disk.list(path))
      if (name.endsWith(".log")) bytes += (await disk.stat(`${path}/${name}`))?.size ?? 0
    return bytes
  }

  async #checkRecords(): Promise<void> {
    const [site, reader, random] = [this.#site, this.#reader, this.#random]
    if (random.chance(0.4)) await this.#faults.blackout(site)
    if (random.chance(0.5)) await this.#heal().then(() => this.#faults.elect(site, 1))
    for (const index of this.#indexes) {
      const history = reader.histories[index]!
      const start = await reader.all(index, 0)
      if (this.options.hasTransactions) await reader.all(index, 1)
      for (let count = 0; count < 3; count++) await reader.search(index)
      this.#checkStart(index, start)
      const offsets = new Map(entriesOf(history.batches).map(({ value, offset }) => [value, offset]))
      for (const [value, offset] of this.#writer.acknowledged[index]!)
        if (offset >= start && !this.options.isLarge)
          expect(offsets.get(value) === offset, `partition ${index} has lost ${value} at ${offset}`)
      const [local, last, pending] = [
        await reader.listOffset(index, -4),
        await reader.listOffset(index, -5),
        await reader.listOffset(index, -6),
      ]
      const isMoving = this.options.story === "retention-by-time" || last < 0 || pending !== last + 1
      expect(isMoving || (start <= local && local <= pending), `${start}, ${local}, ${pending} are not in order`)
    }
  }

  /** Only what retention allows may be below the log start offset. */
  #checkStart(index: number, start: number): void {
    const history = this.#reader.histories[index]!
    const { story } = this.options
    expect(start <= history.deletableBelow, `partition ${index} starts at ${start}`)
    const isComplete = history.batches.length > 0 && entriesOf(history.batches)[0]?.offset === 0
    if (start > 0 && (story === "retention-by-size" || story === "refusing-store")) {
      const kept = history.bytesFrom(start)
      expect(kept >= this.#retentionBytes, `partition ${index} keeps only ${kept} bytes`)
    }
    if (story === "retention-by-size" && isComplete && this.#faults.counts.crashes === 0)
      expect(history.bytesFrom(start) < 4 * this.#retentionBytes, `partition ${index} does not delete remote records`)
    if (story !== "retention-by-time") return
    const nowMs = this.#site.machines.get(1)!.clock.wallMs()
    for (const batch of history.batches.filter((each) => batchLastOffset(each) < start))
      expect(nowMs - batchMaxTimestamp(batch) > retentionMs, `partition ${index} has deleted a new record`)
  }

  /** The bucket has exactly the objects of the segments that are not expired. */
  async #checkObjects(): Promise<void> {
    const site = this.#site
    const partitions = this.#indexes.map((partition) => {
      return { topicId: site.topicId, partition, leaderEpoch: -1, knownVersion: -1, changes: [] }
    })
    await site.until("the bucket has only the objects of the metadata", async () => {
      const { leader } = site.image.topics.get(metadataTopic)!.partitions[0]!
      const starts = await Promise.all(this.#indexes.map((index) => site.offset(index, -2)))
      const lists = (await site.ask(leader, syncRemoteSegments, { brokerId: -1, partitions }))?.partitions ?? []
      if (lists.length === 0 || lists.some(({ errorCode }) => errorCode !== Errors.NONE)) return false
      const live = lists.flatMap(({ segments }, index) =>
        segments.filter(({ endOffset }) => endOffset > starts[index]!),
      )
      const isLive = (key: string) => live.some(({ segmentId, state }) => state === 1 && key.includes(segmentId))
      return this.#bucket.segments.every(([key]) => isLive(key)) && this.#bucket.uploads.size === 0
    })
  }

  /** The topic is deleted while it copies, and a broker may crash before its objects are gone. */
  async #deleteTopic(): Promise<void> {
    const [site, random, bucket] = [this.#site, this.#random, this.#bucket]
    Object.assign(bucket.faults, { lateWriteChance: 0.7, lateWriteMs: deleteDelayMs / 2 })
    for (let count = 0; count < 8; count++) await this.#writer.write(0)
    await this.world.sleep(random.int(2 * intervalMs))
    const topics = [{ name: topic, topicId: "AAAAAAAAAAAAAAAAAAAAAA" }]
    if (random.chance(0.5)) bucket.faults.refuse = "unavailable"
    await site.until("the topic is deleted", async () => {
      await site.askAny(deleteTopics, { topics, topicNames: [], timeoutMs: 1000 })
      return !site.image.topics.has(topic)
    })
    if (random.chance(0.5)) await this.#faults.blackout(site)
    Object.assign(bucket.faults, healthyBucket)
    await this.world.sleep(deleteDelayMs)
    await site.until("the bucket is empty", () => bucket.segments.length + bucket.uploads.size === 0)
  }

  /** A replica that lacks copied records becomes the leader, and writes others at their offsets. */
  async #uncleanElection(): Promise<void> {
    const [site, writer] = [this.#site, this.#writer]
    await this.#heal()
    await writer.surely(0)
    await this.#reader.all(0, 0)
    const { leader } = site.partition(0)
    const stale = 3 - leader
    const kept = await site.offset(0, -1)
    site.crash(stale)
    await site.until("the follower is out of sync", () => site.partition(0).isr.length === 1)
    for (let count = 0; count < 12; count++) await writer.surely(0)
    await site.until("lost records are copied", async () => (await this.#reader.listOffset(0, -5)) >= kept)
    await this.world.sleep(this.#random.int(4 * intervalMs))
    for (const [value, offset] of writer.acknowledged[0]!) if (offset >= kept) writer.acknowledged[0]!.delete(value)
    this.#reader.histories[0]!.loseFrom(kept)
    site.crash(leader)
    await site.start(stale)
    await site.until("the stale replica leads", () => site.elect(0, 1).then(() => site.partition(0).leader === stale))
    for (let count = this.#random.between(1, 15); count > 0; count--) {
      await writer.surely(0)
      await this.#reader.follow(0)
    }
    await site.start(leader)
    await this.#heal()
  }

  /** A follower loses its log while a transaction may be open. Later it leads. */
  async #newDisk(): Promise<void> {
    const site = this.#site
    await this.#heal()
    const id = site.brokerIds.find((each) => each !== site.partition(0).leader)!
    site.crash(id)
    const machine = site.machines.get(id)!
    machine.restart()
    await machine.env.disk.removeDirectory("/data")
    for (let count = 0; count < 10; count++) await this.#write(0)
    await this.world.sleep(4 * intervalMs)
    await site.start(id)
    if (this.#random.chance(0.5)) {
      await this.world.sleep(this.#random.magnitude(1, 300))
      this.#faults.crash(site, id)
    }
    await this.#lead(id)
  }

  async #lead(id: number): Promise<void> {
    const site = this.#site
    await this.#heal()
    await site.until(`broker ${id} leads`, async () => {
      if (site.partition(0).leader !== id) await site.moveLeader(0)
      return site.partition(0).leader === id
    })
  }

  /** A stopped node loses this file, or any one. Later it leads. */
  async #loseFile(path?: string): Promise<void> {
    const [site, random] = [this.#site, this.#random]
    await this.#heal()
    await this.#write(0)
    await this.#heal()
    const id = random.pick(path === undefined ? [...site.machines.keys()] : site.brokerIds)
    if (path === undefined) await loseAnyFile(site, id, random)
    else await loseFile(site, id, { stop: "kill", choose: (paths) => paths.find((each) => each === path) })
    if (id > 0) await this.#lead(id)
  }

  /** An empty store takes the place of the right one for a time, like a mount point without its file system. */
  async #emptyStore(): Promise<void> {
    const { buckets } = this.world.objects
    while (this.#bucket.segments.length < 3) {
      await this.#write(0)
      await this.#settle()
    }
    await this.#settle()
    await this.world.sleep(deleteDelayMs)
    buckets.delete("bucket")
    const empty = this.world.objects.bucket("bucket")
    if (this.#random.chance(0.5)) await this.#faults.blackout(this.#site)
    for (let count = 0; count < 12; count++) await this.#write(0)
    await this.world.sleep(10 * intervalMs)
    expect(empty.objects.size === 0, "objects were written to a store without the marker")
    buckets.set("bucket", this.#bucket)
  }

  /** Others delete or replace objects whose records are still on the disks. */
  async #damagedObjects(): Promise<void> {
    const [site, { objects }] = [this.#site, this.#bucket]
    await this.#settle()
    await this.#alter({ "local.retention.bytes": "-1" })
    await this.world.sleep(5 * intervalMs)
    const safeBelow = await site.offset(0, -1)
    for (let count = 0; count < 20; count++) await this.#write(0)
    await this.world.sleep(5 * intervalMs)
    const other = this.#bucket.segments[0]?.[1]
    for (const key of objects.keys()) {
      if (!key.includes("/0/") || Number(/\/(\d{20})-/.exec(key)![1]) < safeBelow || this.#random.chance(0.3)) continue
      if (this.#random.chance(0.5) || other === objects.get(key)) objects.delete(key)
      else objects.set(key, other!)
    }
    await this.#alter({ "local.retention.bytes": "0" })
  }

  /** The store takes nothing, and the disks stay within the total retention all the same. */
  async #refusingStore(): Promise<void> {
    await this.#heal()
    this.#bucket.faults.refuse = this.#random.pick(["denied", "unavailable"] as const)
    const [history] = this.#reader.histories
    for (const end = history!.bytesFrom(0) + 3 * this.#retentionBytes; history!.bytesFrom(0) < end;) {
      const known = history!.end
      await this.#write(0)
      if (history!.end === known) await this.#reader.fetch(0, Math.max(0, (await this.#site.offset(0, -1)) - 1))
    }
    const bytesMax = this.#retentionBytes + this.#segmentBytes
    for (const id of this.#site.brokerIds)
      await this.#site.until("retention works", async () => (await this.#localBytes(id, 0)) <= bytesMax)
  }

  async #switchOff(): Promise<void> {
    const site = this.#site
    for (const index of this.#indexes) this.#reader.histories[index]!.deletableBelow = await site.offset(index, -1)
    await this.#alter({ "remote.storage.enable": "false", "remote.log.delete.on.disable": "true" })
    await this.#heal()
    await site.until("the bucket is empty", () => this.#bucket.segments.length === 0)
    for (const index of this.#indexes) await this.#reader.all(index, 0)
    await this.#alter({ "remote.storage.enable": "true" })
  }

  /** A leader loses the network but not the store, which is slow. So it does not know that another one leads. */
  async #cutOffLeader(): Promise<void> {
    const [site, { network }] = [this.#site, this.world]
    await this.#heal()
    const { leader } = site.partition(0)
    this.#bucket.faults.latencyMs = 250
    for (let count = 0; count < 10; count++) await this.#write(0)
    await this.world.sleep(this.#random.int(3 * intervalMs))
    const cut = this.#random.chance(0.5) ? [0] : [...site.machines.keys()].filter((id) => id !== leader)
    for (const id of cut) network.cutLink(`a-${leader}`, `a-${id}`)
    await site.until("another broker leads", () => ![leader, -1].includes(site.partition(0).leader))
    for (let count = 0; count < 6; count++) await this.#writer.write(0)
    await this.world.sleep(this.#random.int(2 * deleteDelayMs))
    await this.#heal()
  }

  async #alter(settings: Record<string, string>): Promise<void> {
    const configs = Object.entries(settings).map(([name, value]) => ({ name, value, configOperation: 0 }))
    const request = { resources: [{ resourceType: 2, resourceName: topic, configs }], validateOnly: false }
    await this.#site.until("the settings change", async () => {
      return (await this.#site.askAny(incrementalAlterConfigs, request))?.responses[0]?.errorCode === Errors.NONE
    })
  }
}

export const tieredWorkload: Workload = {
  name: "tiered",
  prepare(seed) {
    const options = drawOptions(new SeededRandom(seed).fork("options"))
    return {
      options: { ...options },
      world: { buggifyArmChance: 0.3 },
      run: (world) => new TieredRun(world, options).run(),
    }
  },
}
