/**
 * Writes records while operators work, and checks them.
 *
 * Every record that was acknowledged with acks=all must be in its partition exactly once, at its offset. Each producer
 * sends one batch at a time and repeats it until it is acknowledged, as producers do when responses are lost.
 */
import { zeroUuid } from "../../../src/core/base/ids.js"
import { Errors } from "../../../src/core/protocol/errors.js"
import { fetch } from "../../../src/core/protocol/messages/fetch.js"
import { initProducerId } from "../../../src/core/protocol/messages/init-producer-id.js"
import { metadata } from "../../../src/core/protocol/messages/metadata.js"
import { produce } from "../../../src/core/protocol/messages/produce.js"
import { batchesIn, buildBatch, recordsOf } from "../../../src/core/protocol/record-batch.js"
import type { SeededRandom } from "../../../src/core/sim/random.js"
import { ProducerIdsNeverRepeat } from "../../checkers/producer-ids-never-repeat.js"
import { untilSimulated } from "../../harness/simulated-until.js"
import { ViolationError } from "../../history.js"
import type { World } from "../../../src/core/sim/world.js"
import { brokerPort, type OperatedNode } from "./operated-node.js"
import type { Wires } from "./wires.js"

/** Time for a record to be accepted while enough brokers run. */
const takenWithinMs = 90_000
const againMs = 150

interface Sent {
  readonly topic: string
  readonly partition: number
  readonly value: string
  readonly batch: Buffer
  /** -1: not acknowledged. */
  offset: number
}

