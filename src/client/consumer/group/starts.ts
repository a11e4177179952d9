/** Decides where a member starts in a partition, and what its commits must tell the next member for that. */
import type { Cluster } from "../../cluster/cluster.js"
import type { Reset } from "../position.js"
import type { TopicPartition } from "../record-reader.js"
import { AddedPartitions } from "./added-partitions.js"
import { noteIn, withNote, withoutNote } from "./commit-notes.js"
import type { CommittedOffset, GroupOffsets, OffsetToCommit } from "./offsets.js"

export interface StartOfPartition extends CommittedOffset {
  /** Where reading starts if `offset` is negative. */
  readonly from: Reset
  /** The commit is a start mark. */
  readonly isStartMark: boolean
}

export class Starts {
  /** Replaces `from` for single topics. */
  readonly fromByTopic = new Map<string, Reset>()
  readonly #added = new AddedPartitions((metadata) => noteIn(metadata)?.firstPartitions)

  constructor(
    private readonly cluster: Cluster,
    private readonly offsets: GroupOffsets,
    private readonly options: { readonly topics: readonly string[]; readonly from: Reset },
  ) {}

  #fromOf(topic: string): Reset {
    return this.fromByTopic.get(topic) ?? this.options.from
  }

  /** Takes the numbers of partitions from the metadata. */
  look(): void {
    for (const topic of this.options.topics) this.#added.seen(topic, this.cluster.topic(topic)?.partitions.length ?? 0)
  }

  isAdded(partition: TopicPartition): boolean {
    return this.#added.has(partition)
  }

  /** A start mark counts only for a member that would start at the end. Errors: those of `GroupOffsets.fetch`. */
  async of(partitions: readonly TopicPartition[], mayGoOn: () => boolean): Promise<StartOfPartition[]> {
    const committed = await this.offsets.fetch(partitions, mayGoOn)
    this.look()
    const skipping = committed.filter(({ topic }) => this.#fromOf(topic) !== "earliest")
    await this.#added.learn(skipping, (topics) => this.offsets.fetchTopics(topics, mayGoOn))
    return committed.map((each) => {
      const from = this.#fromOf(each.topic)
      const isStartMark = noteIn(each.metadata)?.isStart === true
      const isOverruled = isStartMark && from !== "latest"
      return {
        ...each,
        offset: isOverruled ? -1 : each.offset,
        metadata: withoutNote(each.metadata),
        from: this.isAdded(each) ? "earliest" : from,
        isStartMark: isStartMark && !isOverruled,
      }
    })
  }

  /** Returns the offset as it is committed. */
  noted(entry: OffsetToCommit, isStart = false): OffsetToCommit {
    return { ...entry, metadata: this.metadataFor(entry.topic, entry.metadata, isStart) }
  }

  /** A group that starts at the beginning of the topic needs no note. */
  metadataFor(topic: string, metadata = "", isStart = false): string {
    const firstPartitions = this.#added.firstCountOf(topic)
    if (firstPartitions === undefined || this.#fromOf(topic) === "earliest") return metadata
    return withNote(metadata, { firstPartitions, isStart })
  }
}
