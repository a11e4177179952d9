/**
 * Lets retention and compaction advance as far as the queues of each partition have finished their jobs.
 *
 * The leader turns the jobs beyond `job-limits.ts` into dead letters. Followers take their start offset from the
 * leader, so they ask for the progress of the queues only to compact.
 */
import type { Offset } from "../../core/base/ids.js"
import { shellWord } from "../../core/base/shell-word.js"
import { Slots } from "../../core/base/slots.js"
import { DiskError } from "../../core/env/env.js"
import { keepingQueues } from "../metadata/copied-queues.js"
import { activeMirrorOf } from "../metadata/mirrors.js"
import { groupOverrides, queueSource } from "../metadata/queues.js"
import type { Condition } from "../../core/observe/conditions.js"
import { Errors } from "../../core/protocol/errors.js"
import type { Partition } from "../replication/partition.js"
import type { LogManager } from "../storage/log-manager.js"
import type { Services } from "../requests/services.js"
import { type JobLimits, jobLimits } from "./job-limits.js"
import { letterRoute } from "./letter-route.js"

const partitionsAtOnce = 64
/** Each of them has the state of its queue and some letters in memory. */
const givingUpAtOnce = 4
const conditionsMax = 10

/** A queue that keeps records past their retention. */
interface Holder {
  readonly groupId: string
  readonly offset: Offset
  readonly records: number
  readonly failure: Error | undefined
}

export class QueueRetention {
  readonly #slots = new Slots(partitionsAtOnce)
  readonly #givingUp = new Slots(givingUpAtOnce)
  readonly #asking = new Set<Partition>()
  readonly #limiting = new Set<Partition>()
  readonly #holders = new Map<Partition, readonly Holder[]>()
  /** By group: the offset below which its jobs are deleted without letters. */
  readonly #forfeited = new WeakMap<Partition, Map<string, Offset>>()
  #isStopped = false

  constructor(
    private readonly services: () => Services,
    private readonly logs: LogManager,
    private readonly onBroken: (error: unknown) => void,
  ) {}

  /** `appliesLimits` false: only for logs that are compacted or need space. */
  check(appliesLimits: boolean): void {
    const { image, replicas, configs } = this.services()
    const extraMs = configs.brokerNumber("ottla.queue.retention.extra.ms")
    const byTopic = keepingQueues(image())
    for (const partition of this.#holders.keys())
      if (!partition.servesAsLeader || !byTopic.has(partition.topic)) this.#holders.delete(partition)
    for (const [topic, queues] of byTopic)
      for (const index of image().topics.get(topic)?.partitions.keys() ?? []) {
        const partition = replicas.partition(topic, index)
        if (partition === undefined) continue
        const limits = partition.servesAsLeader && (appliesLimits || partition.log.local.needsSpace)
        if (limits || partition.log.config.cleanupPolicy.compact)
          this.#begin(this.#asking, this.#slots, partition, () => this.#check(partition, queues, limits, extraMs))
      }
  }

  stop(): void {
    this.#isStopped = true
  }

  conditions(): Condition[] {
    const byTopic = keepingQueues(this.services().image())
    const found = new Map<string, Condition>()
    for (const [{ topic, log }, holders] of this.#holders)
      for (const { groupId, offset, records, failure } of holders) {
        if (found.size >= conditionsMax || found.has(groupId) || !byTopic.get(topic)?.includes(groupId)) continue
        const word = shellWord(groupId)
        const why = failure === undefined ? "" : `. Its dead letters are not stored: ${failure.message}`
        found.set(groupId, {
          kind: "queue-retention",
          level: "near",
          text: `the queue ${groupId} keeps ${records} records of ${log.name} past their retention, for its job at offset ${offset}${why}`,
          remedy: `Start a worker, or raise retention.ms if the job is delayed (ottla queue describe ${word}). If the queue is not needed: ottla group delete ${word}`,
        })
      }
    return [...found.values()]
  }

  #begin(running: Set<Partition>, slots: Slots, partition: Partition, work: () => Promise<void>): void {
    if (running.has(partition)) return
    running.add(partition)
    slots
      .run(async () => (this.#isStopped ? undefined : work()))
      .catch((error: unknown) => error instanceof DiskError || this.onBroken(error))
      .finally(() => running.delete(partition))
  }

  async #check(
    partition: Partition,
    queues: readonly string[],
    appliesLimits: boolean,
    extraMs: number,
  ): Promise<void> {
    const starts = await this.#release(partition, queues)
    if (!appliesLimits || starts === undefined) return
    const { env, tiered } = this.services()
    const found = await jobLimits(partition, {
      nowMs: env.clock.wallMs(),
      trustedMs: this.logs.trustedClock.wallMs(),
      extraMs,
      needsSpace: partition.log.local.needsSpace,
      tiering: tiered?.tiering,
    })
    const end = Math.max(found.expiredEnd, ...found.limits.map(({ below }) => below))
    if (starts.every((start) => start >= end)) return void this.#holders.delete(partition)
    this.#begin(this.#limiting, this.#givingUp, partition, async () => {
      const holders: Holder[] = []
      for (const [index, groupId] of queues.entries())
        if (starts[index]! < end) holders.push(await this.#limit(partition, groupId, starts[index]!, found))
      this.#holders.set(
        partition,
        holders.filter(({ records }) => records > 0),
      )
      await this.#release(partition, queues)
    })
  }