export class Records {
  readonly #sent: Sent[] = []
  readonly #partitions = new Map<string, number>()
  readonly #producerIds = new ProducerIdsNeverRepeat((what) => {
    throw new ViolationError(what)
  })
  #lastError = ""
  /** The error codes with which brokers have answered a write. */
  readonly errorCodes = new Set<number>()

  constructor(
    readonly world: World,
    readonly wires: Wires,
    readonly brokers: readonly OperatedNode[],
    readonly random: SeededRandom,
  ) {}

  get count(): number {
    return this.#sent.length
  }

  /** The topics that must exist, with their number of partitions. */
  get topics(): ReadonlyMap<string, number> {
    return this.#partitions
  }

  hasTopic(name: string, partitions: number): void {
    this.#partitions.set(name, partitions)
  }

  /** Writes this number of records with a new producer. */
  async write(count: number, topics = [...this.#partitions.keys()]): Promise<void> {
    const producerId = await this.#until("a producer receives a producer id", () => this.#newProducer())
    const sequences = new Map<string, number>()
    for (let left = count; left > 0; left--) {
      const topic = this.random.pick(topics)
      const partition = this.random.int(this.#partitions.get(topic)!)
      const key = `${topic}-${partition}`
      const baseSequence = sequences.get(key) ?? 0
      sequences.set(key, baseSequence + 1)
      const value = `${key} ${this.#sent.length}`
      const timestamp = this.wires.env.clock.wallMs()
      const records = [{ value: Buffer.from(value) }]
      const batch = buildBatch({ records, timestamp, producerId, producerEpoch: 0, baseSequence })
      const sent: Sent = { topic, partition, value, batch, offset: -1 }
      this.#sent.push(sent)
      sent.offset = await this.#until(`${value} is acknowledged`, () => this.#send(sent))
    }
  }

  /** Sends the last batch again, as a producer without a response does. */
  async repeat(): Promise<void> {
    const last = this.#sent.findLast(({ offset }) => offset >= 0)
    if (last === undefined) return
    const offset = await this.#until(`${last.value} is acknowledged again`, () => this.#send(last))
    if (offset !== last.offset)
      throw new ViolationError(
        `a repeated batch has the offset of its first attempt: ${last.value} was acknowledged at offset ${last.offset}, and later at ${offset}`,
      )
  }

  async #newProducer(): Promise<number | undefined> {
    const { address } = this.random.pick(this.brokers)
    const request = { transactionalId: null, transactionTimeoutMs: 0 }
    const answer = await this.wires.ask(address, brokerPort, initProducerId, request, 5)
    if (answer === undefined) return undefined
    this.#lastError = `error ${answer.errorCode}`
    if (answer.errorCode !== Errors.NONE) return undefined
    this.#producerIds.observe({ kind: "producer id", producerId: answer.producerId })
    return answer.producerId
  }

  async #leaderOf(topic: string, partition: number) {
    const answer = await this.wires.ask(this.random.pick(this.brokers).address, brokerPort, metadata, {
      topics: [{ name: topic, topicId: zeroUuid }],
      allowAutoTopicCreation: false,
      includeClusterAuthorizedOperations: false,
      includeTopicAuthorizedOperations: false,
    })
    const leaderId = answer?.topics[0]?.partitions.find(({ partitionIndex }) => partitionIndex === partition)?.leaderId
    this.#lastError = `leader ${leaderId ?? "not known"}`
    return answer?.brokers.find(({ nodeId }) => nodeId === leaderId)
  }

  async #send({ topic, partition, batch }: Sent): Promise<number | undefined> {
    const leader = await this.#leaderOf(topic, partition)
    if (leader === undefined) return undefined
    const request = {
      transactionalId: null,
      acks: -1,
      timeoutMs: 5000,
      topicData: [{ name: topic, topicId: zeroUuid, partitionData: [{ index: partition, records: batch }] }],
    }
    const answer = await this.wires.ask(leader.host, leader.port, produce, request, 12)
    const { errorCode, baseOffset } = answer?.responses[0]?.partitionResponses[0] ?? { errorCode: -1, baseOffset: -1 }
    this.#lastError = `broker ${leader.nodeId}: error ${errorCode}`
    if (errorCode > 0) this.errorCodes.add(errorCode)
    return errorCode === Errors.NONE ? Number(baseOffset) : undefined
  }

  async #until<T>(what: string, read: () => Promise<T | undefined>): Promise<T> {
    const state = (): string => `last response: ${this.#lastError}`
    return untilSimulated(this.world, what, read, {
      withinMs: takenWithinMs,
      pass: () => this.world.sleep(againMs),
      state,
    })
  }

  /** Reads all partitions from their beginning and checks them. */
  async check(): Promise<void> {
    for (const [topic, partitions] of this.#partitions)
      for (let partition = 0; partition < partitions; partition++) {
        const read = await this.#until(`${topic}-${partition} is read completely`, () => this.#read(topic, partition))
        this.#compare(topic, partition, read)
      }
  }

  async #read(topic: string, partition: number): Promise<Map<number, string> | undefined> {
    const leader = await this.#leaderOf(topic, partition)
    if (leader === undefined) return undefined
    const found = new Map<number, string>()
    for (let fetchOffset = 0; ;) {
      const request = {
        maxWaitMs: 0,
        minBytes: 0,
        forgottenTopicsData: [],
        topics: [{ topic, topicId: zeroUuid, partitions: [{ partition, fetchOffset, partitionMaxBytes: 1 << 20 }] }],
      }
      const answer = await this.wires.ask(leader.host, leader.port, fetch, request, 12)
      const data = answer?.responses[0]?.partitions[0]
      if (data?.errorCode === Errors.OFFSET_OUT_OF_RANGE) return found
      this.#lastError = `broker ${leader.nodeId}: error ${data?.errorCode}`
      if (data === undefined || data.errorCode !== Errors.NONE) return undefined
      const bytes = (data.records as Buffer | null) ?? Buffer.alloc(0)
      let next = fetchOffset
      for (const { start } of batchesIn(bytes))
        for (const { offset, value } of recordsOf(bytes, start)) {
          found.set(offset, String(value))
          next = offset + 1
        }
      if (next === fetchOffset) {
        // Records that are not committed yet will be committed soon.
        if (Number(data.highWatermark) > next) return undefined
        return found
      }
      fetchOffset = next
    }
  }

  #compare(topic: string, partition: number, read: ReadonlyMap<number, string>): void {
    const name = `${topic}-${partition}`
    const seen = new Set<string>()
    for (const [offset, value] of read) {
      if (seen.has(value)) throw new ViolationError(`${name} has "${value}" twice, the second time at offset ${offset}`)
      seen.add(value)
    }
    for (const { topic: itsTopic, partition: itsPartition, value, offset } of this.#sent) {
      if (itsTopic !== topic || itsPartition !== partition || offset < 0 || read.get(offset) === value) continue
      throw new ViolationError(
        `acknowledged records are kept: "${value}" was acknowledged at offset ${offset} of ${name}, where ${read.has(offset) ? `"${read.get(offset)}" is now` : `no record is now; the partition has ${read.size} records`}`,
      )
    }
  }
}
