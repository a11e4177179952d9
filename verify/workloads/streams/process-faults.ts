/**
 * Faults of the processes of a stream application, and of their requests.
 *
 * A commit takes a small part of the time. So most faults wait until a broker receives a certain request.
 */
import type { SeededRandom } from "../../../src/core/sim/random.js"
import type { World } from "../../../src/core/sim/world.js"
import type { TestCluster } from "../../../src/programs/testing/cluster.js"
import type { FaultAction, Faults } from "../../../src/programs/testing/faults.js"
import type { TestStreams } from "../../../src/programs/testing/streams.js"
import type { StreamsRunOptions } from "./options.js"

const moments = [
  ["Produce"],
  ["Produce"],
  ["EndTxn", "OffsetCommit"],
  ["EndTxn", "OffsetCommit"],
  ["TxnOffsetCommit", "OffsetCommit"],
  ["InitProducerId", "OffsetFetch", "ListOffsets"],
  ["JoinGroup", "SyncGroup", "StreamsGroupHeartbeat"],
] as const
/** A fault happens after this time even if the request has not come. */
const momentMsMax = 1_000
const longAbsenceMs = 15_000

export interface ProcessFaultParts {
  readonly world: World
  readonly cluster: TestCluster
  readonly requests: Faults
  readonly random: SeededRandom
  readonly options: StreamsRunOptions
}

export class ProcessFaults {
  count = 0
  isOver = false

  constructor(
    private readonly parts: ProcessFaultParts,
    private readonly streams: TestStreams,
    private readonly clientId: string,
  ) {}

  /** Resolves after `isOver` is set, when the last fault has ended. */
  async run(): Promise<void> {
    const { world, random, options } = this.parts
    for (;;) {
      await world.sleep(random.between(100, 2_500 * options.processes))
      if (this.isOver) return
      this.count++
      if (random.chance(0.8)) await this.#request()
      await this.#strike()
    }
  }

  /** Resolves when a broker has received a request, which may then be lost or delayed. */
  #request(): Promise<void> {
    const { world, random, requests, options } = this.parts
    const actions: FaultAction[] = [{ delayMs: 0 }, { delayMs: 0 }, { close: "request" }, { close: "answer" }]
    actions.push({ drop: "request" }, { drop: "answer" })
    if (options.hasZombies) actions.push({ delayMs: this.#absenceMs() })
    const [api, action] = [random.pick(moments), random.pick(actions)]
    return new Promise((resolve) => {
      const where = () => {
        this.#note(`${api.join(" or ")}: ${JSON.stringify(action)}`)
        world.at(0, "the rule ends", () => rule.off())
        resolve()
        return true
      }
      const rule = requests.on({ api, clientId: this.clientId, times: 1, where }, action)
      world.at(momentMsMax, "the request has not come", resolve)
      world.at(momentMsMax, "the rule ends", () => rule.off())
    })
  }

  #absenceMs(): number {
    const { random, options } = this.parts
    if (random.chance(0.1)) return longAbsenceMs
    return random.chance(0.5) ? random.magnitude(10, 1_000) : options.sessionTimeoutMs + random.int(2_000)
  }

  async #strike(): Promise<void> {
    const { world, random, options, cluster } = this.parts
    const { streams } = this
    const { machine } = streams
    const kinds = ["nothing", "kill", "kill", "power", "leave", "reset"] as const
    const kind = random.pick(options.hasZombies ? ([...kinds, "pause", "pause", "pause", "cut"] as const) : kinds)
    const ms = this.#absenceMs()
    if (kind !== "nothing") this.#note(`${kind} for ${ms} ms`)
    if (kind === "nothing") return
    if (kind === "reset") {
      for (const connection of world.network.connections) if (connection.machine === machine) connection.reset()
    } else if (kind === "pause") {
      machine.pause(ms)
      await world.sleep(ms)
    } else if (kind === "cut") {
      const brokers = cluster.members.filter(() => random.chance(0.8)).map((member) => member.machine.name)
      for (const broker of brokers) world.network.cutLink(machine.name, broker)
      await world.sleep(ms)
      for (const broker of brokers) world.network.healLink(machine.name, broker)
    } else {
      if (kind === "leave") await streams.app.close()
      streams.crash({ power: kind === "power" })
      await world.sleep(ms)
      streams.supervise()
    }
  }

  #note(what: string): void {
    this.parts.world.log(this.streams.machine.name, "warn", `fault: ${what}`)
  }
}
