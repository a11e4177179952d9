/** Connects the running consumers of one `Kafka` object with the transactions that commit their offsets. */
import type { TopicLife } from "../positions/topic-life.js"

export interface CommittedOffset {
  readonly topic: string
  readonly partition: number
  readonly offset: bigint
}

export interface GroupOffsets {
  readonly groupId: string
  readonly offsets: readonly CommittedOffset[]
}

export interface CommittingMember {
  readonly groupId: string
  /** The metadata that the member would commit for a partition of this topic. */
  metadataFor(topic: string): string
  /** See `GroupConsumer.lifeOf`. */
  lifeOf(offset: CommittedOffset): TopicLife | undefined
  committed(offsets: readonly CommittedOffset[]): void
}

export class TransactionCommits {
  readonly #members = new Set<CommittingMember>()

  /** Returns a function that removes the member. */
  add(member: CommittingMember): () => void {
    this.#members.add(member)
    return () => void this.#members.delete(member)
  }

  metadataFor(groupId: string, topic: string): string {
    return [...this.#members].find((member) => member.groupId === groupId)?.metadataFor(topic) ?? ""
  }

  lifeOf(groupId: string, offset: CommittedOffset): TopicLife | undefined {
    return [...this.#members].flatMap((member) => (member.groupId === groupId ? (member.lifeOf(offset) ?? []) : []))[0]
  }

  report({ groupId, offsets }: GroupOffsets): void {
    for (const member of this.#members) if (member.groupId === groupId) member.committed(offsets)
  }
}
