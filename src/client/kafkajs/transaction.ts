/** The transactions of kafkajs, on top of a transactional producer of Ottla's client. */
import type { OpenTransaction } from "../transactions/transaction.js"
import type { TransactionalProducer } from "../transactions/transactional-producer.js"
import { partitionOf } from "./arguments.js"
import type { Offsets } from "./consumer-types.js"
import { KafkaJSNonRetriableError, translated } from "./errors.js"
import { compressionOf } from "./messages.js"
import type { ProducerBatch, ProducerRecord, RecordMetadata, RecordSink } from "./producer.js"
import type { GroupOffsets, TransactionCommits } from "./transaction-commits.js"

export interface Transaction {
  send(record: ProducerRecord): Promise<RecordMetadata[]>
  sendBatch(batch: ProducerBatch): Promise<RecordMetadata[]>
  /** Commits the offsets of a consumer group with the transaction. */
  sendOffsets(offsets: Offsets & { consumerGroupId: string }): Promise<void>
  commit(): Promise<void>
  abort(): Promise<void>
  isActive(): boolean
}

/** Sends the messages of a batch to the place that `sink` returns for its options. */
export type SendBatch = (batch: ProducerBatch, sink: (batch: ProducerBatch) => RecordSink) => Promise<RecordMetadata[]>

export async function beginTransaction(
  producer: TransactionalProducer,
  sendBatch: SendBatch,
  commits?: TransactionCommits,
): Promise<Transaction> {
  const core = (await translated(producer.begin())) as OpenTransaction
  const sent: GroupOffsets[] = []
  /** Each `sendOffsets` first stores the starts of its group. If that fails, the transaction lacks its offsets. */
  const storing: Promise<void>[] = []
  let isEnding = false
  const isActive = () => core.isOpen && !isEnding
  const check = () => {
    if (!isActive()) throw new KafkaJSNonRetriableError("Cannot continue to use transaction once ended")
  }
  const sink = ({ compression }: ProducerBatch): RecordSink => {
    core.compressWith(compressionOf(compression))
    return core
  }
  const end = async (how: () => Promise<void>) => {
    check()
    isEnding = true
    try {
      await translated(how)
    } finally {
      // After a failed commit, programs call `abort`.
      isEnding = false
    }
  }
  return {
    isActive,
    sendBatch: async (batch) => {
      check()
      return sendBatch(batch, sink)
    },
    send: async (record) => {
      check()
      const { topic, messages, ...rest } = record
      return sendBatch({ ...rest, topicMessages: [{ topic, messages }] }, sink)
    },
    sendOffsets: async ({ consumerGroupId, topics }) => {
      check()
      const offsets = topics.flatMap(({ topic, partitions }) =>
        partitions.map(({ partition, offset }) => {
          const given = { topic, partition: partitionOf(partition), offset: BigInt(offset) }
          const metadata = commits?.metadataFor(consumerGroupId, topic) ?? ""
          return { ...given, metadata, life: commits?.lifeOf(consumerGroupId, given) }
        }),
      )
      const ofGroup = { groupId: consumerGroupId, offsets }
      const starts = commits?.storeStarts(consumerGroupId) ?? Promise.resolve()
      storing.push(starts)
      await translated(starts.then(() => core.sendOffsets(ofGroup)))
      sent.push(ofGroup)
    },
    commit: async () => {
      await end(() => Promise.all(storing).then(() => core.commit()))
      for (const ofGroup of sent) commits?.report(ofGroup)
    },
    abort: () => end(() => core.abort()),
  }
}
