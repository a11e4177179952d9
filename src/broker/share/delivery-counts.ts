/** Counts what happens to the records of share partitions on this broker, for metrics and DescribeQueues. */
import type { ShareKey } from "../coordinator/share/contract.js"
import type { Timer, Timers } from "../../core/env/env.js"

/** Numbers of records. They never decrease. */
export interface DeliveryCounts {
  delivered: number
  /** Deliveries after the first one of a record. */
  redelivered: number
  accepted: number
  /** By the member, or because its session has ended. */
  released: number
  /** By the member, or set aside by the broker with a dead letter. */
  rejected: number
  /** Their lock has ended without an acknowledgement. */
  expired: number
  /** Archived at the delivery limit. */
  exhausted: number
  /** Offsets that the log has deleted before they were finished. */
  deleted: number
  /** Unique jobs that have given way to another job with their key. */
  replaced: number
  /** Unique jobs that a tombstone has removed. */
  cancelled: number
  /** Tombstones of a unique queue, also those that have found no job. */
  cancellations: number
}

export const noCounts = (): DeliveryCounts => ({
  delivered: 0,
  redelivered: 0,
  accepted: 0,
  released: 0,
  rejected: 0,
  expired: 0,
  exhausted: 0,
  deleted: 0,
  replaced: 0,
  cancelled: 0,
  cancellations: 0,
})

/** `partition`: the one that was loaded last. */
export interface CountedTopic extends ShareKey {
  readonly topic: string
  readonly counts: DeliveryCounts
}

/** Pairs of a group and a topic. The pair that was loaded longest ago is forgotten first. */
export const countedTopicsMax = 20_000

/** A broker is not told that a group is deleted, so it asks. */
export const endedCheckIntervalMs = 30_000
const openChecksMax = 200

/** The counts stay when a share partition is unloaded, and end with their group or topic. */
export class CountedTopics {
  readonly #topics = new Map<string, CountedTopic>()
  #timer: Timer | undefined

  constructor(
    private readonly timers: Timers,
    /** Never rejects. */
    private readonly hasEnded: (key: ShareKey) => Promise<boolean>,
  ) {}

  of(key: ShareKey, topic: string): DeliveryCounts {
    const name = `${key.topicId}:${key.groupId}`
    const counts = this.#topics.get(name)?.counts ?? noCounts()
    this.#topics.delete(name)
    this.#topics.set(name, { ...key, topic, counts })
    if (this.#topics.size > countedTopicsMax) this.#topics.delete(this.#topics.keys().next().value!)
    this.#checkLater()
    return counts
  }

  all(): CountedTopic[] {
    return [...this.#topics.values()]
  }

  stop(): void {
    this.#timer?.cancel()
    this.#topics.clear()
  }

  #checkLater(): void {
    this.#timer ??= this.timers.after(endedCheckIntervalMs, () => void this.#forgetEnded())
  }

  async #forgetEnded(): Promise<void> {
    const left = [...this.#topics]
    while (left.length > 0 && this.#topics.size > 0) {
      const checks = left.splice(-openChecksMax).map(async ([name, counted]) => {
        // A partition that was loaded in the meantime has replaced the entry.
        if ((await this.hasEnded(counted)) && this.#topics.get(name) === counted) this.#topics.delete(name)
      })
      await Promise.all(checks)
    }
    this.#timer = undefined
    if (this.#topics.size > 0) this.#checkLater()
  }
}
