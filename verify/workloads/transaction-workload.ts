/**
 * Tests transactions and compaction on one broker or three, while brokers are killed, lose their power and lose their
 * connections.
 *
 * Writers use the transactional producer of `ottla/client`, also with older transaction versions, and readers receive
 * committed records meanwhile. When the faults have ended, every transaction must end, and its effects are checked.
 * After a power cut of all brokers they are checked again.
 */
import { ClientCore } from "../../src/client/core.js"
import type { Consumer } from "../../src/client/consumer/consumer.js"
import { SeededRandom } from "../../src/core/sim/random.js"
import type { World } from "../../src/core/sim/world.js"
import { TestCluster, type WorldTime } from "../../src/programs/testing/cluster.js"
import { WorldFaults } from "../../src/programs/testing/world-faults.js"
import { CommittedReads } from "../checkers/transactions/committed-reads.js"
import { type FinalState, judgeEffects, type StoredRecord, type Transaction } from "../checkers/transactions/effects.js"
import { ViolationError } from "../history.js"
import { drawTransactionsOptions, type TransactionsOptions } from "./transactions/options.js"
import { compactedTopic, recordsTopic, Writer } from "./transactions/writer.js"
import type { Workload } from "./workload.js"

/** Time without faults until every transaction has ended, in addition to the time limit of a transaction. */
const endsWithinMs = 30_000
const offsetsPartitions = 2
const versionFeature = "transaction.version"

class TransactionsRun {
  readonly #random: SeededRandom
  readonly #cluster: TestCluster
  readonly #faults: WorldFaults
  readonly #transactions: Transaction[] = []
  readonly #reads = new Map<string, CommittedReads>()
  readonly #violations: string[] = []
  #isOver = false

