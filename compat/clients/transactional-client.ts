/**
 * Test helper: a transactional producer, and a reader with an isolation level, on a plain connection.
 *
 * A test can stop between any two requests, and continue a transaction on another broker with the same producer id and
 * epoch. `version` is the version of the transaction protocol: with 0 the client adds partitions by itself and keeps
 * its epoch, with 2 each transaction has an epoch of its own (KIP-890).
 */
import { zeroUuid } from "../../src/core/base/ids.js"
import {
  batchLastOffset,
  batchProducerId,
  type CompressionType,
  isControlBatch,
  isTransactionalBatch,
} from "../../src/core/protocol/batch-header.js"
import type { Fields, InputOf, ValueOf } from "../../src/core/protocol/field.js"
import { Errors } from "../../src/core/protocol/errors.js"
import type { Api } from "../../src/core/protocol/message.js"
import { addOffsetsToTxn } from "../../src/core/protocol/messages/add-offsets-to-txn.js"
import { addPartitionsToTxn } from "../../src/core/protocol/messages/add-partitions-to-txn.js"
import { endTxn } from "../../src/core/protocol/messages/end-txn.js"
import { fetch } from "../../src/core/protocol/messages/fetch.js"
import { findCoordinator } from "../../src/core/protocol/messages/find-coordinator.js"
import { initProducerId } from "../../src/core/protocol/messages/init-producer-id.js"
import { listOffsets } from "../../src/core/protocol/messages/list-offsets.js"
import { produce } from "../../src/core/protocol/messages/produce.js"
import { txnOffsetCommit } from "../../src/core/protocol/messages/txn-offset-commit.js"
import {
  batchesIn,
  buildBatch,
  controlRecordType,
  controlRecordTypes,
  type RecordInput,
  recordsOf,
} from "../../src/core/protocol/record-batch.js"
import type { WireClient } from "../../verify/harness/wire-client.js"

const settledMs = 60_000
const betweenAttemptsMs = 20

/** The coordinator is not ready, or still ends the previous transaction. */
const temporary: ReadonlySet<number> = new Set([
  Errors.COORDINATOR_LOAD_IN_PROGRESS,
  Errors.COORDINATOR_NOT_AVAILABLE,
  Errors.NOT_COORDINATOR,
  Errors.CONCURRENT_TRANSACTIONS,
  Errors.UNKNOWN_TOPIC_OR_PARTITION,
])

/** Sends a request until its error is not a temporary one. Throws on any other error. */
async function settled<Q extends Fields, S extends Fields>(
  client: WireClient,
  api: Api<Q, S>,
  version: number,
  body: InputOf<Q>,
  errorOf: (answer: ValueOf<S>) => number | undefined,
): Promise<ValueOf<S>> {
  const deadlineMs = Date.now() + settledMs
  for (;;) {
    const answer = await client.request(api, version, body)
    const code = errorOf(answer) ?? 0
    if (code === 0) return answer
    if (!temporary.has(code) || Date.now() > deadlineMs) throw new Error(`${api.name}: error ${code}`)
    await new Promise((resolve) => setTimeout(resolve, betweenAttemptsMs))
  }
}

export class TransactionalClient {
  producerId = -1
  producerEpoch = -1
  /** The next sequence number of each topic. */
  readonly #sequences = new Map<string, number>()
  readonly #added = new Set<string>()

  constructor(
    public client: WireClient,
    readonly transactionalId: string,
    readonly version: 0 | 2,
    readonly timeoutMs: number,
  ) {}

