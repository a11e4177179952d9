/**
 * Reads a sample with Kafka's own APIs. End offsets count the records, and the sizes of the leaders' logs the bytes.
 *
 * Bytes out and the durations of writes are not available. They are 0 here, and the charts omit them.
 */
import { metadataTopic } from "../../../client/admin/cluster.js"
import type { Cluster } from "../../../client/cluster/cluster.js"
import { earliestTimestamp, latestTimestamp } from "../../../client/cluster/lookup.js"
import { Errors } from "../../../core/protocol/errors.js"
import { apiVersions } from "../../../core/protocol/messages/api-versions.js"
import { describeLogDirs } from "../../../core/protocol/messages/describe-log-dirs.js"
import { describeQuorum } from "../../../core/protocol/messages/describe-quorum.js"
import { listGroups } from "../../../core/protocol/messages/list-groups.js"
import { listOffsets } from "../../../core/protocol/messages/list-offsets.js"
import { metadata } from "../../../core/protocol/messages/metadata.js"
import { offsetFetch } from "../../../core/protocol/messages/offset-fetch.js"
import { askAny, askBroker, sampleTimeoutMs } from "./ask.js"
import type { BrokerList } from "./brokers.js"
import type { BrokerReport, Counter, PartitionEnd, SourceReport } from "./sample.js"

interface LedTopic {
  readonly name: string
  readonly topicId: string
  readonly partitions: { readonly partitionIndex: number; readonly leaderEpoch: number }[]
}

/** By topic and partition. */
type Numbers = ReadonlyMap<string, readonly number[]>

/** Errors: ClientError. */
export async function readKafka(cluster: Cluster, { ids, mayDescribeCluster }: BrokerList): Promise<SourceReport> {
  const { topics } = await askAny(cluster, metadata, metadata.request.create({ topics: null }))
  const led = new Map(ids.map((id) => [id, [] as LedTopic[]]))
  for (const { name, topicId, partitions } of topics)
    for (const partition of partitions) {
      const ofLeader = led.get(partition.leaderId)
      if (ofLeader?.at(-1)?.name === name) ofLeader.at(-1)!.partitions.push(partition)
      else ofLeader?.push({ name: name!, topicId, partitions: [partition] })
    }
  const names = new Map(topics.map(({ topicId, name }) => [topicId, name!]))
  const reports = await Promise.all(
    ids.map((id) => new BrokerReader(cluster, id, led.get(id)!).read(mayDescribeCluster, names)),
  )
  const answering = ids.find((_, index) => reports[index] !== undefined)
  return {
    brokers: new Map(ids.map((id, index) => [id, reports[index]])),
    topics: new Map(topics.map(({ name, topicId, isInternal }) => [name!, { topicId, isInternal }])),
    controllerId: mayDescribeCluster && answering !== undefined ? await controllerOf(cluster, answering) : -1,
  }
}

/** A broker forwards the request. Without a quorum it waits, and so would later requests on the same connection. */
async function controllerOf(cluster: Cluster, id: number): Promise<number> {
  const request = { topics: [{ topicName: metadataTopic, partitions: [{ partitionIndex: 0 }] }] }
  const partition = (await askBroker(cluster, id, describeQuorum, request))?.topics[0]?.partitions[0]
  return partition?.errorCode === Errors.NONE ? partition.leaderId : -1
}

class BrokerReader {
  constructor(
    private readonly cluster: Cluster,
    private readonly id: number,
    private readonly led: readonly LedTopic[],
  ) {}

