/**
 * Finds topics, leaders and offsets, and reads pages of records, for servers that answer each request separately.
 *
 * Requests to a leader that has moved are repeated a limited number of times.
 */
import { backoffMs, pause } from "../../core/env/waiting.js"
import { withheldMsMax, withheldPauseMs } from "./batch-reads.js"
import { Cluster, type ClusterOptions, type TopicView } from "./cluster.js"
import { AuthenticationError, BrokerError, ClosedError, ConnectionError, TimeoutError } from "../errors.js"
import { denialOf } from "../connections/denial.js"
import { Position } from "../positions/position.js"
import type { ConsumerRecord } from "../record.js"
import type { Env } from "../../core/env/env.js"
import { contentBytesOf } from "../../core/protocol/record-outline.js"
import { PeerError } from "../../core/net/peer.js"
import { Errors, errorByCode } from "../../core/protocol/errors.js"
import type { Api, RequestInputOf, ResponseOf } from "../../core/protocol/message.js"
import { fetch } from "../../core/protocol/messages/fetch.js"
import { metadata } from "../../core/protocol/messages/metadata.js"
import { listOffsets } from "../../core/protocol/messages/list-offsets.js"
import type { ConnectionSecurity } from "../../core/security/connection-security.js"
import { firstRecordsSince } from "./record-times.js"
import { Routing } from "./routing.js"

/** Attempts to reach a leader that has moved or failed. */
const attemptsMax = 5
const retryMs = { first: 100, max: 1000 }
/** Time limit until a new topic is known. */
const topicWaitMsMax = 5_000
/** Age at which the list of topics is requested again, so that deleted topics and new partitions are noticed. */
const viewMsMax = 15_000
/** The same with security, where the right to see a topic can end. */
const securedViewMsMax = 1000
/** The first response can be older than the partition, or come from a broker that lags. */
const refreshesWithoutPartition = 2
/** Responses without a record for one page. */
const emptyReadsMax = 100
const noTopicId = "AAAAAAAAAAAAAAAAAAAAAA"

export const earliestTimestamp = -2
export const latestTimestamp = -1

export const isolations = ["read_uncommitted", "read_committed"] as const
/** Whether records of open and aborted transactions are returned. */
export type Isolation = (typeof isolations)[number]

const levelOf = (isolation: Isolation): number => isolations.indexOf(isolation)

export interface ReadOptions {
  readonly limit: number
  readonly maxBytes: number
  readonly isolation?: Isolation
  /** `leaderEpoch` of the previous read. If the log has lost its records, the offset counts as out of range. */
  readonly lastFetchedEpoch?: number
}

export interface FetchedRecords {
  readonly records: ConsumerRecord[]
  /** The offset of the next read. */
  readonly nextOffset: number
  /** Of the batch before `nextOffset`. -1: unknown. */
  readonly leaderEpoch: number
  readonly logStartOffset: number
  readonly highWatermark: number
  /** Readers of committed records read up to this offset. */
  readonly lastStableOffset: number
  /** The offset does not exist, and `records` is empty. */
  readonly isOutOfRange: boolean
}

export type FetchedPartition = ResponseOf<typeof fetch>["responses"][number]["partitions"][number]

export class Lookup {
  readonly cluster: Cluster
  #isClosed = false

  constructor(
    readonly env: Env,
    bootstrap: ClusterOptions["bootstrap"],
    readonly requestTimeoutMs: number,
    security?: ConnectionSecurity,
    clientId = "ottla-gateway",
  ) {
    this.cluster = new Cluster(env, {
      bootstrap,
      clientId,
      requestTimeoutMs,
      metadataMaxAgeMs: security === undefined ? viewMsMax : securedViewMsMax,
      security,
      retryBackoffMs: 50,
      retryBackoffMaxMs: 1_000,
      allowAutoTopicCreation: false,
    })
  }

  protected unknownTopic(topic: string): Error {
    return new BrokerError(Errors.UNKNOWN_TOPIC_OR_PARTITION, `topic ${topic}`)
  }

