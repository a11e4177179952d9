/**
 * Sends the harness's own requests to the brokers, on connections that no fault affects.
 *
 * Has one connection for each broker, and reads topics, end offsets and records, committed or not. Creating topics is
 * its only change. `group-state.ts` does the same for groups.
 */
import type { ConsumerRecord } from "../../client/record.js"
import { BrokerError, ClientError, TimeoutError } from "../../client/errors.js"
import { type Network, NetworkError } from "../../core/env/env.js"
import { pause } from "../../core/env/waiting.js"
import { ConnectionClosed, WireClient } from "../../core/net/wire-client.js"
import { AbortedTransactions } from "../../core/protocol/aborted-transactions.js"
import { listTransactions } from "../../core/protocol/messages/list-transactions.js"
import { batchesIn, recordsOf } from "../../core/protocol/record-batch.js"
import { batchLastOffset, isControlBatch } from "../../core/protocol/batch-header.js"
import { Errors } from "../../core/protocol/errors.js"
import type { Api, RequestInputOf, ResponseOf } from "../../core/protocol/message.js"
import { createTopics } from "../../core/protocol/messages/create-topics.js"
import { fetch } from "../../core/protocol/messages/fetch.js"
import { listOffsets } from "../../core/protocol/messages/list-offsets.js"
import { metadata } from "../../core/protocol/messages/metadata.js"
import type { TestCluster } from "./cluster.js"
import { refuseUnknownOptions } from "../../client/options/unknown-options.js"

export interface TopicSpec {
  readonly partitions?: number
  readonly replicationFactor?: number
  /** Topic configs with Kafka's names. */
  readonly configs?: Readonly<Record<string, string | number | boolean>>
}

export interface PartitionState {
  readonly partition: number
  /** -1: no leader. */
  readonly leader: number
  readonly replicas: readonly number[]
  readonly isr: readonly number[]
  readonly startOffset: bigint
  /** The high watermark: consumers read the records before it. */
  readonly endOffset: bigint
}

export interface TopicState {
  readonly name: string
  readonly topicId: string
  readonly isInternal: boolean
  readonly partitions: readonly PartitionState[]
}

export interface RecordsOptions {
  /** "read_committed" (default): without aborted records, and only up to the first open transaction. */
  readonly isolationLevel?: "read_uncommitted" | "read_committed"
}

const noTopicId = "AAAAAAAAAAAAAAAAAAAAAA"
/** The last version that uses topic names instead of ids. */
const fetchByNameVersion = 12
const fetchBytes = 8 << 20
const earliest = -2
const latest = -1
/** Maximum wait for a leader while a replica runs. Brokers that have just started or lost a leader elect one soon. */
const leaderMsMax = 5_000
const leaderIntervalMs = 20
const [markerLooksMax, markerIntervalMs] = [1_000, 5]
/** An older idle connection is replaced. After `advance("10m")`, the broker could close it under a request. */
const idleMsMax = 300_000

interface Connected {
  readonly incarnation: unknown
  readonly connection: WireClient
  usedMs: number
}

export class Observer {
  /** Connections to the current process of each broker. */
  readonly #connections = new Map<number, Connected>()

  constructor(
    private readonly cluster: TestCluster,
    private readonly network: () => Network,
  ) {}

  close(): void {
    for (const { connection } of this.#connections.values()) connection.close()
    this.#connections.clear()
  }

  /** Errors: ClientError if the broker is not running, or stops before it responds. */
  async ask<A extends Api>(
    brokerId: number,
    api: A,
    request: RequestInputOf<A>,
    version: number = api.maxVersion,
  ): Promise<ResponseOf<A>> {
    const { machine, internalPort, node } = this.cluster.member(brokerId)
    if (node === undefined)
      throw new ClientError("BROKER_DOWN", `broker ${brokerId} is not running: start it with restart()`, true)
    try {
      const address = { host: machine.address, port: internalPort }
      const connection = await this.#connection(brokerId, machine.incarnation, address)
      return await connection.send(api, version, request, "ottla-testing")
    } catch (error) {
      if (!(error instanceof ConnectionClosed || error instanceof NetworkError)) throw error
      throw new ClientError("BROKER_DOWN", `broker ${brokerId} stopped before it responded to ${api.name}`, true, error)
    }
  }

  async #connection(
    brokerId: number,
    incarnation: unknown,
    address: { readonly host: string; readonly port: number },
  ): Promise<WireClient> {
    const known = this.#connections.get(brokerId)
    const usedMs = this.cluster.time.envOf(this.cluster.observer).clock.monotonicMs()
    const isOpen = known !== undefined && known.incarnation === incarnation && !known.connection.isClosed
    if (isOpen && usedMs - known.usedMs < idleMsMax) {
      known.usedMs = usedMs
      return known.connection
    }
    known?.connection.close()
    const connection = await WireClient.connect(this.network(), address)
    this.#connections.set(brokerId, { incarnation, connection, usedMs })
    return connection
  }

