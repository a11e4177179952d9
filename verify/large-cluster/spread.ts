/** Lists the partitions of a metadata image, and computes how evenly they are spread over the brokers. */
import type { MetadataImage, PartitionImage, TopicImage } from "../../src/broker/metadata/image.js"

export interface Placed {
  readonly topic: TopicImage
  readonly index: number
  readonly state: PartitionImage
}

/** The fewest and the most that one broker has. */
export interface Range {
  readonly least: number
  readonly most: number
}

export interface Spread {
  readonly leaders: Range
  readonly replicas: Range
}

export const partitionsOf = (image: MetadataImage): Placed[] =>
  [...image.topics.values()].flatMap((topic) => topic.partitions.map((state, index) => ({ topic, index, state })))

export function countEach(brokerIds: readonly number[]): Map<number, number> {
  const counts = new Map<number, number>()
  for (const id of brokerIds) counts.set(id, (counts.get(id) ?? 0) + 1)
  return counts
}

/** Fenced brokers are left out. */
export function spreadOf(image: MetadataImage): Spread {
  const partitions = partitionsOf(image)
  const live = [...image.brokers.values()].filter(({ fenced }) => !fenced)
  const rangeOf = (brokerIds: readonly number[]): Range => {
    const counts = countEach(brokerIds)
    const each = live.map(({ brokerId }) => counts.get(brokerId) ?? 0)
    return { least: Math.min(...each), most: Math.max(...each) }
  }
  return {
    leaders: rangeOf(partitions.map(({ state }) => state.leader)),
    replicas: rangeOf(partitions.flatMap(({ state }) => state.replicas)),
  }
}
