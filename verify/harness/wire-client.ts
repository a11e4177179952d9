/**
 * A small Kafka client for checks and benchmarks of real brokers. It is independent of `src/client`, which it judges.
 *
 * It is connected to one broker, and opens connections to other brokers when it needs the leader of a partition.
 * `request` returns all errors of the broker, `produce` and `fetch` those of the partition. The others throw them.
 */
import { zeroUuid } from "../../src/core/base/ids.js"
import type { Connection } from "../../src/core/env/env.js"
import { createNodeEnv } from "../../src/core/env/node/index.js"
import { nodeTls } from "../../src/core/env/node/tls.js"
import type { Fields, InputOf, ValueOf } from "../../src/core/protocol/field.js"
import type { Api, ResponseOf } from "../../src/core/protocol/message.js"
import { errorByCode, Errors } from "../../src/core/protocol/errors.js"
import { createTopics } from "../../src/core/protocol/messages/create-topics.js"
import { fetch } from "../../src/core/protocol/messages/fetch.js"
import { findCoordinator } from "../../src/core/protocol/messages/find-coordinator.js"
import { initProducerId } from "../../src/core/protocol/messages/init-producer-id.js"
import { listOffsets } from "../../src/core/protocol/messages/list-offsets.js"
import { metadata } from "../../src/core/protocol/messages/metadata.js"
import { offsetFetch } from "../../src/core/protocol/messages/offset-fetch.js"
import { produce } from "../../src/core/protocol/messages/produce.js"
import { type RecordView, batchesIn, hasValidChecksum, recordsOf } from "../../src/core/protocol/record-batch.js"
import { batchLastOffset, isControlBatch } from "../../src/core/protocol/batch-header.js"
import { eventually, hangMs, until, type UntilOptions } from "./until.js"
import { type Address, WireConnection } from "./wire-connection.js"

export type { Address }

/** Ottla and Apache Kafka support these versions. They name topics by name, not by id. */
export const versions = { produce: 9, fetch: 12, metadata: 9, createTopics: 7, listOffsets: 7 } as const

export class ConnectionLost extends Error {
  override name = "ConnectionLost"
}

export const errorName = (code: number): string => errorByCode(code)?.name ?? `error ${code}`

/** An error code that a broker returned. */
export class BrokerError extends Error {
  override name = "BrokerError"

  constructor(
    what: string,
    readonly code: number,
  ) {
    super(`${what}: ${errorName(code)}`)
  }
}

export function parseAddress(text: string): Address {
  const colon = text.lastIndexOf(":")
  return { host: text.slice(0, colon), port: Number(text.slice(colon + 1)) }
}

interface ProduceOptions {
  readonly acks?: number
  readonly timeoutMs?: number
  readonly transactionalId?: string
}

interface PartitionMetadata {
  readonly partitionIndex: number
  readonly leader: Address | undefined
  readonly replicaNodes: readonly number[]
  readonly isrNodes: readonly number[]
}

export interface Topic {
  readonly name: string
  readonly partitions: number
}

interface ConnectOptions {
  readonly timeoutMs?: number
  /** The certificate of the broker is not checked. */
  readonly tls?: boolean
  /** See `ConnectionOptions`. */
  readonly reuseFrames?: boolean
}

interface Position {
  readonly partition: number
  readonly offset: number
}

interface FetchLimits {
  readonly maxWaitMs: number
  readonly minBytes: number
  readonly partitionMaxBytes: number
}

interface Fetched {
  readonly partition: number
  readonly errorCode: number
  readonly highWatermark: number
  readonly logStartOffset: number
  /** A view of the response's memory. */
  readonly records: Buffer
}

type Configs = Readonly<Record<string, string>>

const env = createNodeEnv({ native: false })
const often = { everyMs: 10 }
const fetchBytesMax = 64 << 20
const ledElsewhere: ReadonlySet<number> = new Set([
  Errors.LEADER_NOT_AVAILABLE,
  Errors.NOT_LEADER_OR_FOLLOWER,
  Errors.FENCED_LEADER_EPOCH,
  Errors.UNKNOWN_LEADER_EPOCH,
])

