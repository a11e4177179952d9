/**
 * One node of the cluster: starts its processes, ends them by a crash or a clean stop, and restarts them as a
 * supervisor does.
 *
 * Accepts failures of the process that a disk fault explains. `faults.ts` decides when a process ends.
 */
import { Node } from "../../../src/programs/node/node.js"
import { StartError } from "../../../src/programs/node/start-checks.js"
import type { ServerConfig } from "../../../src/core/config/server-config.js"
import { ViolationError } from "../../history.js"
import type { SimulatedNode } from "../../../src/core/sim/node.js"
import type { SeededRandom } from "../../../src/core/sim/random.js"
import type { World } from "../../../src/core/sim/world.js"
import type { ClusterModel } from "./model.js"
import type { NodeSpec } from "./options.js"

/** Time for a clean stop, which hands over the node's leaderships, whatever the other nodes do. */
const stopsWithinMs = 60_000

export type NodeState = "down" | "starting" | "up" | "stopping"

export class ClusterMember {
  state: NodeState = "down"
  /** True if a disk operation failed in this process: the page cache may differ from the disk. */
  diskFailed = false
  /** Number of faults that prevent a start. */
  holds = 0
  /** True if the disk belongs to another node: the node must refuse to start. */
  mustRefuse = false
  broker: Node | undefined
  startProblem: unknown
  #starts = 0

  constructor(
    readonly model: ClusterModel,
    readonly spec: NodeSpec,
    readonly node: SimulatedNode,
    readonly config: ServerConfig,
    readonly random: SeededRandom,
    readonly hasDiskFaults: boolean,
    /** Called when the process has ended. With `power`, unsynced data is lost too. */
    readonly onDeath: (member: ClusterMember, power: boolean) => void,
    /** Called when the machine has an empty disk. */
    readonly onNewDisk: () => void,
  ) {}

  get world(): World {
    return this.model.world
  }

  /** Called once, when a process serves again. */
  onNextUp: (() => void) | undefined

  get isUp(): boolean {
    return this.state === "up"
  }

  get name(): string {
    return this.node.name
  }

  /** Checks the log lines of the node. */
  onLog(level: string, message: string): void {
    if (/^the balancer moves \d/.test(message)) this.model.counts[/absent$/.test(message) ? "repairs" : "balances"] += 1
    if (level !== "error") return
    if (/^log directory .* failed/.test(message)) {
      this.diskFailed = true
      if (!this.hasDiskFaults)
        this.model.violated(`directories fail only because of disk faults: ${this.name}: ${message}`)
    }
  }

  /** Starts the process on a machine with power. */
  start(): void {
    if (this.state !== "down" || this.holds > 0) return
    const { node, model } = this
    if (!node.alive) node.restart()
    const thisStart = ++this.#starts
    const { incarnation } = node
    this.state = "starting"
    this.startProblem = undefined
    this.diskFailed = false
    model.counts.boots += 1
    const onFatal = (reason: string) => {
      if (!incarnation.alive || this.#starts !== thisStart) return
      model.counts.fatal += 1
      // The disk of the metadata log may fail with an error in a file outside the log.
      if (this.hasDiskFaults && /\b(EIO|ENOSPC|EMFILE|EROFS)\b/.test(reason)) this.diskFailed = true
      if (!this.diskFailed || /Invariant/.test(reason))
        model.violated(`nodes do not end by themselves: ${this.name}: ${reason}`)
      this.#died("fatal")
    }
    Node.start(node.env, this.config, { insecure: true, onFatal }).then(
      (broker) => {
        if (this.#starts !== thisStart) return
        if (this.mustRefuse) model.violated(`nodes refuse the disk of another node: ${this.name} started with one`)
        this.broker = broker
        this.state = "up"
        this.onNextUp?.()
        this.onNextUp = undefined
      },
      (error: unknown) => {
        if (this.#starts !== thisStart || !incarnation.alive) return
        model.counts.failedStarts += 1
        this.startProblem = error
        // With disk faults a start may fail, but must give a reason.
        if (this.mustRefuse) return this.#died("not started")
        if (!(error instanceof StartError || (this.hasDiskFaults && error instanceof Error)))
          model.violated(`a failed start has a clear reason: ${this.name}: ${problemText(error)}`)
        else if (!this.hasDiskFaults)
          model.violated(`a start without faults succeeds: ${this.name}: ${problemText(error)}`)
        this.#died("not started")
      },
    )
  }

  #died(_how: "fatal" | "not started"): void {
    this.kill(false)
    this.startLater()
  }

  /** Restarts the process after a pause, as a supervisor does, unless a fault prevents it. */
  startLater(): void {
    const thisStart = this.#starts
    this.world.at(this.random.magnitude(50, this.model.options.restartMsMax), "start", () => {
      if (this.#starts === thisStart) this.start()
    })
  }

  /** Kills the process, or with `power` the whole machine. */
  kill(power: boolean): void {
    const { node, model } = this
    this.#starts += 1
    this.broker = undefined
    const wasDown = this.state === "down"
    this.state = "down"
    const crashedByItself = !node.alive && !node.powered
    if (node.alive) {
      node.crash(power ? "power" : "kill")
    } else if (power && node.powered) {
      node.restart()
      node.crash("power")
    } else if (wasDown && !crashedByItself) return
    this.diskFailed = false
    model.counts[power ? "powerCuts" : "kills"] += 1
    this.onDeath(this, power)
  }

  /** Stops the process cleanly, as SIGTERM does. */
  async stop(): Promise<void> {
    const { broker } = this
    if (broker === undefined || this.state !== "up") return
    this.state = "stopping"
    const thisStart = this.#starts
    const stopping = broker.stop().then(() => "stopped" as const)
    const patience = this.world.sleep(stopsWithinMs).then(() => "stuck" as const)
    const died = this.#whenDead(thisStart).then(() => "died" as const)
    const outcome = await Promise.race([stopping, patience, died])
    if (outcome === "stuck" && this.#starts === thisStart)
      throw new ViolationError(`liveness: ${this.name} has not stopped within ${stopsWithinMs} ms`)
    if (outcome !== "stopped" || this.#starts !== thisStart) return
    this.model.counts.cleanStops += 1
    this.kill(false)
  }

  async #whenDead(thisStart: number): Promise<void> {
    while (this.#starts === thisStart) await this.world.sleep(200)
  }
}

export const problemText = (problem: unknown): string =>
  problem === undefined ? "" : problem instanceof Error ? (problem.stack ?? problem.message) : String(problem)