  constructor(
    private readonly world: World,
    private readonly options: TransactionsOptions,
  ) {
    this.#random = world.random.fork("workload")
    const time: WorldTime = {
      envOf: (machine) => machine.env,
      passUntil: (work) => work,
      sleep: (ms) => world.sleep(ms),
      advance: (ms) => world.sleep(ms),
    }
    this.#cluster = new TestCluster(world, time, {
      count: options.brokers,
      settings: {
        "offsets.topic.num.partitions": String(offsetsPartitions),
        "transaction.state.log.num.partitions": "2",
        "log.cleaner.backoff.ms": "500",
      },
      ports: [],
      files: undefined,
      gate: { admit: (_, connection) => connection },
      onFatal: (id, reason) => this.#violations.push(`broker ${id} stopped by itself: ${reason}`),
    })
    this.#faults = new WorldFaults(world, this.#cluster, world.random.fork("faults"))
  }

  #client(): ClientCore {
    const { env } = this.#cluster.clients
    const network = this.#cluster.networkFor(env.network)
    return new ClientCore(
      { ...env, network },
      { bootstrap: this.#cluster.bootstrap, requestTimeout: 3_000, logger: {} },
    )
  }

  async run(): Promise<Readonly<Record<string, number>>> {
    const { options, world } = this
    await this.#cluster.start()
    const client = this.#client()
    await this.#prepare(client)
    if (options.hasFaults) this.#faults.begin()
    const watching = [this.#read(client), this.#watchEnds(client)]
    const writers = Array.from({ length: options.writers }, (_, index) => {
      const random = this.#random.fork(`writer ${index}`)
      const parts = { world, options, random, transactions: this.#transactions, client: () => this.#client() }
      return new Writer(parts, `w${index}`).run()
    })
    if (options.version < 2) {
      await world.sleep(this.#random.between(0, 10_000))
      await this.#raise(client, 2)
    }
    await Promise.all(writers)
    if (options.hasFaults) await this.#faults.end()
    const forgotten = await this.#forgetTransaction()
    await this.#allEnded(client)
    await forgotten.close()
    this.#isOver = true
    await Promise.all(watching)
    await this.#judge(client)
    await this.#commitLast(client)
    if (this.#random.chance(0.7)) await world.sleep(this.#random.magnitude(1, 64) / 4)
    for (const { id } of this.#cluster.members) this.#cluster.crash(id, "power")
    await this.#cluster.start()
    await client.close()
    // The connections of the first client ended without notice.
    const next = this.#client()
    await this.#allEnded(next)
    await this.#judge(next)
    await next.close()
    const committed = this.#transactions.filter(({ outcome }) => outcome === "committed").length
    return { transactions: this.#transactions.length, committed, faults: this.#faults.happened.length }
  }

  async #prepare(client: ClientCore): Promise<void> {
    const admin = client.admin()
    const { partitions, version } = this.options
    const configs = {
      ...{ "cleanup.policy": "compact", "segment.ms": "500", "min.cleanable.dirty.ratio": "0.01" },
      "delete.retention.ms": this.options.brokers === 1 ? "1000" : "20000",
    }
    const results = await admin.createTopics([
      // Aborted transactions of earlier segments are in index files.
      { name: recordsTopic, partitions, configs: { "segment.ms": "1000" } },
      { name: compactedTopic, partitions: 1, configs },
    ])
    for (const { error } of results) if (error !== undefined) throw error
    if (version < 2) await this.#raise(client, version)
  }

  /** Changes the transaction version, during faults as often as necessary. */
  async #raise(client: ClientCore, level: number): Promise<void> {
    const type = level < 2 ? "unsafe-downgrade" : "upgrade"
    for (;;) {
      const result = await client
        .admin()
        .updateFeatures([{ name: versionFeature, level, type }])
        .catch(() => [])
      if (result.length > 0 && result[0]!.error === undefined) return
      await this.world.sleep(500)
    }
  }

  /** Leaves a transaction open, which only its time limit ends, also if its coordinator is restarted. */
  async #forgetTransaction(): Promise<ClientCore> {
    const client = this.#client()
    const producer = client.producer({ transactionalId: "forgotten", transactionTimeout: this.options.timeoutMs })
    const records = [{ partition: `${recordsTopic}-0`, value: "forgotten" }]
    this.#transactions.push({
      ...{ writer: "forgotten", number: 1, outcome: "aborted", records },
      ...{ keyed: [], hasOffset: false },
    })
    const transaction = await producer.begin()
    await transaction.send({ topic: recordsTopic, partition: 0, value: "forgotten" }).catch(() => {})
    const { id } = this.#random.pick(this.#cluster.members)
    this.#cluster.crash(id)
    await this.#cluster.start([id])
    return client
  }

  /** Its markers may not be written yet when this resolves. */
  async #commitLast(client: ClientCore): Promise<void> {
    const producer = client.producer({ transactionalId: "last" })
    const partitions = Array.from({ length: this.options.partitions }, (_, partition) => partition)
    const valueIn = (partition: number) => `last/${partition}`
    await producer.transaction(async (transaction) => {
      const offset = { topic: recordsTopic, partition: 0, offset: 1n }
      await Promise.all([
        ...partitions.map((partition) =>
          transaction.send({ topic: recordsTopic, partition, value: valueIn(partition) }),
        ),
        transaction.sendOffsets({ groupId: "last", offsets: [offset] }),
      ])
    })
    const records = partitions.map((partition) => ({
      partition: `${recordsTopic}-${partition}`,
      value: valueIn(partition),
    }))
    this.#transactions.push({
      ...{ writer: "last", number: 1, outcome: "committed", records },
      ...{ keyed: [], hasOffset: true },
    })
  }

  get #partitions(): { topic: string; partition: number }[] {
    const records = Array.from({ length: this.options.partitions }, (_, partition) => ({
      topic: recordsTopic,
      partition,
    }))
    return [...records, { topic: compactedTopic, partition: 0 }]
  }

  #reader(client: ClientCore): Consumer {
    return client.consumer({ partitions: this.#partitions, from: "earliest", isolationLevel: "read_committed" })
  }

  async #read(client: ClientCore): Promise<void> {
    for (const { topic, partition } of this.#partitions)
      this.#reads.set(`${topic}-${partition}`, new CommittedReads(`${topic}-${partition}`, topic === compactedTopic))
    const consumer = this.#reader(client)
    while (!this.#isOver)
      for (const { topic, partition, ...record } of await consumer.poll({ timeout: 200 }))
        this.#reads.get(`${topic}-${partition}`)!.saw(stored(record))
    await consumer.close()
  }

  /** The end for readers of committed records never moves back, except in responses of a former leader. */
  async #watchEnds(client: ClientCore): Promise<void> {
    const admin = client.admin({ timeout: 5_000 })
    const highest = new Map<string, { readonly offset: bigint; readonly leaderEpoch: number }>()
    while (!this.#isOver) {
      for (const found of await admin.listOffsets(this.#partitions, { readCommitted: true }).catch(() => [])) {
        if (found.error !== undefined) continue
        const name = `${found.topic}-${found.partition}`
        const before = highest.get(name)
        if (before !== undefined && found.leaderEpoch < before.leaderEpoch) continue
        if (before !== undefined && found.offset < before.offset)
          this.#violations.push(`the last stable offset of ${name} fell from ${before.offset} to ${found.offset}`)
        highest.set(name, found)
      }
      await this.world.sleep(300)
    }
  }

  /** Every transaction is ended by its writer or by its time limit. */
  async #allEnded(client: ClientCore): Promise<void> {
    const admin = client.admin()
    const internal = Array.from({ length: offsetsPartitions }, (_, partition) => ({
      topic: "__consumer_offsets",
      partition,
    }))
    const partitions = [...this.#partitions, ...internal]
    const endMs = this.world.nowMs + endsWithinMs + this.options.timeoutMs
    for (;;) {
      const asked = [admin.listOffsets(partitions), admin.listOffsets(partitions, { readCommitted: true })] as const
      // The connections of the client may have ended without notice.
      const [ends = [], stable = []] = await Promise.all(asked).catch(() => [])
      const open = partitions.findIndex((_, index) => {
        const [end, other] = [ends[index], stable[index]]
        if (end?.error !== undefined) return false
        return end === undefined || other?.error !== undefined || end.offset !== other?.offset
      })
      if (open < 0) return
      const { topic, partition } = partitions[open]!
      if (this.world.nowMs > endMs) throw new ViolationError(`a transaction in ${topic}-${partition} never ends`)
      await this.world.sleep(200)
    }
  }

  async #judge(client: ClientCore): Promise<void> {
    const state = await this.#finalState(client)
    const violations = [...this.#violations, ...judgeEffects(this.#transactions, state)]
    for (const [name, reads] of this.#reads)
      violations.push(...reads.judge(name === `${compactedTopic}-0` ? state.compacted : (state.logs.get(name) ?? [])))
    if (violations.length > 0) throw new ViolationError(violations.slice(0, 20).join("\n"))
  }

  async #finalState(client: ClientCore): Promise<FinalState> {
    const logs = new Map<string, StoredRecord[]>(
      this.#partitions.map(({ topic, partition }) => [`${topic}-${partition}`, []]),
    )
    const consumer = this.#reader(client)
    for (let quiet = 0; quiet < 3;) {
      const records = await consumer.poll({ timeout: 1_000 })
      quiet = records.length === 0 ? quiet + 1 : 0
      for (const { topic, partition, ...record } of records) logs.get(`${topic}-${partition}`)!.push(stored(record))
    }
    await consumer.close()
    const compacted = logs.get(`${compactedTopic}-0`)!
    logs.delete(`${compactedTopic}-0`)
    const offsets = new Map<string, number>()
    for (const writer of new Set(this.#transactions.map((each) => each.writer)))
      for (const { offset } of await client.admin().listGroupOffsets(writer)) offsets.set(writer, Number(offset))
    return { logs, compacted, offsets }
  }
}

const stored = (record: { offset: bigint; key: Buffer | null; value: Buffer | null }): StoredRecord => ({
  offset: Number(record.offset),
  key: record.key === null ? null : String(record.key),
  value: record.value === null ? null : String(record.value),
})

export const transactionWorkload: Workload = {
  name: "transactions",
  prepare(seed) {
    const options = drawTransactionsOptions(new SeededRandom(seed).fork("options"))
    return {
      options: { ...options },
      world: { network: { chunkBytesMax: options.chunkBytesMax } },
      run: (world) => new TransactionsRun(world, options).run(),
    }
  },
}