async function open({ host, port }: Address, { tls }: ConnectOptions): Promise<Connection> {
  const plain = await env.network.connect({ host, port })
  return tls ? (await nodeTls.context({})).connect(plain, { host, verify: "none" }) : plain
}

export class WireClient {
  readonly #connection: WireConnection
  /** Connections to other brokers, by address. */
  readonly #peers = new Map<string, WireClient>()
  /** By `topic-partition`. */
  readonly #leaders = new Map<string, WireClient>()
  #failure: Error | undefined

  private constructor(
    readonly address: Address,
    connection: Connection,
    { reuseFrames }: ConnectOptions,
  ) {
    this.#connection = new WireConnection(env, connection, {
      name: "ottla-compat",
      reuseFrames,
      violated: (what) => (this.#failure = new Error(what)),
      timedOut: (what) => (this.#failure = new ConnectionLost(`no response to ${what} in time`)),
    })
  }

  /** Rejects with `ConnectionLost` if the connection is refused or `timeoutMs` passes. */
  static connect(address: Address, options: ConnectOptions = {}): Promise<WireClient> {
    const { timeoutMs = hangMs } = options
    return new Promise((resolve, reject) => {
      let isLate = false
      const timer = setTimeout(() => {
        isLate = true
        reject(new ConnectionLost(`not connected after ${timeoutMs} ms`))
      }, timeoutMs)
      open(address, options)
        .finally(() => clearTimeout(timer))
        .then((connection) => (isLate ? connection.destroy() : resolve(new WireClient(address, connection, options))))
        .catch((error: Error) => reject(new ConnectionLost(error.message)))
    })
  }

  get isLost(): boolean {
    return !this.#connection.isOpen
  }

