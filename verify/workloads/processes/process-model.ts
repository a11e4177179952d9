/**
 * The state that clients of a restarting broker share: the number of its process, whether there are faults, names and
 * connections.
 */
import type { Env } from "../../../src/core/env/env.js"
import { WireConnection } from "../../harness/wire-connection.js"
import type { History } from "../../history.js"
import type { SimulatedNode } from "../../../src/core/sim/node.js"
import type { SeededRandom } from "../../../src/core/sim/random.js"
import type { World } from "../../../src/core/sim/world.js"
import { type FaultOptions, hasNetworkFaults } from "./faults.js"

export const brokerPort = 9092
/** Longer than any request to a healthy broker takes, including the waits of produce and fetch. */
export const requestTimeoutMs = 30_000

export interface ProcessCounts {
  lives: number
  kills: number
  powerCuts: number
  cleanStops: number
  fatal: number
  failedStarts: number
}

export abstract class ProcessModel {
  abstract readonly history: History
  abstract readonly counts: ProcessCounts
  /** True: clients start no new work and finish the open one. */
  isEnding = false
  isOver = false
  /** Number of the broker process. Responses on a connection to an earlier process do not describe the present one. */
  incarnation = 0
  /** Time since which the present process has served without faults; undefined if it does not. */
  healthySinceMs: number | undefined
  /**
   * True if the broker's machine has no faults and no delays in this process, so that long waits are the broker's
   * fault.
   */
  isQuiet = false
  wallMsMax = 0
  /** Ends the present broker process after this time. Clients use this to cause a crash at a critical moment. */
  endProcessIn: (ms: number) => void = () => {}
  #nextName = 0

  constructor(
    readonly world: World,
    readonly options: FaultOptions & { readonly thinkMsMax: number },
    readonly broker: SimulatedNode,
    readonly random: SeededRandom,
  ) {}

  violated(what: string): void {
    this.history.violations.push(what)
  }

  nextName(kind: string): string {
    return `${kind} ${this.#nextName++}`
  }

  /** Connects to the broker. Undefined: no connection is possible now. */
  connect(env: Env, name: string): Promise<WireConnection | undefined> {
    return WireConnection.connect(
      env,
      { host: this.broker.address, port: brokerPort },
      {
        name,
        violated: (what) => this.violated(`responses arrive in the order of the requests: ${what}`),
        timedOut: (what, sentMs) => {
          if (hasNetworkFaults(this.options) || this.healthySinceMs === undefined) return
          // Both clocks begin with the world; the client's may drift.
          if (sentMs > this.healthySinceMs + 1000)
            this.violated(
              `every request is answered: no response to ${what} within ${Math.round(env.clock.monotonicMs() - sentMs)} ms`,
            )
        },
      },
    )
  }

  pause(env: Env, ms: number): Promise<void> {
    return new Promise((resolve) => env.timers.after(ms, resolve))
  }

  think(env: Env): Promise<void> {
    const { random } = this
    // Clients are usually busy and sometimes idle, because an idle broker can have other faults.
    return this.pause(env, random.chance(0.02) ? random.int(10_000) : random.int(this.options.thinkMsMax))
  }

  noteWallTime(): void {
    this.wallMsMax = Math.max(this.wallMsMax, this.broker.clock.wallMs())
  }
}
