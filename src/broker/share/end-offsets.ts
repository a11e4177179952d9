/** Asks the leaders of partitions for their high watermarks, from which the lag of a share group is computed. */
import type { BrokerId, Offset } from "../../base/ids.js"
import type { MetadataImage } from "../../metadata/image.js"
import { BrokerPeers } from "../../net/broker-peers.js"
import { type ConnectPeer, type PeerAddress, PeerError } from "../../net/peer.js"
import { Errors } from "../../protocol/errors.js"
import { listOffsets } from "../../protocol/messages/list-offsets.js"
import type { ReplicaManager } from "../../replication/replica-manager.js"

export interface EndOffsetsOptions {
  readonly image: () => MetadataImage
  readonly replicas: ReplicaManager
  readonly connect: ConnectPeer
  readonly endpointOf: (brokerId: BrokerId) => PeerAddress | undefined
}

type Partitions = Map<string, Set<number>>

const requestTimeoutMs = 5000
const latestTimestamp = -1

export class EndOffsets {
  readonly #peers: BrokerPeers

  constructor(private readonly options: EndOffsetsOptions) {
    this.#peers = new BrokerPeers(options)
  }

  /** Sends one request to each other leader. Returns a function that gives the offset of each partition, or -1. */
  async of(
    wanted: readonly { readonly topic: string; readonly partition: number }[],
  ): Promise<(topic: string, partition: number) => Offset> {
    const { image, replicas } = this.options
    const found = new Map<string, Offset>()
    const remote = new Map<BrokerId, Partitions>()
    for (const { topic, partition } of wanted) {
      const local = replicas.partition(topic, partition)
      if (local?.isLeader) found.set(`${partition} ${topic}`, local.highWatermark)
      else {
        const leader = image().topics.get(topic)?.partitions[partition]?.leader ?? -1
        const topics: Partitions = remote.get(leader) ?? new Map()
        remote.set(leader, topics.set(topic, (topics.get(topic) ?? new Set<number>()).add(partition)))
      }
    }
    for (const topics of await Promise.all([...remote].map(([leader, partitions]) => this.#ask(leader, partitions))))
      for (const { name, partitions } of topics)
        for (const { partitionIndex, errorCode, offset } of partitions)
          if (errorCode === Errors.NONE) found.set(`${partitionIndex} ${name}`, offset)
    return (topic, partition) => found.get(`${partition} ${topic}`) ?? -1
  }

  async #ask(leader: BrokerId, wanted: Partitions) {
    const topics = [...wanted].map(([name, indexes]) => ({
      name,
      partitions: [...indexes].map((partitionIndex) => ({ partitionIndex, timestamp: latestTimestamp })),
    }))
    try {
      const request = { replicaId: -1, isolationLevel: 0, topics, timeoutMs: requestTimeoutMs }
      const answer = await this.#peers.of(leader)?.request(listOffsets, request, { timeoutMs: requestTimeoutMs })
      answer?.release()
      return answer?.response.topics ?? []
    } catch (error) {
      if (error instanceof PeerError) return []
      throw error
    }
  }

  stop(): void {
    this.#peers.close()
  }
}
