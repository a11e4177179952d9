/** Finds the delayed jobs of a share group. Kafka's protocol counts them as lag, but they are not behind. */
import { nameOf, type TopicPartition } from "../../cluster/routing.js"
import type { TopicJobs } from "../topic-jobs.js"

/** Returns a function that gives their number in a partition. */
export function delayedIn(jobs: readonly TopicJobs[] = []): (place: TopicPartition) => number {
  const counts = new Map(
    jobs.flatMap(({ topic, partitions }) =>
      partitions.map(({ partition, delayed }) => [nameOf({ topic, partition }), delayed] as const),
    ),
  )
  return (place) => counts.get(nameOf(place)) ?? 0
}
