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
  /** Errors: those of `GroupConsumer.commit`. */
  storeStarts(): Promise<void>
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

  /** Await it before a transaction gets offsets of the group. A start that was stored later would replace them. */
  async storeStarts(groupId: string): Promise<void> {
    await Promise.all([...this.#members].filter((each) => each.groupId === groupId).map((each) => each.storeStarts()))
  }

  report({ groupId, offsets }: GroupOffsets): void {
    for (const member of this.#members) if (member.groupId === groupId) member.committed(offsets)
  }
}
