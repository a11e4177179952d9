/**
 * Runs the light load of a trial, with Ottla's client and its defaults. Each application has a client of its own.
 *
 * Each node leads one partition of each topic. The faulty node coordinates the consumer group, the queue, the
 * transactions and the commits.
 */
import { setTimeout as sleep } from "node:timers/promises"
import type { ConsumerRecord } from "../../src/client/index.js"
import { findCoordinator } from "../../src/core/protocol/messages/find-coordinator.js"
import { eventually, until } from "../../verify/harness/until.js"
import { numbersBelow } from "../production/work.js"
import { succeeded } from "../upgrade/stage.js"
import { expect } from "../work.js"
import { type CallKind, Calls } from "./calls.js"
import { LoadBalancer } from "./load-balancer.js"
import { nodeOf } from "./placement.js"
import { SentRecords } from "./sent-records.js"
import { nodeIds, type Stage } from "./stage.js"

/** A gap is measured from the first write that waits. So this is the precision of its start, and its end is exact. */
const tickMs = 100
/** Except at the start of a fault, only one of so many ticks has writes. That leaves CPU time for more clusters. */
const ticksPerWrite = 2
const closeLookMs = 2_000
/** The pause between two transactions, commits or HTTP writes. */
const callEveryMs = 800
const retryAfterMs = 100
const loggedCallMsMin = 1_000
const partitions = numbersBelow(nodeIds.length)
const keyTypes = { group: 0, transaction: 1 }
/** One of so many ids almost surely has the wanted coordinator. */
const candidateIds = 40

type Attempt = () => Promise<unknown>

export class Load {
  readonly calls = new Calls(() => performance.now())
  /** No new call begins meanwhile. */
  isPaused = false
  readonly #events = new SentRecords("events")
  readonly #bookings = new SentRecords("bookings")
  readonly #posts = new SentRecords("posts")
  /** The functions that end the reads of each value of `events`. */
  readonly #reads = new Map<string, Record<"readers" | "jobs", () => void>>()
  readonly #violations: string[] = []
  #closeLookEndMs = 0

  constructor(private readonly stage: Stage) {}

