/** Declares which of the topics with one name an offset belongs to. `TopicLives` keeps it current for a reader. */
import type { Uuid } from "../../core/base/ids.js"

/** A topic from its creation until another one has its name. Each offset belongs to one life. */
export interface TopicLife {
  /** Undefined: not known yet. Zero: the brokers have no topic ids. */
  topicId: Uuid | undefined
  clusterId: string | null | undefined
  /** It has replaced a topic of this reader, so all its records are newer than the reader. */
  readonly isSuccessor: boolean
  /** It was replaced. Its offsets must be neither fetched nor committed. */
  isOver: boolean
  /** Another cluster has a topic with its name, which may be a copy. Nothing is fetched until that is known. */
  isInDoubt?: boolean
}

export type TopicIds = Pick<TopicLife, "topicId" | "clusterId">

export const unknownLife = (): TopicLife => ({
  topicId: undefined,
  clusterId: undefined,
  isSuccessor: false,
  isOver: false,
})
