/**
 * Tests `client.follow` and the gateway's event streams: pages follow keys on instances of an application, while the
 * instances, the brokers and the network fail, and the topic changes.
 *
 * `checkers/followed-records.ts` has the rules for records and errors. After the faults, each reader must catch up,
 * first beside those that stall.
 */
import { SeededRandom } from "../../src/core/sim/random.js"
import type { World } from "../../src/core/sim/world.js"
import { WorldFaults } from "../../src/programs/testing/world-faults.js"
import { dueRecords, judgeTrail } from "../checkers/followed-records.js"
import { ViolationError } from "../history.js"
import { Instance } from "./pages/instance.js"
import { drawPagesOptions, type PagesOptions } from "./pages/options.js"
import { Page } from "./pages/page.js"
import { PagesSite } from "./pages/site.js"
import { Stream } from "./pages/stream.js"
import type { Visitor } from "./pages/visitor.js"
import { Writers } from "./pages/writers.js"
import type { Workload } from "./workload.js"

const catchesUpWithinMs = 20_000

class PagesRun {
  readonly #random: SeededRandom
  readonly #site: PagesSite
  readonly #instances: Instance[] = []
  readonly #visitors: Visitor[] = []
  #isWriting = true

  constructor(
    private readonly world: World,
    private readonly options: PagesOptions,
  ) {
    this.#random = world.random.fork("workload")
    this.#site = new PagesSite(world, options, this.#random.fork("requests"))
  }

