/**
 * Names the topics through which a queue gets its dead letters back, and turns their records into jobs again.
 *
 * A group has one for each of its topics, because its workers may read different topics. Workers subscribe to the name,
 * and the first redrive creates the topic.
 */
import { zeroUuid } from "../../core/base/ids.js"
import { murmur2 } from "../../core/base/murmur2.js"
import { metadata } from "../../core/protocol/messages/metadata.js"
import type { Cluster } from "../cluster/cluster.js"
import type { ConsumerRecord } from "../consumer/record.js"
import { retryInfix } from "../../core/config/letter-topics.js"

export type Place = Pick<ConsumerRecord, "topic" | "partition" | "offset">

/** `1 TOPIC PARTITION OFFSET LETTER`: a version, the first place of the job, and the letter that was sent back. */
export const redrivenHeader = "ottla-redriven"
const topicLengthMax = 249
/** Bits of Kafka's set of authorized operations. */
export const mayRead = 1 << 3
export const mayWrite = 1 << 4

/** A text that is no valid name gets a hash, so that two groups do not share a topic. */
export function topicNameFor(text: string): string {
  const valid = text.replace(/[^\w.-]/g, "_")
  if (valid === text && text.length <= topicLengthMax) return text
  const hash = `-${(murmur2(Buffer.from(text)) >>> 0).toString(16)}`
  return valid.slice(0, topicLengthMax - hash.length) + hash
}

export const retryTopicOf = (group: string, topic: string): string => topicNameFor(`${group}${retryInfix}${topic}`)

export const redrivenText = ({ topic, partition, offset }: Place, letter: string): string =>
  `1 ${topic} ${partition} ${offset} ${letter}`

export function redrivenOf({ headers }: ConsumerRecord): { origin: Place; letter: string } | undefined {
  const text = headers.findLast(({ key }) => key === redrivenHeader)?.value?.toString() ?? ""
  const [, topic, partition, offset, letter] = /^1 (\S+) (\d{1,9}) (\d{1,19}) (\S+)$/.exec(text) ?? []
  if (topic === undefined) return undefined
  return { origin: { topic, partition: Number(partition), offset: BigInt(offset!) }, letter: letter! }
}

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
