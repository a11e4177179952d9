/**
 * Recognises an offset that a program commits for a topic that was created again, although it has it from the old one.
 *
 * Such an offset is among those that the member has reached in the old topic, and after those of the new one.
 */
import type { Position } from "../../positions/position.js"
import type { TopicPartition } from "../record-reader.js"
import type { TopicLife } from "../../positions/topic-life.js"
import { partitionKey } from "./membership.js"

interface Former {
  readonly life: TopicLife
  readonly endOffset: number
  /** How far the program has got the records of the new topic. */
  newOffset: number
}

export class FormerOffsets {
  readonly #partitions = new Map<string, Former>()

  /** The member gives up the partition. Its topic may be deleted already, which the member learns later. */
  givenUp({ topic, partition, life, offset }: Position): void {
    const key = partitionKey(topic, partition)
    const former = this.#partitions.get(key)
    if (!life.isOver && former?.life.isOver === true && former.newOffset < former.endOffset) return
    this.#partitions.set(key, { life, endOffset: offset, newOffset: 0 })
  }

  handedOut({ topic, partition, life, offset }: Position): void {
    const former = life.isSuccessor ? this.#partitions.get(partitionKey(topic, partition)) : undefined
    if (former !== undefined) former.newOffset = Math.max(former.newOffset, offset)
  }

  /** The deleted topic that the offset belongs to, if there is one. `position`: that in the new topic. */
  lifeOf({ topic, partition }: TopicPartition, offset: number, position: number): TopicLife | undefined {
    const former = this.#partitions.get(partitionKey(topic, partition))
    if (former?.life.isOver !== true) return undefined
    return offset > Math.max(position, former.newOffset) && offset <= former.endOffset ? former.life : undefined
  }
}
