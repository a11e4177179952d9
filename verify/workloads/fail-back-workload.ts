/**
 * Tests the fail-back: two clusters change in every way while they are apart. Then the first mirrors the second, while
 * its nodes crash, and is promoted. `fail-back/checker.ts` compares what clients see.
 */
import type { MirrorDescription } from "../../src/client/admin/mirror-types.js"
import { ClientError } from "../../src/client/errors.js"
import { batchesIn } from "../../src/core/protocol/record-batch.js"
import { loadRegistryCode } from "../../src/services/registry/mount.js"
import { SeededRandom } from "../../src/core/sim/random.js"
import type { World } from "../../src/core/sim/world.js"
import { backgroundMs, type ChangeKind, Changes, changeKinds, topicKinds } from "./fail-back/changes.js"
import { checkFailBack, type Saved } from "./fail-back/checker.js"
import { type Settings, Site, shareGroup, succeeded, type View } from "./fail-back/site.js"
import { Faults } from "./mirror/faults.js"
import { entriesOf, expect } from "./mirror/model.js"
import type { Workload } from "./workload.js"

await loadRegistryCode()

const nodeSettings: Settings = {
  "authorizer.class.name": "org.apache.kafka.metadata.authorizer.StandardAuthorizer",
  "super.users": "User:ANONYMOUS",
  "group.initial.rebalance.delay.ms": "0",
  "group.share.heartbeat.interval.ms": "500",
  "group.share.min.heartbeat.interval.ms": "500",
  "share.coordinator.state.topic.num.partitions": "1",
  "replica.lag.time.max.ms": "2000",
  "replica.socket.timeout.ms": "2000",
  "log.cleaner.backoff.ms": String(backgroundMs),
  "log.cleaner.dedupe.buffer.size": "2097152",
  "log.retention.check.interval.ms": String(backgroundMs),
  "log.initial.task.delay.ms": "0",
}
const tiering: Settings = {
  "remote.log.storage.system.enable": "true",
  "rsm.config.storage.s3.bucket.name": "bucket",
  "rlmm.config.remote.log.metadata.topic.num.partitions": "1",
  "rlmm.config.remote.log.metadata.topic.min.isr": "1",
  "remote.log.manager.task.interval.ms": String(backgroundMs),
  "ottla.remote.delete.delay.ms": "1000",
}
/** The checker does not rely on the product's own comparison. */
const unasked = { accept: ["all"], quietMs: 0, timeout: 60_000 } as const
/** They would keep the first mirror from reaching the second cluster's starting point. */
const onlyApart: readonly ChangeKind[] = ["deleteTopic", "retention", "policy", "crash", "loseFile"]

/** A seed has few kinds of change, so that they meet in the same partitions. */
const drawOptions = (random: SeededRandom) => ({
  brokers: random.pick([1, 1, 1, 1, 2]),
  topics: [...new Set([0, 1].map(() => random.pick(Object.keys(topicKinds))))],
  changes: changeKinds.filter(() => random.chance(0.3)),
  steps: random.between(4, 14),
  firstIsIdle: random.chance(0.15),
  faults: random.pick([0, 0, 1, 2]),
})
type Options = ReturnType<typeof drawOptions>

class FailBackRun {
  readonly #random: SeededRandom
  readonly #a: Site
  readonly #b: Site
  readonly #changes: ReadonlyMap<Site, Changes>
  readonly #flipped = new Set<string>()
  readonly #counts: Record<string, number> = {}

  constructor(
    private readonly world: World,
    private readonly options: Options,
  ) {
    world.objects.bucket("bucket")
    const settings = { ...nodeSettings, ...(options.topics.includes("tiered") && tiering) }
    this.#random = world.random.fork("workload")
    this.#a = new Site(world, "a", options.brokers, settings)
    this.#b = new Site(world, "b", 1, settings)
    this.#changes = new Map(
      [this.#a, this.#b].map((site) => [site, new Changes(site, this.#random, this.#flipped, options.topics[0]!)]),
    )
  }

