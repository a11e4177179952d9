/**
 * Decides when a consumer commits the offsets of its group, and which ones: when the program asks for it, periodically,
 * when it has nothing to do, before partitions are given up, and when the consumer is closed.
 *
 * `offsets.ts` sends the requests. Invariant: a failed commit is not retried for a partition that was given up in the
 * meantime.
 */
import type { Env, Timer } from "../../../core/env/env.js"
import { Errors } from "../../../core/protocol/errors.js"
import { inBackground } from "../../background.js"
import { BrokerError, ConfigError, GroupError } from "../../errors.js"
import type { TopicPartition } from "../record-reader.js"
import { withStored } from "../../positions/commit-notes.js"
import { recreatedText } from "./commit-topics.js"
import { type Membership, partitionKey } from "./membership.js"
import type { GroupOffsets, OffsetToCommit } from "./offsets.js"
import type { Assigned, Processed, Start } from "./processed.js"
import type { Starts } from "./starts.js"

export interface OffsetAndMetadata extends TopicPartition {
  /** Offset of the next record to read. */
  readonly offset: bigint
  readonly metadata?: string
}

export interface CommitsOptions {
  readonly groupId: string
  readonly topics: readonly string[]
  readonly requestTimeoutMs: number
  /** Undefined: there are no automatic commits. */
  readonly autoCommitIntervalMs: number | undefined
  /** Also commits before the interval is over, when all records are processed and no more arrive. */
  readonly commitsWhenIdle: boolean
}

/**
 * Limit for requests that delay others: commits before partitions are given up, and requests when the consumer is
 * closed.
 */
export const goodbyeMs = 5_000
/** A consumer is idle after this time without a record. So a busy consumer commits only periodically. */
const idleMs = 50
/** Shortest time between two commits of an idle consumer. It limits the load that occasional records cause. */
const idleCommitGapMs = 500

const isTooLarge = (error: unknown): boolean =>
  error instanceof BrokerError && error.errorCode === Errors.OFFSET_METADATA_TOO_LARGE

const keyOf = ({ topic, partition }: TopicPartition): string => partitionKey(topic, partition)

/** A seek to the end finds a further start in a partition, and the last one counts. */
function entriesOf(starts: readonly Start[]): OffsetToCommit[] {
  const last = new Map(starts.filter((start) => start.isUncommitted()).map((start) => [start.assigned, start.offset]))
  return [...last].map(([{ topic, partition, position }, offset]) => ({
    topic,
    partition,
    offset,
    leaderEpoch: -1,
    metadata: "",
    life: position.life,
  }))
}

export class Commits {
  /** Resolves when the last call of `commitStarts` has ended. */
  starting: Promise<void> | undefined
  #timer: Timer | undefined
  #idleTimer: Timer | undefined
  /** Undefined: the program has records. */
  #idleSinceMs: number | undefined
  #idleCommitMs = Number.NEGATIVE_INFINITY
  #isEnded = false
  #isCommitting = false

  constructor(
    private readonly env: Env,
    private readonly offsets: GroupOffsets,
    private readonly processed: Processed,
    private readonly membership: Membership,
    private readonly starts: Starts,
    private readonly options: CommitsOptions,
  ) {
    this.#commitLater()
  }

  /** Errors: GroupError, BrokerError, ConnectionError, ClosedError. */
  commitProcessed(): Promise<void> {
    return this.#commitProcessed(this.processed.all, this.options.requestTimeoutMs)
  }

  /**
   * The same request stores the `starts` of other partitions, as `commitStarts` does.
   * Errors: those of `commitProcessed`; ConfigError for an invalid offset; GroupError for a partition that is not
   * assigned to this consumer, and for an offset of an earlier topic with the same name.
   */
  async commit(offsets: readonly OffsetAndMetadata[], starts: readonly Start[] = []): Promise<void> {
    const entries = offsets.map((each) => this.#entryOf(each))
    const { requestTimeoutMs } = this.options
    if (starts.length === 0) return this.#commit(() => entries, requestTimeoutMs)
    const named = new Set(entries.map(keyOf))
    const isOther = (partition: TopicPartition): boolean => !named.has(keyOf(partition))
    const collect = (): OffsetToCommit[] => [...entries, ...entriesOf(starts).filter(isOther)]
    await this.#commit(collect, requestTimeoutMs, (partition) => isOther(partition) && this.#isMark(partition))
  }

  #entryOf({ topic, partition, offset, metadata = "" }: OffsetAndMetadata): OffsetToCommit {
    if (typeof offset !== "bigint" || offset < 0n || offset > BigInt(Number.MAX_SAFE_INTEGER))
      throw new ConfigError(`commit: offset of ${topic}-${partition} is ${offset}; it must be a bigint of at least 0n`)
    const { groupId, topics } = this.options
    const assigned = this.processed.of(topic, partition)
    const what = `group ${groupId}: offsets of ${topic}-${partition} are not committed`
    // The coordinator accepts commits from any member. But the member that has the partition now may have committed a
    // higher offset.
    if (assigned === undefined && topics.includes(topic))
      throw new GroupError(Errors.ILLEGAL_GENERATION, what, "the partition is not assigned to this consumer")
    const at = Number(offset)
    const life = this.processed.lifeOf({ topic, partition }, at)
    if (life !== assigned?.position.life) throw new GroupError(Errors.UNKNOWN_TOPIC_ID, what, recreatedText(topic))
    const leaderEpoch = assigned?.position.epochFor(at) ?? -1
    return { topic, partition, offset: at, leaderEpoch, metadata, life }
  }