  get #identity() {
    const { transactionalId, producerId, producerEpoch } = this
    return { transactionalId, producerId, producerEpoch }
  }

  /** Gets the next epoch. An open transaction of the same transactional id is aborted. */
  async init(): Promise<void> {
    const { client, transactionalId, timeoutMs } = this
    const coordinator = { key: "", keyType: 1, coordinatorKeys: [transactionalId] }
    await settled(client, findCoordinator, 4, coordinator, ({ coordinators }) => coordinators[0]?.errorCode)
    const request = { transactionalId, transactionTimeoutMs: timeoutMs }
    this.#begin(await settled(client, initProducerId, 5, request, ({ errorCode }) => errorCode))
  }

  #begin({ producerId, producerEpoch }: { producerId: number; producerEpoch: number }): void {
    if (producerId !== this.producerId || producerEpoch !== this.producerEpoch) this.#sequences.clear()
    this.producerId = producerId
    this.producerEpoch = producerEpoch
    this.#added.clear()
  }

  /** Appends a batch to partition 0 of the topic, and resolves with its first offset. */
  async send(topic: string, records: readonly RecordInput[], compression: CompressionType = "none"): Promise<number> {
    const { client, transactionalId, producerId, producerEpoch, version } = this
    if (version === 0 && !this.#added.has(topic)) {
      const request = {
        v3AndBelowTransactionalId: transactionalId,
        v3AndBelowProducerId: producerId,
        v3AndBelowProducerEpoch: producerEpoch,
        v3AndBelowTopics: [{ name: topic, partitions: [0] }],
        transactions: [],
      }
      await settled(
        client,
        addPartitionsToTxn,
        3,
        request,
        ({ resultsByTopicV3AndBelow }) => resultsByTopicV3AndBelow[0]?.resultsByPartition[0]?.partitionErrorCode,
      )
      this.#added.add(topic)
    }
    const baseSequence = this.#sequences.get(topic) ?? 0
    const batch = buildBatch({ records, compression, producerId, producerEpoch, baseSequence, isTransactional: true })
    const partitionData = [{ index: 0, records: batch }]
    const request = {
      transactionalId,
      acks: -1,
      timeoutMs: 30_000,
      topicData: [{ name: topic, topicId: zeroUuid, partitionData }],
    }
    const answer = await settled(
      client,
      produce,
      version === 0 ? 11 : 12,
      request,
      ({ responses }) => responses[0]?.partitionResponses[0]?.errorCode,
    )
    this.#sequences.set(topic, baseSequence + records.length)
    return answer.responses[0]!.partitionResponses[0]!.baseOffset
  }

  /** Commits the offset for all partitions of the topic. */
  async commitOffsets(
    groupId: string,
    topic: string,
    partitions: number,
    offset: number,
    metadata: string,
  ): Promise<void> {
    const { client, version } = this
    if (version === 0 && !this.#added.has(` ${groupId}`)) {
      await settled(client, addOffsetsToTxn, 3, { ...this.#identity, groupId }, ({ errorCode }) => errorCode)
      this.#added.add(` ${groupId}`)
    }
    const commits = Array.from({ length: partitions }, (_, partitionIndex) => ({
      partitionIndex,
      committedOffset: offset,
      committedMetadata: metadata,
    }))
    const request = { ...this.#identity, groupId, memberId: "", topics: [{ name: topic, partitions: commits }] }
    await settled(
      client,
      txnOffsetCommit,
      version === 0 ? 4 : 5,
      request,
      ({ topics }) => topics[0]?.partitions[0]?.errorCode,
    )
  }

  async end(committed: boolean): Promise<void> {
    const { client, version } = this
    const request = { ...this.#identity, committed }
    const answer = await settled(client, endTxn, version === 0 ? 4 : 5, request, ({ errorCode }) => errorCode)
    if (version === 2) this.#begin(answer)
    this.#added.clear()
  }
}

export type IsolationLevel = "read_uncommitted" | "read_committed"

const levelOf = (isolation: IsolationLevel): 0 | 1 => (isolation === "read_committed" ? 1 : 0)

/** The end of partition 0 for a consumer. */
export async function endOffset(client: WireClient, topic: string, isolation: IsolationLevel): Promise<number> {
  const request = {
    replicaId: -1,
    isolationLevel: levelOf(isolation),
    topics: [{ name: topic, partitions: [{ partitionIndex: 0, timestamp: -1 }] }],
    timeoutMs: 1000,
  }
  const answer = await settled(client, listOffsets, 6, request, ({ topics }) => topics[0]?.partitions[0]?.errorCode)
  return answer.topics[0]!.partitions[0]!.offset
}

/** All records of partition 0 that a consumer gets, as lines with offset, key and value. */
export async function consume(client: WireClient, topic: string, isolation: IsolationLevel): Promise<string[]> {
  const lines: string[] = []
  let { offset } = await client.listOffset(topic, 0, -2)
  for (;;) {
    const partitions = [{ partition: 0, fetchOffset: offset, partitionMaxBytes: 1 << 20 }]
    const answer = await client.request(fetch, 11, {
      maxWaitMs: 0,
      minBytes: 0,
      isolationLevel: levelOf(isolation),
      topics: [{ topic, topicId: zeroUuid, partitions }],
      forgottenTopicsData: [],
    })
    const found = answer.responses[0]!.partitions[0]!
    if (found.errorCode !== 0) throw new Error(`Fetch of ${topic} at ${offset}: error ${found.errorCode}`)
    if (offset >= (isolation === "read_committed" ? found.lastStableOffset : found.highWatermark)) return lines
    const before = offset
    const bytes = (found.records as Buffer | null) ?? Buffer.alloc(0)
    const aborted = [...(found.abortedTransactions ?? [])].sort((a, b) => a.firstOffset - b.firstOffset)
    const aborting = new Set<number>()
    for (const { start, end } of batchesIn(bytes)) {
      offset = batchLastOffset(bytes, start) + 1
      while (aborted.length > 0 && aborted[0]!.firstOffset < offset) aborting.add(aborted.shift()!.producerId)
      const producerId = batchProducerId(bytes, start)
      const records = [...recordsOf(bytes.subarray(start, end))]
      if (isControlBatch(bytes, start)) {
        if (controlRecordType(records[0]?.key ?? null) === controlRecordTypes.abort) aborting.delete(producerId)
      } else if (!isTransactionalBatch(bytes, start) || !aborting.has(producerId))
        for (const record of records)
          if (record.offset >= before) lines.push(`${record.offset} ${record.key} ${record.value}`)
    }
    if (offset === before) throw new Error(`${topic}: a fetch at offset ${offset} returned no records`)
  }
}
