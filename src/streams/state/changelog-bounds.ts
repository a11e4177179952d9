/** Asks the brokers where a changelog starts and ends, and decides whether stored entries can be continued. */
import { Admin } from "../../client/admin/admin.js"
import { truncationOffsets } from "../../client/admin/epoch-ends.js"
import { Routing } from "../../client/cluster/routing.js"
import type { Cluster } from "../../client/cluster/cluster.js"
import { ClientError } from "../../client/errors.js"
import { thrownText } from "../../client/thrown-text.js"
import type { Env } from "../../core/env/env.js"
import { backoffMs, pause } from "../../core/env/waiting.js"
import { StreamsError } from "../errors.js"
import type { Checkpoint } from "./kept-store.js"

export interface Bounds {
  readonly topicId: string
  /** Wall time before the requests. */
  readonly askedAtMs: number
  /** `end` is the high watermark, so it includes open transactions. */
  readonly partitions: readonly { readonly partition: number; readonly start: number; readonly end: number }[]
  /** The topic has lost records that the checkpoint includes, although it may have others at their offsets. */
  readonly isTruncated?: boolean
}

const requestTimeoutMs = 30_000
/** A new topic needs a moment to reach all brokers. */
export const missingTopicMsMax = 30_000
const retryMsMax = 1_000
/** Kafka's default of `delete.retention.ms`. */
const defaultTombstoneMs = 86_400_000
/** The rest allows for different clocks, and for the time until the tombstones are read. */
const trustedPart = 0.9

export const unreadable = (topic: string, error: unknown): StreamsError =>
  error instanceof StreamsError
    ? error
    : new StreamsError("RESTORE_FAILED", `state cannot be restored from ${topic}: ${thrownText(error)}`, error)

class MissingTopic extends Error {}

export class ChangelogBounds {
  readonly #admin: Admin

  constructor(
    private readonly env: Env,
    private readonly cluster: Cluster,
  ) {
    this.#admin = new Admin(env, cluster, { timeoutMs: requestTimeoutMs })
  }

  /** Undefined `partition`: all. Waits for brokers as long as `isWanted`, and then returns undefined. */
  async of(
    topic: string,
    partition: number | undefined,
    checkpoint: Checkpoint | undefined,
    isWanted: () => boolean,
  ): Promise<Bounds | undefined> {
    let hasWarned = false
    let missingSinceMs: number | undefined
    for (let attempts = 1; isWanted(); attempts++) {
      const pauseMs = backoffMs(attempts, 10, retryMsMax)
      try {
        const bounds = await this.#ask(topic, partition)
        if (!this.isReplaced(topic, bounds.topicId))
          return { ...bounds, isTruncated: await this.#isTruncated(topic, checkpoint, bounds) }
        this.cluster.refresh()
      } catch (error) {
        if (error instanceof MissingTopic) {
          missingSinceMs ??= this.env.clock.monotonicMs()
          if (this.env.clock.monotonicMs() - missingSinceMs > missingTopicMsMax) throw unreadable(topic, error)
        } else if (!(error instanceof ClientError && error.retriable)) throw unreadable(topic, error)
        else if (pauseMs === retryMsMax && !hasWarned) {
          hasWarned = true
          this.env.log.log("warn", "a restore waits for a broker", { topic, reason: error.message })
        }
      }
      if (isWanted()) await pause(this.env.timers, pauseMs)
    }
    return undefined
  }

  /** The metadata with which records are fetched has no topic with this name and id. */
  isReplaced(topic: string, topicId: string): boolean {
    const view = this.cluster.topic(topic)
    return view !== undefined && view.topicId !== topicId
  }

  /** A response to a write has no epoch. If the metadata is outdated, the store is restored once without need. */
  leaderEpochOf(topic: string, partition: number): number {
    return this.cluster.topic(topic)?.partitions[partition]?.leaderEpoch ?? -1
  }

  async #isTruncated(topic: string, checkpoint: Checkpoint | undefined, bounds: Bounds): Promise<boolean> {
    if (checkpoint?.topicId !== bounds.topicId) return false
    const known = bounds.partitions.flatMap(({ partition }) => {
      const leaderEpoch = checkpoint.epochs?.[partition] ?? -1
      return leaderEpoch < 0 ? [] : [{ topic, partition, leaderEpoch, offset: checkpoint.offsets[partition]! }]
    })
    const offsets = await truncationOffsets(new Routing(this.env, this.cluster, requestTimeoutMs), known)
    return offsets.some((offset) => offset !== undefined)
  }