  async run(): Promise<Record<string, number>> {
    const [a, b, random] = [this.#a, this.#b, this.#random]
    const { changes, steps, firstIsIdle } = this.options
    await Promise.all([a.startAll(), b.startAll()])
    await this.#failOver()
    for (let step = 0; step < steps; step++)
      await this.#change(
        firstIsIdle ? b : random.pick([a, b]),
        random.pick(random.chance(0.5) ? [...changes, "idle"] : ["write", "write", "idle"]),
      )
    await this.#changes.get(b)!.endTransactions()
    await this.#removeObstacles()
    await this.#change(a, "idle")
    const before = await a.view()
    const mirror = await this.#failBack()
    const [second, after, saved] = [await b.view(), await a.view(), await this.#readSaved(mirror)]
    const isCompacted = (topic: string): boolean =>
      this.#flipped.has(topic) || after.topics.get(topic)!.settings["cleanup.policy"] === "compact"
    const outcome = { before, second, after, saved, notes: mirror.failBackNotes ?? [], isCompacted }
    checkFailBack(outcome)
    if (a.brokerIds.length > 1) {
      await this.#moveLeaders()
      checkFailBack({ ...outcome, after: await a.view() })
    }
    await this.#checkQueue(after, isCompacted)
    for (const { fatal } of [a, b]) expect(fatal.length === 0, `a node has stopped: ${fatal[0]}`)
    return {
      ...this.#counts,
      savedRecords: [...saved.records.values()].flat().length,
      savedOffsets: saved.offsets.length,
      savedAcls: saved.acls.length,
    }
  }

  async #change(site: Site, kind: ChangeKind): Promise<void> {
    this.world.log("simulator", "info", `${site.name}: ${kind}`)
    this.#counts[kind] = (this.#counts[kind] ?? 0) + 1
    await this.#changes.get(site)![kind]()
    await site.healed()
  }

