/**
 * Writes finished batches to the destination, in transactions or without.
 *
 * The client's producer takes records, and would decode and compress them again. After any error a writer is not used
 * again: the next one aborts the transaction and fences all requests that are still on their way.
 */
import { byTopic } from "../../../core/base/group-by.js"
import { nameOf, type TopicPartition } from "../../../client/cluster/routing.js"
import type { Lane } from "../../../client/cluster/cluster.js"
import { BrokerError, ClosedError, ConnectionError } from "../../../client/errors.js"
import type { ProducerIdentity } from "../../../client/producer/partition-queue.js"
import { isFenced, TransactionRequests, transactionErrorOf } from "../../../client/transactions/transaction-requests.js"
import { Pauses } from "../../../core/env/waiting.js"
import { attributeBits, batchRecordCount, setInt32, setInt64 } from "../../../core/protocol/batch-header.js"
import { errorByCode, Errors } from "../../../core/protocol/errors.js"
import { produce } from "../../../core/protocol/messages/produce.js"
import { sealBatch } from "../../../core/protocol/record-batch.js"
import { sequencePlus } from "../../../core/protocol/sequences.js"
import type { Outgoing } from "./batches.js"
import { callMsMax, type Side } from "./side.js"

export interface Delivery extends TopicPartition {
  readonly batches: readonly Outgoing[]
  /** The writer adds the first offset of each stored batch. */
  readonly offsets: number[]
}

/** A partition has not stored the first batch of `delivery` that has no offset. */
export class DeliveryError extends Error {
  constructor(
    readonly delivery: Delivery,
    override readonly cause: BrokerError | ConnectionError,
  ) {
    super(cause.message)
  }
}

/** A broker recognises repeated batches among the last five. */
const inFlightMax = 5
const requestBytesMax = 4 << 20
/** How long one partition can delay the others. */
const stalledMsMax = 10_000
const transactionTimeoutMs = 60_000
const retryBackoffMs = 50
const concurrentPauseMs = 10
const noProducer: ProducerIdentity = { producerId: -1, producerEpoch: -1, isTransactional: false }

type Answer = number | BrokerError | ConnectionError

export class BatchWriter {
  readonly #requests: TransactionRequests | undefined
  readonly #lane: Lane
  readonly #lifetime: Pauses
  readonly #sequences = new Map<string, number>()
  readonly #added = new Set<string>()
  #identity = noProducer
  #isVersion2 = false

  /** Without a transactional id, a batch that is sent again can be stored twice. */
  constructor(
    private readonly side: Side,
    private readonly transactionalId: string | null,
  ) {
    const { env, cluster } = side
    const limits = { ...cluster.options, retryBackoffMs, transactionTimeoutMs, maxBlockMs: callMsMax }
    if (transactionalId !== null) this.#requests = new TransactionRequests(env, cluster, { ...limits, transactionalId })
    this.#lane = cluster.ownLane()
    this.#lifetime = new Pauses(env.timers)
  }

