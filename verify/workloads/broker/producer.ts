/**
 * A producer of the broker workload, with or without idempotence.
 *
 * Follows the rules of Kafka's producer that decide what a response means: at most five open batches per partition.
 * With idempotence, batches with an unknown result are sent again in order, with the same sequence numbers. Without it,
 * nothing is sent again.
 */
import type { Env } from "../../../src/core/env/env.js"
import { Errors } from "../../../src/core/protocol/errors.js"
import { initProducerId } from "../../../src/core/protocol/messages/init-producer-id.js"
import { produce } from "../../../src/core/protocol/messages/produce.js"
import { buildBatch } from "../../../src/core/protocol/record-batch.js"
import type { ResponseOf } from "../../../src/core/protocol/message.js"
import type { WireConnection } from "../../harness/wire-connection.js"
import type { SeededRandom } from "../../../src/core/sim/random.js"
import { requestTimeoutMs } from "../processes/process-model.js"
import { type Model, serverWaitMsMax, type TopicModel } from "./model.js"
import { hasDiskErrors, hasNetworkFaults } from "../processes/faults.js"

/** Kafka remembers this number of batches per producer, so no more may be open. */
const openBatchesMax = 5
const requestsInFlightMax = 5
const partitionsPerRequestMax = 3

interface OpenBatch {
  readonly topic: TopicModel
  readonly partition: number
  readonly values: readonly string[]
  readonly timestamps: readonly number[]
  readonly bytes: Buffer
  tries: number
}

interface PartitionQueue {
  nextSequence: number
  open: OpenBatch[]
  /** A batch on this connection failed, so the later ones fail too. */
  hasFailed: boolean
}

/** Errors that guarantee that nothing was written. */
const surelyRefused = new Set<number>([
  Errors.MESSAGE_TOO_LARGE,
  Errors.RECORD_LIST_TOO_LARGE,
  Errors.OUT_OF_ORDER_SEQUENCE_NUMBER,
  Errors.INVALID_PRODUCER_EPOCH,
  Errors.INVALID_RECORD,
  Errors.CORRUPT_MESSAGE,
  Errors.INVALID_TIMESTAMP,
])

/** Errors after which a producer retries. */
const retriable = new Set<number>([
  Errors.NOT_LEADER_OR_FOLLOWER,
  Errors.UNKNOWN_TOPIC_OR_PARTITION,
  Errors.UNKNOWN_TOPIC_ID,
  Errors.KAFKA_STORAGE_ERROR,
  Errors.REQUEST_TIMED_OUT,
  Errors.NOT_ENOUGH_REPLICAS,
])

export class SimulatedProducer {
  readonly #queues = new Map<string, PartitionQueue>()
  readonly #random: SeededRandom
  #producerId = -1
  #name = ""
  #mustStartAnew = false
  /** Number of the broker process at the time of the present connection. */
  #incarnation = 0

  constructor(
    readonly model: Model,
    readonly env: Env,
    readonly isIdempotent: boolean,
    readonly acks: number,
  ) {
    this.#name = model.nextName("producer")
    this.#random = model.random.fork(this.#name)
  }

