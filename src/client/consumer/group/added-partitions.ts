/**
 * Knows which partitions were added to a topic after a group had begun to read it. All their records are newer than the
 * group, so it must not start at their end.
 *
 * Each commit carries the first number of partitions, so that later members know it too. Invariant: it never grows.
 */
import type { TopicPartition } from "../record-reader.js"
import type { CommittedOffset } from "./offsets.js"

export class AddedPartitions {
  readonly #firstCounts = new Map<string, number>()
  readonly #noted = new Set<string>()

  constructor(
    /** Returns the number that the metadata of a commit carries. */
    private readonly countIn: (metadata: string) => number | undefined,
  ) {}

  /** Undefined: the topic is not known yet. */
  firstCountOf(topic: string): number | undefined {
    return this.#firstCounts.get(topic)
  }

  /** The topic has had this number of partitions during the life of the group. 0: it is missing. */
  seen(topic: string, count: number): void {
    if (count > 0) this.#firstCounts.set(topic, Math.min(count, this.#firstCounts.get(topic) ?? count))
  }

  /**
   * Reads the numbers from `own`, the commits of the member's new partitions. For topics where these have none, it
   * reads the commits of all partitions. Errors: those of `fetchAll`.
   */
  async learn(
    own: readonly CommittedOffset[],
    fetchAll: (topics: readonly string[]) => Promise<readonly CommittedOffset[]>,
  ): Promise<void> {
    const open = new Set(own.map(({ topic }) => topic))
    const read = (commits: readonly CommittedOffset[]): void => {
      for (const { topic, metadata } of commits) {
        const count = this.countIn(metadata)
        if (count === undefined) continue
        this.seen(topic, count)
        this.#noted.add(topic)
        open.delete(topic)
      }
    }
    read(own)
    if (open.size > 0) read(await fetchAll([...open]))
  }

  /** `learn` has found the number in a commit. */
  isNoted(topic: string): boolean {
    return this.#noted.has(topic)
  }

  has({ topic, partition }: TopicPartition): boolean {
    return partition >= (this.#firstCounts.get(topic) ?? Number.POSITIVE_INFINITY)
  }
}
