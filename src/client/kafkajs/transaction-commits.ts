/** Tells the running consumers of one `Kafka` object which offsets the transactions of its producers have committed. */
export interface CommittedOffset {
  readonly topic: string
  readonly partition: number
  readonly offset: bigint
}

export interface GroupOffsets {
  readonly groupId: string
  readonly offsets: readonly CommittedOffset[]
}

export class TransactionCommits {
  readonly #listeners = new Set<(committed: GroupOffsets) => void>()

  /** Returns a function that removes the listener. */
  listen(listener: (committed: GroupOffsets) => void): () => void {
    this.#listeners.add(listener)
    return () => void this.#listeners.delete(listener)
  }

  report(committed: GroupOffsets): void {
    for (const listener of this.#listeners) listener(committed)
  }
}
