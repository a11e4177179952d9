/**
 * Tests `client.queue`: workers process jobs while they, the brokers and the network fail, and the log is cleaned up.
 *
 * At the end the faults stop, and the group must finish all records. `queue/judge.ts` has the rules. In calm seeds
 * nothing fails but handlers, so that each count and delay is known.
 */
import { headerPrefix } from "../../src/client/consumer/group/failed-records.js"
import type { ConsumerRecord } from "../../src/client/record.js"
import { ClientCore } from "../../src/client/core.js"
import { ClientError } from "../../src/client/errors.js"
import { retryTopicOf } from "../../src/core/config/letter-topics.js"
import { kafkaLetterSettings } from "../../src/core/config/kafka-letters.js"
import { SeededRandom } from "../../src/core/sim/random.js"
import type { World } from "../../src/core/sim/world.js"
import { TestCluster, type WorldTime } from "../../src/programs/testing/cluster.js"
import { exemptFrom, faultGate } from "../../src/programs/testing/fault-gate.js"
import { Faults } from "../../src/programs/testing/faults.js"
import { describeGroup } from "../../src/programs/testing/group-state.js"
import { Observer } from "../../src/programs/testing/observer.js"
import { WorldFaults } from "../../src/programs/testing/world-faults.js"
import { ViolationError } from "../history.js"
import { Judge } from "./queue/judge.js"
import {
  cleanups,
  deadLetterTopic,
  drawQueueOptions,
  group,
  kafkaLetterTopic,
  type QueueOptions,
  topic,
} from "./queue/options.js"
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
        "transaction.state.log.num.partitions": "1",
        "log.retention.check.interval.ms": "700",
        "log.cleaner.backoff.ms": "700",
        "ottla.queue.retention.extra.ms": options.isBounded ? "1000" : "3600000",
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
    await observer.createTopics({ [topic]: { partitions: options.partitions, configs: cleanups[options.cleanup] } })
    const client = new ClientCore(cluster.observer.env, { bootstrap: cluster.internalBootstrap })
    if (options.hasKafkaLetters) {
      await observer.createTopics({ [kafkaLetterTopic]: { configs: { [kafkaLetterSettings.isEnabled]: "true" } } })
      const changes = [{ name: kafkaLetterSettings.topic, value: kafkaLetterTopic }]
      const { error } = (await client.admin().incrementalAlterConfigs([{ type: "group", name: group, changes }]))[0]!
      if (error !== undefined) throw error
    }
    const first = client.queue({ group, topics: [topic] })
    // The queue is defined but has not fetched, so its first jobs are older than its first worker.
    if ((await first.definer.define()) === undefined) throw new Error("the queue is not defined")
    await first.close()
    const workers = Array.from({ length: options.workers }, (_, index) => {
      // A worker whose clock is behind gets delayed records too early, as from Apache Kafka.
      const wallSkewMs = options.faults === "calm" ? 0 : this.#random.between(-3_000, 3_000)
      const machine = world.addNode(`worker-${index}`, { clock: { wallSkewMs } })
      cluster.applications.push(machine)
      const oldUntilMs = index % 2 === 0 && options.oldCodeMs > 0 ? world.nowMs + options.oldCodeMs : 0
      return new Worker(cluster, machine, options, this.#judge, this.#random.fork(machine.name), oldUntilMs)
    })
    const brokerFaults = new WorldFaults(world, cluster, this.#random.fork("faults"))
    const produced = this.#produce(client)
    await world.sleep(options.absentMs)
    for (const worker of workers) worker.start()
    await world.sleep(options.quietMs)
    if (options.faults !== "calm") await this.#disturb(workers, brokerFaults)
    await produced
    await this.#finished(observer)
    const letters = await this.#records(observer, deadLetterTopic)
    const counts = this.#judge.verify(letters)
    if (options.hasKafkaLetters) this.#compareLetters(letters, await this.#records(observer, kafkaLetterTopic))
    if (options.redrives && letters.length > 0) {
      this.#judge.repair()
      const disturbed = options.faults === "calm" ? undefined : this.#disturb(workers, brokerFaults)
      await Promise.all([this.#redrive(client), this.#redrive(client), disturbed])
      await this.#finished(observer, retryTopicOf(group, topic))
      const sent = await this.#records(observer, retryTopicOf(group, topic))
      this.#judge.verifyRedrive(letters, await this.#records(observer, deadLetterTopic), sent)
      counts.redriven = letters.length
    }
    await Promise.all([client.close(), ...workers.map((worker) => worker.end())])
    if (options.cleanup === "time")
      await this.#eventually("finished jobs are not deleted", async () => (await observer.records(topic)).length === 0)
    this.#judge.check()
    return counts
  }

  /** A fault or retention can end a job after the worker's letter and without a rejection. */
  #compareLetters(own: readonly ConsumerRecord[], kafkas: readonly ConsumerRecord[]): void {
    const placeOf = ({ headers }: ConsumerRecord): string =>
      ["partition", "offset"].map((name) => headers.findLast(({ key }) => key === headerPrefix + name)?.value).join("@")
    const places = new Set(own.map(placeOf))
    for (const place of kafkas.map(placeOf))
      if (!places.has(place)) this.#judge.violated(`the job at ${place} has only Kafka's letter`)
    if (this.options.faults === "calm" && kafkas.length !== places.size)
      this.#judge.violated(`${places.size} failed jobs have ${kafkas.length} of Kafka's letters`)
  }

  async #redrive(client: ClientCore): Promise<void> {
    await this.world.sleep(this.#random.magnitude(1, 1_000))
    await this.#eventually("no redrive succeeds", async () => (await client.deadLetters({ group }).redrive()).sent >= 0)
  }

  async #produce(client: ClientCore): Promise<void> {
    const { observer } = this.#cluster
    const producer = client.producer({ linger: 0 })
    const sent: Promise<void>[] = []
    for (const job of this.#judge.jobs) {
      if (this.#random.chance(0.2)) await this.world.sleep(this.#random.int(600))
      job.notBeforeMs = job.delayMs === undefined ? undefined : Math.ceil(observer.env.clock.wallMs() + job.delayMs)
      const partition = this.#random.int(this.options.partitions)
      const record = { topic, partition, key: String(job.id % 2), value: String(job.id), notBefore: job.notBeforeMs }
      sent.push(producer.send(record).then(({ offset }) => void (job.place = { partition, offset: Number(offset) })))
    }
    await Promise.all(sent)
  }

  async #disturb(workers: readonly Worker[], brokerFaults: WorldFaults): Promise<void> {
    const { world, options } = this
    const random = this.#random
    const faults = this.#requestFaults
    this.#judge.faultBegins()
    if (options.faults === "all") brokerFaults.begin()
    if (options.requestFaults) {
      const api = ["ShareFetch", "ShareAcknowledge"]
      faults.on({ api, chance: 0.03 }, { close: random.pick(["request", "answer"]) })
      faults.on({ api: ["SettleJobs", "DefineQueue", "Produce"], chance: 0.1 }, { close: "answer" })
      faults.on({ api, chance: 0.01 }, { error: "INVALID_SHARE_SESSION_EPOCH" })
      faults.on({ api, chance: 0.02 }, { delayMs: random.magnitude(1, 2_000) })
      faults.on({ api: "ShareGroupHeartbeat", chance: 0.05 }, { error: "UNKNOWN_MEMBER_ID" })
      faults.on({ api: "Produce", chance: 0.7 }, { error: "NOT_ENOUGH_REPLICAS" })
    }
    for (const endMs = world.nowMs + options.faultsMs; world.nowMs < endMs;) {
      await world.sleep(random.magnitude(20, 1_500))
      random.pick(workers).strike()
    }
    faults.clear()
    await brokerFaults.end()
  }

  #finished(observer: Observer, wanted: string = topic): Promise<void> {
    return this.#eventually("records are not finished", async () => {
      const { offsets, uncommitted } = await describeGroup(observer, group)
      const all = [...offsets, ...uncommitted]
      return all.some((each) => each.topic === wanted) && all.every(({ lag }) => lag === 0)
    })
  }

  async #eventually(otherwise: string, isDone: () => Promise<boolean>): Promise<void> {
    let failure = ""
    for (const endMs = this.world.nowMs + finishesWithinMs; this.world.nowMs < endMs; await this.world.sleep(700)) {
      this.#judge.check()
      try {
        if (await isDone()) return
      } catch (error) {
        if (!(error instanceof ClientError)) throw error
        failure = `. Last error: ${error.message}`
      }
    }
    throw new ViolationError(`liveness: ${otherwise} within ${finishesWithinMs} ms${failure}`)
  }

  async #records(observer: Observer, name: string): Promise<ConsumerRecord[]> {
    let records: ConsumerRecord[] = []
    await this.#eventually(`${name} cannot be read`, async () => {
      records = await observer.records(name, { isolationLevel: "read_committed" })
      return true
    })
    return records
  }
}

export const queueWorkload: Workload = {
  name: "queue",
  prepare(seed) {
    const options = drawQueueOptions(new SeededRandom(seed).fork("options"))
    return { options: { ...options }, world: {}, run: (world) => new QueueRun(world, options).run() }
  },
}
