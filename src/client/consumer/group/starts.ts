/** Decides where a member starts in a partition, and what its commits must tell the next member for that. */
import { listOffsets } from "../../admin/records.js"
import type { Cluster } from "../../cluster/cluster.js"
import { Routing } from "../../cluster/routing.js"
import type { Position } from "../../positions/position.js"
import type { Reset } from "../../options/options.js"
import type { TopicPartition } from "../record-reader.js"
import type { TopicLives } from "../topic-lives.js"
import type { TopicLife } from "../../positions/topic-life.js"
import { AddedPartitions } from "./added-partitions.js"
import { hasDelaysNote, noteIn, storedIn, withNote, withoutNote, withReaderNote } from "../../positions/commit-notes.js"
import { partitionKey } from "./membership.js"
import type { CommittedOffset, GroupOffsets, OffsetToCommit } from "./offsets.js"

export interface StartOfPartition extends CommittedOffset {
  /** Where reading starts if `offset` is negative. */
  readonly from: Reset | number
  /** The commit is a start mark. */
  readonly isStartMark: boolean
  /** No commit of the topic has a note, and this one could. */
  readonly lacksNote: boolean
  /** The partition has had a commit, and the brokers have lost it. */
  readonly hasLostCommit: boolean
  readonly stored: string | undefined
  /** The topic for which the offset was requested. */
  readonly life: TopicLife
}

/** What a member knows of its group's start, and the brokers may lose. */
export interface KnownStart {
  readonly committed: readonly string[]
  readonly firstCounts: readonly (readonly [topic: string, count: number])[]
}

const isPlain = (metadata: string): boolean =>
  metadata === "" || metadata === withReaderNote("", hasDelaysNote(metadata))

export class Starts {
  /** Replaces `from` for single topics. */
  readonly fromByTopic = new Map<string, Reset>()
  /** The group refuses a record before the end of its delay. Undefined: not known before the first assignment. */
  refusesDelays: boolean | undefined
  readonly #added = new AddedPartitions((metadata) => noteIn(metadata)?.firstPartitions)
  /** Partitions that this member has given up without a commit. Each has the offset to continue at, or -1. */
  readonly #givenUp = new Map<string, { readonly life: TopicLife; readonly offset: number }>()
  /** The partitions that this member has seen with a commit, also those of other members. */
  readonly #committed = new Set<string>()
  /** The ends that other members' partitions without a commit had when this member started. */
  readonly #othersEnds = new Map<string, { readonly life: TopicLife; readonly offset: number }>()
  #hasReadAll = false
  /** Set while the metadata may be older than the member, and so lack partitions that are older than the group. */
  #refreshed: Promise<void> | undefined