  protected unknownPartition(topic: string, partition: number, _count: number): Error {
    return new BrokerError(Errors.UNKNOWN_TOPIC_OR_PARTITION, `${topic}-${partition}`)
  }

  /** The cached description of an existing topic. Undefined: call `find`. */
  known(topic: string): TopicView | undefined {
    const view = this.cluster.topic(topic)
    return view !== undefined && view.partitions.length > 0 ? view : undefined
  }

  /** Errors: `unknownTopic`; ConnectionError, TimeoutError. */
  async find(topic: string): Promise<TopicView> {
    const deadlineMs = this.env.clock.monotonicMs() + topicWaitMsMax
    for (;;) {
      if (this.#isClosed) throw new ClosedError("the gateway")
      const known = this.known(topic)
      if (known !== undefined) return known
      await new Promise<void>((resolve) => this.cluster.onRefreshed(resolve))
      if (this.cluster.failure instanceof AuthenticationError) throw this.cluster.failure
      const view = this.cluster.topic(topic)
      if (view !== undefined && view.partitions.length > 0) return view
      if (view !== undefined) {
        const info = errorByCode(view.errorCode)
        if (view.errorCode === Errors.UNKNOWN_TOPIC_OR_PARTITION || info?.retriable === false) {
          this.cluster.forget(topic)
          if (view.errorCode === Errors.UNKNOWN_TOPIC_OR_PARTITION) throw this.unknownTopic(topic)
          throw new BrokerError(view.errorCode, `topic ${topic}`)
        }
      }
      if (this.env.clock.monotonicMs() < deadlineMs) continue
      this.cluster.forget(topic)
      const { failure } = this.cluster
      if (failure instanceof ConnectionError) throw failure
      throw new TimeoutError(`topic ${topic}: its leader is unknown`)
    }
  }

  /** Like `find`, but asks a broker, because the cache may have a topic that was deleted since. */
  async findAnew(topic: string): Promise<TopicView> {
    if (this.known(topic) !== undefined && !this.#isClosed) {
      this.cluster.refreshAtOnce()
      await new Promise<void>((resolve) => this.cluster.onRefreshed(resolve))
    }
    return this.find(topic)
  }

  /** Requests the topic again if the partition is missing. Errors: as `find`. */
  async lookFor(topic: string, partition: number): Promise<TopicView> {
    let view = await this.find(topic)
    for (let left = refreshesWithoutPartition; left > 0 && partition >= view.partitions.length; left--) {
      this.cluster.refresh()
      await new Promise<void>((resolve) => this.cluster.onRefreshed(resolve))
      view = await this.find(topic)
    }
    return view
  }

  /** Errors: as `find`; `unknownPartition`. */
  async findPartition(topic: string, partition: number): Promise<TopicView> {
    const view = await this.lookFor(topic, partition)
    if (partition >= view.partitions.length) throw this.unknownPartition(topic, partition, view.partitions.length)
    return view
  }

  /**
   * The first record that is not older than `timestamp`, or the end. Also takes Kafka's special timestamps. Errors: as
   * `findPartition`, BrokerError.
   */
  async offsetAt(
    topic: string,
    partition: number,
    timestamp: number,
    isolation: Isolation = "read_uncommitted",
  ): Promise<number> {
    const found = await this.#listedOffset(topic, partition, timestamp, isolation)
    if (found >= 0) return found
    const end = await this.offsetAt(topic, partition, latestTimestamp, isolation)
    // The end can be after a record that has arrived since the search.
    const arrived = await this.#listedOffset(topic, partition, timestamp, isolation)
    return arrived >= 0 ? arrived : end
  }

  /** -1: no record is that new. */
  async #listedOffset(topic: string, partition: number, timestamp: number, isolation: Isolation): Promise<number> {
    const answer = await this.askLeader(
      topic,
      partition,
      listOffsets,
      {
        replicaId: -1,
        isolationLevel: levelOf(isolation),
        topics: [{ name: topic, partitions: [{ partitionIndex: partition, timestamp }] }],
        timeoutMs: this.requestTimeoutMs,
      },
      ({ topics }) => topics[0]!.partitions[0]!.errorCode,
    )
    const listed = answer.topics[0]!.partitions[0]!
    if (timestamp < 0) return listed.offset
    const routing = new Routing(this.env, this.cluster, this.requestTimeoutMs)
    const [search, readCommitted] = [{ topic, partition, sinceMs: timestamp, listed }, isolation === "read_committed"]
    const [found] = await firstRecordsSince(routing, [search], { readCommitted })
    if (found!.error !== undefined) throw found!.error
    return found!.value.offset
  }

