/**
 * Tests a translated mirror with one or two runners, while they and the brokers of both clusters fail.
 *
 * Each committed record of the source must be in the destination once and in order. A translated offset must never let
 * a group skip a record, and must be exact after `promote`.
 */
import assert from "node:assert/strict"
import { ClientError } from "../../src/client/errors.js"
import { Place, type Running } from "../../src/services/mirror/translated/fixtures/two-clusters.js"
import { SeededRandom } from "../../src/core/sim/random.js"
import type { World } from "../../src/core/sim/world.js"
import type { FaultAction } from "../../src/programs/testing/faults.js"
import { WorldFaults } from "../../src/programs/testing/world-faults.js"
import { ViolationError } from "../history.js"
import type { Workload } from "./workload.js"

const topic = "events"
const mirror = "m"
/** A fault happens after this time even if its request has not come. */
const momentMsMax = 1500

const drawOptions = (random: SeededRandom) => ({
  sourceBrokers: random.pick([1, 1, 3]),
  destinationBrokers: random.pick([1, 1, 3]),
  runners: random.pick([1, 2]),
  partitions: random.between(1, 3),
  bursts: random.between(20, 50),
  guarantee: random.pick(["exactly_once", "exactly_once", "exactly_once", "at_least_once"]),
  transactionVersion: random.pick([1, 2]),
  compression: random.pick(["none", "gzip"] as const),
  hasBrokerFaults: random.chance(0.7),
})

class MirrorRun {
  readonly #random: SeededRandom
  readonly #source: Place
  readonly #destination: Place
  /** Each group commits once. */
  readonly #groups: { readonly groupId: string; readonly partition: number }[] = []
  #sent = 0
  #faults = 0
  #isOver = false

  constructor(
    private readonly world: World,
    private readonly options: ReturnType<typeof drawOptions>,
  ) {
    this.#random = world.random.fork("workload")
    this.#source = new Place(world, "source", options.sourceBrokers)
    this.#destination = new Place(world, "destination", options.destinationBrokers)
  }

  async run(): Promise<Readonly<Record<string, number>>> {
    const { world, options } = this
    const [source, destination] = [this.#source, this.#destination]
    await Promise.all([source.cluster.start(), destination.cluster.start()])
    await source.create(topic, options.partitions)
    if (options.transactionVersion < 2)
      await destination.admin.updateFeatures([{ name: "transaction.version", level: 1, type: "unsafe-downgrade" }])
    await destination.define(mirror, source, { "mirror.guarantee": options.guarantee })
    const runners = Array.from({ length: options.runners }, () => destination.run(mirror))
    await destination.mirrors.start(mirror)
    const brokers = [source, destination].map(
      ({ cluster, name }) => new WorldFaults(world, cluster, world.random.fork(name)),
    )
    if (options.hasBrokerFaults) for (const each of brokers) each.begin()
    const striking = Promise.all(runners.map((each) => this.#strikeAgain(each)))
    await this.#send()
    this.#isOver = true
    await Promise.all([striking, ...brokers.map((each) => each.end())])
    destination.requests.clear()
    await source.admin.fenceProducers(["writer"])
    // Groups that are ahead of the mirror must have been clamped.
    await this.#judgeGroups(false)
    await destination.eventually(async () => void (await destination.mirrors.promote(mirror)))
    let records = 0
    for (let partition = 0; partition < options.partitions; partition++) {
      const expected = await source.values(topic, partition)
      records += expected.length
      await this.#judge(async () =>
        this.#compare(await destination.values(topic, partition), expected, `${topic}-${partition}`),
      )
    }
    await this.#judgeGroups(true)
    const fatal = [...source.fatal, ...destination.fatal]
    if (fatal.length > 0) throw new ViolationError(fatal.join("\n"))
    return { records, groups: this.#groups.length, faults: this.#faults + brokers.flatMap((b) => b.happened).length }
  }

  /** The last transaction becomes visible shortly after its commit. */
  async #judge(check: () => Promise<void>): Promise<void> {
    await this.#destination.eventually(check).catch((error: unknown) => {
      throw error instanceof assert.AssertionError ? new ViolationError(error.message) : error
    })
  }

