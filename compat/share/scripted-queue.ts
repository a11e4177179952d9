/**
 * Sends the requests of a scenario for one queue, and records what they deliver and which errors they have.
 *
 * Texts of errors, and the records of a response that are not acquired, are not recorded.
 */
import type { RequestInputOf, ResponseOf } from "../../src/core/protocol/message.js"
import { shareAcknowledge } from "../../src/core/protocol/messages/share-acknowledge.js"
import { shareFetch } from "../../src/core/protocol/messages/share-fetch.js"
import { describeShareGroupOffsets } from "../../src/core/protocol/messages/share-group-offsets.js"
import { isControlBatch } from "../../src/core/protocol/batch-header.js"
import { batchesIn, recordsOf } from "../../src/core/protocol/record-batch.js"
import { until } from "../../verify/harness/until.js"
import type { Scenario, Session } from "../answers/session.js"
import { type WireClient, withClient } from "../../verify/harness/wire-client.js"
import { endOffset } from "../clients/transactional-client.js"
import { expect } from "../work.js"
import { batchOf, createQueue, joinGroup, leaveGroup, newMemberId, numbers, release } from "./setup.js"
import type { Queue, QueueOptions } from "./setup.js"

/** The first and the last offset, and one type for all or one for each. */
export type Ack = readonly [first: number, last: number, ...types: number[]]

type FetchRequest = Partial<RequestInputOf<typeof shareFetch>>

export interface FetchOptions extends FetchRequest {
  readonly acks?: readonly Ack[]
  readonly partitions?: readonly number[]
  readonly version?: number
  /** Neighbouring ranges with the same delivery count are not joined. */
  readonly keepsRanges?: boolean
}

/** For a fetch that gets records. One that gets none waits only `emptyWaitMs`. */
const waitMs = 5000
const emptyWaitMs = 300
const attemptsMax = 10

const batchesOf = (acks: readonly Ack[]) =>
  acks.map(([firstOffset, lastOffset, ...acknowledgeTypes]) => ({ firstOffset, lastOffset, acknowledgeTypes }))

type Fetched = ResponseOf<typeof shareFetch>["responses"][number]["partitions"][number]

/** Such as "0-4x1 7-7x2": offsets and their delivery count. */
function acquiredText({ acquiredRecords }: Fetched, keepsRanges: boolean): string {
  const ranges: { firstOffset: number; lastOffset: number; deliveryCount: number }[] = []
  for (const range of acquiredRecords) {
    const last = ranges.at(-1)
    if (!keepsRanges && last?.lastOffset === range.firstOffset - 1 && last.deliveryCount === range.deliveryCount)
      last.lastOffset = range.lastOffset
    else ranges.push({ ...range })
  }
  return ranges.map((each) => `${each.firstOffset}-${each.lastOffset}x${each.deliveryCount}`).join(" ")
}

/** The number of acquired records that the response contains, without markers of transactions. */
function presentCount({ records, acquiredRecords }: Fetched): number {
  const bytes = records ?? Buffer.alloc(0)
  return [...batchesIn(bytes)]
    .flatMap(({ start }) => (isControlBatch(bytes, start) ? [] : [...recordsOf(bytes, start)]))
    .filter(({ offset }) => acquiredRecords.some((each) => each.firstOffset <= offset && offset <= each.lastOffset))
    .length
}

export class ScriptedMember {
  readonly id = newMemberId()
  epoch = 0
  /** Of the last fetch. */
  #acquired: Fetched["acquiredRecords"] = []

  constructor(
    private readonly script: ScriptedQueue,
    readonly name: string,
  ) {}

  async fetch(label: string, options: FetchOptions = {}): Promise<void> {
    const { session, queue } = this.script
    const { acks = [], partitions = [0], version = 2, keepsRanges = false, ...fields } = options
    const request = {
      ...this.#identity,
      maxWaitMs: waitMs,
      minBytes: 1,
      maxBytes: 1 << 20,
      maxRecords: 500,
      batchSize: 500,
      topics: this.#topics(partitions, acks),
      forgottenTopicsData: [],
      ...fields,
    }
    const select = ({ errorCode, responses, acquisitionLockTimeoutMs }: ResponseOf<typeof shareFetch>) => {
      const found = responses
        .flatMap((topic) => topic.partitions)
        .filter((each) => each.errorCode !== 0 || each.acknowledgeErrorCode !== 0 || each.acquiredRecords.length > 0)
      return {
        errorCode,
        lockMs: found.some((each) => each.acquiredRecords.length > 0) ? acquisitionLockTimeoutMs : undefined,
        partitions: found.map((each) => ({
          partition: each.partitionIndex,
          errors: `${each.errorCode} ${each.acknowledgeErrorCode}`,
          acquired: acquiredText(each, keepsRanges),
          records: presentCount(each),
        })),
      }
    }
    const connection = `${queue.name} ${this.name}`
    const answer = await session.ask(`${this.name}: ${label}`, shareFetch, version, request, { connection, select })
    this.#advance(request.shareSessionEpoch, answer?.errorCode)
    this.#acquired =
      answer?.responses.flatMap((topic) => topic.partitions.flatMap((each) => each.acquiredRecords)) ?? []
  }