  #create(site: Site, source: Site): Promise<void> {
    const settings = { "bootstrap.servers": source.bootstrap, "request.timeout.ms": "1500" }
    return site.admin.mirrors.create({ name: source.name, settings })
  }

  async #failOver(): Promise<void> {
    const [a, b] = [this.#a, this.#b]
    for (const name of this.options.topics) await this.#changes.get(a)!.createTopic(name)
    await a.healed()
    const early = this.options.changes.filter(
      (kind) => !onlyApart.includes(kind) && (kind === "schema" || this.#random.chance(0.6)),
    )
    for (const kind of ["write", "write", ...early] as const) await this.#change(a, kind)
    await this.#create(b, a)
    await b.admin.mirrors.start(a.name)
    await this.#change(a, "write")
    await this.world.sleep(this.#random.pick([0, 300, 300, 1000]))
    await b.admin.mirrors.stop(a.name)
  }

  /** Does what the refusals of a fail-back ask for. */
  async #removeObstacles(): Promise<void> {
    const [a, b] = [this.#a, this.#b]
    for (const { name, topicId, partitions } of a.image.topics.values()) {
      const theirs = b.image.topics.get(name)
      if (theirs === undefined || name.startsWith("__")) continue
      if (theirs.topicId !== topicId) succeeded(await a.admin.deleteTopics([name]))
      else if (theirs.partitions.length < partitions.length)
        succeeded(await b.admin.createPartitions([{ name, count: partitions.length }]))
    }
  }

  async #failBack(): Promise<MirrorDescription> {
    const [a, b, random] = [this.#a, this.#b, this.#random]
    const { mirrors } = a.admin
    const faults = new Faults(this.world, random, [a, b], 1)
    const disturb = async (): Promise<void> => {
      for (let left = this.options.faults; left > 0; left--) {
        await this.world.sleep(random.magnitude(5, 400))
        if (random.chance(0.2)) faults.cut(random.magnitude(10, 2000))
        else faults.crash(a, random.pick([...a.machines.keys()]))
      }
    }
    const repeated = (what: string, call: () => Promise<MirrorDescription>): Promise<MirrorDescription> =>
      a.until(what, () =>
        call().catch((error: unknown) => {
          if (!(error instanceof ClientError) || this.options.faults === 0) throw error
          this.world.log("simulator", "warn", error.message)
          return undefined
        }),
      )
    for (const { members } of this.#changes.values()) for (const machine of members.values()) machine.crash("kill")
    await this.#create(a, b)
    await Promise.all([
      disturb(),
      repeated("the fail-back starts", () => mirrors.start(b.name, { ...unasked, failBack: true })),
    ])
    await this.#changes.get(b)!.write(0)
    await faults.end()
    await a.healed()
    if (random.chance(0.5)) await this.#changes.get(a)!.endTransactions()
    await a.until("the sessions have ended", async () =>
      (await a.admin.listGroups()).every(({ state }) => state === "Empty"),
    )
    await repeated("the promotion", () => mirrors.promote(b.name, unasked))
    await this.#changes.get(a)!.endTransactions()
    // Cleaning and tiering must work on the new log too.
    if (random.chance(0.3)) await this.world.sleep(5 * backgroundMs)
    if (random.chance(0.15)) await faults.blackout(a)
    await a.healed()
    return mirrors.describe(b.name)
  }

  /** Afterwards clients see the other replicas. */
  async #moveLeaders(): Promise<void> {
    const a = this.#a
    const moves = [...a.image.topics.values()].flatMap(({ name: topic, partitions }) =>
      partitions.flatMap(({ leader, replicas }, partition) =>
        topic.startsWith("__") || replicas.length < 2 ? [] : [{ topic, partition, replicas: [3 - leader, leader] }],
      ),
    )
    succeeded(await a.admin.alterPartitionReassignments(moves))
    await a.admin.electLeaders(moves)
    await a.healed()
    await this.world.sleep(backgroundMs)
  }

  /** A worker gets all records of the second cluster from the start offset on, whatever it had finished before. */
  async #checkQueue({ offsets, topics }: View, isCompacted: (topic: string) => boolean): Promise<void> {
    const at = offsets.find(({ groupId, topic }) => groupId === shareGroup && topics.has(topic) && !isCompacted(topic))
    if (at === undefined) return
    const received = await this.#changes.get(this.#a)!.work(at.topic, () => true)
    for (const { offset, value } of topics.get(at.topic)!.logs[at.partition]!.committed)
      if (offset >= at.offset && value?.startsWith("b") === true)
        expect(received.has(`${at.partition} ${offset}`), `the queue skips ${value} of ${at.topic}`)
  }

  async #readSaved({ mirroredTopics, failBackNotes = [] }: MirrorDescription): Promise<Saved> {
    const filesOf = (text: string): Promise<Buffer[]> =>
      Promise.all(
        [...text.matchAll(/The broker (\d+) has saved [a-z ]+ (\/\S+\.(?:diverged|json))/g)].map(([, id, path]) =>
          this.#a.machines.get(Number(id))!.env.disk.readFile(path!, 1 << 26),
        ),
      )
    const values = (await filesOf(failBackNotes.join(" "))).map((file) => JSON.parse(String(file)) as Partial<Saved>)
    const records: Saved["records"] = new Map()
    for (const { name, partitions } of mirroredTopics)
      for (const { partition, problem } of partitions) {
        const bytes = Buffer.concat(await filesOf(problem ?? ""))
        records.set(
          `${name}-${partition}`,
          entriesOf([...batchesIn(bytes)].map(({ start, end }) => bytes.subarray(start, end))),
        )
      }
    return {
      records,
      settings: values.flatMap(({ settings = [] }) => settings),
      offsets: values.flatMap(({ offsets = [] }) => offsets),
      acls: values.flatMap(({ acls = [] }) => acls),
    }
  }
}

export const failBackWorkload: Workload = {
  name: "fail-back",
  prepare(seed) {
    const options = drawOptions(new SeededRandom(seed).fork("options"))
    return { options, world: {}, run: (world) => new FailBackRun(world, options).run() }
  },
}
