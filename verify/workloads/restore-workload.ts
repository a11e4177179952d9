/**
 * Destroys a cluster under load and restores it from its bucket, twice, while nodes and the store fail.
 *
 * The restored cluster must have each record that was acknowledged before the time that the restore prints, the same
 * keys in its compacted topic, and whole transactions. An exactly-once application must continue without a gap or a
 * duplicate.
 */
import { backupIntervalMs, StoreSite, tieredTopic } from "../../src/programs/cli/cluster/fixtures/store-site.js"
import { ClientError } from "../../src/client/errors.js"
import { healthyBucket } from "../../src/core/sim/objects.js"
import { SeededRandom } from "../../src/core/sim/random.js"
import type { World } from "../../src/core/sim/world.js"
import { ViolationError } from "../history.js"
import type { Workload } from "./workload.js"
import { pause } from "../../src/core/env/waiting.js"

const drawOptions = (random: SeededRandom) => ({
  nodes: random.pick([1, 1, 3]),
  transactionVersion: random.pick([1, 2]),
  storeLatencyMs: random.pick([5, 20, 300]),
  hasFaults: random.chance(0.6),
  pauseMsMax: random.pick([60, 300]),
})

const topics = {
  tiered: tieredTopic,
  plain: { "internal.segment.bytes": "1000" },
  table: {
    "cleanup.policy": "compact",
    "internal.segment.bytes": "500",
    "min.cleanable.dirty.ratio": "0.01",
    "delete.retention.ms": "500",
  },
}
const outputs = { "out-tiered": tieredTopic, "out-plain": {} }
/** The application copies it to both outputs. */
const input = { topic: "tiered", partition: 0 }

interface Sent {
  readonly key: string
  readonly value: string | null
  /** Infinite until it is acknowledged. */
  acknowledgedMs: number
}

function expect(isTrue: boolean, violation: () => string): void {
  if (!isTrue) throw new ViolationError(violation())
}

function rethrowBug(error: unknown): void {
  if (!(error instanceof ClientError)) throw error
}

class RestoreRun {
  readonly #random: SeededRandom
  /** The index of a record is its offset. */
  readonly #sent = new Map(Object.keys(topics).map((topic) => [topic, [] as Sent[]]))
  /** The highest offset before which `plain` was trimmed. */
  #trimmedBelow = 0
  #trimmedMs = Number.NEGATIVE_INFINITY
  #records = 0
  #transactions = 0
  #failure: unknown

  constructor(
    private readonly world: World,
    private readonly options: ReturnType<typeof drawOptions>,
  ) {
    this.#random = world.random.fork("workload")
  }