  async #ask(topic: string, partition: number | undefined): Promise<Bounds> {
    const askedAtMs = this.env.clock.wallMs()
    // The metadata for fetching is requested at the same time.
    this.cluster.topic(topic)
    const described = (await this.#admin.describeTopics([topic]))[0]!
    if (described.error?.code === "UNKNOWN_TOPIC_OR_PARTITION")
      throw new MissingTopic("the topic does not exist. Create it, or reset the application")
    if (described.error !== undefined) throw described.error
    const count = described.partitions.length
    if (partition !== undefined && partition >= count)
      throw new MissingTopic(`it has no partition ${partition}. Reset the application if its input has new partitions`)
    const numbers = partition === undefined ? Array.from({ length: count }, (_, index) => index) : [partition]
    const found = await this.#admin.listOffsets(
      numbers.flatMap((each) => (["earliest", "latest"] as const).map((at) => ({ topic, partition: each, at }))),
    )
    const offsets = found.map((each) => {
      if (each.error !== undefined) throw each.error
      return Number(each.offset)
    })
    const partitions = numbers.map((each, at) => ({
      partition: each,
      start: offsets[2 * at]!,
      end: offsets[2 * at + 1]!,
    }))
    return { topicId: described.topicId, askedAtMs, partitions }
  }

  /**
   * Compaction may have removed tombstones that follow the checkpoint. `markers`: offsets after the checkpoint that
   * cannot have been tombstones.
   */
  async mayLackTombstones(topic: string, checkpoint: Checkpoint, bounds: Bounds, markers: number): Promise<boolean> {
    if (bounds.partitions.every(({ partition, end }) => end <= (checkpoint.offsets[partition] ?? end) + markers))
      return false
    const keys = ["cleanup.policy", "delete.retention.ms"]
    const [result] = await this.#admin.describeConfigs([{ type: "topic", name: topic, keys }]).catch(() => [])
    const configs = result === undefined || result.error !== undefined ? [] : result.configs
    const [policy, tombstoneMs] = keys.map((key) => configs.find(({ name }) => name === key)?.value)
    if (policy?.includes("compact") === false) return false
    return bounds.askedAtMs - checkpoint.completeAtMs > Number(tombstoneMs ?? defaultTombstoneMs) * trustedPart
  }
}

/** Moves a checkpoint over the marker of its last commit, if the topic has lost all records up to that marker. */
export function pastDeletedMarker(checkpoint: Checkpoint, { partitions }: Bounds): Checkpoint {
  const { partition, start, end } = partitions[0]!
  const lacksOnlyMarker = start === end && checkpoint.offsets[partition] === end - 1
  return lacksOnlyMarker ? { ...checkpoint, offsets: { [partition]: end }, epochs: {} } : checkpoint
}

/** Why the changelog does not continue the checkpoint. Undefined: it does. */
export function mismatchOf({ topicId, offsets }: Checkpoint, bounds: Bounds): string | undefined {
  if (topicId !== bounds.topicId) return "the topic was deleted and created again"
  for (const { partition, start, end } of bounds.partitions) {
    const offset = offsets[partition] ?? start
    if (offset > end) return `the store is at offset ${offset}, but partition ${partition} ends at ${end}`
    if (offset < start) return `the store is at offset ${offset}, but partition ${partition} starts at ${start}`
  }
  return bounds.isTruncated ? "the topic has lost records that the store contains" : undefined
}