  get openBatches(): number {
    let open = 0
    for (const queue of this.#queues.values()) open += queue.open.length
    return open
  }

  async run(): Promise<void> {
    const { model, env } = this
    while (!model.isOver && !(this.#hasNothingToDo && this.openBatches === 0)) {
      this.#incarnation = model.incarnation
      // Requests in flight on the last connection may arrive after those on this one, so their order is undefined.
      if (!this.isIdempotent) this.#name = model.nextName("producer")
      const client = await model.connect(env, this.#name)
      if (client !== undefined) {
        if (await this.#introduce(client)) await this.#session(client)
        client.close()
      }
      await model.pause(env, this.#random.int(200))
    }
  }

  get #hasNothingToDo(): boolean {
    return this.model.isEnding || this.model.batchesLeft === 0
  }

  async #introduce(client: WireConnection): Promise<boolean> {
    if (!this.isIdempotent || (this.#producerId >= 0 && !this.#mustStartAnew)) return true
    const version = this.#random.between(0, initProducerId.maxVersion)
    const answer = await client.send(
      initProducerId,
      version,
      { transactionalId: null, transactionTimeoutMs: 60_000, producerEpoch: -1 },
      requestTimeoutMs,
    )
    if (!answer.ok || answer.value.errorCode !== Errors.NONE) return false
    this.model.history.observe({ kind: "producer id", producerId: answer.value.producerId })
    if (this.#mustStartAnew) {
      for (const queue of this.#queues.values()) for (const batch of queue.open) this.#giveUp(batch)
      this.#queues.clear()
      this.#name = this.model.nextName("producer")
    }
    this.#mustStartAnew = false
    this.#producerId = answer.value.producerId
    return true
  }

  /** Produces on one connection: first the open batches, then new ones, until something fails. */
  async #session(client: WireConnection): Promise<void> {
    const { model, env } = this
    const outstanding = new Set<Promise<void>>()
    let hasFailed = false
    const dispatch = (batches: readonly OpenBatch[]) => {
      const sent = this.#send(client, batches).then((fine) => {
        if (!fine) hasFailed = true
        outstanding.delete(sent)
      })
      outstanding.add(sent)
    }
    for (const [name, queue] of this.#queues) {
      queue.hasFailed = false
      // The batches of a deleted topic are dropped.
      if (queue.open[0] !== undefined && !queue.open[0].topic.isLive) {
        for (const batch of queue.open) this.#giveUp(batch)
        this.#queues.delete(name)
      }
    }
    for (let rank = 0; rank < openBatchesMax; rank++) {
      const batches = [...this.#queues.values()].flatMap((queue) => queue.open[rank] ?? [])
      model.counts.retries += batches.length
      for (let from = 0; from < batches.length; from += partitionsPerRequestMax)
        dispatch(batches.slice(from, from + partitionsPerRequestMax))
    }
    while (!hasFailed && client.isOpen && !model.isOver) {
      if (this.#hasNothingToDo && outstanding.size === 0) break
      if (!this.#hasNothingToDo && outstanding.size < requestsInFlightMax) {
        const batches = this.#newBatches()
        if (batches.length > 0) dispatch(batches)
      }
      await model.think(env)
    }
    await Promise.all(outstanding)
  }

  #newBatches(): OpenBatch[] {
    const { model } = this
    const batches: OpenBatch[] = []
    const topics = model.liveTopics
    if (topics.length === 0) return []
    const count = this.#random.between(1, partitionsPerRequestMax)
    // A request uses either names or ids for all topics.
    for (let i = 0; i < count && model.batchesLeft > 0; i++) {
      const topic = this.#random.pick(topics)
      const partition = this.#random.int(topic.partitions)
      const name = topic.partitionName(partition)
      if (batches.some((batch) => batch.topic === topic && batch.partition === partition)) continue
      let queue = this.#queues.get(name)
      if (queue === undefined) this.#queues.set(name, (queue = { nextSequence: 0, open: [], hasFailed: false }))
      if (queue.open.length >= openBatchesMax || queue.hasFailed) continue
      const batch = this.#newBatch(topic, partition, queue)
      queue.open.push(batch)
      batches.push(batch)
    }
    return batches
  }

  #newBatch(topic: TopicModel, partition: number, queue: PartitionQueue): OpenBatch {
    const { model, env } = this
    const random = this.#random
    const { options } = model
    model.batchesLeft -= 1
    const count = random.between(1, options.recordsPerBatchMax)
    // Small enough for the smallest segment, and sometimes large enough to be received into reused memory.
    const batchBytesMax = options.isLarge ? 110_000 : 28_000
    const valueBytesMax = Math.max(1, Math.min(options.valueBytesMax, Math.floor(batchBytesMax / count)))
    const values = Array.from({ length: count }, () => model.nextValue())
    const nowMs = env.clock.wallMs()
    const timestamps = values.map(() => nowMs - random.int(options.timestampSpreadMs + 1))
    const bytes = buildBatch({
      records: values.map((value, index) => ({
        key: Buffer.from(value),
        value: random.bytes(random.int(valueBytesMax)),
        timestamp: timestamps[index]!,
      })),
      compression: random.pick(options.codecs),
      ...(this.isIdempotent && {
        producerId: this.#producerId,
        producerEpoch: 0,
        baseSequence: queue.nextSequence,
      }),
    })
    queue.nextSequence += count
    for (const value of values)
      model.history.observe({ kind: "sent", producer: this.#name, partition: topic.partitionName(partition), value })
    model.counts.records += count
    return { topic, partition, values, timestamps, bytes, tries: 0 }
  }

  /** True if all batches are acknowledged or finally refused, so that the next ones can be sent. */
  async #send(client: WireConnection, batches: readonly OpenBatch[]): Promise<boolean> {
    const byId = batches.some(({ topic }) => topic.options.isRecreated) || this.#random.chance(0.5)
    const version = byId ? produce.maxVersion : this.#random.between(produce.minVersion, 12)
    // Older versions do not support zstd (KIP-110).
    const speaks = Math.max(version, 7)
    for (const batch of batches) batch.tries += 1
    const topics = [...new Set(batches.map(({ topic }) => topic))]
    const request = {
      acks: this.acks,
      timeoutMs: serverWaitMsMax,
      topicData: topics.map((topic) => ({
        name: topic.name,
        topicId: topic.topicId,
        partitionData: batches
          .filter((batch) => batch.topic === topic)
          .map(({ partition, bytes }) => ({ index: partition, records: bytes as never })),
      })),
    }
    if (this.acks === 0) {
      client.sendOneWay(produce, speaks, request)
      for (const batch of batches) this.#giveUp(batch)
      return true
    }
    // Batches with acks=0 do not count. Nothing confirms most of them, so they would excuse every deletion.
    for (const { topic, partition, values, bytes } of batches)
      topic.unconfirmedOf(partition).sent(values[0]!, bytes.length)
    const patienceMs = hasNetworkFaults(this.model.options) ? this.model.options.patienceMs : requestTimeoutMs
    const answer = await client.send(produce, speaks, request, patienceMs)
    if (!answer.ok) {
      for (const batch of batches) this.#undecided(batch)
      return false
    }
    const results = batches.map((batch) => this.#answered(batch, resultOf(answer.value, batch, byId)))
    return results.every(Boolean)
  }

  #answered(batch: OpenBatch, result: ReturnType<typeof resultOf>): boolean {
    const { model } = this
    const name = batch.topic.partitionName(batch.partition)
    const queue = this.#queues.get(name)
    if (result === undefined) {
      model.violated(`every request is answered: a Produce response does not contain ${name}`)
      return false
    }
    const { errorCode, baseOffset } = result
    if (errorCode === Errors.NONE) {
      // A late response of a broker process that has died. The topic may have lost the records since.
      const isLate = batch.topic.flushPolicy !== "flush" && this.#incarnation !== model.incarnation
      if (this.#incarnation === model.incarnation)
        batch.topic.unconfirmedOf(batch.partition).startsAt(result.logStartOffset)
      if (batch.topic.isLive && !isLate) this.#acknowledge(batch, name, baseOffset, result.logAppendTimeMs)
      else this.#giveUp(batch)
      this.#remove(batch)
      return true
    }
    if (surelyRefused.has(errorCode)) {
      const follows = queue?.hasFailed === true
      if (errorCode === Errors.OUT_OF_ORDER_SEQUENCE_NUMBER && this.isIdempotent && follows) {
        // An earlier batch failed: this one is sent again later.
        return false
      }
      if (this.isIdempotent) {
        const lossy = batch.topic.flushPolicy !== "flush" || !batch.topic.isLive
        if (!lossy)
          model.violated(
            `idempotent producers stay known: ${name} refused ${batch.values[0]} of ${this.#name} (attempt ${batch.tries}) with error ${errorCode}, although all earlier batches were acknowledged`,
          )
        this.#mustStartAnew = true
        return false
      }
      if (errorCode === Errors.CORRUPT_MESSAGE || errorCode === Errors.INVALID_RECORD)
        model.violated(`valid records are accepted: ${name} refused ${batch.values[0]} with error ${errorCode}`)
      this.#refused(batch, name)
      return true
    }
    if (errorCode === Errors.REQUEST_TIMED_OUT && model.isQuiet && this.#incarnation === model.incarnation)
      model.violated(`writes complete in time: a Produce to ${name} returned a timeout, although there are no faults`)
    if (!retriable.has(errorCode)) {
      model.violated(`only errors of the protocol are returned: a Produce to ${name} returned error ${errorCode}`)
    }
    if (queue !== undefined) queue.hasFailed = true
    if (this.isIdempotent) return false
    const wrote = errorCode === Errors.KAFKA_STORAGE_ERROR ? hasDiskErrors(model.options) : true
    if (wrote) this.#undecided(batch)
    else this.#refused(batch, name)
    return false
  }

  #acknowledge(batch: OpenBatch, name: string, baseOffset: number, logAppendTimeMs: number): void {
    const { model } = this
    const known = batch.topic.timestampsOf(batch.partition)
    for (const [index, value] of batch.values.entries()) {
      const offset = baseOffset + index
      model.history.observe({ kind: "acknowledged", partition: name, value, offset })
      known.set(offset, logAppendTimeMs >= 0 ? logAppendTimeMs : batch.timestamps[index]!)
    }
    batch.topic.unconfirmedOf(batch.partition).confirmed(batch.values[0]!)
    model.counts.acknowledged += batch.values.length
  }

  #refused(batch: OpenBatch, name: string): void {
    for (const value of batch.values) this.model.history.observe({ kind: "refused", partition: name, value })
    this.#remove(batch)
  }

  /** There is no response: an idempotent producer sends the batch again, another one never learns the result. */
  #undecided(batch: OpenBatch): void {
    const queue = this.#queues.get(batch.topic.partitionName(batch.partition))
    if (queue !== undefined) queue.hasFailed = true
    if (!this.isIdempotent) this.#giveUp(batch)
  }

  #giveUp(batch: OpenBatch): void {
    const partition = batch.topic.partitionName(batch.partition)
    for (const value of batch.values) this.model.history.observe({ kind: "unknown", partition, value })
    this.#remove(batch)
  }

  #remove(batch: OpenBatch): void {
    const queue = this.#queues.get(batch.topic.partitionName(batch.partition))
    if (queue === undefined) return
    const at = queue.open.indexOf(batch)
    if (at >= 0) queue.open.splice(at, 1)
  }
}

function resultOf(response: ResponseOf<typeof produce>, { topic, partition }: OpenBatch, byId: boolean) {
  return response.responses
    .find((each) => (byId ? each.topicId === topic.topicId : each.name === topic.name))
    ?.partitionResponses.find(({ index }) => index === partition)
}
