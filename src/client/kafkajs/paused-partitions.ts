/** The topics and partitions that a program has paused, whether they are assigned to its consumer or not. */
import type { Named } from "./arguments.js"

interface PausedTopic {
  /** Includes partitions that are created later. */
  readonly isWhole: boolean
  /** The partitions that were paused (true) or resumed (false) since the last call for the whole topic. */
  readonly named: Map<number, boolean>
}

export class PausedPartitions {
  readonly #byTopic = new Map<string, PausedTopic>()

  add(topics: readonly Named[]): void {
    this.#set(topics, true)
  }

  /** A topic without `partitions` is resumed completely. */
  remove(topics: readonly Named[]): void {
    this.#set(topics, false)
  }

  has(topic: string, partition: number): boolean {
    const paused = this.#byTopic.get(topic)
    return paused?.named.get(partition) ?? paused?.isWhole ?? false
  }

  #set(topics: readonly Named[], isPaused: boolean): void {
    for (const { topic, partitions } of topics) {
      const known = partitions === undefined ? undefined : this.#byTopic.get(topic)
      const paused = known ?? { isWhole: partitions === undefined && isPaused, named: new Map() }
      this.#byTopic.set(topic, paused)
      for (const partition of partitions ?? []) paused.named.set(partition, isPaused)
    }
  }
}
