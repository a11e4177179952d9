/**
 * Tests an application of `ottla/streams` with one to three processes, while they and the brokers fail.
 *
 * Input arrives during the faults. When they have ended, the committed results must become those of the model in time,
 * and stay so. Then all processes are closed, and the results are compared once more.
 */
import type { Consumer } from "../../src/client/consumer/consumer.js"
import { ClientCore } from "../../src/client/core.js"
import { SeededRandom } from "../../src/core/sim/random.js"
import type { World } from "../../src/core/sim/world.js"
import { TestCluster, type WorldTime } from "../../src/programs/testing/cluster.js"
import { exemptFrom, faultGate } from "../../src/programs/testing/fault-gate.js"
import { Faults } from "../../src/programs/testing/faults.js"
import { TestStreams } from "../../src/programs/testing/streams.js"
import { WorldFaults } from "../../src/programs/testing/world-faults.js"
import { ViolationError } from "../history.js"
import { differences } from "./streams/judge.js"
import { type Input, Model } from "./streams/model.js"
import { drawStreamsOptions, type StreamsRunOptions } from "./streams/options.js"
import { ProcessFaults } from "./streams/process-faults.js"
import { resultsTopic, topologyOf } from "./streams/topology.js"
import type { Workload } from "./workload.js"

/** Time without faults until all results are there. A transaction of a killed process can stay open for 20 s. */
const resultsWithinMs = 60_000
const requestTimeoutMs = 3_000
const applicationId = "app"
const sourceTopics = ["events", "clicks", "orders", "customers", "addresses"]

const settingsOf = ({ compacts }: StreamsRunOptions): Record<string, string> => ({
  "offsets.topic.num.partitions": "1",
  "transaction.state.log.num.partitions": "1",
  "group.min.session.timeout.ms": "1000",
  "group.streams.min.session.timeout.ms": "1000",
  "group.streams.min.heartbeat.interval.ms": "500",
  "group.streams.heartbeat.interval.ms": "500",
  ...(compacts && {
    "log.roll.ms": "3000",
    "log.cleaner.backoff.ms": "1000",
    "log.cleaner.min.cleanable.ratio": "0.01",
  }),
})

class StreamsRun {
  readonly #random: SeededRandom
  readonly #cluster: TestCluster
  readonly #requests: Faults
  readonly #model: Model
  /** By part and key. */
  readonly #received = new Map<string, Map<string, (string | null)[]>>()
  readonly #violations: string[] = []
  readonly #processes: TestStreams[] = []

