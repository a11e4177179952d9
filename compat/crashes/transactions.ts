/**
 * Commits and aborts transactions over several partitions until a crash, and afterwards reads the committed records.
 *
 * The value of a record is the number of its transaction. `transaction-ledger.ts` judges what was read.
 */
import { zeroUuid } from "../../src/core/base/ids.js"
import { batchLastOffset, batchProducerId, isControlBatch } from "../../src/core/protocol/batch-header.js"
import { Errors } from "../../src/core/protocol/errors.js"
import { addPartitionsToTxn } from "../../src/core/protocol/messages/add-partitions-to-txn.js"
import { endTxn } from "../../src/core/protocol/messages/end-txn.js"
import { fetch } from "../../src/core/protocol/messages/fetch.js"
import { findCoordinator } from "../../src/core/protocol/messages/find-coordinator.js"
import { initProducerId } from "../../src/core/protocol/messages/init-producer-id.js"
import { batchesIn, buildBatch, recordsOf } from "../../src/core/protocol/record-batch.js"
import { BrokerError, WireClient } from "../../verify/harness/wire-client.js"
import type { Findings, IdempotentProducer } from "../ledger.js"
import { expectEqual } from "../work.js"
import { expectNoError, patiently, untilInSync } from "./recovery.js"
import { type Outcome, recordsPerTransaction, TransactionLedger } from "./transaction-ledger.js"

const topic = "transactions"
const partitionCount = 6
const producerCount = 8
const abortEvery = 3

interface Producer extends IdempotentProducer {
  readonly transactionalId: string
  readonly coordinator: WireClient
}

/** This also ends the transaction that the producer had before the crash. */
async function initProducer(client: WireClient, transactionalId: string): Promise<Producer> {
  const found = await client.request(findCoordinator, 3, { key: transactionalId, keyType: 1, coordinatorKeys: [] })
  expectNoError(`FindCoordinator of ${transactionalId}`, found.errorCode)
  const coordinator = await WireClient.connect(found)
  const request = { transactionalId, transactionTimeoutMs: 60_000, enable2Pc: false, keepPreparedTxn: false }
  const { errorCode, producerId, producerEpoch } = await coordinator.request(initProducerId, 4, request)
  if (errorCode !== 0) coordinator.close()
  expectNoError(`InitProducerId of ${transactionalId}`, errorCode)
  return { transactionalId, producerId, producerEpoch, coordinator }
}

export class Transactions {
  readonly #ledger = new TransactionLedger()
  #producers: readonly Producer[] = []
  /** The committed values so far, and the next offset of each partition. */
  #read: number[] = []
  readonly #offsets: number[] = Array.from({ length: partitionCount }, () => 0)

  get summary(): string {
    const count = (outcome: Outcome): number => this.#ledger.outcomes.filter((each) => each === outcome).length
    return `${count("committed")} commits, ${count("aborted")} aborts`
  }

  /** `replicas`: how many the nodes must choose by default. */
  async create(client: WireClient, replicas: number): Promise<void> {
    await client.createTopic(topic, partitionCount)
    expectEqual((await client.describe(topic)).partitions[0]!.replicaNodes.length, replicas, "default replicas")
    await this.#initProducers(client)
  }

  async #initProducers(client: WireClient): Promise<void> {
    const ids = Array.from({ length: producerCount }, (_, index) => `producer-${index}`)
    this.#producers = await Promise.all(ids.map((id) => patiently(() => initProducer(client, id))))
  }

  /** `stopped` resolves when every producer has failed, which the crash causes. */
  run(): { readonly oneHasEnded: Promise<void>; readonly stopped: Promise<unknown> } {
    let runs: Promise<never>[] = []
    const oneHasEnded = new Promise<void>((resolve, reject) => {
      runs = this.#producers.map((producer) => this.#transact(producer, resolve))
      Promise.any(runs).catch(reject)
    })
    return { oneHasEnded, stopped: Promise.allSettled(runs) }
  }

  async #transact({ coordinator, ...producer }: Producer, onEnded: () => void): Promise<never> {
    const { outcomes } = this.#ledger
    const sequences = this.#offsets.map(() => 0)
    for (;;) {
      const number = outcomes.push("open") - 1
      const partitions = Array.from({ length: recordsPerTransaction }, (_, index) => (number + index) % partitionCount)
      await patiently(async () => {
        const answer = await coordinator.request(addPartitionsToTxn, 3, {
          transactions: [],
          v3AndBelowTransactionalId: producer.transactionalId,
          v3AndBelowProducerId: producer.producerId,
          v3AndBelowProducerEpoch: producer.producerEpoch,
          v3AndBelowTopics: [{ name: topic, partitions }],
        })
        expectNoError(
          "AddPartitionsToTxn",
          answer.resultsByTopicV3AndBelow[0]!.resultsByPartition[0]!.partitionErrorCode,
        )
      })
      const records = [{ value: Buffer.from(String(number)), timestamp: Date.now() }]
      const send = (partition: number): Promise<unknown> => {
        const batch = buildBatch({ ...producer, records, isTransactional: true, baseSequence: sequences[partition]!++ })
        return coordinator.produceToLeader(topic, partition, batch, producer)
      }
      await Promise.all(partitions.map(send))
      const committed = number % abortEvery !== 0
      if (committed) outcomes[number] = "committing"
      expectNoError("EndTxn", (await coordinator.request(endTxn, 3, { ...producer, committed })).errorCode)
      outcomes[number] = committed ? "committed" : "aborted"
      onEnded()
    }
  }

  /** `isWhole`: reads all records again. Errors: BrokerError if a transaction does not end. */
  async verify(client: WireClient, isWhole: boolean, findings: Findings): Promise<void> {
    await untilInSync(client, topic)
    await this.#initProducers(client)
    if (isWhole) {
      this.#read = []
      this.#offsets.fill(0)
    }
    for (const partition of this.#offsets.keys())
      await patiently(async () => {
        const { offset: end } = await client.listOffset(topic, partition, -1)
        while (this.#offsets[partition] !== end)
          await client.atLeader(topic, partition, (leader) => this.#fetchCommitted(leader, partition))
      })
    this.#ledger.verify(this.#read, findings)
  }

  async #fetchCommitted(leader: WireClient, partition: number): Promise<void> {
    const fetchOffset = this.#offsets[partition]!
    const topics = [{ topic, topicId: zeroUuid, partitions: [{ partition, fetchOffset, partitionMaxBytes: 1 << 20 }] }]
    const answer = await leader.request(fetch, 11, {
      maxWaitMs: 0,
      minBytes: 0,
      isolationLevel: 1,
      topics,
      forgottenTopicsData: [],
    })
    const { errorCode, records, abortedTransactions } = answer.responses[0]!.partitions[0]!
    const what = `Fetch of ${topic}-${partition} at offset ${fetchOffset}`
    expectNoError(what, errorCode)
    if (!records?.length) throw new BrokerError(`${what}: a transaction does not end`, Errors.OFFSET_NOT_AVAILABLE)
    const aborted = [...(abortedTransactions ?? [])]
    for (const { start, end } of batchesIn(records)) {
      const [producerId, last] = [batchProducerId(records, start), batchLastOffset(records, start)]
      const index = aborted.findIndex((each) => each.producerId === producerId && each.firstOffset <= last)
      const isMarker = isControlBatch(records, start)
      if (isMarker && index >= 0) aborted.splice(index, 1)
      if (!isMarker && index < 0)
        for (const { value } of recordsOf(records.subarray(start, end))) this.#read.push(Number(String(value)))
      this.#offsets[partition] = last + 1
    }
  }
}