  /** Sends the request to any running broker. Errors: ClientError if no broker runs. */
  askAny<A extends Api>(api: A, request: RequestInputOf<A>): Promise<ResponseOf<A>> {
    const running = this.cluster.members.find(({ node }) => node !== undefined) ?? this.cluster.members[0]!
    return this.ask(running.id, api, request)
  }

  /** Errors: ConfigError for an unknown option; BrokerError if the broker refuses the request. */
  async createTopics(topics: Readonly<Record<string, number | TopicSpec>>): Promise<void> {
    const wanted = Object.entries(topics).map(([name, spec]) => {
      const topic: TopicSpec = typeof spec === "number" ? { partitions: spec } : spec
      refuseUnknownOptions("a new topic", topic, { partitions: true, replicationFactor: true, configs: true })
      const { partitions = 1, replicationFactor = -1, configs = {} } = topic
      return {
        name,
        numPartitions: partitions,
        replicationFactor,
        assignments: [],
        configs: Object.entries(configs).map(([key, value]) => ({ name: key, value: String(value) })),
      }
    })
    if (wanted.length === 0) return
    const answer = await this.askAny(createTopics, { topics: wanted, timeoutMs: 30_000, validateOnly: false })
    for (const { errorCode, errorMessage, name } of answer.topics)
      if (errorCode !== Errors.NONE) throw new BrokerError(errorCode, `topic ${name} cannot be created`, errorMessage)
  }

  /** Returns all topics, or only the named one. Errors: BrokerError if it does not exist. */
  async topics(name?: string): Promise<TopicState[]> {
    const answer = await this.askAny(metadata, {
      topics: name === undefined ? null : [{ name, topicId: noTopicId }],
      allowAutoTopicCreation: false,
      includeTopicAuthorizedOperations: false,
      includeClusterAuthorizedOperations: false,
    })
    const states: TopicState[] = []
    for (const topic of answer.topics) {
      if (topic.errorCode !== Errors.NONE) throw new BrokerError(topic.errorCode, `topic ${topic.name}`)
      const topicName = topic.name!
      const partitions: PartitionState[] = []
      for (const { partitionIndex, leaderId, replicaNodes, isrNodes } of topic.partitions) {
        const isLed = this.cluster.members.some(({ id, node }) => id === leaderId && node !== undefined)
        const [startOffset, endOffset] = isLed ? await this.#ends(topicName, partitionIndex, leaderId) : [-1n, -1n]
        partitions.push({
          partition: partitionIndex,
          leader: leaderId,
          replicas: replicaNodes,
          isr: isrNodes,
          startOffset,
          endOffset,
        })
      }
      partitions.sort((a, b) => a.partition - b.partition)
      states.push({ name: topicName, topicId: topic.topicId, isInternal: topic.isInternal, partitions })
    }
    return states.sort((a, b) => (a.name < b.name ? -1 : 1))
  }

