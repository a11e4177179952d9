/**
 * A consumer without a group: reads the given topics, including new partitions, or the given partitions, and commits
 * nothing.
 */
import type { Env, Timer } from "../../core/env/env.js"
import type { Cluster } from "../cluster/cluster.js"
import { MissingTopics } from "./missing-topics.js"
import type { Jump, Position } from "../positions/position.js"
import type { Reset } from "../options/options.js"
import type { ConsumerRecord } from "../record.js"
import { type ReaderOptions, RecordReader, type TopicPartition } from "./record-reader.js"
import { type Status, starting, waiting, working } from "../status.js"

export interface ConsumerOptions extends ReaderOptions {
  readonly topics: readonly string[]
  readonly partitions: readonly TopicPartition[]
  readonly from: Reset
  readonly metadataMaxAgeMs: number
}

/** Learns what the records of a consumer with one topic do not show. It must not use the consumer during a call. */
export interface ConsumerWatcher {
  /** The partition has reached this offset without a record, as after the marker of a transaction. */
  passed(partition: number, offset: number): void
  jumped(jump: Jump): void
  /** The topic is now in another cluster. */
  moved(): void
  /** The topic was created again, with this number of partitions. */
  recreated(partitions: number): void
}

export class Consumer<R = ConsumerRecord> extends RecordReader<R> {
  /** @internal */
  watcher: ConsumerWatcher | undefined
  readonly #missing: MissingTopics
  /** By topic: the positions in the topic that it has replaced. */
  readonly #replaced = new Map<string, readonly Position[]>()
  #timer: Timer | undefined
  #hasMissingTopics = false
  /** The status has said so. A later seek does not take that back. */
  #hasStarted = false
  readonly #neededTopics = (): readonly string[] => this.options.topics

  constructor(
    env: Env,
    private readonly cluster: Cluster,
    private readonly options: ConsumerOptions,
    /** Called once, when the consumer is closed. */
    private readonly closed: () => void,
  ) {
    super(env, cluster, options, [...options.topics, ...options.partitions.map(({ topic }) => topic)])
    cluster.interest.add(this.#neededTopics)
    this.#missing = new MissingTopics(env, cluster, options)
    for (const { topic, partition } of options.partitions) this.fetcher.add(topic, partition, options.from)
    if (options.topics.length > 0) this.#discover(true)
  }

  /**
   * Reads new partitions. Partitions that are added later are read from the beginning, because all their records are
   * newer than the subscription.
   */
  #discover(isFirst: boolean): void {
    if (this.isClosed) return
    const missing: string[] = []
    for (const topic of this.options.topics) {
      const view = this.cluster.topic(topic)
      const count = view?.partitions.length ?? 0
      if (count === 0) missing.push(topic)
      for (let partition = 0; partition < count; partition++)
        if (this.fetcher.position(topic, partition) === undefined)
          this.fetcher.add(topic, partition, isFirst ? this.options.from : "earliest")
    }
    this.#hasMissingTopics = missing.length > 0
    const failure = this.#missing.verdict(missing)
    if (failure !== undefined) this.fail(failure)
    if (failure !== undefined && !this.#missing.isRefused(missing)) return
    if (missing.length > 0) this.cluster.onRefreshed(() => this.#discover(isFirst))
    else {
      this.#timer?.cancel()
      this.#timer = this.env.timers.after(this.options.metadataMaxAgeMs, () => {
        this.cluster.refresh()
        this.cluster.onRefreshed(() => this.#discover(false))
      })
    }
  }

  /** A broker that is behind can describe the deleted topic once more. Going back and forth then repeats no record. */
  protected override recreated(topic: string): void {
    const { fetcher, options } = this
    const { topicId } = this.lives.of(topic)
    const earlier = this.#replaced.get(topic)?.filter(({ life, offset }) => life.topicId === topicId && offset >= 0)
    const offsets = new Map(earlier?.map(({ partition, offset }) => [partition, offset]))
    const positions = [...fetcher.positions].filter((each) => each.topic === topic)
    this.#replaced.set(topic, positions)
    for (const position of positions) {
      position.rewind(position.returnedOffset)
      fetcher.remove(topic, position.partition)
    }
    const partitions = options.topics.includes(topic)
      ? this.cluster.topic(topic)!.partitions.keys()
      : positions.map(({ partition }) => partition)
    for (const partition of partitions) fetcher.add(topic, partition, offsets.get(partition) ?? "earliest")
    this.watcher?.recreated(this.cluster.topic(topic)!.partitions.length)
  }

  protected override jumped(jump: Jump): void {
    this.watcher?.jumped(jump)
  }

  protected override moved(): void {
    this.watcher?.moved()
  }

  protected override get groupId(): undefined {
    return undefined
  }

  protected override get hasItsPartitions(): boolean {
    return !this.#hasMissingTopics
  }

  protected override get readingStatus(): Status {
    const problem = this.cluster.problemOf(this.options.topics)
    if (problem !== undefined) return waiting(problem)
    if (this.#hasMissingTopics || this.cluster.views === 0) return starting("the consumer looks for its topics")
    this.#hasStarted ||= !Iterator.from(this.fetcher.positions).some(({ reset }) => reset === "latest")
    return this.#hasStarted ? working : starting("the consumer looks for the end of its topics")
  }

  protected override asked(): void {}

  protected override handedOut({ partition, offset }: Position, _from: number, records: readonly unknown[]): void {
    if (records.length === 0) this.watcher?.passed(partition, offset)
  }

  protected override waitsForRecords(): void {}

  /** Stops fetching, and ends the loops over this consumer. */
  async close(): Promise<void> {
    if (this.isClosed) return
    this.#timer?.cancel()
    this.cluster.interest.remove(this.#neededTopics)
    this.endReading()
    this.lives.end()
    this.closed()
  }
}
