/**
 * Requests of transactional producers, valid and invalid ones, for the check `answers`.
 *
 * Each scenario runs with the requests of clients with transaction version 0, which add partitions by themselves, and
 * of clients with version 2 (KIP-890).
 */
import { hangMs } from "../../verify/harness/until.js"
import { zeroUuid } from "../../src/core/base/ids.js"
import { Errors } from "../../src/core/protocol/errors.js"
import { addOffsetsToTxn } from "../../src/core/protocol/messages/add-offsets-to-txn.js"
import { addPartitionsToTxn } from "../../src/core/protocol/messages/add-partitions-to-txn.js"
import { createTopics } from "../../src/core/protocol/messages/create-topics.js"
import { deleteRecords } from "../../src/core/protocol/messages/delete-records.js"
import { describeProducers } from "../../src/core/protocol/messages/describe-producers.js"
import { describeTransactions } from "../../src/core/protocol/messages/describe-transactions.js"
import { endTxn } from "../../src/core/protocol/messages/end-txn.js"
import { fetch } from "../../src/core/protocol/messages/fetch.js"
import { findCoordinator } from "../../src/core/protocol/messages/find-coordinator.js"
import { initProducerId } from "../../src/core/protocol/messages/init-producer-id.js"
import { listOffsets } from "../../src/core/protocol/messages/list-offsets.js"
import { listTransactions } from "../../src/core/protocol/messages/list-transactions.js"
import { offsetFetch } from "../../src/core/protocol/messages/offset-fetch.js"
import { produce } from "../../src/core/protocol/messages/produce.js"
import { txnOffsetCommit } from "../../src/core/protocol/messages/txn-offset-commit.js"
import { batchesIn, buildBatch, recordsOf } from "../../src/core/protocol/record-batch.js"
import type { Scenario, Session } from "./session.js"

interface Producer {
  readonly producerId: number
  readonly producerEpoch: number
}

const betweenAttemptsMs = 20

/** Repeats a request whose result depends on the time that a transaction needs to end. Returns the last response. */
export async function settled<T>(send: () => Promise<T>, isSettled: (answer: T) => boolean): Promise<T> {
  const deadlineMs = Date.now() + hangMs
  for (;;) {
    const answer = await send()
    if (isSettled(answer) || Date.now() > deadlineMs) return answer
    await new Promise((resolve) => setTimeout(resolve, betweenAttemptsMs))
  }
}

export const isNotConcurrent = (answer: { readonly errorCode: number } | undefined): boolean =>
  answer?.errorCode !== Errors.CONCURRENT_TRANSACTIONS

/** Sends the requests of a transactional producer, and keeps what it got. */
export class Requests {
  /** Brokers assign different ids, so the transcript has the place of an id in this list. */
  readonly #ids: number[] = [-1]
  current: Producer = { producerId: -1, producerEpoch: -1 }

  constructor(
    readonly session: Session,
    readonly transactionalId: string,
    readonly topic: string,
    readonly version: 0 | 2,
  ) {}