  async #ends(topic: string, partition: number, leader: number): Promise<[bigint, bigint]> {
    const ends: bigint[] = []
    for (const timestamp of [earliest, latest]) {
      const answer = await this.ask(leader, listOffsets, {
        replicaId: -1,
        isolationLevel: 0,
        topics: [{ name: topic, partitions: [{ partitionIndex: partition, timestamp }] }],
        timeoutMs: 1000,
      })
      const found = answer.topics[0]!.partitions[0]!
      ends.push(found.errorCode === Errors.NONE ? BigInt(found.offset) : -1n)
    }
    return [ends[0]!, ends[1]!]
  }

  /** Returns the topic when each partition has a leader. Errors: BrokerError; ClientError if a partition gets none. */
  async #ledTopic(topic: string): Promise<TopicState> {
    const { clock, timers } = this.cluster.time.envOf(this.cluster.observer)
    const untilMs = clock.monotonicMs() + leaderMsMax
    for (;;) {
      const [state] = await this.topics(topic)
      // A new leader knows its end only when enough replicas are in sync.
      const leaderless = state!.partitions.filter(({ startOffset, endOffset }) => startOffset < 0n || endOffset < 0n)
      if (leaderless.length === 0) return state!
      const lost = leaderless.find(({ replicas }) => !replicas.some((id) => this.cluster.member(id).node !== undefined))
      if (lost !== undefined || clock.monotonicMs() >= untilMs) {
        const { partition } = lost ?? leaderless[0]!
        throw new ClientError("BROKER_DOWN", `${topic}-${partition} has no running leader`, true)
      }
      await pause(timers, leaderIntervalMs)
    }
  }

  /** The transactions that are committed or aborted, and whose markers are not yet in all their partitions. */
  async #decidedTransactions(): Promise<string[]> {
    const request = { stateFilters: ["PrepareCommit", "PrepareAbort"], producerIdFilters: [] }
    const running = this.cluster.members.filter(({ node }) => node !== undefined)
    const answers = await Promise.all(running.map(({ id }) => this.ask(id, listTransactions, request)))
    return answers.flatMap(({ transactionStates }) => transactionStates.map(({ transactionalId }) => transactionalId))
  }

  /** A commit is acknowledged before its markers are written. Returns a transaction whose markers do not come. */
  async #untilMarked(): Promise<string | undefined> {
    // With a manual clock, only the short pauses of these timers end by themselves.
    const { timers } = this.cluster.envOf("observer")
    let waiting = await this.#decidedTransactions()
    for (let looks = 0; waiting.length > 0 && looks < markerLooksMax; looks++) {
      await pause(timers, markerIntervalMs)
      const decided = await this.#decidedTransactions()
      waiting = waiting.filter((id) => decided.includes(id))
    }
    return waiting[0]
  }

  /**
   * Returns the records up to the high watermark by partition and offset. Errors: BrokerError; ClientError if a
   * partition has no leader; TimeoutError if it lacks the marker of a transaction that has ended.
   */
  async records(topic: string, { isolationLevel = "read_committed" }: RecordsOptions = {}): Promise<ConsumerRecord[]> {
    const unmarked = isolationLevel === "read_committed" ? await this.#untilMarked() : undefined
    const { partitions } = await this.#ledTopic(topic)
    const all: ConsumerRecord[] = []
    for (const { partition, leader, startOffset, endOffset } of partitions) {
      for (let next = Number(startOffset); next < Number(endOffset);) {
        const { bytes, aborted } = await this.#fetch(topic, partition, leader, next, isolationLevel)
        const from = next
        for (const { start, end } of batchesIn(bytes)) {
          if (!aborted.passes(bytes, start, end) && !isControlBatch(bytes, start))
            for (const { offset, timestamp, key, value, headers } of recordsOf(bytes, start))
              if (offset >= next) all.push({ topic, partition, offset: BigInt(offset), timestamp, key, value, headers })
          next = Math.max(next, batchLastOffset(bytes, start) + 1)
        }
        if (next === from && unmarked !== undefined)
          throw new TimeoutError(`${topic}-${partition}: the transaction ${unmarked} has ended, but lacks its markers`)
        if (next === from) break
      }
    }
    return all
  }

  async #fetch(
    topic: string,
    partition: number,
    leader: number,
    fetchOffset: number,
    isolationLevel: RecordsOptions["isolationLevel"],
  ): Promise<{ bytes: Buffer; aborted: AbortedTransactions }> {
    const answer = await this.ask(
      leader,
      fetch,
      {
        maxWaitMs: 0,
        minBytes: 0,
        isolationLevel: isolationLevel === "read_committed" ? 1 : 0,
        topics: [
          { topic, topicId: noTopicId, partitions: [{ partition, fetchOffset, partitionMaxBytes: fetchBytes }] },
        ],
        forgottenTopicsData: [],
      },
      fetchByNameVersion,
    )
    const { errorCode, records, abortedTransactions } = answer.responses[0]!.partitions[0]!
    if (errorCode !== Errors.NONE) throw new BrokerError(errorCode, `${topic}-${partition} at ${fetchOffset}`)
    return {
      bytes: records === null ? Buffer.alloc(0) : (records as Buffer),
      aborted: new AbortedTransactions(abortedTransactions ?? []),
    }
  }
}
