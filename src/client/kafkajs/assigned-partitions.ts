/**
 * The partitions that are assigned to a kafkajs consumer: where each one continues, and which are paused.
 *
 * Pauses and seeks of the program also apply to partitions that are assigned later.
 */
import type { GroupConsumer } from "../consumer/group/group-consumer.js"
import type { TopicLife } from "../positions/topic-life.js"
import type { Offsets, TopicPartitions } from "./consumer-types.js"
import { type OffsetCommits, type Resolved, uncommitted } from "./offset-commits.js"
import { PausedPartitions } from "./paused-partitions.js"
import type { CommittedOffset } from "./transaction-commits.js"

export interface AssignedPartition extends Resolved {
  /** The partition is lost, or the program has called `seek`. The current batch is outdated. */
  isStale: boolean
  /** Processing of the current batch. */
  work: Promise<void> | undefined
  /** How often the program's function has failed in a row. */
  failures: number
  /** The last offset that the program or a transaction has committed since the last `seek`. */
  committed?: bigint | undefined
}

export type SeekTarget = bigint | "earliest" | "latest"

interface Place {
  readonly topic: string
  readonly partition: number
}

const keyOf = (topic: string, partition: number): string => `${topic}/${partition}`

/** False: the partition is not assigned, or another member is waiting for it. */
export const isKept = (core: GroupConsumer, { topic, partition }: Place): boolean =>
  core.awaitedForMs(topic, partition) === 0

export class AssignedPartitions {
  readonly #assigned = new Map<string, AssignedPartition>()
  readonly #paused = new PausedPartitions()
  /** Targets of `seek` for partitions that are not assigned yet. With `life`, only for that topic. */
  readonly #sought = new Map<string, { readonly to: SeekTarget; readonly life: TopicLife | undefined }>()

  constructor(private readonly offsets: OffsetCommits) {}

  get all(): AssignedPartition[] {
    return [...this.#assigned.values()]
  }

  get(topic: string, partition: number): AssignedPartition | undefined {
    return this.#assigned.get(keyOf(topic, partition))
  }

  isPaused({ topic, partition }: Place): boolean {
    return this.#paused.has(topic, partition)
  }

  add(core: GroupConsumer, partitions: readonly Place[]): void {
    for (const { topic, partition } of partitions) {
      const key = keyOf(topic, partition)
      const assigned: AssignedPartition = {
        ...{ topic, partition, resolved: undefined, count: 0 },
        ...{ isStale: false, work: undefined, failures: 0 },
      }
      this.#assigned.set(key, assigned)
      if (this.isPaused(assigned)) core.setPaused(assigned, true)
      const sought = this.#sought.get(key)
      this.#sought.delete(key)
      if (sought !== undefined && sought.life?.isOver !== true) this.#moveTo(core, assigned, sought.to)
    }
  }

  /**
   * Waits for the current batches of these partitions. `isLost`: other members have them already, so nothing is
   * committed.
   */
  async remove(core: GroupConsumer, partitions: readonly Place[], isLost: boolean): Promise<void> {
    const going = partitions.flatMap(({ topic, partition }) => this.get(topic, partition) ?? [])
    if (isLost) for (const each of going) each.isStale = true
    await Promise.all(going.map(({ work }) => work))
    if (!isLost) await this.offsets.commit(core, going)
    for (const { topic, partition } of going) this.#assigned.delete(keyOf(topic, partition))
  }

  committedByProgram(offsets: readonly CommittedOffset[]): void {
    for (const { topic, partition, offset } of offsets) {
      const assigned = this.get(topic, partition)
      if (assigned === undefined) continue
      assigned.committed = offset
      if (assigned.resolved === offset) assigned.count = 0
    }
  }

  /** A program may commit an offset before it is resolved. */
  uncommitted(): Offsets {
    return uncommitted(this.all.filter(({ resolved, committed }) => resolved !== committed))
  }

  clear(): void {
    this.#assigned.clear()
  }

  seek(core: GroupConsumer | undefined, topic: string, partition: number, to: SeekTarget): void {
    const assigned = this.get(topic, partition)
    if (core === undefined || assigned === undefined || !isKept(core, assigned)) {
      this.#sought.set(keyOf(topic, partition), { to, life: core?.lifeOf({ topic, partition }) })
      return
    }
    if (assigned.work !== undefined) assigned.isStale = true
    this.#moveTo(core, assigned, to)
  }

  #moveTo(core: GroupConsumer, assigned: AssignedPartition, to: SeekTarget): void {
    core.seek(assigned.topic, assigned.partition, to)
    const isCommitted = typeof to === "bigint" && this.offsets.isAutomatic
    assigned.resolved = isCommitted ? to : undefined
    assigned.committed = undefined
    assigned.count = isCommitted ? 1 : 0
    if (isCommitted) void this.offsets.commit(core, [assigned])
  }

  pause(core: GroupConsumer | undefined, topics: readonly { topic: string; partitions?: number[] }[]): void {
    this.#paused.add(topics)
    if (core === undefined) return
    for (const each of this.#assigned.values()) if (this.isPaused(each)) core.setPaused(each, true)
  }

  resume(core: GroupConsumer | undefined, topics: readonly { topic: string; partitions?: number[] }[]): void {
    this.#paused.remove(topics)
    if (core === undefined) return
    for (const each of this.#assigned.values())
      if (each.work === undefined && !this.isPaused(each)) core.setPaused(each, false)
  }

  paused(): TopicPartitions[] {
    const found = new Map<string, number[]>()
    for (const each of this.#assigned.values())
      if (this.isPaused(each)) found.set(each.topic, [...(found.get(each.topic) ?? []), each.partition])
    return [...found].map(([topic, partitions]) => ({ topic, partitions }))
  }
}
