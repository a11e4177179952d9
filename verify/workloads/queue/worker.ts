/** A machine that runs a queue's handler. Its process is started again after each crash or stop. */
import { ClientCore } from "../../../src/client/core.js"
import { unobserved } from "../../../src/client/tracing/observer.js"
import { string } from "../../../src/client/typed/codecs.js"
import { Topic } from "../../../src/client/typed/topic.js"
import type { Env } from "../../../src/core/env/env.js"
import type { SimulatedNode } from "../../../src/core/sim/node.js"
import type { SeededRandom } from "../../../src/core/sim/random.js"
import type { TestCluster } from "../../../src/programs/testing/cluster.js"
import type { Judge } from "./judge.js"
import { group, type QueueOptions, topic } from "./options.js"

export class Worker {
  #client: ClientCore | undefined
  #isOver = false

  constructor(
    private readonly cluster: TestCluster,
    private readonly machine: SimulatedNode,
    private readonly options: QueueOptions,
    private readonly judge: Judge,
    private readonly random: SeededRandom,
    /** The world's time until which it cannot decode every third job. */
    private readonly oldUntilMs: number,
  ) {}

  start(): void {
    const { machine, options, judge, cluster } = this
    if (this.#isOver) return
    if (!machine.alive) machine.restart()
    const env: Env = { ...machine.env, network: cluster.networkFor(machine.env.network) }
    const { concurrency, attempts, retryDelayMs: delayMs } = options
    /** Records that are acquired, and whose handlers have not ended. */
    let open = 0
    const acquired = ({ records }: { records: number }) => judge.acquired((open += records))
    const observer = { ...unobserved, batch: { hasSubscribers: true, publish: acquired } }
    const client = new ClientCore(env, { bootstrap: cluster.bootstrap, requestTimeout: 3_000 }, observer)
    let running = 0
    const decode = (bytes: Buffer): string => {
      if (machine.world.nowMs >= this.oldUntilMs || Number(`${bytes}`) % 3 !== 0) return `${bytes}`
      open--
      judge.undecoded++
      throw new Error("the job has a new form")
    }
    const typed = new Topic(topic, { key: string, value: { encode: string.encode, decode } })
    this.#client = client
    client
      .queue({ group, topics: [this.oldUntilMs > 0 ? typed : topic] })
      .run(
        async ({ value }, { attempt }) => {
          const job = judge.started(Number(String(value)), attempt, ++running, env.clock.wallMs())
          if (job.workMs > 0) await new Promise<void>((resolve) => env.timers.after(job.workMs, resolve))
          if (job.crashes) return new Promise(() => this.#crash("kill"))
          running--
          open--
          judge.ended(job, attempt)
          // A letter has the stack, whose paths would make the run of a seed depend on the folder of the checkout.
          if (attempt <= job.failures) throw Object.assign(new Error("the job has failed"), { stack: "" })
        },
        { concurrency, retry: { attempts, delay: delayMs }, stopTimeout: 1_000 },
      )
      .catch((error: unknown) => judge.violated(`the run of ${machine.name} has failed: ${String(error)}`))
  }

  strike(): void {
    const { machine, random } = this
    const { network } = machine.world
    const client = this.#client
    if (client === undefined) return
    const kind = random.pick(["kill", "power", "pause", "reset", "stop"] as const)
    if (kind === "kill" || kind === "power") this.#crash(kind)
    else if (kind === "pause") machine.pause(random.magnitude(100, 5_000))
    else if (kind === "reset") {
      for (const connection of network.connections) if (connection.machine === machine) connection.reset()
    } else {
      const { incarnation } = machine
      this.#client = undefined
      void client.close().then(() => incarnation.alive && this.#crash("kill"))
    }
  }

  #crash(how: "kill" | "power"): void {
    const { machine } = this
    if (!machine.alive) return
    this.judge.faultBegins()
    machine.crash(how)
    this.#client = undefined
    void machine.world.sleep(this.random.magnitude(1, 500)).then(() => this.start())
  }

  async end(): Promise<void> {
    this.#isOver = true
    const { incarnation, world } = this.machine
    let isClosed = this.#client === undefined
    void this.#client?.close().then(() => (isClosed = true))
    for (const endMs = world.nowMs + 30_000; !isClosed && incarnation.alive; await world.sleep(100))
      if (world.nowMs > endMs) return this.judge.violated(`liveness: ${this.machine.name} does not close`)
  }
}