  /** Commits the processed records of these partitions if automatic commits are enabled. Errors are logged. */
  async byItself(assigned = this.processed.all): Promise<void> {
    const { autoCommitIntervalMs, requestTimeoutMs } = this.options
    if (autoCommitIntervalMs === undefined || this.membership.identity.epoch < 0) return
    await this.#orLog(this.#commitProcessed(assigned, Math.min(requestTimeoutMs, goodbyeMs)), "warn")
  }

  /**
   * Errors are logged. Without automatic commits of its own, the consumer only marks a first start, so that a later
   * start at the beginning still gets all records.
   */
  commitStarts(starts: readonly Start[], level: "debug" | "warn" = "warn"): void {
    const withinMs = Math.min(this.options.requestTimeoutMs, goodbyeMs)
    const isMark = (partition: TopicPartition): boolean => this.#isMark(partition)
    const committed = this.#commit(() => entriesOf(starts), withinMs, isMark)
    this.starting = this.#orLog(committed, level)
  }

  #isMark({ topic, partition }: TopicPartition): boolean {
    return this.options.autoCommitIntervalMs === undefined && this.processed.of(topic, partition)!.committed < 0
  }

  #commitLater(): void {
    const { autoCommitIntervalMs } = this.options
    if (autoCommitIntervalMs === undefined) return
    this.#timer = this.env.timers.after(autoCommitIntervalMs, () => {
      this.#commitLater()
      this.#commitInBackground()
    })
  }

  #commitInBackground(): void {
    if (this.#isCommitting || this.membership.identity.epoch < 0) return
    this.#isCommitting = true
    // A request that times out closes its connection. So a short interval must not lead to a short timeout.
    const withinMs = Math.max(this.options.autoCommitIntervalMs ?? 0, goodbyeMs)
    const committed = this.#orLog(this.#commitProcessed(this.processed.all, withinMs)).finally(() => {
      this.#isCommitting = false
    })
    inBackground(this.env, "committing offsets", committed)
  }

  /** The program has got records. */
  busy(): void {
    this.#idleSinceMs = undefined
  }

  /** The program has processed its records and waits for more. */
  idle(): void {
    if (!this.options.commitsWhenIdle || this.#isEnded) return
    this.#idleSinceMs ??= this.env.clock.monotonicMs()
    if (this.#idleTimer === undefined) this.#commitIfIdleAfter(idleMs)
  }

  #commitIfIdleAfter(delayMs: number): void {
    this.#idleTimer = this.env.timers.after(delayMs, () => {
      this.#idleTimer = undefined
      if (this.#idleSinceMs === undefined) return
      const nowMs = this.env.clock.monotonicMs()
      const leftMs = Math.max(this.#idleSinceMs + idleMs, this.#idleCommitMs + idleCommitGapMs) - nowMs
      if (leftMs >= 1 || this.#isCommitting) return this.#commitIfIdleAfter(leftMs >= 1 ? leftMs : idleMs)
      if (this.processed.toCommit(this.processed.all).length === 0) return
      this.#idleCommitMs = nowMs
      this.#commitInBackground()
    })
  }

  /** `level`: "warn" if no later commit may follow. */
  async #orLog(commit: Promise<void>, level: "debug" | "warn" = "debug"): Promise<void> {
    try {
      await commit
    } catch (error) {
      const { groupId } = this.options
      this.env.log.log(level, "an automatic commit has failed, so the group keeps its earlier offsets", {
        groupId,
        error: String(error),
      })
    }
  }

  async #commitProcessed(assigned: readonly Assigned[], withinMs: number): Promise<void> {
    const { processed, env, options } = this
    const commit = () => this.#commit(() => processed.toCommit(assigned), withinMs)
    try {
      await commit()
    } catch (error) {
      if (!isTooLarge(error)) throw error
      const message =
        "offset.metadata.max.bytes of the brokers is below 4096, so records that are finished out of order are processed again after a rebalance"
      if (processed.commitsFinished) env.log.log("warn", message, { groupId: options.groupId })
      processed.commitsFinished = false
      await commit()
    }
  }

  async #commit(
    collect: () => readonly OffsetToCommit[],
    withinMs: number,
    isMark?: (partition: TopicPartition) => boolean,
  ): Promise<void> {
    const before = this.processed.all
    const isOurs = (offsets: readonly OffsetToCommit[]) =>
      offsets.every(({ topic, partition }) => {
        const assigned = this.processed.of(topic, partition)
        return assigned !== undefined && before.includes(assigned)
      })
    const noted = (): OffsetToCommit[] =>
      collect().map((each) => {
        const { metadata } = this.starts.noted(each, isMark?.(each))
        return { ...each, metadata: withStored(metadata, this.processed.of(each.topic, each.partition)?.stored) }
      })
    // No step may lie between a commit and `#committed`. The next commit would replace its offsets by their starts.
    const send = (offsets: () => readonly OffsetToCommit[]): Promise<void> =>
      this.offsets.commit(offsets, withinMs, isOurs).then((committed) => this.#committed(committed))
    await send(noted).catch((error: unknown) => {
      if (!isTooLarge(error)) throw error
      return send(collect)
    })
  }

  #committed(committed: readonly OffsetToCommit[]): void {
    for (const each of committed) {
      const assigned = this.processed.of(each.topic, each.partition)
      if (assigned !== undefined && assigned.position.life === each.life) this.processed.committed(assigned, each)
    }
  }

  /** Stops the commits in the background. */
  end(): void {
    this.#isEnded = true
    this.#idleTimer?.cancel()
    this.#timer?.cancel()
  }
}
