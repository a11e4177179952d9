/** The brokers and the topic of the waits workload, and single requests to them. */
import { ClientCore } from "../../../src/client/core.js"
import { Errors } from "../../../src/core/protocol/errors.js"
import type { Api, RequestInputOf, ResponseOf } from "../../../src/core/protocol/message.js"
import { fetch } from "../../../src/core/protocol/messages/fetch.js"
import { metadata } from "../../../src/core/protocol/messages/metadata.js"
import { produce } from "../../../src/core/protocol/messages/produce.js"
import type { World } from "../../../src/core/sim/world.js"
import { produceRequest } from "../../../src/programs/node/fixtures/broker-world.js"
import { type Member, TestCluster, type WorldTime } from "../../../src/programs/testing/cluster.js"
import type { ReadableBytes } from "../../checkers/fetches-wake.js"
import { DiskLogs, type StoredLog } from "../../disk-logs.js"
import { WireConnection } from "../../harness/wire-connection.js"
import type { WaitsOptions } from "./options.js"

export const topic = "t"
export const requestTimeoutMs = 10_000

export class WaitsSite {
  readonly cluster: TestCluster
  readonly partitions: readonly number[]
  topicId = ""
  isOver = false

  constructor(
    readonly world: World,
    readonly options: WaitsOptions,
    private readonly violated: (what: string) => void,
  ) {
    this.partitions = Array.from({ length: options.partitions }, (_, partition) => partition)
    const time: WorldTime = {
      envOf: (machine) => machine.env,
      passUntil: (work) => work,
      sleep: (ms) => world.sleep(ms),
      advance: (ms) => world.sleep(ms),
    }
    this.cluster = new TestCluster(world, time, {
      count: options.brokers,
      settings: {
        "transaction.state.log.num.partitions": "1",
        "replica.fetch.min.bytes": String(options.followerMinBytes),
        "replica.fetch.max.bytes": String(options.partitionMaxBytes),
        "replica.fetch.wait.max.ms": "1000",
        "auto.leader.rebalance.enable": "false",
        "ottla.hot.cache.bytes": String(options.hotCacheBytes),
      },
      ports: [],
      files: undefined,
      gate: { admit: (_, connection) => connection },
      onFatal: (id, reason) => violated(`broker ${id} stopped by itself: ${reason}`),
    })
  }

  client(): ClientCore {
    const { cluster } = this
    return new ClientCore(cluster.envOf("clients"), {
      bootstrap: cluster.bootstrap,
      requestTimeout: requestTimeoutMs,
      logger: {},
    })
  }

  connect({ machine, clientPort }: Member): Promise<WireConnection | undefined> {
    const options = { name: "waits", violated: this.violated, timedOut() {} }
    return WireConnection.connect(this.cluster.clients.env, { host: machine.address, port: clientPort }, options)
  }

  logOf({ machine }: Member, partition: number): StoredLog | undefined {
    return new DiskLogs(machine.disk).log(`${this.topicId}/${partition}`, topic)
  }

  async leaderKnownTo(member: Member, partition: number): Promise<number | undefined> {
    const answer = await this.#ask(member, metadata, 12, {
      topics: [{ name: null, topicId: this.topicId }],
      includeClusterAuthorizedOperations: false,
      includeTopicAuthorizedOperations: false,
    })
    return answer?.topics[0]?.partitions.find(({ partitionIndex }) => partitionIndex === partition)?.leaderId
  }

  /** Writes one record with acks=1. */
  async write(leader: Member, partition: number, bytes: number): Promise<void> {
    await this.#ask(leader, produce, 12, produceRequest("x".repeat(bytes), { topic, partition, acks: 1 }))
  }

  /** Takes the sizes of the batches from the broker's disk, and the ends for consumers from a new consumer's fetch. */
  async readableBytes(member: Member): Promise<ReadableBytes> {
    const logs = this.partitions.map((partition) => this.logOf(member, partition))
    const partitions = logs.map((log, partition) => ({
      partition,
      fetchOffset: log?.endOffset ?? 0,
      partitionMaxBytes: 1,
    }))
    const topics = [{ topic: "", topicId: this.topicId, partitions }]
    const answer = await this.#ask(member, fetch, fetch.maxVersion, {
      maxWaitMs: 0,
      minBytes: 0,
      topics,
      forgottenTopicsData: [],
    })
    return (partition, fetchOffset, isolation) => {
      const [log, found] = [logs[partition], answer?.responses[0]?.partitions[partition]]
      if (log === undefined || found?.errorCode !== Errors.NONE) return 0
      const ends = {
        written: log.endOffset,
        read_uncommitted: found.highWatermark,
        read_committed: found.lastStableOffset,
      }
      const batches = log.batches.slice(log.indexOf(fetchOffset), log.indexOf(ends[isolation]))
      return batches.reduce((bytes, { from, to }) => bytes + to - from, 0)
    }
  }

  /** Uses a new connection, so that the broker remembers nothing of earlier requests. */
  async #ask<A extends Api>(
    member: Member,
    api: A,
    version: number,
    request: RequestInputOf<A>,
  ): Promise<ResponseOf<A> | undefined> {
    const connection = await this.connect(member)
    const answer = await connection?.send(api, version, request, requestTimeoutMs)
    connection?.close()
    return answer?.ok ? answer.value : undefined
  }
}