  idName(producerId: number): string {
    if (!this.#ids.includes(producerId)) this.#ids.push(producerId)
    return `id ${this.#ids.indexOf(producerId)}`
  }

  #identity = ({ errorCode, producerId, producerEpoch }: Producer & { readonly errorCode: number }) => ({
    errorCode,
    producerId: this.idName(producerId),
    producerEpoch,
  })

  /** Repeats the request while the previous transaction ends. */
  async init(label: string, request: { timeoutMs?: number; expected?: Producer; id?: string } = {}): Promise<Producer> {
    const { timeoutMs = 60_000, expected = { producerId: -1, producerEpoch: -1 }, id = this.transactionalId } = request
    const body = { transactionalId: id, transactionTimeoutMs: timeoutMs, ...expected }
    const answer = await settled(() => this.session.send(initProducerId, 5, body), isNotConcurrent)
    this.#note(label, "InitProducerId", answer === undefined ? "closed" : this.#identity(answer))
    if (answer?.errorCode === Errors.NONE) this.current = answer
    return this.current
  }

  #note(label: string, name: string, answer: unknown): void {
    this.session.steps.push({ label: `${this.transactionalId}: ${name}: ${label}`, answer: JSON.stringify(answer) })
  }

  async add(label: string, partitions: readonly number[], producer = this.current, topic = this.topic): Promise<void> {
    await this.session.ask(label, addPartitionsToTxn, 3, {
      v3AndBelowTransactionalId: this.transactionalId,
      v3AndBelowProducerId: producer.producerId,
      v3AndBelowProducerEpoch: producer.producerEpoch,
      v3AndBelowTopics: [{ name: topic, partitions: [...partitions] }],
      transactions: [],
    })
  }

  async produce(
    label: string,
    baseSequence: number,
    { partition = 0, producer = this.current, isTransactional = true, transactionalId = this.transactionalId } = {},
  ): Promise<void> {
    const records = buildBatch({
      records: [{ value: Buffer.from(label), timestamp: Date.now() }],
      ...producer,
      baseSequence,
      isTransactional,
    })
    await this.session.ask(
      label,
      produce,
      this.version === 2 ? 12 : 11,
      {
        transactionalId,
        acks: -1,
        timeoutMs: hangMs,
        topicData: [{ name: this.topic, topicId: zeroUuid, partitionData: [{ index: partition, records }] }],
      },
      { select: ({ responses }) => responses[0]?.partitionResponses[0]?.errorCode },
    )
  }

  async commitOffset(label: string, group: string, producer = this.current): Promise<void> {
    const { transactionalId } = this
    if (this.version === 0)
      await this.session.askUntil(
        label,
        addOffsetsToTxn,
        3,
        { transactionalId, ...producer, groupId: group },
        isNotConcurrent,
      )
    await this.session.ask(label, txnOffsetCommit, this.version === 2 ? 5 : 4, {
      transactionalId,
      groupId: group,
      ...producer,
      memberId: "",
      topics: [{ name: this.topic, partitions: [{ partitionIndex: 0, committedOffset: 3, committedMetadata: "m" }] }],
    })
  }

  /** Repeats the request while the transaction ends, because the time that this takes is not defined. */
  async end(label: string, committed: boolean, producer = this.current): Promise<void> {
    const { transactionalId, version } = this
    const body = { transactionalId, ...producer, committed }
    const answer = await settled(() => this.session.send(endTxn, version === 2 ? 5 : 4, body), isNotConcurrent)
    this.#note(label, "EndTxn", answer === undefined ? "closed" : this.#identity(answer))
    if (answer?.errorCode === Errors.NONE && version === 2) this.current = answer
  }

  /** The records of committed transactions, as soon as no transaction is open. */
  async read(label: string, fetchOffset = 0): Promise<void> {
    const { session, topic } = this
    const endAt = async (isolationLevel: number) =>
      (await session.send(listOffsets, 6, endOf(topic, 0, isolationLevel)))?.topics[0]?.partitions[0]?.offset
    await settled(
      async () => [await endAt(0), await endAt(1)],
      ([end, stableEnd]) => end === stableEnd,
    )
    for (const isolationLevel of [0, 1]) {
      await session.ask(
        `${label}, isolation level ${isolationLevel}`,
        fetch,
        12,
        {
          maxWaitMs: 0,
          minBytes: 1,
          maxBytes: 1 << 20,
          isolationLevel,
          topics: [
            { topic, topicId: zeroUuid, partitions: [{ partition: 0, fetchOffset, partitionMaxBytes: 1 << 20 }] },
          ],
          forgottenTopicsData: [],
        },
        {
          select: ({ responses }) => {
            const { records, abortedTransactions, errorCode, highWatermark, lastStableOffset } =
              responses[0]!.partitions[0]!
            const bytes = records as Buffer
            return {
              errorCode,
              highWatermark,
              lastStableOffset,
              aborted: abortedTransactions?.map((each) => [this.idName(each.producerId), each.firstOffset]) ?? null,
              batches: [...batchesIn(bytes)].map(({ start }) => [
                ...[...recordsOf(bytes, start)].map(({ key, value }) => key?.toString("hex") ?? `${value}`),
                bytes.readInt16BE(start + 51),
                bytes[start + 22],
              ]),
            }
          },
        },
      )
    }
  }

  async describe(label: string): Promise<void> {
    const { session, transactionalId, topic } = this
    await settled(
      () => session.send(describeTransactions, 0, { transactionalIds: [transactionalId] }),
      (answer) => answer?.transactionStates[0]?.transactionState.startsWith("Prepare") !== true,
    )
    await session.ask(
      label,
      describeTransactions,
      0,
      { transactionalIds: [transactionalId, "unknown", ""] },
      {
        select: ({ transactionStates }) =>
          transactionStates.map((each) => ({
            ...each,
            producerId: each.producerId <= 0 ? each.producerId : this.idName(each.producerId),
            transactionStartTimeMs: each.transactionStartTimeMs > 0,
          })),
      },
    )
    await session.ask(
      label,
      listTransactions,
      2,
      { stateFilters: ["Ongoing", "Nonsense"], producerIdFilters: [], transactionalIdPattern: `${transactionalId}.*` },
      {
        select: ({ errorCode, unknownStateFilters, transactionStates }) => ({
          errorCode,
          unknownStateFilters,
          transactionStates: transactionStates.map((each) => ({ ...each, producerId: this.idName(each.producerId) })),
        }),
      },
    )
    await session.ask(
      label,
      describeProducers,
      0,
      { topics: [{ name: topic, partitionIndexes: [0] }] },
      {
        select: ({ topics }) =>
          topics[0]!.partitions[0]!.activeProducers.map(({ producerId, lastTimestamp, coordinatorEpoch, ...each }) => ({
            ...each,
            producerId: this.idName(producerId),
            hasTimestamp: lastTimestamp > 0,
            hasCoordinator: coordinatorEpoch >= 0,
          })),
      },
    )
  }
}

