/**
 * The pauses that a program has asked for. They last until it resumes: through rebalances, and in a topic that is
 * created again. That of a topic also holds for the partitions that the consumer gets later.
 */
import { ConfigError } from "../errors.js"
import type { Fetcher } from "./fetcher.js"
import type { Position } from "../positions/position.js"

interface TopicPauses {
  isPaused: boolean
  /** Whether each partition that the consumer reads or has read is paused. A timer cannot know that one has moved. */
  readonly partitions: Map<number, boolean>
}

export class ProgramPauses {
  readonly #topics: ReadonlyMap<string, TopicPauses>

  constructor(
    private readonly fetcher: Fetcher,
    topics: readonly string[],
    private readonly apply: (position: Position, isPaused: boolean) => void,
  ) {
    this.#topics = new Map(topics.map((topic) => [topic, { isPaused: false, partitions: new Map() }]))
  }

  /** The consumer begins to read the partition. */
  added(position: Position): void {
    const pauses = this.#topics.get(position.topic)
    const isPaused = pauses?.partitions.get(position.partition) ?? false
    pauses?.partitions.set(position.partition, isPaused)
    position.isPaused = isPaused || pauses?.isPaused === true
  }

  /** Errors: ConfigError for a topic or a partition that the consumer has never read. */
  set(topic: string, partition: number | undefined, isPaused: boolean): void {
    const pauses = this.#topics.get(topic)
    if (pauses === undefined || (partition !== undefined && !pauses.partitions.has(partition)))
      throw new ConfigError(`${partition === undefined ? topic : `${topic}-${partition}`} is not read by this consumer`)
    if (partition === undefined) pauses.isPaused = isPaused
    for (const each of partition === undefined ? pauses.partitions.keys() : [partition]) {
      if (partition !== undefined || !isPaused) pauses.partitions.set(each, isPaused)
      const position = this.fetcher.position(topic, each)
      if (position !== undefined) this.apply(position, pauses.isPaused || pauses.partitions.get(each)!)
    }
  }
}
