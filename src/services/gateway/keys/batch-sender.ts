/**
 * Sends the batches of idempotency keys, and lends the producer ids for them.
 *
 * Every batch has the sequence number 0 and an epoch that only its entry has. So its partition stores it once, whoever
 * sends it, and returns the same offset again. The next epoch of the id is used only after the batch has ended.
 */
import { Buffer } from "node:buffer"
import { brokerTimeoutMs } from "../../../client/connections/broker-timeout.js"
import type { Cluster, Lane } from "../../../client/cluster/cluster.js"
import { BrokerError } from "../../../client/errors.js"
import type { Lookup } from "../../../client/cluster/lookup.js"
import { hasJobFields, withJobHeaders } from "../../../client/producer/job-fields.js"
import { producerEpochMax, type ProducerIdentity } from "../../../client/producer/partition-queue.js"
import type { ProducerRecord } from "../../../client/producer-record.js"
import { type Delivery, ProducerBatch } from "../../../client/producer/producer-batch.js"
import { aboutOneRecord, refusedBeforeAppend } from "../../../client/producer/sender.js"
import { Errors } from "../../../core/protocol/errors.js"
import { initProducerId } from "../../../core/protocol/messages/init-producer-id.js"
import { produce } from "../../../core/protocol/messages/produce.js"
import { DelayCheck } from "./delay-check.js"
import type { BatchEnd } from "./key-entries.js"
import { expected, type KeyedBatch, placeIn } from "./key-history.js"
import { askBroker, mayHaveArrived, withRetries } from "./retries.js"
import type { Tracing } from "../../../client/tracing/tracing.js"
import { timeMs } from "../../../client/options/time.js"

export interface SentBatch {
  /** Undefined: no record is known to be stored. */
  end: BatchEnd | undefined
  /** Of the first records. Without `end`, of all. */
  readonly errors: Error[]
  /** An attempt without a confirmation may be stored. */
  isInDoubt: boolean
}

/** Connections to each broker. Apache Kafka handles one request of a connection at a time. */
const lanesMax = 4
const aboutContent: ReadonlySet<number> = new Set([
  ...aboutOneRecord,
  Errors.MESSAGE_TOO_LARGE,
  Errors.RECORD_LIST_TOO_LARGE,
])
const unobserved: Delivery = { delivered() {}, failed() {} }

export const bytesOf = ({ key, value, headers }: ProducerRecord): number => ProducerBatch.bytesFor(key, value, headers)

export class BatchSender {
  readonly delays: DelayCheck
  readonly #cluster: Cluster
  readonly #lanes: readonly Lane[]

  constructor(
    readonly lookup: Lookup,
    /** Shared by all callers. There are at most as many as there were requests at the same time. */
    private readonly idle: ProducerIdentity[],
    private readonly tracing: Tracing | undefined,
  ) {
    this.delays = new DelayCheck(lookup.cluster)
    this.#cluster = lookup.cluster
    this.#lanes = Array.from({ length: lanesMax }, () => lookup.cluster.ownLane())
  }

  async lend(): Promise<ProducerIdentity> {
    return this.idle.pop() ?? withRetries(this.#cluster, () => this.#newIdentity())
  }

  async #newIdentity(): Promise<ProducerIdentity> {
    const request = { transactionalId: null, transactionTimeoutMs: 0 }
    const { errorCode, producerId, producerEpoch } = await this.#cluster.askAny(initProducerId, request)
    if (errorCode !== Errors.NONE) throw new BrokerError(errorCode, "the cluster refuses a producer id")
    return { producerId, producerEpoch }
  }

  /** No batch with this identity is open. */
  giveBack({ producerId, producerEpoch }: ProducerIdentity): void {
    if (producerEpoch + 1 < producerEpochMax) this.idle.push({ producerId, producerEpoch: producerEpoch + 1 })
  }

  /** Stores the batch, or the first part of it that the topic accepts. All requests try the same parts. */
  async send(batch: KeyedBatch, records: readonly ProducerRecord[]): Promise<SentBatch> {
    const sent: SentBatch = { end: undefined, errors: [], isInDoubt: false }
    const { errors } = sent
    const operations = this.tracing?.look() ? records.map((record) => this.tracing!.send(record).operation) : []
    for (let count = records.length; sent.end === undefined && errors.length < records.length;) {
      const skipped = errors.length
      const bytes = encode(batch, records.slice(skipped, skipped + count))
      try {
        const place = await withRetries(this.#cluster, () => this.#produce(records[0]!.topic, batch, bytes, sent))
        sent.end = { ...place, batch: batch.id, skipped, count }
      } catch (thrown) {
        const error = expected(thrown)
        const isAboutContent = error instanceof BrokerError && aboutContent.has(error.errorCode)
        if (!isAboutContent) while (errors.length < records.length) errors.push(error)
        else if (count > 1) count >>= 1
        else errors.push(error)
      }
    }
    // The records after the stored part get another batch, which reports them.
    for (const [at, operation] of operations.slice(0, errors.length + (sent.end?.count ?? 0)).entries()) {
      if (at < errors.length) operation.fail(errors[at])
      else operation.at(batch.partition, Number(placeIn(batch, sent.end!, at, undefined).offset))
      operation.end()
    }
    return sent
  }

  async #produce(
    name: string,
    { partition, entry }: KeyedBatch,
    records: Buffer,
    sent: SentBatch,
  ): Promise<Pick<BatchEnd, "baseOffset" | "logAppendTimeMs">> {
    const { topicId, partitions } = await this.lookup.find(name)
    const lane = this.#lanes[entry.producerId % lanesMax]!
    const leaderId = partitions[partition]?.leaderId ?? -1
    const request = {
      acks: -1,
      timeoutMs: brokerTimeoutMs(this.lookup.requestTimeoutMs),
      topicData: [{ name, topicId, partitionData: [{ index: partition, records }] }],
    }
    const hasMoved = () => this.lookup.cluster.hasOtherLeader(leaderId, [{ topic: name, partition }])
    const { responses } = await askBroker(this.#cluster, leaderId, lane, produce, request, hasMoved).catch(
      (error: unknown) => {
        sent.isInDoubt ||= mayHaveArrived(error)
        throw error
      },
    )
    const { errorCode, errorMessage, recordErrors, baseOffset, logAppendTimeMs } = responses[0]!.partitionResponses[0]!
    if (errorCode === Errors.NONE) return { baseOffset, logAppendTimeMs }
    sent.isInDoubt ||= !refusedBeforeAppend.has(errorCode)
    const reason = recordErrors[0]?.batchIndexErrorMessage ?? errorMessage
    throw new BrokerError(errorCode, `${name}-${partition} refused the records`, reason)
  }
}

function encode({ entry }: KeyedBatch, given: readonly ProducerRecord[]): Buffer {
  const records = given.map((record) => (hasJobFields(record) ? withJobHeaders(record, entry.timeMs) : record))
  const batch = new ProducerBatch(Buffer.allocUnsafe(records.reduce((sum, each) => sum + bytesOf(each), 0)), 0, 0)
  for (const { key, value, headers, timestamp = entry.timeMs } of records)
    batch.append(key, value, headers, timeMs(timestamp), unobserved)
  batch.number(entry.producerId, entry.producerEpoch, 0)
  return batch.seal("none", undefined)
}
