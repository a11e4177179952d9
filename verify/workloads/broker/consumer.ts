/**
 * A consumer of the broker workload: with or without fetch session, with short or long waits, and with random seeks.
 *
 * Each connection behaves like another client: it uses another version, other partitions and other limits.
 */
import type { Env } from "../../../src/core/env/env.js"
import { Errors } from "../../../src/core/protocol/errors.js"
import type { RequestInputOf, ResponseOf } from "../../../src/core/protocol/message.js"
import { fetch } from "../../../src/core/protocol/messages/fetch.js"
import { listOffsets } from "../../../src/core/protocol/messages/list-offsets.js"
import type { WireConnection } from "../../harness/wire-connection.js"
import type { SeededRandom } from "../../../src/core/sim/random.js"
import { requestTimeoutMs } from "../processes/process-model.js"
import { type Model, serverWaitMsMax, type TopicModel } from "./model.js"
import { takeIn } from "./reading.js"

const partitionsMax = 4
const roundsPerConnectionMax = 64

interface Position {
  readonly topic: TopicModel
  readonly partition: number
  /** Changes after every seek, because the checkers expect a reader to move only forward. */
  reader: string
  offset: number
  /** The offset in the last request of the session. */
  returnedOffset: number
}

const transient = new Set<number>([
  Errors.NOT_LEADER_OR_FOLLOWER,
  Errors.UNKNOWN_TOPIC_OR_PARTITION,
  Errors.UNKNOWN_TOPIC_ID,
  Errors.INCONSISTENT_TOPIC_ID,
  Errors.KAFKA_STORAGE_ERROR,
])

type Partitions = ResponseOf<typeof fetch>["responses"][number]["partitions"][number]

export class SimulatedConsumer {
  readonly #random: SeededRandom
  readonly name: string
  /** Number of the broker process at the time of the present connection. */
  #incarnation = 0
  /** Acknowledged deletions at the time of the request: the response may be older than those that arrived meanwhile. */
  #deletionsWhenAsked = 0

  constructor(
    readonly model: Model,
    readonly env: Env,
  ) {
    this.name = model.nextName("consumer")
    this.#random = model.random.fork(this.name)
  }

