/**
 * Counts the records that a group has not committed, in all partitions of the topics that it reads or has offsets for.
 *
 * A partition without a commit counts from its first record. Deleted records do not count. For a share group, the start
 * offset takes the place of the commit, and finished records and delayed jobs after it do not count.
 */
import { groupBy } from "../../../core/base/group-by.js"
import { partitionLag } from "../../../core/base/lag.js"
import { ClientError } from "../../errors.js"
import { listGroupOffsets } from "../group-offsets.js"
import { describeGroups, type GroupMember } from "../groups.js"
import { describeJobs } from "../jobs.js"
import { listOffsets } from "../records.js"
import { type CallOptions, refuseUnknownCallOptions, type Routing, type TopicPartition } from "../../cluster/routing.js"
import { listShareGroupOffsets } from "../share-groups.js"
import { describeTopics } from "../topics.js"
import { delayedIn } from "./delayed-jobs.js"
import { optionMs } from "../../options/duration.js"

export type PartitionLag = TopicPartition & {
  /** -1n: nothing is committed. */
  readonly committed: bigint
  /** Leader epoch of the commit. -1: not known. */
  readonly leaderEpoch: number
  /** The member that reads the partition. In a share group, one of them. */
  readonly member: GroupMember | undefined
} & (
    | { readonly error?: undefined; readonly end: bigint; readonly lag: bigint }
    /** The leader has not returned the offsets of the partition. */
    | { readonly error: ClientError; readonly end?: undefined; readonly lag?: undefined }
  )

export interface GroupLagOptions extends CallOptions {
  /** Further topics to count. With them, the group need not exist yet. */
  readonly topics?: readonly string[]
}

/** Such topics are left out: they are deleted, or the user may not describe them. */
const absentTopic = new Set(["UNKNOWN_TOPIC_OR_PARTITION", "TOPIC_AUTHORIZATION_FAILED"])
/** A partition that has no leader for longer is offline, and must not delay the lag of the others. */
const electionMsMax = 2000
/** Delayed jobs that are not counted in this time, and those on Apache Kafka, stay in the lag. */
const countingMsMax = 5000
const keyOf = ({ topic, partition }: TopicPartition): string => `${topic}/${partition}`

/** Sorted by topic and partition. Errors: BrokerError, such as GROUP_ID_NOT_FOUND; ConnectionError; TimeoutError. */
export async function groupLag(
  routing: Routing,
  groupId: string,
  { topics = [], ...options }: GroupLagOptions = {},
): Promise<PartitionLag[]> {
  refuseUnknownCallOptions(options, "topics")
  const group = (await describeGroups(routing, [groupId], options))[0]!
  if (group.error !== undefined && (group.error.code !== "GROUP_ID_NOT_FOUND" || topics.length === 0)) throw group.error
  const members = group.error === undefined ? group.members : []
  const isShare = group.error === undefined && group.type === "share"
  const commits: (TopicPartition & { offset: bigint; leaderEpoch: number; lag?: bigint })[] = await (isShare
    ? listShareGroupOffsets
    : listGroupOffsets)(routing, groupId, options)
  const known = [...commits, ...members.flatMap((member) => [...member.assignment, ...member.targetAssignment])]
  const names = [...new Set([...topics, ...known.map(({ topic }) => topic)])].sort()
  const leaderless = new Set<string>()
  const partitions = (await describeTopics(routing, names, options)).flatMap((each) => {
    if (each.error !== undefined && absentTopic.has(each.error.code)) return []
    if (each.error !== undefined) throw each.error
    for (const { partition, leader } of each.partitions)
      if (leader < 0) leaderless.add(keyOf({ topic: each.name, partition }))
    return each.partitions.map(({ partition }) => ({ topic: each.name, partition }))
  })
  const within = (msMax: number): CallOptions => ({
    ...options,
    timeout: Math.min(optionMs("timeout", options.timeout ?? msMax), msMax),
  })
  const calls = [...groupBy(partitions, (each) => leaderless.has(keyOf(each)))].map(([isLeaderless, some]) => {
    const queries = (["earliest", "latest"] as const).flatMap((at) => some.map((each) => ({ ...each, at })))
    return listOffsets(routing, queries, isLeaderless ? within(electionMsMax) : options)
  })
  const counting = commits.some(({ lag = 0n }) => lag > 0n)
    ? describeJobs(routing, undefined, groupId, within(countingMsMax)).catch((error: unknown) =>
        error instanceof ClientError && !options.signal?.aborted ? [] : Promise.reject(error),
      )
    : []
  const [jobs, ...offsets] = await Promise.all([counting, ...calls])
  const [found, delayedOf] = [groupBy(offsets.flat(), keyOf), delayedIn(jobs)]
  const commitOf = new Map(commits.map((each) => [keyOf(each), each]))
  const readerOf = new Map(members.flatMap((member) => member.assignment.map((each) => [keyOf(each), member] as const)))
  return partitions.map((each): PartitionLag => {
    const { offset: committed = -1n, leaderEpoch = -1, lag = -1n } = commitOf.get(keyOf(each)) ?? {}
    const place = { ...each, committed, leaderEpoch, member: readerOf.get(keyOf(each)) }
    const [start, end] = [found.get(keyOf(each))![0]!, found.get(keyOf(each))![1]!]
    if (end.error !== undefined) return { ...place, error: end.error }
    if (start.error !== undefined) return { ...place, error: start.error }
    const log = { start: Number(start.offset), end: Number(end.offset) }
    const unfinished = partitionLag(log, Number(committed), Number(lag))
    return { ...place, end: end.offset, lag: BigInt(Math.max(0, unfinished - delayedOf(each))) }
  })
}
