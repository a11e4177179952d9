/**
 * Reads the leaders, the in-sync replicas and the active controller of a cluster, and waits for a given state.
 *
 * `electPreferred` is the only function that changes the cluster. Each request goes to the first node that responds,
 * over a new connection, because a node may be killed at any time.
 */
import { describeQuorum } from "../../src/core/protocol/messages/describe-quorum.js"
import { electLeaders } from "../../src/core/protocol/messages/elect-leaders.js"
import { eventually } from "../../verify/harness/until.js"
import { type Address, parseAddress, type WireClient, withClient } from "../../verify/harness/wire-client.js"

export interface PartitionView {
  readonly partition: number
  readonly leader: number
  readonly leaderEpoch: number
  readonly replicas: readonly number[]
  readonly isr: readonly number[]
}

const askMs = 3_000
const lookAgainMs = 25

export class ClusterView {
  readonly #addresses: readonly Address[]

  constructor(bootstrap: string) {
    this.#addresses = bootstrap.split(",").map(parseAddress)
  }

  /** Asks one node after another until one responds. Errors: throws the error of the last node. */
  async ask<T>(question: (client: WireClient) => Promise<T>): Promise<T> {
    let failure: unknown
    for (const address of this.#addresses) {
      try {
        return await withClient(address, question, { timeoutMs: askMs })
      } catch (error) {
        failure = error
      }
    }
    throw failure
  }

  async partitions(topic: string): Promise<PartitionView[]> {
    return this.ask(async (client) => {
      const found = (await client.metadata([topic], askMs)).topics[0]!
      if (found.errorCode !== 0) throw new Error(`Metadata of ${topic}: error ${found.errorCode}`)
      return found.partitions
        .map(({ partitionIndex, leaderId, leaderEpoch, replicaNodes, isrNodes }) => ({
          ...{ partition: partitionIndex, leader: leaderId, leaderEpoch, replicas: replicaNodes, isr: isrNodes },
        }))
        .sort((a, b) => a.partition - b.partition)
    })
  }

  /** Returns the node id of the active controller. */
  async controller(): Promise<number> {
    return this.ask(async (client) => {
      const topics = [{ topicName: "__cluster_metadata", partitions: [{ partitionIndex: 0 }] }]
      const { leaderId } = (await client.request(describeQuorum, 2, { topics }, askMs)).topics[0]!.partitions[0]!
      if (leaderId < 0) throw new Error("there is no active controller")
      return leaderId
    })
  }

  /** Makes the preferred replicas leaders, if they are in sync. */
  async electPreferred(): Promise<void> {
    await this.ask((client) =>
      client.request(electLeaders, 2, { electionType: 0, topicPartitions: null, timeoutMs: askMs }, askMs),
    )
  }

  /**
   * Resolves with the partitions when all of them meet the condition. Errors: throws after `timeoutMs`, with the last
   * state of the partitions.
   */
  async until(
    topic: string,
    what: string,
    isMet: (partition: PartitionView) => boolean,
    timeoutMs?: number,
  ): Promise<PartitionView[]> {
    const read = async (): Promise<PartitionView[]> => {
      const partitions = await this.partitions(topic)
      if (!partitions.every(isMet)) throw new Error(`last state: ${JSON.stringify(partitions)}`)
      return partitions
    }
    return eventually(what, read, { withinMs: timeoutMs, everyMs: lookAgainMs })
  }

  /** Resolves when all replicas are in sync and every partition has a leader. */
  inSync(topic: string, timeoutMs?: number): Promise<PartitionView[]> {
    const isMet = ({ leader, replicas, isr }: PartitionView) => leader >= 0 && isr.length === replicas.length
    return this.until(topic, "all replicas are in sync", isMet, timeoutMs)
  }
}