  /** `names` are those of topics, by their id. */
  async read(maySeeSizes: boolean, names: ReadonlyMap<string, string>): Promise<BrokerReport | undefined> {
    const { cluster, id } = this
    const { clock } = cluster.env
    // This is first, so the round trip does not include the time to connect.
    const listed = await askBroker(cluster, id, listGroups, { statesFilter: [], typesFilter: [] })
    if (listed === undefined) return undefined
    const beganMs = clock.monotonicMs()
    const pong = await askBroker(cluster, id, apiVersions, { clientSoftwareName: "ottla", clientSoftwareVersion: "1" })
    const atMs = clock.monotonicMs()
    const [ends, sizes, starts, groups] = await Promise.all([
      this.#offsets(latestTimestamp),
      maySeeSizes ? this.#sizes() : undefined,
      this.#offsets(earliestTimestamp),
      this.#commits(listed.groups, names),
    ])
    const counters = new Map<string, Counter>()
    const led = new Map<string, PartitionEnd[]>()
    for (const { name, topicId, partitions } of this.led) {
      led.set(name, [])
      for (const { partitionIndex: index, leaderEpoch } of partitions) {
        const of = (numbers: Numbers | undefined) => numbers?.get(name)?.[index] ?? Number.NaN
        const counter: Counter = {
          topic: name,
          isLed: true,
          sinceMs: Number.NaN,
          totals: [of(ends), of(sizes), 0, 0, 0],
        }
        counters.set(`${name} ${topicId} ${index} ${leaderEpoch}`, counter)
        led.get(name)!.push({ index, startOffset: of(starts), highWatermark: of(ends) })
      }
    }
    const roundTripMs = pong === undefined ? Number.NaN : atMs - beganMs
    return {
      sample: { incarnationId: "", atMs, counters, roundTripMs, connections: Number.NaN, software: null },
      ends: led,
      groups: groups ?? [],
      hasAllGroups: groups !== undefined && listed.errorCode === Errors.NONE,
      jobs: [],
    }
  }

  async #offsets(timestamp: number): Promise<Numbers> {
    const topics = this.led.map(({ name, partitions }) => ({
      name,
      partitions: partitions.map(({ partitionIndex }) => ({ partitionIndex, timestamp })),
    }))
    const request = { replicaId: -1, isolationLevel: 0, topics, timeoutMs: sampleTimeoutMs }
    const found = new Map<string, number[]>(this.led.map(({ name }) => [name, []]))
    for (const { name, partitions } of (await askBroker(this.cluster, this.id, listOffsets, request))?.topics ?? [])
      for (const { partitionIndex, errorCode, offset } of partitions)
        if (errorCode === Errors.NONE && found.has(name)) found.get(name)![partitionIndex] = offset
    return found
  }

  async #sizes(): Promise<Numbers> {
    const found = new Map<string, number[]>(this.led.map(({ name }) => [name, []]))
    const answer = await askBroker(this.cluster, this.id, describeLogDirs, { topics: null })
    for (const { name, partitions } of answer?.results.flatMap(({ topics }) => topics) ?? [])
      for (const { partitionIndex, partitionSize, isFutureKey } of partitions)
        if (!isFutureKey && found.has(name)) found.get(name)![partitionIndex] = partitionSize
    return found
  }

  /** Undefined: unknown. Brokers without KIP-709 would need a request for each group. */
  async #commits(listed: readonly { readonly groupId: string }[], names: ReadonlyMap<string, string>) {
    if (listed.length === 0) return []
    const groups = listed.map(({ groupId }) => ({ groupId, memberId: null, memberEpoch: -1, topics: null }))
    const answer = await askBroker(this.cluster, this.id, offsetFetch, { groupId: "", topics: [], groups })
    return answer?.groups
      .filter(({ errorCode }) => errorCode === Errors.NONE)
      .map(({ groupId, topics }) => ({
        groupId,
        topics: topics
          .map(({ name, topicId, partitions }) => ({
            name: name || (names.get(topicId) ?? ""),
            partitions: partitions
              .filter(({ committedOffset }) => committedOffset >= 0)
              .map(({ partitionIndex, committedOffset }) => ({ index: partitionIndex, committedOffset })),
          }))
          .filter(({ name, partitions }) => name !== "" && partitions.length > 0),
      }))
  }
}
