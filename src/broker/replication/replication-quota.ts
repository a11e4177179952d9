/**
 * Limits the rate at which replicas that are out of sync catch up (KIP-73).
 *
 * Applies only to the replicas that the topic settings name as throttled. There is one budget for a broker's leaders
 * and one for its followers. In-sync replicas are never limited, because a throttle must not remove them from the
 * in-sync set.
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
}

/** The quota of one broker, for its leaders or its followers. */
export class ReplicationQuota {
  readonly #budget: ByteBudget
  /** Only topics with throttled replicas. */
  readonly #topics = new Map<string, ThrottledReplicas>()

  constructor(
    private readonly nodeId: BrokerId,
    nowMs: () => number,
    bytesPerSecond: () => number,
    private readonly replicasOf: (topic: string) => string,
  ) {
    this.#budget = new ByteBudget(nowMs, bytesPerSecond)
  }

  /** The settings of the topic have changed, or this broker has got or lost its partitions. */
  refresh(topic: string): void {
    const setting = this.replicasOf(topic)
    if (setting === "") this.#topics.delete(topic)
    else this.#topics.set(topic, new ThrottledReplicas(setting))
  }

  holdsFor(topic: string, partition: number): boolean {
    return this.#topics.size > 0 && this.#topics.get(topic)?.has(partition, this.nodeId) === true
  }

  get isSpent(): boolean {
    return this.#budget.isSpent
  }

  spend(topic: string, partition: number, bytes: number): void {
    if (this.holdsFor(topic, partition)) this.#budget.spend(bytes)
  }
}