const endOf = (name: string, partitionIndex: number, isolationLevel: number) => ({
  replicaId: -1,
  isolationLevel,
  topics: [{ name, partitions: [{ partitionIndex, timestamp: -1 }] }],
  timeoutMs: 1000,
})

/** Transactional ids that reach every partition of `__transaction_state`. */
const coordinatorsMax = 16

export async function begin(session: Session, name: string, version: 0 | 2): Promise<Requests> {
  const topic = `answers-${name}`
  await settled(
    () => session.send(findCoordinator, 4, { key: "", keyType: 1, coordinatorKeys: [name] }),
    (found) => found?.coordinators[0]?.errorCode === Errors.NONE,
  )
  await session.send(createTopics, 7, {
    topics: [{ name: topic, numPartitions: 2, replicationFactor: 1, assignments: [], configs: [] }],
    timeoutMs: hangMs,
  })
  // A new topic and each partition of a coordinator need some time.
  for (let id = 0; id < coordinatorsMax; id++)
    await settled(
      () =>
        session.send(initProducerId, 4, {
          transactionalId: id === 0 ? name : `${name}/${id}`,
          transactionTimeoutMs: 1,
        }),
      (answer) => answer?.errorCode === Errors.NONE,
    )
  for (const partition of [0, 1])
    await settled(
      () => session.send(listOffsets, 6, endOf(topic, partition, 0)),
      (answer) => answer?.topics[0]?.partitions[0]?.errorCode === Errors.NONE,
    )
  return new Requests(session, name, topic, version)
}

