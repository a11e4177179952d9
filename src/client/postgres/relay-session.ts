/**
 * Sends the rows of the outbox during one lease, each exactly once.
 *
 * A batch has three steps: the database notes its name and rows, a transaction of the brokers stores its records with a
 * marker that has its name, and the rows are deleted. After an error with an unknown result, the session ends. The next
 * one first fences all earlier producers, and then deletes the noted rows only if it finds their marker.
 *
 * Invariant: a batch is committed only by a producer that existed when the database accepted its note. So a relay with
 * a later lease fences that producer. The time of a lease matters only for progress.
 */
import type { Env } from "../../core/env/env.js"
import { backoffMs, pause, resultWithin } from "../../core/env/waiting.js"
import type { ClientCore } from "../core.js"
import { ClientError, TimeoutError, type TransactionError } from "../errors.js"
import { untraced } from "../options/options.js"
import type { Transaction } from "../transactions/transaction.js"
import type { TransactionalProducer } from "../transactions/transactional-producer.js"
import { batchRowsMax, RefusedTopics } from "./refused-topics.js"
import type { Lease, OutboxRow, RelayTables } from "./relay-tables.js"

/** The pause between two looks at the outbox doubles while it is empty. */
const pollMs = { min: 20, max: 200 } as const
const limits = { maxBlock: "5s", deliveryTimeout: "10s", transactionTimeout: "30s", maxRequestBytes: 64 << 20 } as const
const markersMsMax = 60_000
/** Only the last markers are needed, and a start may read the whole topic. */
const markerConfigs = { "cleanup.policy": "compact", "segment.bytes": "1048576", "delete.retention.ms": "600000" }

export class RelaySession {
  readonly refused: RefusedTopics
  hasStarted = false
  /** Another relay has taken over. */
  isLost = false
  readonly #env: Env
  readonly #producer: TransactionalProducer

  constructor(
    private readonly client: ClientCore,
    private readonly tables: RelayTables,
    readonly lease: Lease,
    private readonly signal: AbortSignal,
  ) {
    this.#env = client.cluster.env
    this.refused = new RefusedTopics(this.#env.clock, tables.outbox)
    this.#producer = client.producer(untraced({ transactionalId: lease.name, ...limits }))
  }

  /** Resolves when the signal has aborted or the lease is lost. */
  async run(): Promise<void> {
    await this.#start()
    this.hasStarted = true
    for (let emptyLooks = 0; !this.signal.aborted && !this.isLost;) {
      let count = 0
      for (const { topics, rowsPerTopic } of this.refused.choose(await this.tables.topics())) {
        const rows = await this.tables.oldest(topics, rowsPerTopic)
        if (rows.length > 0) await this.#send(rows)
        count += rows.length
      }
      emptyLooks = count === 0 ? emptyLooks + 1 : 0
      if (count < batchRowsMax)
        await pause(this.#env.timers, backoffMs(Math.max(1, emptyLooks), pollMs.min, pollMs.max), this.signal)
    }
  }

  close(): Promise<void> {
    return this.#producer.close()
  }

  async #start(): Promise<void> {
    const { name, batch } = this.lease
    const admin = this.client.impatientAdmin({ timeout: limits.maxBlock })
    if ((await admin.describeTopics([name]))[0]!.error !== undefined) {
      const { error } = (await admin.createTopics([{ name, partitions: 1, configs: markerConfigs }]))[0]!
      if (error !== undefined && error.code !== "TOPIC_ALREADY_EXISTS") throw error
    }
    // All transactions of earlier relays have ended before this marker.
    const { offset } = await this.#producer.transaction((transaction) => this.#mark(transaction, "start", ""))
    if (batch !== null && (await this.#isMarked(batch, offset))) await this.tables.deleteBatch(batch)
  }

  #mark(transaction: Transaction, key: string, value: string): ReturnType<Transaction["send"]> {
    return transaction.send({ topic: this.lease.name, partition: 0, key, value })
  }

  async #isMarked(batch: string, endOffset: bigint): Promise<boolean> {
    const { name } = this.lease
    await using consumer = this.client.consumer(
      untraced({ topics: [name], from: "earliest", isolationLevel: "read_committed" }),
    )
    const search = async (): Promise<boolean | undefined> => {
      for await (const { offset, value } of consumer.records({ signal: this.signal })) {
        if (value?.toString() === batch) return true
        if (offset >= endOffset) return false
      }
      return undefined
    }
    const isFound = endOffset < 0n ? undefined : await resultWithin(this.#env.timers, markersMsMax, search())
    if (isFound === undefined) throw new TimeoutError(`the topic ${name} could not be read to its end`)
    return isFound
  }

  async #send(rows: readonly OutboxRow[]): Promise<void> {
    const { clock, random } = this.#env
    const batch = random.uuid()
    const beganMs = clock.monotonicMs()
    const transaction = await this.#producer.begin()
    const failures: { readonly topic: string; readonly error: TransactionError }[] = []
    const sends = rows.map(({ record }) =>
      transaction.send(record).catch((error: TransactionError) => failures.push({ topic: record.topic, error })),
    )
    // The commit reports its error.
    const marked = Promise.allSettled([this.#mark(transaction, "batch", batch)])
    const [isNoted] = await Promise.all([this.tables.note(this.lease, batch, rows), Promise.all(sends), marked])
    if (!isNoted) throw new ClientError("PRODUCER_FENCED", "another relay has taken over", true)
    const failure = failures.find(({ error }) => !error.retriable) ?? failures[0]
    if (failure === undefined) {
      await transaction.commit()
      await this.tables.deleteBatch(batch)
      return this.refused.sent(rows)
    }
    await transaction.abort()
    const { topic, error } = failure
    const own = rows.filter(({ record }) => record.topic === topic)
    this.refused.failed(own, { message: error.reason, retriable: error.retriable }, clock.monotonicMs() - beganMs)
  }
}
