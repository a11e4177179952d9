/**
 * One node as its operator sees it: a settings file, a machine with disks, and a process.
 *
 * Starts and stops the process, and stores the reason when it ends by itself. The story checks whether that was
 * correct.
 */
import { Node } from "../../../src/programs/node/node.js"
import { StartError } from "../../../src/programs/node/start-checks.js"
import { loadServerConfig, type ServerConfig } from "../../../src/core/config/server-config.js"
import { ViolationError } from "../../history.js"
import type { SimulatedNode } from "../../../src/core/sim/node.js"
import type { NodeSpec } from "./options.js"
import type { Tools } from "./stories.js"

export const brokerPort = 9092
export const controllerPort = 9093

/** How a process ends: by a clean stop, a kill or a power cut. */
export type Ending = "stop" | "kill" | "power"

const stopsWithinMs = 60_000
/** Interval at which a broker looks for expired data. */
const expiryCheckMs = "2000"

export interface Surroundings {
  /** Addresses of the controllers in the settings files. */
  readonly quorum: () => Readonly<Record<string, string>>
  readonly onEnded: (node: OperatedNode, reason: string) => void
  readonly brokersOfMachine: Tools["brokersOfMachine"]
}

export class OperatedNode {
  /** Settings that only this node has in its file. */
  settings: Readonly<Record<string, string>> = {}
  directories: readonly string[] = ["/data"]
  /** True if its file names no other controllers. */
  isAlone = false
  /** Number of cores of its machine. */
  cores = 1
  /** `--brokers` */
  brokersAsked: number | "auto" = "auto"
  /** Defined while it serves. Contains the brokers of the process, the first one first. */
  process: readonly Node[] | undefined
  /** The reason why the last process did not start, or stopped by itself. */
  reason: string | undefined
  #incarnation = 0

  constructor(
    readonly spec: NodeSpec,
    readonly machine: SimulatedNode,
    readonly surroundings: Surroundings,
  ) {}

  get id(): number {
    return this.spec.id
  }

  get address(): string {
    return this.machine.address
  }

  config(more: Readonly<Record<string, string>> = {}): ServerConfig {
    const { spec, address } = this
    const listeners = [
      ...(spec.isBroker ? [`PLAINTEXT://${address}:${brokerPort}`] : []),
      ...(spec.isController ? [`CONTROLLER://${address}:${controllerPort}`] : []),
    ]
    const roles = [...(spec.isBroker ? ["broker"] : []), ...(spec.isController ? ["controller"] : [])]
    const { config, errors } = loadServerConfig({
      overrides: {
        "node.id": String(spec.id),
        "process.roles": roles.join(","),
        listeners: listeners.join(","),
        "controller.listener.names": "CONTROLLER",
        "log.dirs": this.directories.join(","),
        "auto.create.topics.enable": "false",
        "offsets.topic.num.partitions": "1",
        "log.retention.check.interval.ms": expiryCheckMs,
        "producer.id.expiration.check.interval.ms": expiryCheckMs,
        ...(!this.isAlone && this.surroundings.quorum()),
        ...this.settings,
        ...more,
      },
    })
    if (config === undefined) throw new Error(errors.join("\n"))
    return config
  }

  /** Resolves when the process serves or has ended by itself. */
  async start(): Promise<void> {
    const { machine } = this
    if (!machine.alive) machine.restart()
    const incarnation = ++this.#incarnation
    this.reason = undefined
    const ended = (reason: string) => {
      if (this.#incarnation !== incarnation) return
      this.end("kill")
      this.reason = reason
      this.surroundings.onEnded(this, reason)
    }
    try {
      const { env } = machine
      const brokers = await this.surroundings.brokersOfMachine(env, this.config(), this.brokersAsked, this.cores)
      const options = { insecure: true, hostname: machine.name, onFatal: ended }
      const process = await Promise.all(brokers.map((more) => Node.start(env, this.config(more), options)))
      if (this.#incarnation === incarnation) this.process = process
    } catch (error) {
      ended(
        error instanceof StartError
          ? error.message
          : `a start failed without a clear reason: ${(error as Error).stack}`,
      )
    }
  }

  /** Ends the process immediately. */
  end(how: "kill" | "power"): void {
    this.#incarnation += 1
    this.process = undefined
    this.machine.crash(how)
  }

  async stop(): Promise<void> {
    const { process, machine } = this
    if (process !== undefined) {
      const late = machine.world.sleep(stopsWithinMs).then(() => "late")
      if ((await Promise.race([stopAll(process), late])) === "late")
        throw new ViolationError(`liveness: node ${this.id} has not stopped within ${stopsWithinMs} ms`)
    }
    this.end("kill")
  }
}

/** The first broker stops last, because the others may hand over their partitions to it. */
async function stopAll([first, ...others]: readonly Node[]): Promise<void> {
  await Promise.all(others.map((each) => each.stop()))
  await first!.stop()
}
