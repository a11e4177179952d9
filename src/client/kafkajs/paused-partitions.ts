/** The topics and partitions that a program has paused, whether they are assigned to its consumer or not. */
interface Named {
  readonly topic: string
  readonly partitions?: readonly number[]
}

export class PausedPartitions {
  /** By topic. "all" includes partitions that are created later. */
  readonly #byTopic = new Map<string, Set<number | "all">>()

  add(topics: readonly Named[]): void {
    for (const { topic, partitions = ["all" as const] } of topics) {
      const paused = this.#byTopic.get(topic) ?? new Set()
      this.#byTopic.set(topic, paused)
      for (const partition of partitions) paused.add(partition)
    }
  }

  /** A topic without `partitions` is resumed completely. */
  remove(topics: readonly Named[]): void {
    for (const { topic, partitions } of topics)
      if (partitions === undefined) this.#byTopic.delete(topic)
      else for (const partition of partitions) this.#byTopic.get(topic)?.delete(partition)
  }

  has(topic: string, partition: number): boolean {
    const paused = this.#byTopic.get(topic)
    return paused !== undefined && (paused.has("all") || paused.has(partition))
  }
}