  constructor(
    private readonly cluster: Cluster,
    private readonly lives: TopicLives,
    private readonly offsets: GroupOffsets,
    private readonly options: {
      readonly topics: readonly string[]
      readonly from: Reset
      readonly maxBlockMs: number
      readonly mayRefuseDelays?: boolean
    },
  ) {
    // Also a member without partitions must know the topics, to notice that one is created again.
    for (const topic of options.topics) lives.of(topic)
    if (options.topics.every((topic) => cluster.topic(topic) === undefined)) return
    this.#refreshed = new Promise((resolve) =>
      cluster.onRefreshed(() => {
        this.#refreshed = undefined
        this.look()
        resolve()
      }),
    )
    cluster.refreshAtOnce()
  }

  #fromOf(topic: string): Reset {
    return this.fromByTopic.get(topic) ?? this.options.from
  }

  /** The group starts at the end of one of its topics. */
  get isAtEnd(): boolean {
    return this.options.topics.some((topic) => this.#fromOf(topic) === "latest")
  }

  /** The partition has a commit. */
  committed({ topic, partition }: TopicPartition): void {
    if (this.#fromOf(topic) === "latest") this.#committed.add(partitionKey(topic, partition))
  }

  get known(): KnownStart {
    const firstCounts = this.options.topics.map((topic) => [topic, this.#added.firstCountOf(topic) ?? 0] as const)
    return { committed: [...this.#committed], firstCounts }
  }

  /** This member takes the place of one that the group has removed. Call it before it has partitions. */
  inherit({ committed, firstCounts }: KnownStart): void {
    for (const key of committed) this.#committed.add(key)
    for (const [topic, count] of firstCounts) this.#added.seen(topic, count)
  }

  /** A partition that is not among these would be read from a later end, as far as this member knows. */
  lacksCommitBeside(own: readonly TopicPartition[]): boolean {
    const isUnknown = (topic: string): boolean =>
      this.#fromOf(topic) === "latest" && this.cluster.topic(topic) === undefined
    return this.options.topics.some(isUnknown) || this.#withoutCommitBeside(own).length > 0
  }

  #withoutCommitBeside(own: readonly TopicPartition[]): TopicPartition[] {
    const ownKeys = new Set(own.map(({ topic, partition }) => partitionKey(topic, partition)))
    const lacksCommit = ({ topic, partition }: TopicPartition): boolean =>
      !ownKeys.has(partitionKey(topic, partition)) &&
      !this.#committed.has(partitionKey(topic, partition)) &&
      !this.#added.has({ topic, partition })
    return this.options.topics
      .filter((topic) => this.#fromOf(topic) === "latest")
      .flatMap((topic) => this.cluster.topic(topic)?.partitions.map((_, partition) => ({ topic, partition })) ?? [])
      .filter(lacksCommit)
  }

  /**
   * Looks up the ends of the other partitions without a commit. If this member gets one of them, it starts there: the
   * present owner may be dead. Errors: those of the admin client.
   */
  async noteEndsBeside(own: readonly TopicPartition[], readCommitted: boolean): Promise<void> {
    const { cluster, options } = this
    const lives = new Map(options.topics.map((topic) => [topic, this.lives.of(topic)]))
    const routing = new Routing(cluster.env, cluster, options.maxBlockMs)
    for (const end of await listOffsets(routing, this.#withoutCommitBeside(own), { readCommitted })) {
      if (end.error !== undefined) throw end.error
      const { topic, partition, offset } = end
      this.#othersEnds.set(partitionKey(topic, partition), { life: lives.get(topic)!, offset: Number(offset) })
    }
  }

  /** Reads the commits of all partitions. Errors: those of `GroupOffsets.fetch`. */
  async readAllCommits(mayGoOn: () => boolean): Promise<CommittedOffset[]> {
    const all = await this.offsets.fetchTopics(this.options.topics, mayGoOn)
    for (const each of all) if (each.offset >= 0) this.committed(each)
    this.#hasReadAll = true
    return all
  }

  /** Takes the numbers of partitions from the metadata. */
  look(): void {
    if (this.#refreshed !== undefined) return
    for (const topic of this.options.topics) this.#added.seen(topic, this.cluster.topic(topic)?.partitions.length ?? 0)
  }

  /** All records of the partition are newer than the group. */
  isAdded(partition: TopicPartition): boolean {
    return this.#added.has(partition) || this.lives.of(partition.topic).isSuccessor
  }

  /** The member gives up a partition that has no commit, at this offset. */
  givenUp({ topic, partition, life, isPaused }: Position, offset: number): void {
    if (this.#fromOf(topic) !== "latest") return
    this.#givenUp.set(partitionKey(topic, partition), { life, offset: isPaused || life.isSuccessor ? offset : -1 })
  }

  /** A start mark counts only for a member that would start at the end. Errors: those of `GroupOffsets.fetch`. */
  async of(partitions: readonly TopicPartition[], mayGoOn: () => boolean): Promise<StartOfPartition[]> {
    const lives = new Map(partitions.map(({ topic }) => [topic, this.lives.of(topic)]))
    // Only commits that were known before the request count as lost. Another member may commit during the request.
    const hadCommit = partitions.map(({ topic, partition }) => this.#committed.has(partitionKey(topic, partition)))
    const committed = await this.offsets.fetch(partitions, mayGoOn)
    const skipping = committed.filter(({ topic }) => this.#fromOf(topic) !== "earliest")
    if (skipping.length > 0) await this.#refreshed
    this.look()
    await this.#added.learn(skipping, (topics) => this.offsets.fetchTopics(topics, mayGoOn))
    // So a member of a group that has run before has started as soon as it has its partitions.
    const all = !this.#hasReadAll && this.lacksCommitBeside(partitions) ? await this.readAllCommits(mayGoOn) : undefined
    if (partitions.length > 0) this.refusesDelays ??= await this.#isNewGroup(all ?? committed, mayGoOn)
    return committed.map((each, index) => {
      if (each.offset >= 0) this.committed(each)
      const from = this.#fromOf(each.topic)
      const isStartMark = noteIn(each.metadata)?.isStart === true
      const isOverruled = isStartMark && from !== "latest"
      const life = lives.get(each.topic)!
      const givenUp = this.#givenUp.get(partitionKey(each.topic, each.partition))
      const givenUpAt = givenUp?.life === life ? givenUp.offset : undefined
      const isNoted = this.#added.isNoted(each.topic)
      // A group that never commits would read all of the partition again after each rebalance.
      const isNew = this.#added.has(each) && (isNoted || givenUpAt === undefined)
      const hasLostCommit = each.offset < 0 && hadCommit[index]! && !life.isSuccessor
      const othersEnd = this.#othersEnds.get(partitionKey(each.topic, each.partition))
      const first = life.isSuccessor ? "earliest" : othersEnd?.life === life ? othersEnd.offset : from
      return {
        ...each,
        offset: isOverruled ? -1 : each.offset,
        metadata: withoutNote(each.metadata),
        stored: storedIn(each.metadata),
        life,
        hasLostCommit,
        // A transaction can commit this start only if its offset is known.
        from: hasLostCommit ? 0 : isNew ? "earliest" : (givenUpAt ?? -1) >= 0 ? givenUpAt! : first,
        lacksNote: from !== "earliest" && !isNoted && each.offset >= 0 && isPlain(each.metadata),
        isStartMark: isStartMark && !isOverruled,
      }
    })
  }

  /** A group is new if it has no commit. It stays so, because all its commits have a note. `known`: some commits. */
  async #isNewGroup(known: readonly CommittedOffset[], mayGoOn: () => boolean): Promise<boolean> {
    const { topics, mayRefuseDelays } = this.options
    if (mayRefuseDelays !== true) return false
    const hasCommit = ({ offset }: CommittedOffset): boolean => offset >= 0
    const count = topics.reduce((sum, topic) => sum + (this.cluster.topic(topic)?.partitions.length ?? 0), 0)
    const all = known.some(hasCommit) || known.length === count ? known : await this.readAllCommits(mayGoOn)
    return !all.some(hasCommit) || all.some(({ metadata }) => hasDelaysNote(metadata))
  }

  /** Returns the offset as it is committed. */
  noted(entry: OffsetToCommit, isStart = false): OffsetToCommit {
    return { ...entry, metadata: this.metadataFor(entry.topic, entry.metadata, isStart) }
  }

  /** A group that starts at the beginning of the topic needs no note on its partitions. */
  metadataFor(topic: string, metadata = "", isStart = false): string {
    const firstPartitions = this.#added.firstCountOf(topic)
    const needsNote = firstPartitions !== undefined && this.#fromOf(topic) !== "earliest"
    const noted = needsNote ? withNote(metadata, { firstPartitions, isStart }) : metadata
    return withReaderNote(noted, this.refusesDelays === true)
  }
}