  /** Fences the previous writer and ends its transaction. */
  async begin(): Promise<void> {
    if (this.#requests === undefined) return
    this.#isVersion2 = await this.#requests.hasVersion2()
    this.#identity = await this.#requests.initialize(undefined)
  }

  /** Resolves when all batches are stored. Errors: DeliveryError; those of the client. */
  async write(all: readonly Delivery[]): Promise<void> {
    const deliveries = all.filter(({ batches }) => batches.length > 0)
    const fresh = deliveries.filter((each) => !this.#added.has(nameOf(each)))
    if (fresh.length > 0 && !this.#isVersion2) await this.#requests?.addPartitions(this.#identity, fresh)
    for (const each of fresh) this.#added.add(nameOf(each))
    for (const delivery of deliveries) this.#stamp(delivery)
    const { clock } = this.side.env
    const problems = new Map<Delivery, BrokerError | ConnectionError>()
    for (let left = deliveries, advancedMs = clock.monotonicMs(); left.length > 0;) {
      if (this.#lifetime.isOver) throw new ClosedError("the mirror")
      const count = () => left.reduce((sum, { offsets }) => sum + offsets.length, 0)
      const before = count()
      problems.clear()
      await Promise.all([...this.#byLeader(left)].map(([leader, own]) => this.#sendTo(leader, own, problems)))
      if (count() > before) advancedMs = clock.monotonicMs()
      left = left.filter(({ batches, offsets }) => offsets.length < batches.length)
      let pauseMs = 0
      for (const [delivery, error] of problems) {
        if (error instanceof BrokerError && isFenced(error.errorCode))
          throw transactionErrorOf(error.errorCode, nameOf(delivery))
        if (!error.retriable || clock.monotonicMs() - advancedMs > stalledMsMax)
          throw new DeliveryError(delivery, error)
        const isConcurrent = error.code === "CONCURRENT_TRANSACTIONS"
        if (!isConcurrent) this.side.cluster.refresh()
        pauseMs = Math.max(pauseMs, isConcurrent ? concurrentPauseMs : retryBackoffMs)
      }
      if (pauseMs > 0) await this.#lifetime.pause(pauseMs)
    }
  }

  #stamp(delivery: Delivery): void {
    const isNumbered = this.#requests !== undefined
    let sequence = this.#sequences.get(nameOf(delivery)) ?? 0
    for (const { bytes } of delivery.batches) {
      setInt64(bytes, 0, 0)
      setInt32(bytes, 12, -1)
      bytes[22] = (bytes[22]! & attributeBits.compression) | (isNumbered ? attributeBits.transactional : 0)
      setInt64(bytes, 43, this.#identity.producerId)
      bytes.writeInt16BE(this.#identity.producerEpoch, 51)
      // Brokers ignore the sequence of a batch without a producer id. It shows a redrive that dead letters are copies.
      setInt32(bytes, 53, isNumbered ? sequence : 0)
      sealBatch(bytes, 0, bytes.length)
      sequence = sequencePlus(sequence, batchRecordCount(bytes))
    }
    this.#sequences.set(nameOf(delivery), sequence)
  }

  #byLeader(deliveries: readonly Delivery[]): Map<number, Delivery[]> {
    const leaders = new Map<number, Delivery[]>()
    for (const each of deliveries) {
      const leader = this.side.cluster.topic(each.topic)?.partitions[each.partition]?.leaderId ?? -1
      if (leaders.get(leader)?.push(each) === undefined) leaders.set(leader, [each])
    }
    return leaders
  }

  /** Sends some requests at once, and waits for all their responses. */
  async #sendTo(leader: number, deliveries: readonly Delivery[], problems: Map<Delivery, Error>): Promise<void> {
    const sent = new Map<Delivery, number>()
    const requests: Promise<(readonly [Delivery, Answer])[]>[] = []
    while (requests.length < inFlightMax) {
      const parts: (TopicPartition & { delivery: Delivery; records: Buffer })[] = []
      let bytes = 0
      for (const delivery of deliveries) {
        const ahead = sent.get(delivery) ?? 0
        const records = delivery.batches[delivery.offsets.length + ahead]?.bytes
        // Without sequence numbers, or while the broker knows none, a later batch could overtake a refused one.
        if (records === undefined || (ahead > 0 && (this.#requests === undefined || delivery.offsets.length === 0)))
          continue
        if (bytes > 0 && bytes + records.length > requestBytesMax) continue
        bytes += records.length
        sent.set(delivery, ahead + 1)
        parts.push({ topic: delivery.topic, partition: delivery.partition, delivery, records })
      }
      if (parts.length === 0) break
      requests.push(this.#request(leader, parts).then((answerOf) => parts.map((p) => [p.delivery, answerOf(p)])))
    }
    for (const [delivery, answer] of (await Promise.all(requests)).flat()) {
      if (problems.has(delivery)) continue
      if (typeof answer === "number") delivery.offsets.push(answer)
      else problems.set(delivery, answer)
    }
  }

  async #request(
    leader: number,
    parts: readonly (TopicPartition & { readonly records: Buffer })[],
  ): Promise<(part: TopicPartition) => Answer> {
    const { cluster } = this.side
    const what = (part: TopicPartition) => `${nameOf(part)} of the destination`
    if (leader < 0) return (part) => new BrokerError(Errors.LEADER_NOT_AVAILABLE, what(part))
    const topicData = [...byTopic(parts)].map(([name, own]) => ({
      name,
      topicId: cluster.topic(name)!.topicId,
      partitionData: own.map(({ partition, records }) => ({ index: partition, records })),
    }))
    const timeoutMs = Math.min(cluster.options.requestTimeoutMs, stalledMsMax)
    const request = { transactionalId: this.transactionalId, acks: -1, timeoutMs, topicData }
    const api = this.#requests?.produceApi(this.#isVersion2) ?? produce
    try {
      const { responses } = await cluster.ask(leader, api, request, undefined, this.#lane)
      const names = new Map(topicData.map(({ name, topicId }) => [topicId, name]))
      const answers = new Map<string, (typeof responses)[number]["partitionResponses"][number]>(
        responses.flatMap(({ name, topicId, partitionResponses }) =>
          partitionResponses.map((each) => [`${name || names.get(topicId)}-${each.index}`, each] as const),
        ),
      )
      return (part) => {
        const { errorCode = Errors.NETWORK_EXCEPTION, errorMessage, baseOffset = -1 } = answers.get(nameOf(part)) ?? {}
        if (errorCode === Errors.NONE) return baseOffset
        return new BrokerError(errorCode, what(part), errorMessage ?? errorByCode(errorCode)?.message)
      }
    } catch (error) {
      if (!(error instanceof ConnectionError)) throw error
      return () => error
    }
  }

  async commit(): Promise<void> {
    const requests = this.#requests
    if (requests === undefined) return
    const { unanswered } = requests
    let next = await requests.end(this.#identity, true, this.#isVersion2)
    this.#added.clear()
    // In the same epoch, an attempt that arrives late would commit the next transaction without its progress.
    if (next === undefined && requests.unanswered > unanswered) next = await requests.initialize(this.#identity)
    if (next === undefined) return
    this.#identity = next
    this.#sequences.clear()
  }

  /** Lets consumers continue at once. Otherwise the next writer or the time limit aborts the transaction. */
  async abort(): Promise<void> {
    if (this.#added.size > 0) await this.#requests?.end(this.#identity, false, this.#isVersion2)
  }

  close(): void {
    this.#lifetime.end()
    this.#requests?.close()
  }
}
