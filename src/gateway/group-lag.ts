/**
 * Counts the records that a group has not committed, in all partitions of the topics that it reads or has read.
 *
 * A partition without a commit counts from its first record. Deleted records do not count.
 */
import { Errors } from "../protocol/errors.js"
import { BrokerError } from "../client/errors.js"
import { findGroup, unknownGroup } from "./groups-of-cluster.js"
import { earliestTimestamp, latestTimestamp, type Lookup } from "./lookup.js"
import type { Services } from "./services.js"

export interface PartitionLag {
  readonly topic: string
  readonly partition: number
  /** -1: nothing is committed. */
  readonly committed_offset: number
  readonly end_offset: number
  readonly lag: number
}

interface Partition {
  readonly topic: string
  readonly partition: number
}

/** Errors: Problem 404, BrokerError, as `Lookup.offsetAt`. */
export async function groupLag({ admin, lookup, groups }: Services, group: string): Promise<PartitionLag[]> {
  const description = await findGroup(admin, group)
  // The group does not know the topics of a consumer that is still joining.
  const subscribed = groups.topicsOf(group)
  if (description === undefined && subscribed.length === 0) throw unknownGroup(group)
  const committed = await admin.listGroupOffsets(group)
  const assigned = description?.members.flatMap((member) => [...member.assignment, ...member.targetAssignment]) ?? []
  const topics = new Set([...subscribed, ...[...committed, ...assigned].map(({ topic }) => topic)])
  const partitions = await partitionsOf(lookup, [...topics])
  const offsetsAt = async (timestamp: number): Promise<number[]> => {
    const found = await lookup.offsetsAt(partitions, timestamp)
    return Promise.all(
      partitions.map(({ topic, partition }, index) => found[index] ?? lookup.offsetAt(topic, partition, timestamp)),
    )
  }
  const [starts, ends] = await Promise.all([offsetsAt(earliestTimestamp), offsetsAt(latestTimestamp)])
  const offsets = new Map(committed.map(({ topic, partition, offset }) => [`${topic}-${partition}`, Number(offset)]))
  return partitions.map(({ topic, partition }, index) => {
    const offset = offsets.get(`${topic}-${partition}`) ?? -1
    const lag = Math.max(0, ends[index]! - Math.max(offset, starts[index]!))
    return { topic, partition, committed_offset: offset, end_offset: ends[index]!, lag }
  })
}

/** Like their offsets, topics are left out if they are deleted or the caller may not describe them. */
const absentErrors = new Set<number>([Errors.UNKNOWN_TOPIC_OR_PARTITION, Errors.TOPIC_AUTHORIZATION_FAILED])

/** Sorted. The cached metadata could lack new partitions. */
async function partitionsOf(lookup: Lookup, names: readonly string[]): Promise<Partition[]> {
  const { topics } = await lookup.metadata(names)
  return [...topics]
    .sort((a, b) => (a.name! < b.name! ? -1 : 1))
    .flatMap(({ name, errorCode, partitions }) => {
      if (errorCode !== Errors.NONE && !absentErrors.has(errorCode)) throw new BrokerError(errorCode, `topic ${name}`)
      return partitions.map((_, partition) => ({ topic: name!, partition }))
    })
}