async function ordinary(session: Session, version: 0 | 2): Promise<void> {
  const t = await begin(session, `ordinary-${version}`, version)
  for (const timeoutMs of [0, -1, 900_001]) await t.init(`time limit ${timeoutMs}`, { timeoutMs })
  await t.init("no transactional id", { id: "" })
  await t.init("first")
  await t.end("commit without a transaction", true)
  if (version === 0) {
    await t.produce("a partition that was not added", 0)
    await t.add("a missing partition", [0, 9])
    await t.add("partition 0", [0])
    await t.add("partition 0 again", [0])
  }
  await t.produce("first", 0)
  await t.produce("second", 1)
  await t.produce("second again", 1)
  await t.produce("a gap", 5)
  await t.produce("outside of the transaction", 2, { isTransactional: false })
  await t.describe("open")
  const before = t.current
  await t.end("commit", true)
  await t.end("commit again", true, before)
  await t.end("abort after commit", false, before)
  await t.read("committed")
  if (version === 0) await t.add("second transaction", [0])
  await t.produce("third", version === 0 ? 2 : 0)
  await t.end("abort", false)
  await t.read("aborted")
  await t.describe("ended")
}

async function fenced(session: Session, version: 0 | 2): Promise<void> {
  const t = await begin(session, `fenced-${version}`, version)
  const old = await t.init("first")
  if (version === 0) await t.add("partition 0", [0])
  await t.produce("first", 0)
  await t.init("a second producer")
  await t.produce("the first producer continues", 1, { producer: old })
  await t.add("the first producer continues", [0], old)
  await t.end("the first producer commits", true, old)
  await t.commitOffset("the first producer commits offsets", "answers-fenced", old)
  const other = { producerId: t.current.producerId + 1_000_000, producerEpoch: 0 }
  await t.end("another producer id", true, other)
  await t.add("another producer id", [0], other)
  await t.produce("another producer id", 0, { producer: other })
  const { current } = t
  await t.init("continues with its id and epoch", { expected: current })
  await t.init("continues again, because the response was lost", { expected: current })
  await t.init("continues with an old epoch", { expected: old })
  await t.init("continues with another id", { expected: other })
  await t.read("after all")
}

async function offsets(session: Session, version: 0 | 2): Promise<void> {
  const t = await begin(session, `offsets-${version}`, version)
  const groupId = `answers-offsets-${version}`
  await t.init("first")
  const look = (label: string, requireStable: boolean) =>
    session.ask(label, offsetFetch, 8, {
      groupId: "",
      topics: [],
      groups: [{ groupId, topics: [{ name: t.topic, topicId: zeroUuid, partitionIndexes: [0, 1] }] }],
      requireStable,
    })
  for (const isCommit of [false, true]) {
    await t.commitOffset("in a transaction", groupId)
    await look("while the transaction is open", false)
    await look("only stable offsets while the transaction is open", true)
    await t.end(isCommit ? "commit" : "abort", isCommit)
    await session.askUntil(
      isCommit ? "after the commit" : "after the abort",
      offsetFetch,
      8,
      {
        groupId: "",
        topics: [],
        groups: [{ groupId, topics: [{ name: t.topic, topicId: zeroUuid, partitionIndexes: [0] }] }],
        requireStable: true,
      },
      ({ groups }) => groups[0]!.topics[0]!.partitions[0]!.errorCode === Errors.NONE,
    )
  }
  await t.commitOffset("without a group", "")
}

/** Deletes the first records of an open transaction. */
async function shortened(session: Session, version: 0 | 2): Promise<void> {
  const t = await begin(session, `shortened-${version}`, version)
  const { topic } = t
  await t.init("first")
  if (version === 0) await t.add("partition 0", [0])
  for (const sequence of [0, 1, 2]) await t.produce(`record ${sequence}`, sequence)
  const topics = [{ name: topic, partitions: [{ partitionIndex: 0, offset: 2 }] }]
  await session.ask("two records of an open transaction", deleteRecords, 2, { topics, timeoutMs: hangMs })
  for (const isolationLevel of [0, 1])
    await session.ask(`end, isolation level ${isolationLevel}`, listOffsets, 6, endOf(topic, 0, isolationLevel))
  await t.describe("open")
  await t.end("commit", true)
  await t.read("committed", 2)
}

export const transactionScenarios: readonly Scenario[] = ([0, 2] as const).flatMap((version) =>
  Object.entries({ ordinary, fenced, offsets, shortened }).map(([name, run]) => ({
    name: `transaction version ${version}, ${name}`,
    run: (session: Session) => run(session, version),
  })),
)
