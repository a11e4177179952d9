/** The places of records in the requests of a group. */
import type { TopicLife } from "../../../client/positions/topic-life.js"

export interface Partition {
  readonly topic: string
  readonly partition: number
}

export interface Offset extends Partition {
  readonly offset: number
}

export const nameOf = ({ topic, partition }: Partition): string => `${topic}-${partition}`

/** A partition of one of the topics that have had its name. */
export interface PartitionOfTopic extends Partition {
  readonly life: TopicLife
}
