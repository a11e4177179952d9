/** What the actors of the pages workload share: the cluster, the history, and the phase of the run. */
import { ClientCore } from "../../../src/client/core.js"
import { ClientError } from "../../../src/client/errors.js"
import type { SeededRandom } from "../../../src/core/sim/random.js"
import type { World } from "../../../src/core/sim/world.js"
import { TestCluster, type WorldTime } from "../../../src/programs/testing/cluster.js"
import { exemptFrom, faultGate } from "../../../src/programs/testing/fault-gate.js"
import { Faults } from "../../../src/programs/testing/faults.js"
import { Observer } from "../../../src/programs/testing/observer.js"
import type { TopicHistory } from "../../checkers/followed-records.js"
import { ViolationError } from "../../history.js"
import type { PagesOptions } from "./options.js"

export const requestTimeoutMs = 3_000
const retryMs = 250

/** "settling": no reader leaves any more, and those that stall do not read. "ending": all read. */
export type Phase = "writing" | "settling" | "ending" | "over"

export class PagesSite {
  readonly cluster: TestCluster
  readonly observer: Observer
  readonly requestFaults: Faults
  /** The lives of the topic. */
  readonly histories: TopicHistory[] = []
  readonly counts: Record<string, number> = {}
  phase: Phase = "writing"
  #violation: unknown

  constructor(
    readonly world: World,
    readonly options: PagesOptions,
    random: SeededRandom,
  ) {
    const sleep = (ms: number) => world.sleep(ms)
    const time: WorldTime = { envOf: ({ env }) => env, passUntil: (work) => work, sleep, advance: sleep }
    this.requestFaults = new Faults(
      (chance) => random.chance(chance),
      () => {},
    )
    this.cluster = new TestCluster(world, time, {
      count: options.brokers,
      settings: {
        "auto.create.topics.enable": "false",
        "transaction.state.log.num.partitions": "1",
        "log.cleaner.backoff.ms": "500",
      },
      ports: [],
      files: undefined,
      gate: faultGate(this.requestFaults, time, () => exempt),
      onFatal: (id, reason) => this.violated(`broker ${id} has stopped: ${reason}`),
    })
    const exempt = exemptFrom(this.cluster)
    this.observer = new Observer(this.cluster, () => this.cluster.observer.env.network)
  }

  /** A client that only the faults of brokers affect. */
  client(): ClientCore {
    return new ClientCore(this.cluster.observer.env, {
      bootstrap: this.cluster.internalBootstrap,
      requestTimeout: requestTimeoutMs,
    })
  }

  count(what: string, amount = 1): void {
    this.counts[what] = (this.counts[what] ?? 0) + amount
  }

  violated(what: string): void {
    this.failed(new ViolationError(`${what} (at ${this.world.nowMs} ms)`))
  }

  failed(error: unknown): void {
    this.#violation ??= error
  }

  /** Throws the first violation. */
  check(): void {
    if (this.#violation !== undefined) throw this.#violation
  }

  /** Repeats `attempt` until it returns no obstacle, also after the errors of clients. */
  async eventually(withinMs: number, attempt: () => Promise<string | undefined>): Promise<void> {
    for (const endMs = this.world.nowMs + withinMs; ; await this.world.sleep(retryMs)) {
      this.check()
      const obstacle = await attempt().catch((error: unknown) => clientError(error).message)
      if (obstacle === undefined) return
      if (this.world.nowMs > endMs) throw new ViolationError(`liveness: after ${withinMs} ms, ${obstacle}`)
    }
  }
}

/** Throws all other errors. */
export function clientError(error: unknown): ClientError {
  if (error instanceof ClientError) return error
  throw error
}
