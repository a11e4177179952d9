/**
 * Tests `client.queue`: workers process records while they, the brokers and the network fail.
 *
 * At the end the faults stop, and the group must finish all records. `queue/judge.ts` has the rules. In calm seeds
 * nothing fails but handlers, so that each count and delay is known.
 */
import { ClientCore } from "../../src/client/core.js"
import { ClientError } from "../../src/client/errors.js"
import { SeededRandom } from "../../src/sim/random.js"
import type { World } from "../../src/sim/world.js"
import { TestCluster, type WorldTime } from "../../src/testing/cluster.js"
import { exemptFrom, faultGate } from "../../src/testing/fault-gate.js"
import { Faults } from "../../src/testing/faults.js"
import { describeGroup } from "../../src/testing/group-state.js"
import { Observer } from "../../src/testing/observer.js"
import { WorldFaults } from "../../src/testing/world-faults.js"
import { ViolationError } from "../history.js"
import { Judge } from "./queue/judge.js"
import { deadLetterTopic, drawQueueOptions, group, type QueueOptions, topic } from "./queue/options.js"
import { Worker } from "./queue/worker.js"
import type { Workload } from "./workload.js"

/** Longer than the time for which a dead worker stays in its group and keeps its locks, several times. */
const finishesWithinMs = 120_000

class QueueRun {
  readonly #random: SeededRandom
  readonly #cluster: TestCluster
  readonly #requestFaults: Faults
  readonly #judge: Judge

  constructor(
    private readonly world: World,
    private readonly options: QueueOptions,
  ) {
    const random = world.random.fork("workload")
    const sleep = (ms: number) => world.sleep(ms)
    const time: WorldTime = { envOf: ({ env }) => env, passUntil: (work) => work, sleep, advance: sleep }
    this.#random = random
    this.#judge = new Judge(world, options)
    this.#requestFaults = new Faults(
      (chance) => random.chance(chance),
      () => {},
    )
    this.#cluster = new TestCluster(world, time, {
      count: options.brokers,
      settings: {
        "offsets.topic.num.partitions": "1",
        "share.coordinator.state.topic.num.partitions": "1",
        "group.share.min.record.lock.duration.ms": "1000",
        "group.share.record.lock.duration.ms": String(options.lockMs),
        "group.share.delivery.count.limit": String(options.limit),
        "group.share.min.heartbeat.interval.ms": "1000",
        "group.share.heartbeat.interval.ms": "1000",
        "group.share.min.session.timeout.ms": "4000",
        "group.share.session.timeout.ms": "4000",
      },
      ports: [],
      files: undefined,
      gate: faultGate(this.#requestFaults, time, () => exempt),
      onFatal: (id, reason) => this.#judge.violated(`broker ${id} has stopped: ${reason}`),
    })
    const exempt = exemptFrom(this.#cluster)
  }

  async run(): Promise<Record<string, number>> {
    const { world, options } = this
    const cluster = this.#cluster
    const observer = new Observer(cluster, () => cluster.observer.env.network)
    await cluster.start()
    await observer.createTopics({ [topic]: options.partitions, [deadLetterTopic]: 1 })
    const workers = Array.from({ length: options.workers }, (_, index) => {
      // A worker whose clock is behind gets delayed records too early, as from Apache Kafka.
      const wallSkewMs = options.faults === "calm" ? 0 : this.#random.between(-3_000, 3_000)
      const machine = world.addNode(`worker-${index}`, { clock: { wallSkewMs } })
      cluster.applications.push(machine)
      return new Worker(cluster, machine, options, this.#judge, this.#random.fork(machine.name))
    })
    const brokerFaults = new WorldFaults(world, cluster, this.#random.fork("faults"))
    const produced = this.#produce()
    await world.sleep(this.#random.int(200))
    for (const worker of workers) worker.start()
    if (options.faults !== "calm") await this.#disturb(workers, brokerFaults)
    await produced
    await this.#finished(observer)
    await Promise.all(workers.map((worker) => worker.end()))
    return this.#judge.verify(await observer.records(deadLetterTopic), await observer.records("__share_group_state"))
  }

  async #produce(): Promise<void> {
    const { observer, internalBootstrap: bootstrap } = this.#cluster
    const client = new ClientCore(observer.env, { bootstrap })
    const producer = client.producer({ lingerMs: 0 })
    const sent: Promise<void>[] = []
    for (const job of this.#judge.jobs) {
      if (this.#random.chance(0.2)) await this.world.sleep(this.#random.int(600))
      job.notBeforeMs = job.delayMs === undefined ? undefined : Math.ceil(observer.env.clock.wallMs() + job.delayMs)
      const partition = this.#random.int(this.options.partitions)
      const record = { topic, partition, value: String(job.id), notBefore: job.notBeforeMs }
      sent.push(producer.send(record).then(({ offset }) => void (job.place = { partition, offset: Number(offset) })))
    }
    await Promise.all(sent)
    await client.close()
  }

  async #disturb(workers: readonly Worker[], brokerFaults: WorldFaults): Promise<void> {
    const { world, options } = this
    const random = this.#random
    const faults = this.#requestFaults
    if (options.faults === "all") brokerFaults.begin()
    if (options.requestFaults) {
      const api = ["ShareFetch", "ShareAcknowledge"]
      faults.on({ api, chance: 0.01 }, { close: random.pick(["request", "answer"]) })
      faults.on({ api, chance: 0.01 }, { error: "INVALID_SHARE_SESSION_EPOCH" })
      faults.on({ api, chance: 0.02 }, { delayMs: random.magnitude(1, 2_000) })
      faults.on({ api: "ShareGroupHeartbeat", chance: 0.05 }, { error: "UNKNOWN_MEMBER_ID" })
      faults.on({ api: "Produce", chance: 0.7 }, { error: "NOT_ENOUGH_REPLICAS" })
    }
    for (const endMs = world.nowMs + options.faultsMs; world.nowMs < endMs; ) {
      await world.sleep(random.magnitude(20, 1_500))
      random.pick(workers).strike()
    }
    faults.clear()
    await brokerFaults.end()
  }

  async #finished(observer: Observer): Promise<void> {
    let state: unknown
    for (const endMs = this.world.nowMs + finishesWithinMs; this.world.nowMs < endMs; ) {
      await this.world.sleep(500)
      this.#judge.check()
      try {
        const { offsets, uncommitted } = await describeGroup(observer, group)
        const lags = [...offsets, ...uncommitted].map(({ lag }) => lag)
        if (lags.length > 0 && lags.every((lag) => lag === 0)) return
        state = `the lags are ${lags.join(", ")}`
      } catch (error) {
        if (!(error instanceof ClientError)) throw error
        state = error
      }
    }
    throw new ViolationError(`liveness: records are not finished ${finishesWithinMs} ms after the last fault: ${state}`)
  }
}

export const queueWorkload: Workload = {
  name: "queue",
  prepare(seed) {
    const options = drawQueueOptions(new SeededRandom(seed).fork("options"))
    return { options: { ...options }, world: {}, run: (world) => new QueueRun(world, options).run() }
  },
}
