/**
 * Limits the rate at which replicas that are out of sync catch up (KIP-73).
 *
 * Kafka's rates apply to the replicas that the topic settings name as throttled. The rate of the balancer applies to
 * all other replicas that a reassignment adds, so it needs no settings of topics that a crash could leave behind. A
 * broker has one quota for its leaders and one for its followers. Replicas that are in sync or about to join are never
 * limited, because producers wait for them.
 */
import { ByteBudget } from "../../core/base/byte-budget.js"
import type { BrokerId } from "../../core/base/ids.js"

/**
 * A value of `leader.replication.throttled.replicas` or `follower.replication.throttled.replicas`: `*`, or pairs
 * `partition:broker`.
 */
export class ThrottledReplicas {
  readonly #all: boolean
  readonly #pairs: ReadonlySet<string>

  constructor(setting: string) {
    this.#all = setting === "*"
    this.#pairs = new Set(setting.split(",").filter((pair) => pair !== ""))
  }

  has(partition: number, brokerId: BrokerId): boolean {
    return this.#all || this.#pairs.has(`${partition}:${brokerId}`)
  }
}

export interface ThrottleSettings {
  /** `leader.replication.throttled.rate` and `follower.replication.throttled.rate`, in bytes per second. */
  leaderRate(): number
  followerRate(): number
  /** `leader.replication.throttled.replicas` and `follower.replication.throttled.replicas` of a topic. Empty: none. */
  leaderReplicas(topic: string): string
  followerReplicas(topic: string): string
  /** Bytes per second for the new replicas of other reassignments. Undefined: they have no limit. */
  newReplicaRate(): number | undefined
}

interface Place {
  readonly topic: string
  readonly partition: number
  readonly state: { readonly addingReplicas: readonly BrokerId[] }
}

/** The quota of one broker, for its leaders or its followers. */
export class ReplicationQuota {
  readonly #budget: ByteBudget
  readonly #newReplicaBudget: ByteBudget
  /** Only topics with throttled replicas. */
  readonly #topics = new Map<string, ThrottledReplicas>()

  constructor(
    private readonly nodeId: BrokerId,
    nowMs: () => number,
    bytesPerSecond: () => number,
    private readonly replicasOf: (topic: string) => string,
    private readonly newReplicaRate: () => number | undefined,
  ) {
    this.#budget = new ByteBudget(nowMs, bytesPerSecond)
    this.#newReplicaBudget = new ByteBudget(nowMs, () => newReplicaRate()!)
  }

  /** The settings of the topic have changed, or this broker has got or lost its partitions. */
  refresh(topic: string): void {
    const setting = this.replicasOf(topic)
    if (setting === "") this.#topics.delete(topic)
    else this.#topics.set(topic, new ThrottledReplicas(setting))
  }

  /** Whether the topic's setting names the replica of this broker. */
  names({ topic, partition }: Place, brokerId: BrokerId): boolean {
    return this.#topics.size > 0 && this.#topics.get(topic)?.has(partition, brokerId) === true
  }

  /** The budget for the records that this follower copies. Undefined: it has no limit. */
  budgetFor(place: Place, followerId: BrokerId): ByteBudget | undefined {
    if (this.names(place, this.nodeId)) return this.#budget
    const { state } = place
    const isNew = state.addingReplicas.length > 0 && state.addingReplicas.includes(followerId)
    return isNew && this.newReplicaRate() !== undefined ? this.#newReplicaBudget : undefined
  }
}
