/**
 * Runs three nodes for checks that expect a single broker, and moves partition leaders during a check.
 *
 * Each move changes the order of replicas and elects the preferred leaders. Then, if the check allows, a node other
 * than the bootstrap server is killed and restarted. Between checks no leader moves, and all replicas are in sync.
 */
import { alterPartitionReassignments } from "../../src/core/protocol/messages/alter-partition-reassignments.js"
import { metadata } from "../../src/core/protocol/messages/metadata.js"
import { eventually } from "../../verify/harness/until.js"
import type { WireClient } from "../../verify/harness/wire-client.js"
import { Cluster, nodeCount } from "../../verify/harness/cluster.js"
import { openNetwork } from "./open-network.js"
import { ClusterView } from "./view.js"

/**
 * Time between two moves. If a group's coordinator moves more often than sessions expire, failed members are never
 * removed: each new coordinator gives every member a full session, and an unfinished rebalance is lost with the old
 * coordinator. So `groupCalmMs` leaves enough time for a member's session (6 s) and a rebalance.
 */
const calmMs = 400
const groupCalmMs = 12_000
const lookAgainMs = 50

interface Replicas {
  readonly topic: string
  readonly partition: number
  readonly replicas: readonly number[]
  readonly leaderEpoch: number
  readonly isInSync: boolean
}

export class MovingCluster {
  moves = 0
  #isMoving = false
  #mover: Promise<void> = Promise.resolve()
  readonly #view: ClusterView

  private constructor(private readonly cluster: Cluster) {
    this.#view = new ClusterView(cluster.bootstrap)
  }

  /** Starts the cluster, with each node in its own rack. No leader moves until `stir` is called. */
  static async start(directory: string, settings: Readonly<Record<string, string>>): Promise<MovingCluster> {
    const network = await openNetwork("any", nodeCount)
    const cluster = await Cluster.create({
      network,
      home: directory,
      settings: { ...settings, ...replicatedSettings },
      optionsOf: ({ id }) => ({ settings: { "broker.rack": `RACK${id}` } }),
    })
    await cluster.start()
    return new MovingCluster(cluster)
  }

  /** The address of the node that is never killed. */
  get bootstrap(): string {
    return this.cluster.bootstrap.split(",")[0]!
  }

  get port(): number {
    return Number(this.bootstrap.split(":")[1])
  }

  get dataDirectory(): string {
    return this.cluster.node(1).directory
  }

  get isAlive(): boolean {
    return this.cluster.node(1).isAlive
  }

  get lastLines(): string {
    return this.cluster.nodes.map(({ id, output }) => `node ${id}:\n${output.slice(-2000)}`).join("\n")
  }

  /** Moves leaders until `calm` is called. If the check tests groups, the moves are less frequent. */
  stir({ isAboutGroups, kills }: { readonly isAboutGroups: boolean; readonly kills: boolean }): void {
    this.#isMoving = true
    this.#mover = this.#move(isAboutGroups ? groupCalmMs : calmMs, kills)
  }

  /**
   * Ends the moves. Resolves when all replicas are in sync. Errors: rejects with an error that occurred during the
   * moves.
   */
  async calm(): Promise<void> {
    this.#isMoving = false
    await this.#mover
    await eventually("all replicas are in sync", async () => {
      const behind = (await this.#view.ask(allReplicas)).filter(({ isInSync }) => !isInSync)
      if (behind.length > 0) throw new Error(JSON.stringify(behind.slice(0, 5)))
    })
  }

  async #move(betweenMs: number, kills: boolean): Promise<void> {
    for (let victim = 2; this.#isMoving; victim = victim === nodeCount ? 2 : victim + 1) {
      await this.#counted(async () => {
        await this.#view.ask(rotate)
        await this.#view.electPreferred()
      })
      await this.#stay(betweenMs)
      if (!kills) continue
      await this.#counted(async () => {
        await this.cluster.node(victim).kill()
        await pause(calmMs)
      })
      await this.cluster.node(victim).start()
      await this.#stay(betweenMs)
    }
  }

  async #counted(act: () => Promise<void>): Promise<void> {
    const before = new Map((await this.#view.ask(allReplicas)).map((one) => [nameOf(one), one.leaderEpoch]))
    await act()
    for (const one of await this.#view.ask(allReplicas))
      this.moves += one.leaderEpoch - (before.get(nameOf(one)) ?? one.leaderEpoch)
  }

  async #stay(ms: number): Promise<void> {
    const deadlineMs = Date.now() + ms
    while (this.#isMoving && Date.now() < deadlineMs) await pause(lookAgainMs)
  }

  async stop(): Promise<void> {
    await this.cluster.stop()
    await this.cluster.network.close()
  }
}

/** Overrides the value that is set for a single broker. */
const replicatedSettings = { "offsets.topic.replication.factor": "3" }

const nameOf = ({ topic, partition }: Replicas) => `${topic}-${partition}`

const pause = (ms: number): Promise<void> => new Promise((resolve) => setTimeout(resolve, ms))

async function allReplicas(client: WireClient): Promise<Replicas[]> {
  const answer = await client.request(metadata, 12, {
    ...{ topics: null, allowAutoTopicCreation: false },
    ...{ includeClusterAuthorizedOperations: false, includeTopicAuthorizedOperations: false },
  })
  return answer.topics.flatMap(({ name, partitions }) =>
    partitions.map(({ partitionIndex, replicaNodes, isrNodes, leaderEpoch }) => ({
      ...{ topic: name!, partition: partitionIndex, replicas: replicaNodes, leaderEpoch },
      isInSync: isrNodes.length === replicaNodes.length,
    })),
  )
}

/** Makes the second replica of each partition the first one, which is the preferred leader. */
async function rotate(client: WireClient): Promise<void> {
  const topics = new Map<string, { partitionIndex: number; replicas: number[] }[]>()
  for (const { topic, partition, replicas } of await allReplicas(client)) {
    if (replicas.length < 2) continue
    const turned = [...replicas.slice(1), replicas[0]!]
    topics.set(topic, [...(topics.get(topic) ?? []), { partitionIndex: partition, replicas: turned }])
  }
  await client.request(alterPartitionReassignments, 0, {
    timeoutMs: 5000,
    topics: [...topics].map(([name, partitions]) => ({ name, partitions })),
  })
}