  #compare(found: readonly string[], expected: readonly string[], what: string): void {
    const isOnce = this.options.guarantee === "exactly_once"
    const compared = isOnce ? found : [...new Set(found)]
    const names = (values: readonly string[]) => values.map((value) => value.trim()).join(" ")
    assert.ok(names(compared) === names(expected), `${what} has\n${names(found)}\ninstead of\n${names(expected)}`)
  }

  async #judgeGroups(isPromoted: boolean): Promise<void> {
    for (const { groupId, partition } of this.#groups) {
      const expected = (await this.#source.unread(groupId, topic, partition))!
      await this.#judge(async () => {
        const found = await this.#destination.unread(groupId, topic, partition)
        assert.ok(found !== undefined, `group ${groupId} has no offset in the destination`)
        if (isPromoted && this.options.guarantee === "exactly_once") this.#compare(found, expected, `group ${groupId}`)
        else
          assert.ok(
            expected.every((value) => found.includes(value)),
            `group ${groupId} would skip records`,
          )
      })
    }
  }

  async #send(): Promise<void> {
    const { options, world } = this
    const [random, source] = [this.#random, this.#source]
    const { compression } = options
    const plain = source.client.producer({ linger: 0, compression })
    const transactional = source.client.producer({ transactionalId: "writer", linger: 0, compression })
    for (let burst = 0; burst < options.bursts; burst++) {
      const size = random.pick([1, 1, 1, 9000])
      const records = Array.from({ length: random.between(1, 8) }, () => ({
        ...{ topic, partition: random.int(options.partitions) },
        value: String(this.#sent++).padEnd(size),
      }))
      try {
        if (random.chance(0.5)) await plain.sendAll(records)
        else {
          const transaction = await transactional.begin()
          await transaction.sendAll(records).catch(() => {})
          await (random.chance(0.3) ? transaction.abort() : transaction.commit().catch(() => transaction.abort()))
        }
        if (random.chance(0.4)) await this.#commit(`group-${burst}`, records[0]!.partition)
      } catch (error) {
        // The source's log decides which records count.
        if (!(error instanceof ClientError)) throw error
      }
      await world.sleep(random.int(800))
    }
  }

  async #commit(groupId: string, partition: number): Promise<void> {
    const [end] = await this.#source.admin.listOffsets([{ topic, partition }])
    if (end!.error !== undefined) return
    await this.#source.commit(groupId, topic, Math.max(0, Number(end!.offset) - this.#random.int(6)), partition)
    this.#groups.push({ groupId, partition })
  }

  async #strikeAgain({ machine }: Running): Promise<void> {
    const { world } = this
    const random = this.#random.fork(machine.name)
    for (;;) {
      await world.sleep(random.between(500, 7000))
      if (this.#isOver) return
      await this.#request(random)
      const [kind, ms] = [
        random.pick(["kill", "kill", "pause", "reset", "cut", "nothing"]),
        random.magnitude(10, 12_000),
      ]
      world.log(machine.name, "warn", `fault: ${kind} for ${ms} ms`)
      this.#faults++
      if (kind === "reset") for (const each of world.network.connections) if (each.machine === machine) each.reset()
      if (kind === "cut") await this.#cutFromSource(machine.name, 2 * ms + 8000)
      if (kind === "pause") machine.pause(ms)
      if (kind === "kill") machine.crash("kill")
      if (kind === "pause" || kind === "kill") await world.sleep(kind === "kill" ? ms / 10 : ms)
      if (kind === "kill") this.#destination.run(mirror, machine)
    }
  }

  async #cutFromSource(runner: string, ms: number): Promise<void> {
    const { world } = this
    const brokers = this.#source.cluster.members.map(({ machine }) => machine.name)
    for (const broker of brokers) world.network.cutLink(runner, broker)
    await world.sleep(ms)
    for (const broker of brokers) world.network.healLink(runner, broker)
  }

  /** Resolves when the destination has received a request of a transaction, which may then be lost or delayed. */
  #request(random: SeededRandom): Promise<void> {
    const actions: FaultAction[] = [{ delayMs: 0 }, { delayMs: 4000 }, { close: "request" }, { close: "answer" }]
    const api = random.pick([["Produce"], ["Produce"], ["EndTxn"], ["InitProducerId", "OffsetCommit"]] as const)
    return new Promise((resolve) => {
      const where = () => {
        resolve()
        return true
      }
      const rule = this.#destination.requests.on({ api, times: 1, where }, random.pick(actions))
      this.world.at(momentMsMax, "the rule ends", () => {
        rule.off()
        resolve()
      })
    })
  }
}

export const translatedMirrorWorkload: Workload = {
  name: "translated-mirror",
  prepare(seed) {
    const options = drawOptions(new SeededRandom(seed).fork("options"))
    return {
      options,
      world: { network: { chunkBytesMax: 1 << 16 } },
      run: (world) => new MirrorRun(world, options).run(),
    }
  },
}
