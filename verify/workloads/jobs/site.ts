/** A simulated cluster for the workloads of jobs, with its faults and the machines of its workers. */
import { budgetSetting } from "../../../src/broker/share/job-budget.js"
import { ClientCore } from "../../../src/client/core.js"
import { ClientError } from "../../../src/client/errors.js"
import type { SimulatedNode } from "../../../src/core/sim/node.js"
import type { SeededRandom } from "../../../src/core/sim/random.js"
import type { World } from "../../../src/core/sim/world.js"
import { TestCluster, type WorldTime } from "../../../src/programs/testing/cluster.js"
import { exemptFrom, faultGate } from "../../../src/programs/testing/fault-gate.js"
import { Faults } from "../../../src/programs/testing/faults.js"
import { Observer } from "../../../src/programs/testing/observer.js"
import { WorldFaults } from "../../../src/programs/testing/world-faults.js"
import { ViolationError } from "../../history.js"

const finishesWithinMs = 120_000

export interface SiteOptions {
  readonly brokers: number
  /** `kills`: processes crash, but nothing is delayed or cut off. */
  readonly faults: "calm" | "kills" | "all"
  /** For the keys, priorities and outcomes of jobs. A tiny one holds `tinyBudgetJobs`, and changes no rule. */
  readonly budget: "usual" | "tiny"
  readonly tinyBudgetJobs: number
}

export const drawBudget = (random: SeededRandom): Pick<SiteOptions, "budget" | "tinyBudgetJobs"> => ({
  budget: random.pick(["usual", "tiny"] as const),
  tinyBudgetJobs: random.pick([0, 1, 2, 5]),
})

export class JobsSite {
  readonly random: SeededRandom
  readonly cluster: TestCluster
  readonly observer: Observer
  /** The first one ends the run. */
  failure: string | undefined
  readonly #faults: Faults

  constructor(
    private readonly world: World,
    private readonly options: SiteOptions,
  ) {
    const random = (this.random = world.random.fork("workload"))
    const sleep = (ms: number) => world.sleep(ms)
    const time: WorldTime = { envOf: ({ env }) => env, passUntil: (work) => work, sleep, advance: sleep }
    this.#faults = new Faults(
      (chance) => random.chance(chance),
      () => {},
    )
    this.cluster = new TestCluster(world, time, {
      count: options.brokers,
      settings: {
        "offsets.topic.num.partitions": "1",
        "share.coordinator.state.topic.num.partitions": "1",
        "transaction.state.log.num.partitions": "1",
        "group.share.min.record.lock.duration.ms": "1000",
        "group.share.record.lock.duration.ms": "3000",
        ...(options.budget === "tiny" && { [budgetSetting]: `${options.tinyBudgetJobs}` }),
      },
      ports: [],
      files: undefined,
      gate: faultGate(this.#faults, time, () => exempt),
      onFatal: (id, reason) => (this.failure ??= `broker ${id} has stopped: ${reason}`),
    })
    const exempt = exemptFrom(this.cluster)
    this.observer = new Observer(this.cluster, () => this.cluster.observer.env.network)
  }

  /** Restarts the machine if it has crashed. */
  clientOn(machine: SimulatedNode): ClientCore {
    if (!machine.alive) machine.restart()
    const env = { ...machine.env, network: this.cluster.networkFor(machine.env.network) }
    return new ClientCore(env, { bootstrap: this.cluster.bootstrap, requestTimeout: 3000 })
  }

  async disturb(machines: readonly SimulatedNode[], start: (machine: SimulatedNode) => void): Promise<void> {
    const { world, options } = this
    const random = this.random
    const brokerFaults = new WorldFaults(world, this.cluster, random.fork("faults"))
    brokerFaults.begin(options.faults !== "all" ? { partitions: false, delays: false, resets: false } : {})
    if (options.faults === "all") {
      const api = ["ShareFetch", "ShareAcknowledge", "SettleJobs", "FindJobs", "Produce", "EndTxn"]
      this.#faults.on({ api, chance: 0.03 }, { close: "answer" })
      this.#faults.on({ api, chance: 0.05 }, { delayMs: random.magnitude(50, 1000) })
    }
    for (const endMs = world.nowMs + random.between(2000, 6000); world.nowMs < endMs;) {
      await world.sleep(random.magnitude(100, 2000))
      const machine = random.pick(machines)
      if (!machine.alive) continue
      if (options.faults === "all" && random.chance(0.4)) machine.pause(random.magnitude(100, 5000))
      else {
        machine.crash(random.pick(["kill", "power"] as const))
        await world.sleep(random.magnitude(1, 300))
        start(machine)
      }
    }
    this.#faults.clear()
    await brokerFaults.end()
  }

  async eventually(otherwise: string, isDone: () => Promise<boolean>): Promise<void> {
    for (const endMs = this.world.nowMs + finishesWithinMs; this.world.nowMs < endMs; await this.world.sleep(1000)) {
      if (this.failure !== undefined) throw new ViolationError(this.failure)
      if (await isDone().catch((error: unknown) => !(error instanceof ClientError) && Promise.reject(error))) return
    }
    throw new ViolationError(`liveness: ${otherwise} within ${finishesWithinMs} ms`)
  }
}
