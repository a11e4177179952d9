/** Counts what happens to the records of share partitions on this broker, for metrics and DescribeQueues. */
import type { Uuid } from "../../base/ids.js"

/** Numbers of records. They never decrease. */
export interface DeliveryCounts {
  delivered: number
  /** Deliveries after the first one of a record. */
  redelivered: number
  accepted: number
  /** By the member, or because its session has ended. */
  released: number
  rejected: number
  /** Their lock has ended without an acknowledgement. */
  expired: number
  /** Archived at the delivery limit. */
  exhausted: number
}

export const noCounts = (): DeliveryCounts => ({
  delivered: 0,
  redelivered: 0,
  accepted: 0,
  released: 0,
  rejected: 0,
  expired: 0,
  exhausted: 0,
})

export interface CountedTopic {
  readonly groupId: string
  readonly topicId: Uuid
  readonly topic: string
  readonly counts: DeliveryCounts
}

/** Pairs of a group and a topic. The pair that was loaded longest ago is forgotten first. */
export const countedTopicsMax = 20_000

/** The counts stay when a share partition is unloaded. */
export class CountedTopics {
  readonly #topics = new Map<string, CountedTopic>()

  of(groupId: string, topicId: Uuid, topic: string): DeliveryCounts {
    const key = `${topicId}:${groupId}`
    const counted = this.#topics.get(key) ?? { groupId, topicId, topic, counts: noCounts() }
    this.#topics.delete(key)
    this.#topics.set(key, counted)
    if (this.#topics.size > countedTopicsMax) this.#topics.delete(this.#topics.keys().next().value!)
    return counted.counts
  }

  all(): CountedTopic[] {
    return [...this.#topics.values()]
  }
}
