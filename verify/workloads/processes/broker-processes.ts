/**
 * Starts and ends the processes of a single broker, with and without faults.
 *
 * Accepts failures of the process that a disk fault explains. The workload controls the clients, and is informed when a
 * process ends.
 */
import { Node, StartError } from "../../../src/programs/node/node.js"
import type { ServerConfig } from "../../../src/core/config/server-config.js"
import { ViolationError } from "../../history.js"
import type { SimulatedNode } from "../../../src/core/sim/node.js"
import type { SeededRandom } from "../../../src/core/sim/random.js"
import type { World } from "../../../src/core/sim/world.js"
import { capacityBytes, type FaultOptions, Faults, hasDiskErrors } from "./faults.js"
import type { ProcessModel } from "./process-model.js"
import { windowsOf } from "../windows-seeds.js"

/** LIV: time for a broker without faults to serve, and for clients to finish their work. */
const startsWithinMs = 30_000
export const finishesWithinMs = 180_000

type EndOfProcess = "its time has come" | "crashed" | "fatal" | "not started"

export function addBrokerNode(world: World, options: FaultOptions): SimulatedNode {
  return world.addNode("broker", {
    disk: {
      capacityBytes,
      syncFileSystem: options.syncFileSystem,
      windows: windowsOf(world),
      latencyNs: { least: 5000, spread: 50_000 * options.readLatencyFactor },
      syncLatencyNs: { least: 100_000, spread: 400_000 * options.syncLatencyFactor },
    },
  })
}

export class BrokerProcesses {
  readonly faults: Faults
  readonly world: World
  readonly node: SimulatedNode
  #broker: Node | undefined
  #over: (how: EndOfProcess) => void = () => {}
  #startProblem: unknown
  /** True if a disk operation failed in this process. */
  #diskFailed = false

  constructor(
    readonly model: ProcessModel,
    readonly config: ServerConfig,
    readonly random: SeededRandom,
    clients: readonly SimulatedNode[],
    /** Called when the process has ended. With `power`, unsynced data is lost too. */
    readonly onDeath: (power: boolean) => void,
  ) {
    this.world = model.world
    this.node = model.broker
    this.faults = new Faults(this.world, model.options, random.fork("faults"), this.node, clients, () =>
      model.noteWallTime(),
    )
  }

  get #nothingToForgive(): boolean {
    return !this.#diskFailed
  }

  /** Checks the log lines of the broker. */
  onLog(level: string, message: string): void {
    if (level !== "error") return
    if (/^log directory .* failed/.test(message)) {
      this.#diskFailed = true
      if (!hasDiskErrors(this.model.options))
        this.model.violated(`a full disk or a lack of file handles fails no directory: ${message}`)
    }
  }

  /** Starts the broker. Resolves when it serves or has failed. */
  #boot(): void {
    const { node, model } = this
    const { incarnation } = node
    this.#startProblem = undefined
    this.#broker = undefined
    this.#diskFailed = false
    const onFatal = (reason: string) => {
      if (!incarnation.alive) return
      model.counts.fatal += 1
      if (this.#nothingToForgive || /Invariant/.test(reason))
        model.violated(`the broker does not end by itself: ${reason}`)
      this.#over("fatal")
    }
    Node.start(node.env, this.config, { insecure: true, onFatal }).then(
      (broker) => {
        this.#broker = broker
        model.healthySinceMs = this.world.nowMs
      },
      (error: unknown) => {
        this.#startProblem = error
        this.#over("not started")
      },
    )
  }

  /** Runs one process with faults until it ends. */
  async live(lifeMs: number): Promise<void> {
    const { node, model, random, faults, world } = this
    const { options } = model
    const over = new Promise<EndOfProcess>((resolve) => (this.#over = resolve))
    const power = random.chance(options.crashPower ? 0.7 : 0)
    const { disk } = node
    model.counts.lives += 1
    model.isQuiet = faults.begin()
    if (options.crashAtOperation && random.chance(0.7)) {
      const operation = disk.operationCount + random.magnitude(1, 4096)
      const when = random.pick(["before", "after"] as const)
      disk.intercept = ({ number }) => {
        if (number !== operation) return undefined
        this.#over("crashed")
        return { crash: power ? "power" : "kill", when }
      }
    }
    const timer = this.#over
    world.at(lifeMs, "end of life", () => timer("its time has come"))
    model.endProcessIn = (ms) => world.at(ms, "end of life", () => timer("its time has come"))
    this.#boot()
    const how = await over
    model.endProcessIn = () => {}
    model.healthySinceMs = undefined
    if (how === "not started") this.#checkStart()
    disk.intercept = undefined
    if (how === "its time has come" && options.cleanStops && random.chance(0.5)) await this.stop()
    this.die(power)
    if (options.clockJumps && random.chance(0.2)) {
      model.noteWallTime()
      node.clock.jump(random.between(-86_400_000, 86_400_000))
      model.noteWallTime()
    }
  }

  #checkStart(): void {
    this.model.counts.failedStarts += 1
    const problem = this.#startProblem
    // With disk faults a start may fail, but must give a reason.
    if (problem instanceof StartError || problem instanceof Error) return
    throw new ViolationError(`a failed start has a clear reason: ${String(problem)}`)
  }

  async stop(): Promise<void> {
    const broker = this.#broker
    if (broker === undefined) return
    const stopping = broker.stop().then(() => "stopped" as const)
    const patience = this.world.sleep(finishesWithinMs).then(() => "stuck" as const)
    const outcome = await Promise.race([stopping, patience])
    if (outcome === "stuck")
      throw new ViolationError(`liveness: the broker has not stopped within ${finishesWithinMs} ms`)
    this.model.counts.cleanStops += 1
  }

  /** Ends the process. Records that the topics' policies do not protect are lost. */
  die(wantsPower: boolean): void {
    const { node, model } = this
    const hadPower = !node.alive && !node.powered
    // After a failed sync, the next process may also find the unchanged page cache.
    const power = wantsPower || hadPower
    if (node.alive) node.crash(power ? "power" : "kill")
    else if (power && node.powered) {
      node.restart()
      node.crash("power")
    }
    model.counts[power ? "powerCuts" : "kills"] += 1
    this.faults.end()
    model.noteWallTime()
    this.onDeath(power)
    model.history.observe({ kind: "restarted" })
    model.incarnation += 1
    node.restart()
  }

  /** Starts the broker without faults. */
  async bootHealthy(): Promise<void> {
    const over = new Promise<EndOfProcess>((resolve) => (this.#over = resolve))
    this.#boot()
    const patience = this.world.sleep(startsWithinMs).then(() => "patience" as const)
    const outcome = await Promise.race([over, patience, this.#serving()])
    if (outcome === "serving") return
    this.model.history.verify()
    if (outcome === "patience")
      throw new ViolationError(`liveness: the broker does not serve clients within ${startsWithinMs} ms of its start`)
    throw new ViolationError(
      `liveness: the broker does not start, although there are no faults: ${problemText(this.#startProblem) || outcome}`,
    )
  }

  async #serving(): Promise<"serving"> {
    while (this.#broker === undefined) await this.world.sleep(100)
    return "serving"
  }
}

const problemText = (problem: unknown): string =>
  problem === undefined ? "" : problem instanceof Error ? (problem.stack ?? problem.message) : String(problem)
