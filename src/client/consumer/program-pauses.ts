/**
 * The pauses that a program has asked for. That of a partition ends when the consumer gives the partition up. That of a
 * topic also holds for the partitions that it gets later. Both pass on to a topic that is created again.
 */
import { ConfigError } from "../errors.js"
import type { Fetcher } from "./fetcher.js"
import type { Position } from "../positions/position.js"

const keyOf = (topic: string, partition: number): string => `${topic}/${partition}`

export class ProgramPauses {
  readonly #topics = new Set<string>()
  readonly #partitions = new WeakSet<Position>()
  /** The paused partitions of replaced topics, until their successors are read. */
  readonly #passedOn = new Set<string>()
  /** The partitions that the consumer reads or has read, by topic. A timer cannot know that one has moved. */
  readonly #known: ReadonlyMap<string, Set<number>>

  constructor(
    private readonly fetcher: Fetcher,
    topics: readonly string[],
    private readonly apply: (position: Position, isPaused: boolean) => void,
  ) {
    this.#known = new Map(topics.map((topic) => [topic, new Set()]))
  }

  /** The consumer begins to read the partition. */
  added(position: Position): void {
    this.#known.get(position.topic)?.add(position.partition)
    if (this.#passedOn.delete(keyOf(position.topic, position.partition))) this.#partitions.add(position)
    position.isPaused = this.#topics.has(position.topic) || this.#partitions.has(position)
  }

  /** The consumer gives up the partition. */
  removed(position: Position): void {
    if (position.life.isOver && this.#partitions.delete(position))
      this.#passedOn.add(keyOf(position.topic, position.partition))
  }

  /** Errors: ConfigError for a topic or a partition that the consumer has never read. */
  set(topic: string, partition: number | undefined, isPaused: boolean): void {
    const known = this.#known.get(topic)
    if (known === undefined || (partition !== undefined && !known.has(partition)))
      throw new ConfigError(`${partition === undefined ? topic : `${topic}-${partition}`} is not read by this consumer`)
    if (partition === undefined && isPaused) this.#topics.add(topic)
    else if (partition === undefined) this.#topics.delete(topic)
    for (const each of partition === undefined ? known : [partition]) {
      if (!isPaused) this.#passedOn.delete(keyOf(topic, each))
      const position = this.fetcher.position(topic, each)
      if (position === undefined) continue
      if (isPaused && partition !== undefined) this.#partitions.add(position)
      else if (!isPaused) this.#partitions.delete(position)
      this.apply(position, this.#topics.has(topic) || this.#partitions.has(position))
    }
  }

  /** The partition has a pause that does not outlast a rebalance. */
  endsWith(position: Position): boolean {
    return this.#partitions.has(position) && !this.#topics.has(position.topic)
  }
}