  /**
   * The start (`earliestTimestamp`) or end of many partitions, with one request per leader. Undefined where a leader
   * did not respond; `offsetAt` repeats the request. Errors: as `find`.
   */
  async offsetsAt(
    wanted: readonly { readonly topic: string; readonly partition: number }[],
    timestamp: number,
    isolation: Isolation = "read_uncommitted",
  ): Promise<(number | undefined)[]> {
    const byLeader = new Map<number, Map<string, number[]>>()
    for (const { topic, partition } of wanted) {
      const leaderId = (await this.find(topic)).partitions[partition]?.leaderId ?? -1
      if (leaderId < 0) continue
      const topics = entryOf(byLeader, leaderId, () => new Map<string, number[]>())
      entryOf(topics, topic, () => []).push(partition)
    }
    const found = new Map<string, number>()
    await Promise.all(
      [...byLeader].map(async ([leaderId, topics]) => {
        const answer = await this.#askBroker(leaderId, listOffsets, {
          replicaId: -1,
          isolationLevel: levelOf(isolation),
          topics: [...topics].map(([name, partitions]) => ({
            name,
            partitions: partitions.map((partitionIndex) => ({ partitionIndex, timestamp })),
          })),
          timeoutMs: this.requestTimeoutMs,
        })
        for (const { name, partitions } of answer?.topics ?? [])
          for (const { partitionIndex, errorCode, offset } of partitions)
            if (errorCode === Errors.NONE) found.set(`${name}-${partitionIndex}`, Number(offset))
      }),
    )
    return wanted.map(({ topic, partition }) => found.get(`${topic}-${partition}`))
  }

  /**
   * Present records from `offset` on: at most `limit`, and about `maxBytes`. There are none only at the end, or after
   * very many aborted ones. Errors: as `findPartition`, BrokerError, UnreadableError; TimeoutError after
   * `withheldMsMax`.
   */
  async read(topic: string, partition: number, offset: number, options: ReadOptions): Promise<FetchedRecords> {
    let { lastFetchedEpoch = -1 } = options
    for (let attempts = 1, from = offset; ; attempts++) {
      const found = await this.#awaited(topic, partition, from, { ...options, lastFetchedEpoch })
      if (found.records.length > 0 || found.nextOffset <= from || attempts >= emptyReadsMax) return found
      from = found.nextOffset
      if (options.lastFetchedEpoch !== undefined) lastFetchedEpoch = found.leaderEpoch
    }
  }

  async #awaited(topic: string, partition: number, offset: number, options: ReadOptions): Promise<FetchedRecords> {
    const { clock, timers } = this.env
    const endMs = clock.monotonicMs() + withheldMsMax
    for (let attempts = 1; ; attempts++) {
      const found = await this.#read(topic, partition, offset, options)
      if (found !== undefined) return found
      if (clock.monotonicMs() >= endMs)
        throw new TimeoutError(`${topic}-${partition}: the broker does not return the records at offset ${offset}`)
      await pause(timers, backoffMs(attempts, withheldPauseMs.first, withheldPauseMs.max))
    }
  }

  /** Undefined: the response has no batch, although the offset is before the readable end. */
  async #read(
    topic: string,
    partition: number,
    offset: number,
    { limit, maxBytes, isolation = "read_uncommitted", lastFetchedEpoch = -1 }: ReadOptions,
  ): Promise<FetchedRecords | undefined> {
    const { topicId } = await this.findPartition(topic, partition)
    const answer = await this.askLeader(
      topic,
      partition,
      fetch,
      {
        // The connection is shared and responses come in order, so a request must not wait.
        maxWaitMs: 0,
        minBytes: 0,
        maxBytes,
        isolationLevel: levelOf(isolation),
        topics: [
          {
            topic,
            topicId,
            partitions: [{ partition, fetchOffset: offset, lastFetchedEpoch, partitionMaxBytes: maxBytes }],
          },
        ],
        forgottenTopicsData: [],
      },
      ({ errorCode, responses, throttleTimeMs }) => {
        // Such an empty response does not mean the end of the partition.
        if (throttleTimeMs > 0 && responses.length === 0) return Errors.THROTTLING_QUOTA_EXCEEDED
        const code = errorCode || (responses[0]?.partitions[0]?.errorCode ?? Errors.NONE)
        return code === Errors.OFFSET_OUT_OF_RANGE || code === Errors.CORRUPT_MESSAGE ? Errors.NONE : code
      },
    )
    const found = answer.responses[0]?.partitions[0]
    const bytes = (found?.records as Buffer | null | undefined) ?? Buffer.alloc(0)
    const isOutOfRange = found?.errorCode === Errors.OFFSET_OUT_OF_RANGE || (found?.divergingEpoch.endOffset ?? -1) >= 0
    const end = Number((isolation === "read_committed" ? found?.lastStableOffset : found?.highWatermark) ?? -1)
    if (found?.errorCode === Errors.NONE && bytes.length === 0 && !isOutOfRange && offset < end) return undefined
    const position = new Position(topic, partition, {
      isReadCommitted: isolation === "read_committed",
      checkCrcs: true,
      recordBytesMax: this.env.recordBytesMax,
    })
    position.seek(offset, lastFetchedEpoch)
    position.highWatermark = Number(found?.highWatermark ?? -1)
    if (found?.errorCode === Errors.CORRUPT_MESSAGE)
      position.refused("the broker reports that the record batch there is damaged")
    if (bytes.length > 0) position.add(bytes, found?.abortedTransactions ?? [])
    const records = decode(position, { limit, maxBytes })
    return {
      records,
      nextOffset: position.offset,
      leaderEpoch: position.offsetEpoch,
      logStartOffset: Number(found?.logStartOffset ?? -1),
      highWatermark: Number(found?.highWatermark ?? -1),
      lastStableOffset: Number(found?.lastStableOffset ?? -1),
      isOutOfRange,
    }
  }

  /**
   * Present batches of many partitions, with one request of about `maxBytes` per leader. Only a leader's first
   * partition with data gets a batch that is larger than `partitionBytesMax`. A partition is missing if its leader did
   * not respond. "throttled": a quota has emptied the response, and the next request waits for the throttle time. A
   * partition without batches may be withheld, see `withheldMsMax`. Errors: as `find`.
   */
  async fetchMany(
    topic: string,
    wanted: readonly { readonly partition: number; readonly offset: number }[],
    options: { readonly maxBytes: number; readonly partitionBytesMax: number; readonly isolation: Isolation },
  ): Promise<Map<number, FetchedPartition | "throttled">> {
    const { topicId, partitions: views } = await this.find(topic)
    const byLeader = new Map<number, { partition: number; fetchOffset: number; partitionMaxBytes: number }[]>()
    for (const { partition, offset } of wanted) {
      const asked = { partition, fetchOffset: offset, partitionMaxBytes: options.partitionBytesMax }
      entryOf(byLeader, views[partition]?.leaderId ?? -1, () => []).push(asked)
    }
    byLeader.delete(-1)
    const found = new Map<number, FetchedPartition | "throttled">()
    await Promise.all(
      [...byLeader].map(async ([leaderId, partitions]) => {
        const answer = await this.#askBroker(leaderId, fetch, {
          maxWaitMs: 0,
          minBytes: 0,
          maxBytes: options.maxBytes,
          isolationLevel: levelOf(options.isolation),
          topics: [{ topic, topicId, partitions }],
          forgottenTopicsData: [],
        })
        if ((answer?.throttleTimeMs ?? 0) > 0) for (const { partition } of partitions) found.set(partition, "throttled")
        for (const each of answer?.responses[0]?.partitions ?? []) found.set(each.partitionIndex, each)
      }),
    )
    return found
  }

  /** The present metadata from a broker. Null: all topics. Errors: ConnectionError. */
  metadata(topics: readonly string[] | null, withOperations = false): Promise<ResponseOf<typeof metadata>> {
    return this.ask(metadata, {
      topics: topics?.map((name) => ({ topicId: noTopicId, name })) ?? null,
      allowAutoTopicCreation: false,
      includeClusterAuthorizedOperations: false,
      includeTopicAuthorizedOperations: withOperations,
    })
  }

  /** The number of brokers. Errors: ConnectionError. */
  async brokers(): Promise<number> {
    return (await this.metadata([])).brokers.length
  }

  /** Sends a request to any broker. Errors: ConnectionError. */
  ask<A extends Api>(api: A, request: RequestInputOf<A>): Promise<ResponseOf<A>> {
    return this.cluster.askAny(api, request)
  }

  /** Sends a request to one broker. Undefined: it is unknown or does not respond. */
  async #askBroker<A extends Api>(
    nodeId: number,
    api: A,
    request: RequestInputOf<A>,
  ): Promise<ResponseOf<A> | undefined> {
    const peer = this.cluster.broker(nodeId)
    if (peer === undefined) {
      this.cluster.refresh()
      await new Promise<void>((resolve) => this.cluster.onRefreshed(resolve))
      return undefined
    }
    const hasMoved = () => this.cluster.hasLeft(nodeId)
    try {
      // Records are views of the response's memory, which stays with them.
      return (await peer.request(api, request, { timeoutMs: this.requestTimeoutMs, hasMoved })).response
    } catch (error) {
      if (error instanceof PeerError && error.code !== "denied") return undefined
      throw denialOf(error) ?? error
    }
  }

  /** Repeats the request while `errorOf` returns an error that can pass. Errors: as `findPartition`, BrokerError. */
  askLeader<A extends Api>(
    topic: string,
    partition: number,
    api: A,
    request: RequestInputOf<A>,
    errorOf: (answer: ResponseOf<A>) => number,
  ): Promise<ResponseOf<A>> {
    return this.#again(`${topic}-${partition}`, async () => {
      const { partitions } = await this.findPartition(topic, partition)
      const { leaderId } = partitions[partition]!
      const answer = leaderId < 0 ? undefined : await this.#askBroker(leaderId, api, request)
      const errorCode = answer === undefined ? Errors.LEADER_NOT_AVAILABLE : errorOf(answer)
      if (errorByCode(errorCode)?.invalidMetadata === true) this.cluster.refresh()
      return { errorCode, ...(answer !== undefined && { answer }) }
    })
  }

  async #again<T>(what: string, attempt: () => Promise<{ errorCode: number; answer?: T }>): Promise<T> {
    for (let attempts = 1; ; attempts++) {
      const { errorCode, answer } = await attempt()
      if (errorCode === Errors.NONE && answer !== undefined) return answer
      if (attempts >= attemptsMax || errorByCode(errorCode)?.retriable !== true) throw new BrokerError(errorCode, what)
      await pause(this.env.timers, backoffMs(attempts, retryMs.first, retryMs.max))
    }
  }

  close(): void {
    this.#isClosed = true
    this.cluster.close()
  }
}

function entryOf<K, V>(map: Map<K, V>, key: K, make: () => V): V {
  const known = map.get(key)
  if (known !== undefined) return known
  const made = make()
  map.set(key, made)
  return made
}

/**
 * Records before an unreadable one are returned; the next request starts with the unreadable one. Throws
 * UnreadableError.
 */
function decode(
  position: Position,
  { limit, maxBytes }: { readonly limit: number; readonly maxBytes: number },
): ConsumerRecord[] {
  const records: ConsumerRecord[] = []
  try {
    for (let decodedBytes = 0; records.length < limit && decodedBytes < maxBytes;) {
      const record = position.next()
      if (record === undefined) break
      records.push(record)
      decodedBytes += contentBytesOf(record)
    }
  } catch (error) {
    if (records.length === 0) throw error
  }
  return records
}