  constructor(
    private readonly world: World,
    private readonly options: StreamsRunOptions,
  ) {
    this.#random = world.random.fork("workload")
    const time: WorldTime = {
      envOf: (machine) => machine.env,
      passUntil: (work) => work,
      sleep: (ms) => world.sleep(ms),
      advance: (ms) => world.sleep(ms),
    }
    this.#requests = new Faults(
      (chance) => this.#random.chance(chance),
      () => {},
    )
    this.#cluster = new TestCluster(world, time, {
      ...{ count: options.brokers, settings: settingsOf(options), ports: [], files: undefined },
      gate: faultGate(this.#requests, time, () => exemptFrom(this.#cluster)),
      onFatal: (id, reason) => this.#violations.push(`broker ${id} stopped by itself: ${reason}`),
    })
    const startMs = Math.floor(this.#cluster.observer.env.clock.wallMs())
    this.#model = new Model(world.random.fork("input"), options.partitions, startMs)
  }

  async run(): Promise<Readonly<Record<string, number>>> {
    const { options, world } = this
    const cluster = this.#cluster
    await cluster.start()
    const client = new ClientCore(cluster.envOf("observer"), {
      bootstrap: cluster.bootstrap,
      requestTimeout: requestTimeoutMs,
    })
    await this.#prepare(client)
    const brokerFaults = new WorldFaults(world, cluster, world.random.fork("faults"))
    const faults = Array.from({ length: options.processes }, (_, index) => this.#startProcess(`process-${index}`))
    const striking = Promise.all(faults.map((each) => each.run()))
    if (options.hasBrokerFaults) brokerFaults.begin()
    await this.#send(client)
    for (const each of faults) each.isOver = true
    await Promise.all([striking, brokerFaults.end()])
    this.#requests.clear()

    const consumer = client.consumer({ topics: [resultsTopic], from: "earliest", isolationLevel: "read_committed" })
    const endMs = world.nowMs + resultsWithinMs
    do await this.#read(consumer)
    while (this.#violations.length === 0 && this.#differences().length > 0 && world.nowMs < endMs)
    // With at-least-once, repeated updates of a table may be on their way.
    if (options.guarantee === "exactly_once") this.#judge("after the faults")
    while (!this.#isIdle && world.nowMs < endMs) await this.#read(consumer)
    if (!this.#isIdle) this.#violations.push("a process has not read its input to the end")
    if (this.#violations.length > 0) this.#judge("after the faults")
    await Promise.all(this.#processes.map((each) => each.close()))
    while ((await this.#read(consumer)) > 0);
    this.#judge("in the end")
    await client.close()
    const results = options.parts.reduce((sum, part) => sum + this.#model.results(part).size, 0)
    const processFaults = faults.reduce((sum, { count }) => sum + count, 0)
    return { results, faults: brokerFaults.happened.length + processFaults }
  }

  async #prepare(client: ClientCore): Promise<void> {
    const { partitions, transactionVersion: level } = this.options
    const admin = client.admin()
    const created = await admin.createTopics([...sourceTopics, resultsTopic].map((name) => ({ name, partitions })))
    const features = [{ name: "transaction.version", level, type: "unsafe-downgrade" } as const]
    const updated = level === 2 ? [] : await admin.updateFeatures(features)
    for (const { error } of [...created, ...updated]) if (error !== undefined) throw error
  }

  #startProcess(clientId: string): ProcessFaults {
    const { world, options } = this
    const { standbyReplicas, cacheBytes, commitIntervalMs, sessionTimeoutMs } = options
    const random = this.#random.fork(clientId)
    const call = () =>
      new Promise<void>((resolve) => streams.machine.env.timers.after(random.int(options.callMs), resolve))
    const streams: TestStreams = new TestStreams(
      this.#cluster,
      topologyOf(options, call),
      {
        ...{
          group: applicationId,
          clientId,
          standbyReplicas,
          cacheBytes,
          commitInterval: commitIntervalMs,
          sessionTimeout: sessionTimeoutMs,
        },
        ...{
          processingGuarantee: options.guarantee,
          groupProtocol: options.protocol,
          requestTimeout: requestTimeoutMs,
        },
        ...(options.hasStateDir && { stateDir: "/state" }),
      },
      (reason) => this.#violations.push(`a process stopped by itself: ${reason}`),
    )
    this.#processes.push(streams)
    streams.supervise()
    const parts = { world, options, random, cluster: this.#cluster, requests: this.#requests }
    return new ProcessFaults(parts, streams, clientId)
  }

  async #send(client: ClientCore): Promise<void> {
    const producer = client.producer({ linger: 0 })
    const sending: Promise<unknown>[] = []
    const send = (records: Input[]) => sending.push(producer.sendAll(records))
    for (let burst = 0; burst < this.options.bursts; burst++) {
      send(Array.from({ length: this.#random.between(1, 12) }, () => this.#model.next()))
      await this.world.sleep(this.#random.int(1_000))
    }
    send(this.#model.last())
    await Promise.all(sending)
  }

  /** All processes run their tasks, and these have no input left. */
  get #isIdle(): boolean {
    const tasks = this.#processes.flatMap(({ app }) => app.tasks).filter(({ role }) => role === "active")
    const subtopologies = this.#processes[0]!.app.plan.subtopologies.length
    return (
      this.#processes.every(({ app }) => app.state === "running") &&
      tasks.length === subtopologies * this.options.partitions &&
      tasks.every(({ lag }) => [...lag.values()].every((records) => records === 0))
    )
  }

  async #read(consumer: Consumer): Promise<number> {
    const records = await consumer.poll({ timeout: 1_000 })
    for (const { key, value } of records) {
      const [part, name] = String(key).split(" ") as [string, string]
      const ofPart = this.#received.get(part) ?? new Map()
      this.#received.set(part, ofPart.set(name, [...(ofPart.get(name) ?? []), value && String(value)]))
    }
    return records.length
  }

  #differences(): string[] {
    const { options } = this
    return options.parts.flatMap((part) =>
      differences(part, this.#model.results(part), this.#received.get(part) ?? new Map(), options),
    )
  }

  #judge(when: string): void {
    const violations = [...this.#violations, ...this.#differences()]
    if (violations.length === 0) return
    const states = this.#processes.map(({ machine, app }) => {
      const tasks = app.tasks.map(({ name, role, task, lag }) => `${name} ${task ? `lag ${[...lag.values()]}` : role}`)
      return `${machine.name} is ${app.state}: ${tasks.join(", ")}`
    })
    throw new ViolationError([`${when}: ${violations.slice(0, 10).join("\n")}`, ...states].join("\n"))
  }
}

export const streamsWorkload: Workload = {
  name: "streams",
  prepare(seed) {
    const options = drawStreamsOptions(new SeededRandom(seed).fork("options"))
    return {
      options: { ...options },
      world: { network: { chunkBytesMax: 1 << 16 } },
      run: (world) => new StreamsRun(world, options).run(),
    }
  },
}