  /** Returns the first offset that each queue needs. Undefined: one is unknown, and the log keeps what it has kept. */
  async #release(partition: Partition, queues: readonly string[]): Promise<Offset[] | undefined> {
    const { log, highWatermark } = partition
    const starts = await Promise.all(queues.map((groupId) => this.#neededFrom(partition, groupId)))
    if (this.#isStopped || !starts.every((start) => start !== undefined)) return undefined
    log.local.release(queues, Math.min(highWatermark, ...starts))
    await log.deleteOldSegments(this.services().env.clock.wallMs(), this.logs.trustedClock.wallMs())
    return starts
  }

  async #neededFrom(partition: Partition, groupId: string): Promise<Offset | undefined> {
    const { shareState } = this.services()
    const key = { groupId, topicId: partition.topicId, partition: partition.partition }
    const { errorCode, startOffset } = await shareState.summary(key)
    if (errorCode !== Errors.NONE) return undefined
    if (startOffset < 0 && !this.#hasJobsWithoutStart(partition, groupId)) return Number.POSITIVE_INFINITY
    return Math.max(startOffset, partition.logStartOffset, this.#forfeited.get(partition)?.get(groupId) ?? 0)
  }

  #hasJobsWithoutStart(partition: Partition, groupId: string): boolean {
    const { image, shareSettings } = this.services()
    // The start offset of a copied queue arrives after its records.
    if (queueSource(groupOverrides(image(), groupId), partition.topic) === undefined)
      return activeMirrorOf(image(), partition.topicId) !== undefined
    return shareSettings(groupId, partition).offsetReset.type === "earliest"
  }

  async #limit(partition: Partition, groupId: string, start: Offset, found: JobLimits): Promise<Holder> {
    const services = this.services()
    const { topic } = partition
    const source = queueSource(groupOverrides(services.image(), groupId), topic)
    // A copied queue has no worker whose permissions could store letters. Its source applies the limits.
    if (source === undefined) return { groupId, offset: start, records: found.expiredEnd - start, failure: undefined }
    const usedMs = services.shares.sessions.hasGroup(groupId) ? Number.POSITIVE_INFINITY : source.sinceMs
    const limits = found.limits.filter(({ usedUntilMs }) => usedMs <= usedUntilMs)
    // No job is due that early, so this passes only markers and aborted records.
    const withoutJobs = { below: found.expiredEnd, reason: "", dueUntilMs: -1 }
    let offset = start
    let failure: Error | undefined
    for (const { below, reason, dueUntilMs } of [...limits, withoutJobs]) {
      if (offset >= below || failure !== undefined) continue
      const reached = await services.shares.giveUpBelow(groupId, partition, below, reason, dueUntilMs)
      if (!(reached instanceof Error)) offset = Math.max(offset, reached ?? 0)
      else if (dueUntilMs >= 0 && letterRoute(services, groupId, topic) instanceof Error) {
        // Otherwise the permission to read a topic would be enough to fill the disk.
        const fields = { groupId, log: partition.log.name, below, error: reached.message }
        services.env.log.log("error", "jobs far past their retention are deleted without dead letters", fields)
        this.#forfeited.set(partition, new Map(this.#forfeited.get(partition)).set(groupId, below))
        offset = below
      } else failure = reached
    }
    return { groupId, offset, records: found.expiredEnd - offset, failure }
  }
}