  /** Resolves when all applications have been started. */
  async start(coordinator: number): Promise<void> {
    await Promise.all(this.#topics.map(({ topic }, at) => this.stage.createTopic(topic, nodeIds, { nth: at + 1 })))
    const [group, queue, committer, transactionalId] = await Promise.all([
      this.#idAt(coordinator, "group", "readers"),
      this.#idAt(coordinator, "group", "jobs"),
      this.#idAt(coordinator, "group", "commits"),
      this.#idAt(coordinator, "transaction", "transactions"),
    ])
    this.#read(group, queue)
    this.#write()
    this.#transact(transactionalId)
    this.#commit(committer)
    await this.#post()
  }

  /** Writes at each tick for a while, because a fault begins. */
  lookClosely(): void {
    this.#closeLookEndMs = performance.now() + closeLookMs
  }

  /** Compares the topics with what was acknowledged. */
  async audit(): Promise<{ acknowledged: number; violations: string[] }> {
    const client = this.stage.connect("audit")
    // A commit is acknowledged before its markers are written.
    const ends = partitions.map((partition) => ({ topic: this.#bookings.topic, partition, at: "latest" }) as const)
    const endsFor = async (readCommitted: boolean): Promise<string> =>
      succeeded(await client.admin().listOffsets(ends, { readCommitted }))
        .map(({ offset }) => offset)
        .join()
    const isStable = async (): Promise<boolean> => (await endsFor(true)) === (await endsFor(false))
    await until("no transaction is open", isStable)
    const all = { from: "earliest", until: "latest", isolationLevel: "read_committed" } as const
    const found = await Promise.all(
      this.#topics.map((sent) => sent.violations(client.consumer({ topics: [sent.topic], ...all }))),
    )
    const acknowledged = this.#topics.reduce((sum, { acknowledgedCount }) => sum + acknowledgedCount, 0)
    return { acknowledged, violations: [...this.#violations, ...found.flat()] }
  }

  get #topics(): SentRecords[] {
    return [this.#events, this.#bookings, this.#posts]
  }

  #idAt(node: number, type: keyof typeof keyTypes, prefix: string): Promise<string> {
    const coordinatorKeys = numbersBelow(candidateIds).map((number) => `${prefix}-${number}`)
    const request = { key: "", keyType: keyTypes[type], coordinatorKeys }
    return eventually(`node ${node} coordinates an id for ${prefix}`, async () => {
      const { coordinators } = await this.stage.view.ask((client) => client.request(findCoordinator, 4, request))
      const found = coordinators.find(({ errorCode, nodeId }) => errorCode === 0 && nodeOf(nodeId) === node)
      expect(found !== undefined, JSON.stringify(coordinators[0]))
      return found.key
    })
  }

  #write(): void {
    const producer = this.stage.connect("writers").producer()
    const send = async (partition: number): Promise<void> => {
      const value = this.#events.next(partition)
      const end = this.calls.begin("writers", partition)
      this.#reads.set(value, {
        readers: this.calls.begin("readers", partition),
        jobs: this.calls.begin("jobs", partition),
      })
      const { offset } = await producer.send({ topic: this.#events.topic, partition, value })
      this.#events.acknowledge(value, offset)
      end()
    }
    let tick = 0
    setInterval(() => {
      const isDue = tick++ % ticksPerWrite === 0 || performance.now() < this.#closeLookEndMs
      if (isDue && !this.isPaused) for (const partition of partitions) send(partition).catch(this.#failed("writers"))
    }, tickMs)
  }

  #read(group: string, queue: string): void {
    const from = { topics: [this.#events.topic], from: "earliest" } as const
    const handler = (kind: "readers" | "jobs") => (record: ConsumerRecord) => {
      const read = this.#reads.get(String(record.value))
      if (read === undefined) this.#violations.push(`${kind} got a record that was never sent: ${record.value}`)
      read?.[kind]()
    }
    const consumer = this.stage.connect("readers").consumer({ group, ...from })
    consumer.run(handler("readers")).catch(this.#failed("readers"))
    const worker = this.stage.connect("jobs").queue({ group: queue, ...from })
    worker.run(handler("jobs")).catch(this.#failed("jobs"))
  }

  #transact(transactionalId: string): void {
    const producer = this.stage.connect("transactions").producer({ transactionalId })
    const { topic } = this.#bookings
    void this.#repeat("transactions", () => async () => {
      const records = partitions.map((partition) => ({ topic, partition, value: this.#bookings.next(partition) }))
      await producer.transaction((transaction) => transaction.sendAll(records))
      for (const { value } of records) this.#bookings.acknowledge(value)
    })
  }

  #commit(group: string): void {
    const admin = this.stage.connect("commits").admin()
    const offsets = [{ topic: this.#events.topic, partition: 0, offset: 0n }]
    void this.#repeat("commits", () => async () => succeeded(await admin.alterGroupOffsets(group, offsets)))
  }

  async #post(): Promise<void> {
    const balancer = new LoadBalancer(this.stage)
    let count = 0
    const prepare = (): Attempt => {
      // The balancer takes the nodes in turn. So each node gets writes for each partition.
      const partition = Math.floor(count++ / nodeIds.length) % partitions.length
      const value = this.#posts.next(partition)
      return () => balancer.write(this.#posts.topic, partition, value).then(() => this.#posts.acknowledge(value))
    }
    await until("all nodes are ready", () => balancer.hasAllNodes)
    // The first write with a key at each node takes seconds, which must not count as a gap.
    void Promise.all(nodeIds.map(() => this.#call("http", prepare()))).then(() => this.#repeat("http", prepare))
  }

  /** Makes one call after the other. */
  async #repeat(kind: CallKind, prepare: () => Attempt): Promise<never> {
    for (; ; await sleep(callEveryMs)) if (!this.isPaused) await this.#call(kind, prepare())
  }

  /** Repeats the attempt until it succeeds. */
  async #call(kind: CallKind, attempt: Attempt): Promise<void> {
    const [end, beganMs] = [this.calls.begin(kind, 0), performance.now()]
    for (; ; await sleep(retryAfterMs))
      try {
        await attempt()
        break
      } catch (error) {
        this.stage.log(kind, `an attempt has failed: ${error}`)
      }
    end()
    const tookMs = Math.round(performance.now() - beganMs)
    if (tookMs > loggedCallMsMin) this.stage.log(kind, `a call has taken ${tookMs} ms`)
  }

  #failed(kind: CallKind): (error: unknown) => void {
    return (error) => void this.#violations.push(`${kind} failed: ${error}`)
  }
}