  async run(): Promise<Record<string, number>> {
    const site = this.#site
    await site.cluster.start()
    const first = new Writers(site, this.#random.fork("writers"))
    await first.createTopic()
    const visiting = this.#startVisitors()
    const [last] = await Promise.all([this.#write(first), this.options.faults !== "calm" && this.#disturb()])
    site.phase = "settling"
    await last.readLog()
    await this.#catchUp(this.#visitors.filter(({ pace }) => pace !== "stalls"))
    site.phase = "ending"
    await this.#catchUp(this.#visitors)
    site.phase = "over"
    for (const { visits } of this.#instances) for (const leave of [...visits.pages, ...visits.streams]) leave()
    await Promise.all([...visiting, this.world.sleep(1_000)])
    site.check()
    this.#judge()
    for (const { key, steps } of this.#visitors.flatMap(({ trails }) => trails))
      site.count(key === undefined ? "streamed" : "followed", steps.filter(({ record }) => record).length)
    return site.counts
  }

  #startVisitors(): Promise<void>[] {
    const { world, options } = this
    const site = this.#site
    for (let index = 0; index < options.instances; index++) {
      const machine = world.addNode(`instance-${index}`)
      site.cluster.applications.push(machine)
      this.#instances.push(new Instance(site, machine))
    }
    world.scheduler.onEvent = () => {
      for (const instance of this.#instances) instance.checkConsumers()
    }
    for (let index = 0; index < options.pages + options.streams; index++) {
      const [Kind, name] = index < options.pages ? [Page, `page ${index}`] : [Stream, `stream ${index}`]
      this.#visitors.push(new Kind(site, name, this.#random.fork(name)))
    }
    return this.#visitors.map((each) => each.run(this.#instances).catch((error: unknown) => site.failed(error)))
  }

  /** Returns the writers of the last life of the topic. */
  async #write(first: Writers): Promise<Writers> {
    const { removal, writesMs } = this.options
    let writers = first
    if (removal === "recreate") {
      await first.write(writesMs / 2)
      await first.deleteTopic()
      await this.world.sleep(this.#random.magnitude(1, 2_000))
      writers = new Writers(this.#site, this.#random.fork("later writers"))
      await writers.createTopic()
    }
    await writers.write(writers === first ? writesMs : writesMs / 2)
    this.#isWriting = false
    return writers
  }

  async #disturb(): Promise<void> {
    const { world, options } = this
    const { cluster, requestFaults } = this.#site
    const random = this.#random.fork("instances")
    const brokerFaults = new WorldFaults(world, cluster, this.#random.fork("faults"))
    if (options.faults === "all") {
      brokerFaults.begin()
      const api = ["Fetch", "ListOffsets", "Metadata"]
      requestFaults.on({ api, chance: random.pick([0, 0.02]) }, { close: "answer" })
      requestFaults.on({ api, chance: random.pick([0, 0.05]) }, { delayMs: random.magnitude(20, 1_000) })
    }
    for (const endMs = world.nowMs + 2 * options.writesMs; this.#isWriting && world.nowMs < endMs;) {
      await world.sleep(random.between(200, 3_000))
      const index = random.int(options.instances)
      const hitsLinks = options.faults === "all" && options.brokers > 1 && random.chance(0.5)
      await (hitsLinks ? this.#strikeLinks(index, random) : this.#strike(index, random))
    }
    requestFaults.clear()
    await brokerFaults.end()
  }

  async #strike(index: number, random: SeededRandom): Promise<void> {
    const { world } = this
    const instance = this.#instances[index]!
    const { machine } = instance
    const fault = random.pick(["kill", "power", "pause", "reset"] as const)
    if (fault === "pause") machine.pause(random.magnitude(50, 4_000))
    else if (fault === "reset") {
      for (const connection of world.network.connections) if (connection.machine === machine) connection.reset()
    } else {
      instance.crash(fault)
      await world.sleep(random.magnitude(1, 1_000))
      machine.restart()
      this.#instances[index] = new Instance(this.#site, machine)
      this.#site.count("instanceCrashes")
    }
  }

  /**
   * One broker is slow for one instance, whose partitions then advance unevenly. Or the broker loses the others, and
   * answers the instances as a leader that it no longer is.
   */
  async #strikeLinks(index: number, random: SeededRandom): Promise<void> {
    const { network } = this.world
    const [broker, ...others] = random.shuffle(this.#site.cluster.members.map(({ machine }) => machine.name))
    const { name } = this.#instances[index]!.machine
    const delayNs = random.between(100, 700) * 1e6
    const isSlow = random.chance(0.5)
    if (isSlow) network.slowLink(broker!, name, { least: delayNs, spread: delayNs })
    else for (const other of others) network.cutLink(broker!, other)
    await this.world.sleep(random.between(2_000, 6_000))
    if (isSlow) network.quickLink(broker!, name)
    else for (const other of others) network.healLink(broker!, other)
  }

  /** A wrong record or position tells more than the wait that it causes, so it is reported first. */
  async #catchUp(visitors: readonly Visitor[]): Promise<void> {
    try {
      await this.#site.eventually(catchesUpWithinMs, async () =>
        visitors.map((each) => this.#backlogOf(each)).find(Boolean),
      )
    } catch (error) {
      this.#judge()
      throw error
    }
  }

  #backlogOf(visitor: Visitor): string | undefined {
    const { trail, name } = visitor
    const history = this.#site.histories.at(-1)!
    const offsets = trail && visitor.offsetsIn(history)(trail.steps.at(-1)!.position)
    if (offsets === undefined) return `${name} has no position in the present topic`
    const due = dueRecords(history, trail!).find(({ partition, offset }) => offset! >= (offsets[partition] ?? 0))
    return due && `${name} is at ${offsets}, and waits for offset ${due.offset} of partition ${due.partition}`
  }

  #judge(): void {
    for (const visitor of this.#visitors)
      for (const trail of visitor.trails) {
        const history = this.#site.histories.find((each) => visitor.offsetsIn(each)(trail.steps[0]!.position))
        const problem = history ? judgeTrail(history, trail, visitor.offsetsIn(history)) : "its topic has never existed"
        if (problem !== undefined) throw new ViolationError(`${trail.name}: ${problem}`)
      }
  }
}

export const pagesWorkload: Workload = {
  name: "pages",
  prepare(seed) {
    const options = drawPagesOptions(new SeededRandom(seed).fork("options"))
    return { options: { ...options }, world: {}, run: (world) => new PagesRun(world, options).run() }
  },
}