  #lost(): Error {
    return this.#failure ?? new ConnectionLost("the connection is closed")
  }

  /** Can be called while earlier requests are outstanding. Errors: `ConnectionLost`, or an invalid response. */
  async request<Q extends Fields, S extends Fields>(
    api: Api<Q, S>,
    version: number,
    body: InputOf<Q>,
    timeoutMs = hangMs,
  ): Promise<ValueOf<S>> {
    const answer = await this.#connection.send(api as Api, version, body as never, timeoutMs)
    if (!answer.ok) throw this.#lost()
    return answer.value as ValueOf<S>
  }

  /** Resolves with the frame of the response, without its size field. */
  requestEncoded(request: readonly Buffer[]): Promise<Buffer> {
    return new Promise((answered, reject) =>
      this.#connection.sendEncoded(request, { answered, failed: () => reject(this.#lost()) }),
    )
  }

  close(): void {
    for (const peer of this.#peers.values()) peer.close()
    this.#connection.close()
  }

  async #peer(address: Address): Promise<WireClient> {
    if (address.host === this.address.host && address.port === this.address.port) return this
    const key = `${address.host}:${address.port}`
    const isOpen = (): boolean => this.#peers.get(key)?.isLost === false
    if (!isOpen()) {
      const fresh = await WireClient.connect(address)
      // Another call may have connected, or closed this client, in the meantime.
      if (!isOpen()) this.#peers.set(key, fresh)
      if (this.isLost || this.#peers.get(key) !== fresh) fresh.close()
    }
    return this.#peers.get(key)!
  }

  /** Returns a connection to the leader of a partition. It is closed with this client. */
  async leader(topic: string, partition: number): Promise<WireClient> {
    const { partitions } = await this.describe(topic)
    const address = partitions.find(({ partitionIndex }) => partitionIndex === partition)?.leader
    if (address === undefined) throw new BrokerError(`${topic}-${partition}`, Errors.LEADER_NOT_AVAILABLE)
    return this.#peer(address)
  }

  /** Calls `ask` with the last known leader, at first with this client, and again while another broker leads. */
  async atLeader<T>(topic: string, partition: number, ask: (leader: WireClient) => Promise<T>): Promise<T> {
    const name = `${topic}-${partition}`
    let failure: unknown
    const attempt = async (): Promise<{ value: T } | undefined> => {
      try {
        if (failure !== undefined) this.#leaders.set(name, await this.leader(topic, partition))
        return { value: await ask(this.#leaders.get(name) ?? this) }
      } catch (error) {
        const isElsewhere = error instanceof BrokerError && ledElsewhere.has(error.code)
        const isPeerGone = error instanceof ConnectionLost && !this.isLost
        if (!isElsewhere && !isPeerGone) throw error
        failure = error
        return undefined
      }
    }
    return (await until(`${name} has a leader`, attempt, { ...often, state: () => String(failure) })).value
  }

  /** Resolves when the broker has responded, perhaps before there are leaders. False: the topic existed. */
  async requestTopic(name: string, numPartitions: number, set: Configs = {}, replicationFactor = -1): Promise<boolean> {
    const configs = Object.entries(set).map(([key, value]) => ({ name: key, value }))
    const topics = [{ name, numPartitions, replicationFactor, assignments: [], configs }]
    const answer = await this.request(createTopics, versions.createTopics, { topics, timeoutMs: hangMs })
    const { errorCode, errorMessage } = answer.topics[0]!
    if (errorCode !== 0 && errorCode !== Errors.TOPIC_ALREADY_EXISTS)
      throw new BrokerError(`CreateTopics for ${name} (${errorMessage})`, errorCode)
    return errorCode === 0
  }

  /** Like `requestTopic`, but also waits until the topic is served. */
  async createTopic(
    name: string,
    partitions: number,
    configs: Configs = {},
    replicationFactor = -1,
  ): Promise<{ created: boolean }> {
    const created = await this.requestTopic(name, partitions, configs, replicationFactor)
    await this.untilServed([{ name, partitions }])
    return { created }
  }

  /** Waits until the leaders of all partitions respond. Kafka's metadata names a leader before it has taken over. */
  async untilServed(topics: readonly Topic[], options: UntilOptions & { inSync?: boolean } = {}): Promise<void> {
    let left = topics
    const areServed = async (): Promise<boolean> => {
      const served = await Promise.all(left.map((topic) => this.#isServed(topic, options.inSync ?? false)))
      left = left.filter((_, index) => !served[index])
      return left.length === 0
    }
    await until("all partitions are served", areServed, { ...often, ...options, state: () => `not ${left[0]!.name}` })
  }

  async #isServed({ name, partitions: count }: Topic, inSync: boolean): Promise<boolean> {
    const { partitions } = await this.describe(name)
    const isReady = ({ leader, isrNodes, replicaNodes }: PartitionMetadata): boolean =>
      leader !== undefined && (!inSync || isrNodes.length === replicaNodes.length)
    if (partitions.length < count || !partitions.every(isReady)) return false
    for (const address of new Set(partitions.map(({ leader }) => leader!))) {
      const led = partitions.filter(({ leader }) => leader === address).map(({ partitionIndex }) => partitionIndex)
      const ends = this.#peer(address).then((leader) => leader.endOffsets(name, led))
      if ((await ends.catch(() => undefined)) === undefined) return false
    }
    return true
  }

  /** Resolves when the group's coordinator serves the group. On a new broker the first requests fail. */
  coordinates(groupId: string): Promise<void> {
    return eventually(`the coordinator of ${groupId} is available`, async () => {
      const found = await this.request(findCoordinator, 3, { key: groupId, keyType: 0, coordinatorKeys: [] })
      if (found.errorCode !== 0) throw new BrokerError("FindCoordinator", found.errorCode)
      const request = { groupId, topics: null, groups: [], requireStable: false }
      const { errorCode } = await (await this.#peer(found)).request(offsetFetch, 7, request)
      if (errorCode !== 0) throw new BrokerError("OffsetFetch", errorCode)
    })
  }

  /** The metadata of these topics, and the brokers. */
  metadata(names: readonly string[], timeoutMs?: number): Promise<ResponseOf<typeof metadata>> {
    const request = {
      topics: names.map((name) => ({ name, topicId: zeroUuid })),
      allowAutoTopicCreation: false,
      includeClusterAuthorizedOperations: false,
      includeTopicAuthorizedOperations: false,
    }
    return this.request(metadata, versions.metadata, request, timeoutMs)
  }

  /** Returns the number of partitions of a topic, or `undefined` if the topic does not exist. */
  async partitionCount(topic: string): Promise<number | undefined> {
    const { errorCode, partitions } = await this.describe(topic)
    return errorCode === 0 ? partitions.length : undefined
  }

  /** The metadata of a topic. Each partition has the address of its leader, if there is one. */
  async describe(topic: string): Promise<{ errorCode: number; partitions: readonly PartitionMetadata[] }> {
    const answer = await this.metadata([topic])
    const { errorCode, partitions } = answer.topics[0]!
    const leaderOf = (id: number): Address | undefined => answer.brokers.find(({ nodeId }) => nodeId === id)
    return { errorCode, partitions: partitions.map((each) => ({ ...each, leader: leaderOf(each.leaderId) })) }
  }

  /** Sends one batch to one partition. `records` is an encoded record batch. */
  async produce(
    topic: string,
    partition: number,
    records: Buffer,
    options: ProduceOptions = {},
  ): Promise<{ errorCode: number; baseOffset: number }> {
    const answer = await this.request(produce, versions.produce, {
      transactionalId: options.transactionalId ?? null,
      acks: options.acks ?? -1,
      timeoutMs: options.timeoutMs ?? 30_000,
      topicData: [{ name: topic, topicId: zeroUuid, partitionData: [{ index: partition, records }] }],
    })
    const { errorCode, baseOffset } = answer.responses[0]!.partitionResponses[0]!
    return { errorCode, baseOffset }
  }

  /** Like `produce`, but throws an error code. Resolves with the base offset. */
  async append(topic: string, partition: number, records: Buffer, options: ProduceOptions = {}): Promise<number> {
    const { errorCode, baseOffset } = await this.produce(topic, partition, records, options)
    if (errorCode !== 0) throw new BrokerError(`Produce to ${topic}-${partition}`, errorCode)
    return baseOffset
  }

  produceToLeader(topic: string, partition: number, records: Buffer, options: ProduceOptions = {}): Promise<number> {
    return this.atLeader(topic, partition, (leader) => leader.append(topic, partition, records, options))
  }

  /**
   * Fetches the records that exist from `offset` on, without waiting for more. The first batch may start before
   * `offset`.
   */
  async fetch(topic: string, partition: number, offset: number, partitionMaxBytes = 8 << 20): Promise<Fetched> {
    return (await this.#fetch(topic, [{ partition, offset }], { maxWaitMs: 0, minBytes: 0, partitionMaxBytes }))[0]!
  }

  /** Sends one fetch request for several partitions, and throws the first error code. */
  async fetchAll(topic: string, positions: readonly Position[], limits: FetchLimits): Promise<Fetched[]> {
    const all = await this.#fetch(topic, positions, limits)
    for (const { partition, errorCode } of all)
      if (errorCode !== 0) throw new BrokerError(`Fetch of ${topic}-${partition}`, errorCode)
    return all
  }

  async #fetch(topic: string, positions: readonly Position[], limits: FetchLimits): Promise<Fetched[]> {
    const { maxWaitMs, minBytes, partitionMaxBytes } = limits
    const partitions = positions.map(({ partition, offset }) => ({ partition, fetchOffset: offset, partitionMaxBytes }))
    const topics = [{ topic, topicId: zeroUuid, partitions }]
    const request = { maxWaitMs, minBytes, maxBytes: fetchBytesMax, topics, forgottenTopicsData: [] }
    const { errorCode, responses } = await this.request(fetch, versions.fetch, request)
    if (errorCode !== 0) throw new Error(`Fetch: ${errorName(errorCode)}`)
    return (responses[0]?.partitions ?? []).map((found) => ({
      partition: found.partitionIndex,
      errorCode: found.errorCode,
      highWatermark: found.highWatermark,
      logStartOffset: found.logStartOffset,
      records: found.records ?? Buffer.alloc(0),
    }))
  }

  /**
   * Timestamp -1 means the latest offset and -2 the earliest. Any other timestamp means the first offset whose
   * timestamp is not lower.
   */
  listOffset(topic: string, partition: number, timestamp: number): Promise<{ offset: number; timestamp: number }> {
    return this.atLeader(topic, partition, async (leader) => {
      const found = (await leader.#listOffsets(topic, [partition], timestamp)).topics[0]!.partitions[0]!
      if (found.errorCode !== 0) throw new BrokerError(`ListOffsets of ${topic}-${partition}`, found.errorCode)
      return { offset: found.offset, timestamp: found.timestamp }
    })
  }

  /** `partitions`: their indexes or their number. Undefined: this broker returns an error for one of them. */
  async endOffsets(topic: string, partitions: number | readonly number[]): Promise<number[] | undefined> {
    const indexes = typeof partitions === "number" ? [...Array(partitions).keys()] : partitions
    const found = (await this.#listOffsets(topic, indexes, -1)).topics[0]?.partitions ?? []
    if (found.length !== indexes.length || found.some(({ errorCode }) => errorCode !== 0)) return undefined
    return found.toSorted((a, b) => a.partitionIndex - b.partitionIndex).map(({ offset }) => offset)
  }

  #listOffsets(name: string, indexes: readonly number[], timestamp: number): Promise<ResponseOf<typeof listOffsets>> {
    const topics = [{ name, partitions: indexes.map((partitionIndex) => ({ partitionIndex, timestamp })) }]
    return this.request(listOffsets, versions.listOffsets, { replicaId: -1, isolationLevel: 0, topics, timeoutMs: 0 })
  }

  producerId(): Promise<{ producerId: number; producerEpoch: number }> {
    const request = { transactionalId: null, transactionTimeoutMs: 60_000, enable2Pc: false, keepPreparedTxn: false }
    return until("the broker has producer ids", async () => {
      const { errorCode, producerId, producerEpoch } = await this.request(initProducerId, 4, request)
      if (errorCode === Errors.COORDINATOR_LOAD_IN_PROGRESS) return undefined
      if (errorCode !== 0) throw new Error(`InitProducerId: ${errorName(errorCode)}`)
      return { producerId, producerEpoch }
    })
  }

  /**
   * Reads every record of a partition in order, from `from` (default: the log start offset) to the high watermark.
   * Verifies the checksum of each batch.
   * Errors: throws on an error code, a wrong checksum, or a fetch below the high watermark without new records.
   */
  async *readPartition(topic: string, partition: number, from?: number): AsyncGenerator<RecordView> {
    let offset = from ?? (await this.listOffset(topic, partition, -2)).offset
    for (;;) {
      const { highWatermark, records } = await this.atLeader(topic, partition, async (client) => {
        const found = await client.fetch(topic, partition, offset)
        if (found.errorCode === 0) return found
        throw new BrokerError(`Fetch of ${topic}-${partition} at offset ${offset}`, found.errorCode)
      })
      if (offset >= highWatermark) return
      const before = offset
      for (const { start, end } of batchesIn(records)) {
        if (!hasValidChecksum(records, start, end))
          throw new Error(`${topic}-${partition}: a batch at or after offset ${offset} has a wrong checksum`)
        const isControl = isControlBatch(records, start)
        for (const record of recordsOf(records.subarray(start, end))) {
          if (record.offset < offset || record.offset >= highWatermark) continue
          offset = record.offset + 1
          if (!isControl) yield record
        }
        // Compaction can remove the last records of a batch, or all of them.
        offset = Math.max(offset, Math.min(batchLastOffset(records, start) + 1, highWatermark))
      }
      if (offset === before) {
        throw new Error(
          `${topic}-${partition}: a fetch at offset ${offset} returned no records, but the high watermark is ${highWatermark}`,
        )
      }
    }
  }
}

/** Connects for the time of `use`. */
export async function withClient<T>(
  address: Address,
  use: (client: WireClient) => Promise<T>,
  options: ConnectOptions = {},
): Promise<T> {
  const client = await WireClient.connect(address, options)
  return use(client).finally(() => client.close())
}
