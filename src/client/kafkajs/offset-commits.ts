/**
 * Commits the offsets of a kafkajs consumer automatically: after each batch, and within a batch after an interval or a
 * number of messages.
 *
 * Invariant: only offsets after resolved messages or from `seek` are committed.
 */
import type { GroupConsumer } from "../consumer/group/group-consumer.js"
import type { Clock } from "../../core/env/env.js"
import type { ConsumerRunConfig, Offsets, PartitionOffset } from "./consumer-types.js"
import { asKafkaJSError } from "./errors.js"

/** The resolved messages of a partition. */
export interface Resolved {
  readonly topic: string
  readonly partition: number
  /** The offset to commit. Undefined: no message was resolved. */
  resolved: bigint | undefined
  /** The number of offsets that are resolved and not committed. */
  count: number
}

type Committer = Pick<GroupConsumer, "commit">

export interface OffsetCommitsParts {
  readonly clock: Pick<Clock, "monotonicMs">
  readonly onCommitted: (offsets: Offsets) => void
  readonly onFailed: (error: Error) => void
}

export class OffsetCommits {
  #config: ConsumerRunConfig = {}
  #lastCommitMs = 0

  constructor(private readonly parts: OffsetCommitsParts) {}

  /** Applies the options of `run`. */
  begin(config: ConsumerRunConfig): void {
    this.#config = config
    this.#lastCommitMs = this.parts.clock.monotonicMs()
  }

  get isAutomatic(): boolean {
    return this.#config.autoCommit !== false
  }

  /** False: only the end of a batch makes a commit due. */
  get commitsWithinBatches(): boolean {
    return (this.#config.autoCommitInterval ?? this.#config.autoCommitThreshold ?? null) !== null
  }

  async commitIfDue(core: Committer, partitions: readonly Resolved[], isBatchOver = false): Promise<void> {
    const { autoCommitInterval = null, autoCommitThreshold = null } = this.#config
    const nowMs = this.parts.clock.monotonicMs()
    const count = partitions.reduce((sum, each) => sum + each.count, 0)
    const isDue =
      (autoCommitInterval !== null && nowMs - this.#lastCommitMs >= autoCommitInterval) ||
      (autoCommitThreshold !== null && count >= autoCommitThreshold) ||
      isBatchOver
    if (count === 0 || !isDue) return
    this.#lastCommitMs = nowMs
    await this.commit(core, partitions)
  }

  /**
   * Does nothing if `autoCommit` is off. Errors are passed to `onFailed`, not thrown: the next commit includes these
   * offsets.
   */
  async commit(core: Committer, all: readonly Resolved[]): Promise<void> {
    if (!this.isAutomatic) return
    const partitions = all.filter(({ count }) => count > 0)
    const offsets = uncommitted(partitions)
    if (offsets.topics.length === 0) return
    const counts = partitions.map(({ count }) => count)
    for (const each of partitions) each.count = 0
    try {
      await core.commit(
        offsets.topics.flatMap(({ topic, partitions }) =>
          partitions.map(({ partition, offset }) => ({ topic, partition, offset: BigInt(offset) })),
        ),
      )
      this.parts.onCommitted(offsets)
    } catch (error) {
      for (const [index, each] of partitions.entries()) each.count += counts[index]!
      this.parts.onFailed(asKafkaJSError(error))
    }
  }
}

export function uncommitted(partitions: readonly Resolved[]): Offsets {
  const topics = new Map<string, PartitionOffset[]>()
  for (const { topic, partition, resolved, count } of partitions) {
    if (resolved === undefined || count === 0) continue
    const one = { partition, offset: String(resolved) }
    const known = topics.get(topic)
    if (known === undefined) topics.set(topic, [one])
    else known.push(one)
  }
  return { topics: [...topics].map(([topic, partitions]) => ({ topic, partitions })) }
}
