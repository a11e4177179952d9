/**
 * Faults for the brokers and stream applications of a simulated world, drawn from its seed while the test's code runs.
 *
 * Kills brokers, cuts their power, cuts or slows links, and breaks connections. `end` repairs everything. Of three
 * brokers, at least two always run or are starting; a single broker may be down. Acknowledged records must survive all
 * of this, because records are acknowledged when they are on disk.
 */
import type { SeededRandom } from "../../core/sim/random.js"
import type { World } from "../../core/sim/world.js"
import type { Member, TestCluster } from "./cluster.js"
import type { TestStreams } from "./streams.js"
import { refuseUnknownOptions } from "../../client/options/unknown-options.js"

export interface FaultKinds {
  /** Each kind is enabled by default. */
  readonly kills?: boolean
  readonly powerCuts?: boolean
  readonly partitions?: boolean
  readonly delays?: boolean
  readonly resets?: boolean
}

export interface Misfortune {
  /** Virtual time since the start of the world. */
  readonly atMs: number
  readonly what: string
}

const kinds = ["kills", "powerCuts", "partitions", "delays", "resets"] as const

/** Limits for the time between two faults, and for the duration of one. */
const pauseMs = { least: 50, most: 3_000 }
const lastsMs = { least: 20, most: 5_000 }
/** Longer than the default session of a group, so that some applications continue after their tasks have moved. */
const absenceMsMax = 60_000

export class WorldFaults {
  readonly happened: Misfortune[] = []
  #running: Promise<void> | undefined
  #isOver = false

  constructor(
    private readonly world: World,
    private readonly cluster: TestCluster,
    private readonly random: SeededRandom,
    private readonly applications: readonly TestStreams[] = [],
  ) {}

  /** Starts the faults: they follow one another until `end`. */
  begin(wanted: FaultKinds = {}): void {
    refuseUnknownOptions("faults.begin", wanted, {
      kills: true,
      powerCuts: true,
      partitions: true,
      delays: true,
      resets: true,
    })
    if (this.#running !== undefined) return
    const chosen = kinds.filter((kind) => wanted[kind] ?? true)
    this.#isOver = false
    if (chosen.length > 0) this.#running = this.#run(chosen)
  }

  /** Ends the faults. Resolves when everything is repaired and every broker serves requests. */
  async end(): Promise<void> {
    this.#isOver = true
    await this.#running
    this.#running = undefined
    this.world.network.heal()
    const down = this.cluster.members.filter(({ node }) => node === undefined).map(({ id }) => id)
    await this.cluster.start(down)
  }

  async #run(chosen: readonly (typeof kinds)[number][]): Promise<void> {
    while (!this.#isOver) {
      await this.world.sleep(this.random.between(pauseMs.least, pauseMs.most))
      if (this.#isOver) return
      const target = this.random.pick([...this.cluster.members, ...this.applications.filter((each) => each.isRunning)])
      if (!("id" in target)) await this.#strikeApplication(this.random.pick(chosen), target)
      else if (target.node !== undefined) await this.#strike(this.random.pick(chosen), target)
    }
  }

  async #strikeApplication(kind: (typeof kinds)[number], streams: TestStreams): Promise<void> {
    const { world } = this
    const { network } = world
    const { machine } = streams
    const { name } = machine
    const ms = this.random.magnitude(lastsMs.least, absenceMsMax)
    switch (kind) {
      case "kills":
      case "powerCuts":
        this.#note(`${name}: ${kind === "kills" ? "killed" : "power cut"}, back after ${ms} ms`)
        streams.crash({ power: kind === "powerCuts" })
        await world.sleep(ms)
        if (!machine.alive) streams.supervise()
        return
      case "partitions":
        this.#note(`${name}: cut off for ${ms} ms`)
        for (const other of this.#others(name)) network.cutLink(name, other)
        await world.sleep(ms)
        for (const other of this.#others(name)) network.healLink(name, other)
        return
      case "delays":
        this.#note(`${name}: paused for ${ms} ms`)
        machine.pause(ms)
        return world.sleep(ms)
      case "resets":
        this.#note(`${name}: its connections break`)
        for (const connection of network.connections) if (connection.machine === machine) connection.reset()
    }
  }

  async #strike(kind: (typeof kinds)[number], member: Member): Promise<void> {
    const { world, random } = this
    const { network } = world
    const { id } = member
    const { name } = member.machine
    const ms = random.magnitude(lastsMs.least, lastsMs.most)
    switch (kind) {
      case "kills":
      case "powerCuts": {
        const how = kind === "kills" ? "kill" : "power"
        this.#note(`${name}: ${how === "kill" ? "killed" : "power cut"}, back after ${ms} ms`)
        this.cluster.crash(id, how)
        await world.sleep(ms)
        return this.cluster.start([id])
      }
      case "partitions": {
        const others = this.#others(name).filter(() => random.chance(0.7))
        this.#note(`${name}: cut off from ${others.join(", ") || "nobody"} for ${ms} ms`)
        for (const other of others) network.cutLink(name, other)
        await world.sleep(ms)
        for (const other of others) network.healLink(name, other)
        return
      }
      case "delays": {
        const leastNs = random.magnitude(1, 500) * 1e6
        this.#note(`${name}: answers take ${leastNs / 1e6} ms more, for ${ms} ms`)
        for (const other of this.#others(name)) network.slowLink(name, other, { least: leastNs, spread: leastNs })
        await world.sleep(ms)
        for (const other of this.#others(name)) network.quickLink(name, other)
        return
      }
      case "resets":
        this.#note(`${name}: its clients' connections break`)
        for (const connection of network.connections)
          if (connection.machine === member.machine && connection.peer.machine === this.cluster.clients)
            connection.reset()
    }
  }

  /** All machines except the harness's own, which can always connect. */
  #others(name: string): string[] {
    const { members, clients, applications } = this.cluster
    const machines = [clients, ...members.map(({ machine }) => machine), ...applications]
    return machines.map((each) => each.name).filter((each) => each !== name)
  }

  #note(what: string): void {
    this.happened.push({ atMs: this.world.nowMs, what })
  }
}