  /** Records only the last response. A broker may first have to notice that its state is out of date. */
  async pollUntilDelivered(label: string): Promise<void> {
    for (let attempt = 1; ; attempt++) {
      await this.poll(label)
      if (this.#acquired.length > 0 || attempt === attemptsMax) return
      this.script.session.steps.pop()
    }
  }

  releaseAll(): Promise<void> {
    const acks = this.#acquired.map(({ firstOffset, lastOffset }): Ack => [firstOffset, lastOffset, release])
    return this.ack("releases what it has", acks)
  }

  /** A fetch that is not expected to get records. */
  poll(label: string, options: FetchOptions = {}): Promise<void> {
    return this.fetch(label, { maxWaitMs: emptyWaitMs, ...options })
  }

  async ack(label: string, acks: readonly Ack[], fields: Partial<RequestInputOf<typeof shareAcknowledge>> = {}) {
    const { session, queue } = this.script
    const request = { ...this.#identity, topics: acks.length === 0 ? [] : this.#topics([0], acks), ...fields }
    const select = ({ errorCode, responses }: ResponseOf<typeof shareAcknowledge>) => ({
      errorCode,
      partitions: responses.flatMap(({ partitions }) => partitions.map((each) => each.errorCode)),
    })
    const connection = `${queue.name} ${this.name}`
    const answer = await session.ask(`${this.name}: ${label}`, shareAcknowledge, 2, request, { connection, select })
    this.#advance(request.shareSessionEpoch, answer?.errorCode)
  }

  close(acks: readonly Ack[] = []): Promise<void> {
    return this.ack("closes its session", acks, { shareSessionEpoch: -1 })
  }

  hangUp(): void {
    this.script.session.hangUp(`${this.script.queue.name} ${this.name}`)
    this.epoch = 0
  }

  async leave(): Promise<void> {
    await leaveGroup(this.script.client, this.script.queue, this.id)
  }

  get #identity() {
    return { groupId: this.script.queue.name, memberId: this.id, shareSessionEpoch: this.epoch }
  }

  #topics(partitions: readonly number[], acks: readonly Ack[]) {
    const listed = partitions.map((partitionIndex) => ({ partitionIndex, acknowledgementBatches: batchesOf(acks) }))
    return listed.length === 0 ? [] : [{ topicId: this.script.queue.topicId, partitions: listed }]
  }

  #advance(sentEpoch: number, errorCode: number | undefined): void {
    if (errorCode === 0) this.epoch = sentEpoch + 1
  }
}

export class ScriptedQueue {
  #members = 0

  constructor(
    readonly session: Session,
    readonly client: WireClient,
    readonly queue: Queue,
  ) {}

  async member(name: string): Promise<ScriptedMember> {
    const member = new ScriptedMember(this, name)
    await joinGroup(this.client, this.queue, member.id, this.#members++ === 0)
    return member
  }

  /** Appends batches with these numbers of records. */
  async produce(sizes: readonly number[], { partition = 0, timestamp = Date.now(), bytes = 10 } = {}): Promise<void> {
    for (const size of sizes) {
      const values = numbers(size).map(() => Buffer.alloc(bytes))
      const { errorCode } = await this.client.produce(this.queue.name, partition, batchOf(values, timestamp))
      expect(errorCode === 0, `Produce: error ${errorCode}`)
    }
  }

  async stableUpTo(offset: number): Promise<void> {
    const isStable = async () => (await endOffset(this.client, this.queue.name, "read_committed")) >= offset
    await until("the transaction has ended", async () => await isStable())
  }

  /** Records the lags. Apache Kafka stores a new start offset only with its next write, so that is optional. */
  async offsets(label: string, { withStart = false } = {}): Promise<void> {
    const select = ({ groups }: ResponseOf<typeof describeShareGroupOffsets>) =>
      groups.map(({ errorCode, topics }) => ({
        errorCode,
        partitions: topics.flatMap(({ partitions }) =>
          partitions.map(({ partitionIndex, startOffset, lag, errorCode: error }) => ({
            partitionIndex,
            startOffset: withStart ? startOffset : undefined,
            lag,
            error,
          })),
        ),
      }))
    const groups = [{ groupId: this.queue.name, topics: null }]
    await this.session.ask(label, describeShareGroupOffsets, 1, { groups }, { select })
  }
}

/** A scenario with a topic and a group of its own. */
export const onQueue = (name: string, options: QueueOptions, run: (q: ScriptedQueue) => Promise<void>): Scenario => ({
  name,
  run: (session) =>
    withClient(session.address, async (client) => {
      const queue = await createQueue(client, name.replaceAll(/\W+/g, "-"), options)
      await run(new ScriptedQueue(session, client, queue))
    }),
})
