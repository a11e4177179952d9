/**
 * Turns the records of the topics through which a queue gets its dead letters back into jobs again.
 *
 * A group has one for each of its topics, because its workers may read different topics. Workers subscribe to the name,
 * and the first redrive creates the topic.
 */
import { zeroUuid } from "../../core/base/ids.js"
import { metadata } from "../../core/protocol/messages/metadata.js"
import type { Cluster } from "../cluster/cluster.js"
import type { ConsumerRecord } from "../record.js"
import { retryTopicOf } from "../../core/config/letter-topics.js"
import { type Place, redrivenOf } from "../../core/protocol/job-headers.js"

/** Bits of Kafka's set of authorized operations. */
export const mayRead = 1 << 3
export const mayWrite = 1 << 4

export const redrivenText = ({ topic, partition, offset }: Place, letter: string): string =>
  `1 ${topic} ${partition} ${offset} ${letter}`

/** Returns the first place of a job that is in a retry topic of the group, and otherwise `place`. */
export function originOf(group: string, place: Place, record: ConsumerRecord): Place {
  const origin = redrivenOf(record)?.origin
  return origin !== undefined && retryTopicOf(group, origin.topic) === place.topic ? origin : place
}

/** For a record of a retry topic. Undefined: it is no job, but makes the broker store the group's start offset. */
export function jobOf(group: string, record: ConsumerRecord): ConsumerRecord | undefined {
  if (record.value === null && record.headers.length === 0) return undefined
  return { ...record, ...originOf(group, record, record) }
}

/** Returns the topics for which the user has all `operations`. They need not exist. Errors: as `Cluster.askAny`. */
export async function permitted(cluster: Cluster, names: readonly string[], operations: number): Promise<string[]> {
  const { topics } = await cluster.askAny(metadata, {
    topics: names.map((name) => ({ topicId: zeroUuid, name })),
    allowAutoTopicCreation: false,
    includeClusterAuthorizedOperations: false,
    includeTopicAuthorizedOperations: true,
  })
  return topics.filter((each) => (each.topicAuthorizedOperations & operations) === operations).map(({ name }) => name!)
}
