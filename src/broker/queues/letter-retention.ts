/**
 * Lets the retention of a dead-letter topic advance to its first open letter, or to the limits of `job-limits.ts`.
 *
 * The leader looks for open letters only among the records that are past their retention. Followers take their start
 * offset from the leader.
 */
import type { Offset } from "../../core/base/ids.js"
import { shellWord } from "../../core/base/shell-word.js"
import { Slots } from "../../core/base/slots.js"
import { DiskError } from "../../core/env/env.js"
import type { Condition } from "../../core/observe/conditions.js"
import { keepingQueues } from "../metadata/copied-queues.js"
import { activeMirrorOf } from "../metadata/mirrors.js"
import { groupOverrides, queueSource, queueTopics } from "../metadata/queues.js"
import type { Partition } from "../replication/partition.js"
import type { Services } from "../requests/services.js"
import type { LogManager } from "../storage/log-manager.js"
import { type JobLimits, jobLimits } from "./job-limits.js"
import { hasUserRetention, letterOwners } from "./letter-owners.js"
import { letterRoute } from "./letter-route.js"

/** Each of them has a client. */
const partitionsAtOnce = 4
const conditionsMax = 10

export interface LetterSearch {
  readonly groupId: string
  readonly topic: string
  readonly partition: number
  readonly below: Offset
}

export interface OpenLetter {
  /** Of the first one, or `below` if there is none. */
  readonly offset: Offset
  /** A consumer group ends when it has had no member for `offsets.retention.minutes`. */
  readonly hasGroup: boolean
}

export type FindOpenLetter = (search: LetterSearch) => Promise<OpenLetter | Error>

interface Hold {
  readonly from: Offset
  /** Undefined: no record is kept past its retention. */
  readonly condition?: Condition
}

export class LetterRetention {
  readonly #slots = new Slots(partitionsAtOnce)
  readonly #running = new Set<Partition>()
  /** Of the partitions that this broker leads. */
  #holds = new Map<Partition, Hold>()
  #isStopped = false

  constructor(
    private readonly services: () => Services,
    private readonly logs: LogManager,
    private readonly findOpen: FindOpenLetter,
    private readonly onBroken: (error: unknown) => void,
  ) {}

  /** `appliesLimits` false: only logs that need space are searched. */
  check(appliesLimits: boolean): void {
    const services = this.services()
    const image = services.image()
    const before = this.#holds
    this.#holds = new Map()
    for (const [name, topic] of image.topics) {
      const groups = letterOwners(image, name)
      // Letters that a queue reads are kept as its jobs.
      if (groups === undefined || keepingQueues(image).has(name)) continue
      const waits = !hasUserRetention(services, name, groups) && activeMirrorOf(image, topic.topicId) === undefined
      for (const index of topic.partitions.keys()) {
        const partition = services.replicas.partition(name, index)
        if (partition === undefined) continue
        const hold = before.get(partition) ?? { from: 0 }
        partition.log.local.release(groups, waits ? hold.from : Number.POSITIVE_INFINITY)
        if (!waits || !partition.servesAsLeader) continue
        this.#holds.set(partition, hold)
        if (appliesLimits || partition.log.local.needsSpace) this.#begin(partition, groups)
      }
    }
  }

  stop(): void {
    this.#isStopped = true
  }

  conditions(): Condition[] {
    return [...this.#holds.values()].flatMap(({ condition }) => condition ?? []).slice(0, conditionsMax)
  }

  #begin(partition: Partition, groups: readonly string[]): void {
    if (this.#running.has(partition)) return
    this.#running.add(partition)
    this.#slots
      .run(async () => (this.#isStopped ? undefined : this.#advance(partition, groups)))
      .catch((error: unknown) => error instanceof DiskError || this.onBroken(error))
      .finally(() => this.#running.delete(partition))
  }

  async #advance(partition: Partition, groups: readonly string[]): Promise<void> {
    const { env, configs, tiered } = this.services()
    const { log } = partition
    const found = await jobLimits(partition, {
      nowMs: env.clock.wallMs(),
      trustedMs: this.logs.trustedClock.wallMs(),
      extraMs: configs.brokerNumber("ottla.queue.retention.extra.ms"),
      needsSpace: log.local.needsSpace,
      tiering: tiered?.tiering,
    })
    let hold: Hold = { from: found.expiredEnd }
    for (const groupId of groups)
      if (hold.from > partition.logStartOffset)
        hold = (await this.#holdOf(partition, groupId, hold.from, found)) ?? hold
    if (this.#isStopped || !this.#holds.has(partition)) return
    this.#holds.set(partition, hold)
    log.local.release(groups, hold.from)
    await log.deleteOldSegments(env.clock.wallMs(), this.logs.trustedClock.wallMs())
  }

  /** Undefined: the group keeps no record below the offset. */
  async #holdOf(partition: Partition, groupId: string, below: Offset, found: JobLimits): Promise<Hold | undefined> {
    const services = this.services()
    const { topic, log } = partition
    const first = await this.findOpen({ groupId, topic, partition: partition.partition, below })
    const own = groupOverrides(services.image(), groupId)
    const sources = queueTopics(own).filter((name) => queueSource(own, name)?.deadLetterTopic === topic)
    const isQueue = sources.length > 0
    const error = first instanceof Error ? first.message : undefined
    // Otherwise a worker could keep any topic by naming it.
    if (
      error !== undefined &&
      isQueue &&
      sources.every((name) => letterRoute(services, groupId, name) instanceof Error)
    )
      return undefined
    const open = first instanceof Error ? partition.logStartOffset : first.offset
    const isUsed = isQueue ? services.shares.sessions.hasGroup(groupId) : first instanceof Error || first.hasGroup
    const usedMs = isUsed
      ? Number.POSITIVE_INFINITY
      : Math.max(...sources.map((name) => queueSource(own, name)!.sinceMs))
    const limits = found.limits.filter(({ usedUntilMs }) => usedMs <= usedUntilMs)
    const from = Math.min(below, Math.max(open, ...limits.map((limit) => limit.below)))
    if (from > open) {
      const reason = log.local.needsSpace ? "the disk is almost full" : "the group has no member"
      const fields = { groupId, log: log.name, below: from, reason }
      services.env.log.log("warn", "open dead letters are deleted after their retention", fields)
    }
    if (from >= below) return undefined
    const why = error === undefined ? `for its dead letter at offset ${from}` : `because they cannot be read: ${error}`
    const text = `the ${isQueue ? "queue" : "group"} ${groupId} keeps ${found.expiredEnd - from} records of ${log.name} past their retention, ${why}`
    const remedy = `Send the dead letters back or drop them (ottla queue peek ${shellWord(groupId)}), or set another retention.ms for ${topic}`
    return { from, condition: { kind: "queue-retention", level: "near", text, remedy } }
  }
}