  async run(): Promise<void> {
    const { model, env } = this
    while (!model.isOver) {
      this.#incarnation = model.incarnation
      const client = await model.connect(env, this.name)
      if (client !== undefined) {
        await this.#session(client)
        client.close()
      }
      await model.pause(env, this.#random.int(500))
    }
  }

  async #session(client: WireConnection): Promise<void> {
    const { model, env } = this
    const random = this.#random
    const positions = await this.#choose(client)
    if (positions.length === 0) return
    const byId = random.chance(0.5)
    const version = byId ? random.between(13, fetch.maxVersion) : random.between(fetch.minVersion, 12)
    const usesSession = version >= 7 && random.chance(0.5)
    const limits = {
      maxBytes: random.chance(0.5) ? 1 << 20 : random.magnitude(1, 65_536),
      partitionMaxBytes: random.chance(0.5) ? 1 << 18 : random.magnitude(1, 16_384),
      minBytes: random.chance(0.6) ? 1 : random.magnitude(1, 4096),
      maxWaitMs: random.chance(0.3) ? 0 : random.magnitude(1, serverWaitMsMax),
      isolationLevel: random.int(2),
    }
    let session = { id: 0, epoch: usesSession ? 0 : -1 }
    const rounds = random.magnitude(1, roundsPerConnectionMax)
    for (let round = 0; round < rounds && client.isOpen && !model.isOver; round++) {
      if (random.chance(0.05)) await this.#seek(client, random.pick(positions))
      const asked = session.epoch > 0 ? positions.filter((each) => each.offset !== each.returnedOffset) : positions
      for (const each of asked) each.returnedOffset = each.offset
      this.#deletionsWhenAsked = model.counts.deletedRecords
      const answer = await client.send(
        fetch,
        version,
        { ...limits, sessionId: session.id, sessionEpoch: session.epoch, ...this.#topics(asked, byId) },
        requestTimeoutMs,
      )
      if (!answer.ok) return
      if (answer.value.errorCode !== Errors.NONE) {
        // The broker may forget a session.
        session = { id: 0, epoch: usesSession ? 0 : -1 }
        await model.think(env)
        continue
      }
      if (usesSession)
        session =
          answer.value.sessionId === 0 ? { id: 0, epoch: 0 } : { id: answer.value.sessionId, epoch: session.epoch + 1 }
      if (!(await this.#take(client, positions, answer.value, byId, session.epoch <= 1))) return
      await model.think(env)
    }
  }

  #topics(
    positions: readonly Position[],
    byId: boolean,
  ): Pick<RequestInputOf<typeof fetch>, "topics" | "forgottenTopicsData"> {
    const topics = [...new Set(positions.map(({ topic }) => topic))]
    return {
      topics: topics.map((topic) => ({
        topic: byId ? "" : topic.name,
        topicId: topic.topicId,
        partitions: positions
          .filter((each) => each.topic === topic)
          .map(({ partition, offset }) => ({
            partition,
            fetchOffset: offset,
            partitionMaxBytes: 1 << 18,
          })),
      })),
      forgottenTopicsData: [],
    }
  }

  async #take(
    client: WireConnection,
    positions: readonly Position[],
    response: ResponseOf<typeof fetch>,
    byId: boolean,
    isFull: boolean,
  ): Promise<boolean> {
    const { model } = this
    for (const { topic: name, topicId, partitions } of response.responses) {
      for (const data of partitions) {
        const position = positions.find(
          (each) =>
            each.partition === data.partitionIndex &&
            (byId ? each.topic.topicId === topicId : each.topic.name === name),
        )
        if (position === undefined) {
          model.violated(
            `responses match their requests: ${this.name} received records of ${name}${topicId}, which it had not requested`,
          )
          return false
        }
        // The name may belong to another topic by now.
        if (!position.topic.isLive && !byId) return false
        if (!this.#took(position, data, isFull && positions.length === 1)) {
          if (data.errorCode !== Errors.OFFSET_OUT_OF_RANGE) return false
          await this.#seek(client, position)
        }
      }
    }
    return true
  }

  #took(position: Position, data: Partitions, isAlone: boolean): boolean {
    const { model } = this
    const name = position.topic.partitionName(position.partition)
    if (data.errorCode !== Errors.NONE) {
      if (data.errorCode !== Errors.OFFSET_OUT_OF_RANGE && !transient.has(data.errorCode))
        model.violated(
          `valid fetches succeed: a fetch of ${name} at offset ${position.offset} returned error ${data.errorCode}`,
        )
      return false
    }
    // A late response of a broker process that has died. The topic may have lost the records since.
    if (position.topic.flushPolicy !== "flush" && this.#incarnation !== model.incarnation) return false
    const offsets = {
      ...(data.logStartOffset >= 0 && { logStartOffset: data.logStartOffset }),
      highWatermark: data.highWatermark,
    }
    this.#sawOffsets(this.name, name, offsets, this.#deletionsWhenAsked)
    const { topic, partition, reader, offset } = position
    const records = data.records as unknown as Buffer | null
    const part = takeIn(model, topic, partition, reader, offset, data.highWatermark, records)
    if (isAlone && part.bytes === 0 && offset < data.highWatermark)
      model.violated(
        `a fetch returns existing records: ${name} returned none at offset ${offset}, but the high watermark is ${data.highWatermark}`,
      )
    position.offset = part.nextOffset
    return true
  }

  async #choose(client: WireConnection): Promise<Position[]> {
    const { model } = this
    const random = this.#random
    const every = model.liveTopics.flatMap((topic) =>
      Array.from({ length: topic.partitions }, (_, partition) => ({ topic, partition })),
    )
    const chosen = random.shuffle(every).slice(0, random.between(1, partitionsMax))
    const positions: Position[] = []
    for (const { topic, partition } of chosen) {
      const position: Position = { topic, partition, reader: "", offset: 0, returnedOffset: -1 }
      if (await this.#seek(client, position)) positions.push(position)
    }
    return positions
  }

  /** Seeks to the start, the end, or an offset in between. False: these offsets are unknown. */
  async #seek(client: WireConnection, position: Position): Promise<boolean> {
    const { model } = this
    const random = this.#random
    const { topic, partition } = position
    model.counts.seeks += 1
    position.reader = model.nextName("reader")
    const earliest = await this.#offsetAt(client, topic, partition, -2)
    if (earliest === undefined) return false
    const latest = random.chance(0.5) ? earliest : await this.#offsetAt(client, topic, partition, -1)
    if (latest === undefined || latest < earliest) return false
    position.offset = random.chance(0.1) ? latest : random.between(earliest, latest)
    return true
  }

  async #offsetAt(
    client: WireConnection,
    topic: TopicModel,
    partition: number,
    timestamp: number,
  ): Promise<number | undefined> {
    const version = this.#random.between(listOffsets.minVersion, listOffsets.maxVersion)
    const deletionsWhenAsked = this.model.counts.deletedRecords
    const answer = await client.send(
      listOffsets,
      version,
      {
        replicaId: -1,
        isolationLevel: this.#random.int(2) && version >= 2 ? 1 : 0,
        topics: [{ name: topic.name, partitions: [{ partitionIndex: partition, timestamp }] }],
        timeoutMs: 1000,
      } as RequestInputOf<typeof listOffsets>,
      requestTimeoutMs,
    )
    if (!answer.ok) return undefined
    const result = answer.value.topics[0]?.partitions[0]
    if (result === undefined || result.errorCode !== Errors.NONE || !topic.isLive) return undefined
    const observer = `${this.name} by list`
    const name = topic.partitionName(partition)
    this.#sawOffsets(
      observer,
      name,
      timestamp === -2 ? { logStartOffset: result.offset } : { highWatermark: result.offset },
      deletionsWhenAsked,
    )
    return result.offset
  }

  /** A late response of a broker process that has died: its offsets are not valid for the present one. */
  #sawOffsets(
    observer: string,
    partition: string,
    offsets: { logStartOffset?: number; highWatermark?: number },
    deletionsWhenAsked: number,
  ): void {
    if (this.#incarnation !== this.model.incarnation) return
    const { logStartOffset, ...others } = offsets
    const isFresh = deletionsWhenAsked === this.model.counts.deletedRecords
    const returned = isFresh && logStartOffset !== undefined ? { ...others, logStartOffset } : others
    this.model.history.observe({ kind: "offsets", observer, partition, ...returned })
  }
}