  async run(): Promise<Readonly<Record<string, number>>> {
    const { world, options } = this
    const ids = [1, 2, 3].slice(0, options.nodes)
    let site = await new StoreSite(world, "first", ids).up()
    if (options.transactionVersion < 2)
      await site.admin.updateFeatures([{ name: "transaction.version", level: 1, type: "unsafe-downgrade" }])
    for (const [name, settings] of Object.entries({ ...topics, ...outputs })) await site.create(name, settings)
    for (const name of ["second", "third"]) {
      await world.sleep(backupIntervalMs)
      const lostMs = await this.#loadAndDestroy(site)
      site = new StoreSite(world, name, ids)
      const output = await this.#restore(site)
      for (const topic of this.#sent.keys()) await this.#judgeTopic(site, topic, output, lostMs)
      await this.#judgeTransactions(site)
      await site.set("ottla.remote.delete.enable", "true")
    }
    return { records: this.#records, transactions: this.#transactions }
  }

  /** Returns the wall time of the end. */
  async #loadAndDestroy(site: StoreSite): Promise<number> {
    const { world, options } = this
    const random = this.#random
    const { faults } = world.objects.bucket("bucket")
    faults.latencyMs = options.storeLatencyMs
    if (options.hasFaults) Object.assign(faults, { failChance: 0.03, lostAnswerChance: 0.03 })
    for (const work of [...[...this.#sent.keys()].map((topic) => this.#write(site, topic)), this.#copy(site)])
      work.catch((error: unknown) => {
        this.#failure ??= error
      })
    for (let left = random.between(2, 4); left > 0; left--) {
      await world.sleep(random.between(500, 2500))
      if (options.hasFaults && random.chance(0.5)) await this.#restartNode(site)
      faults.refuseWrites = options.hasFaults && random.chance(0.2) ? "denied" : undefined
    }
    const lostMs = site.clients.env.clock.wallMs()
    site.destroy()
    if (this.#failure !== undefined) throw this.#failure
    const fatal = [...site.nodes.values()].flatMap((node) => node.fatal)
    expect(fatal.length === 0, () => fatal.join("\n"))
    await world.sleep(2000)
    return lostMs
  }

  async #restartNode(site: StoreSite): Promise<void> {
    const id = this.#random.pick(site.ids)
    site.crash(id, this.#random.pick(["kill", "power"] as const))
    await this.world.sleep(this.#random.between(0, 1500))
    await site.start(id, site.settings)
  }

  async #restore(site: StoreSite): Promise<string> {
    const { faults } = this.world.objects.bucket("bucket")
    Object.assign(faults, healthyBucket)
    const output = await site.restore()
    faults.failChance = this.options.hasFaults ? 0.01 : 0
    const isInterrupted = this.options.hasFaults && this.#random.chance(0.5)
    const interruption =
      isInterrupted && this.world.sleep(this.#random.between(0, 300)).then(() => this.#restartNode(site))
    await Promise.all([site.recover(), interruption])
    faults.failChance = 0
    return `${output}\n${await site.recover()}`
  }

  #pause(site: StoreSite): Promise<void> {
    return pause(site.clients.env.timers, this.#random.between(0, this.options.pauseMsMax))
  }

  async #write(site: StoreSite, topic: string): Promise<never> {
    const random = this.#random
    const producer = site.client.producer({ compression: "none" })
    const all = this.#sent.get(topic)!
    for (; ; await this.#pause(site)) {
      const batch = Array.from({ length: random.between(1, 3) }, (): Sent => {
        const value = topic === "table" && random.chance(0.3) ? null : String(this.#records++).padEnd(60)
        return { key: String(random.between(0, 20)), value, acknowledgedMs: Number.POSITIVE_INFINITY }
      })
      all.push(...batch)
      await producer.sendAll(batch.map(({ key, value }) => ({ topic, key, value })))
      for (const each of batch) each.acknowledgedMs = site.clients.env.clock.wallMs()
      if (topic !== "plain" || !random.chance(0.02)) continue
      this.#trimmedBelow = random.between(this.#trimmedBelow, all.length)
      this.#trimmedMs = site.clients.env.clock.wallMs()
      await site.admin.deleteRecords([{ topic, partition: 0, before: BigInt(this.#trimmedBelow) }]).catch(rethrowBug)
    }
  }

  async #position(site: StoreSite): Promise<number> {
    await site.admin.fenceProducers(["copier"])
    await pause(site.clients.env.timers, 100)
    return Number((await site.admin.listGroupOffsets("copier"))[0]?.offset ?? 0)
  }

  async #copy(site: StoreSite): Promise<never> {
    for (; ; await this.#pause(site)) await this.#copyUntilError(site).catch(rethrowBug)
  }

  async #copyUntilError(site: StoreSite): Promise<never> {
    const producer = site.client.producer({ transactionalId: "copier", linger: 0 })
    const all = this.#sent.get(input.topic)!
    const aborted = new Error("aborted")
    for (let next = await this.#position(site); ;) {
      const batch = all.slice(next, next + 2).filter(({ acknowledgedMs }) => Number.isFinite(acknowledgedMs))
      if (batch.length === 0) {
        await this.#pause(site)
        continue
      }
      try {
        await producer.transaction(async (transaction) => {
          for (const topic of Object.keys(outputs))
            await transaction.sendAll(batch.map(({ value }) => ({ topic, value })))
          await transaction.sendOffsets({
            groupId: "copier",
            offsets: [{ ...input, offset: BigInt(next + batch.length) }],
          })
          if (this.#random.chance(0.15)) throw aborted
        })
        next += batch.length
        this.#transactions++
      } catch (error) {
        if (error !== aborted) throw error
      }
    }
  }

  async #judgeTopic(site: StoreSite, topic: string, output: string, lostMs: number): Promise<void> {
    const { hasFaults, storeLatencyMs } = this.options
    const completeMs = Date.parse(new RegExp(`^${topic} +1 +(\\S+)`, "m").exec(output)?.[1] ?? "")
    // A trim during a backup makes it begin again.
    const mayBeLate = hasFaults || storeLatencyMs > 5 || this.#trimmedMs > completeMs
    const isInTime = completeMs >= lostMs - (mayBeLate ? 60_000 : backupIntervalMs)
    expect(isInTime, () => `${topic} lacks the last ${lostMs - completeMs} ms:\n${output}`)
    const offsetAt = async (at: "earliest" | "latest"): Promise<number> => {
      const [found] = await site.admin.listOffsets([{ topic, partition: 0, at }])
      if (found!.error !== undefined) throw found!.error
      return Number(found!.offset)
    }
    const [start, end] = [await offsetAt("earliest"), await offsetAt("latest")]
    const all = this.#sent.get(topic)!
    expect(
      all.splice(end).every(({ acknowledgedMs }) => acknowledgedMs >= completeMs),
      () => `${topic} ends at ${end}, before an acknowledged record`,
    )
    expect(start <= (topic === "plain" ? this.#trimmedBelow : 0), () => `${topic} starts at ${start}`)
    if (topic === "plain") this.#trimmedBelow = start
    for (const each of all) each.acknowledgedMs = Math.min(each.acknowledgedMs, lostMs)
    const textOf = (records: readonly { key: unknown; value: unknown }[]): string => {
      const pairs = records.map(({ key, value }) => [String(key), String(value).trim()] as const)
      return (topic === "table" ? [...new Map(pairs)].filter(([, value]) => value !== "null").sort() : pairs).join(" ")
    }
    const [found, expected] = [textOf(await site.read(topic)), textOf(all.slice(start))]
    expect(found === expected, () => `${topic} has\n${found}\ninstead of\n${expected}`)
  }

  async #judgeTransactions(site: StoreSite): Promise<void> {
    const position = await this.#position(site)
    const all = this.#sent.get(input.topic)!
    expect(position <= all.length, () => `the group is at ${position}, and its topic ends at ${all.length}`)
    const textOf = (records: readonly { value: unknown }[]): string =>
      records.map(({ value }) => String(value).trim()).join(" ")
    for (const topic of Object.keys(outputs)) {
      const [found, expected] = [textOf(await site.read(topic)), textOf(all.slice(0, position))]
      expect(found === expected, () => `${topic} has\n${found}\ninstead of\n${expected}`)
    }
  }
}

export const restoreWorkload: Workload = {
  name: "restore",
  prepare(seed) {
    const options = drawOptions(new SeededRandom(seed).fork("options"))
    const world = { buggifyArmChance: 0.5, network: { chunkBytesMax: 1 << 16 } }
    return { options, world, run: (each) => new RestoreRun(each, options).run() }
  },
}
