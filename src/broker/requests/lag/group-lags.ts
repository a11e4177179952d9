/**
 * Measures the lag of groups that this broker coordinates, in all partitions of their topics.
 *
 * The work grows with the commits and the partitions, not with their product: a partition without a commit has the
 * same lag for all groups. The delayed jobs of a share group are no lag; the leaders count them with the ages.
 */
import type { Offset } from "../../../core/base/ids.js"
import { type LogRange, partitionLag } from "../../../core/base/lag.js"
import { named } from "../../coordinator/group/consumer/describe.js"
import type { GroupOffsets } from "../../coordinator/group/group-shard.js"
import type { StateSummary } from "../../coordinator/share/contract.js"
import { resultWithin } from "../../../core/env/waiting.js"
import type { LongWork } from "../../../core/env/long-work.js"
import { Errors } from "../../../core/protocol/errors.js"
import type { Services } from "../services.js"
import { lagStepMsMax, type Position } from "./leaders.js"

/** No further turn of `measureAges` begins after this number of ages. Each may need the disk. */
const agesMax = 2000
/** States of share partitions that one measurement has requested and not received. */
const openSummariesMax = 10_000

/** An unknown value is -1. So is `offset` without a commit. */
export interface PartitionLag extends Position, LogRange {
  records: number
  ms: number
}

export interface GroupLag {
  readonly groupId: string
  /** The largest lag is the first. */
  readonly partitions: PartitionLag[]
  /** The following count all partitions, also those that are not listed. */
  count: number
  records: number
  unknown: number
}

/** `summary`: of a share group. Undefined: the share coordinator has not returned it. */
type Commit = { readonly offset: Offset; readonly summary?: StateSummary } | undefined
type Commits = ReadonlyMap<string, ReadonlyMap<number, Commit>>

/** The lag of a group without commits in one topic. */
interface TopicLag extends Omit<GroupLag, "groupId" | "count"> {
  readonly byIndex: readonly PartitionLag[]
}

const largestFirst = (a: PartitionLag, b: PartitionLag): number => b.records - a.records

/** The lag as Kafka reports it for a share group (KIP-1226). -1: unknown. */
export const unfinishedOffsets = ({ startOffset, deliveryCompleteCount }: StateSummary, end: Offset): number =>
  Math.min(end, startOffset, deliveryCompleteCount) < 0 ? -1 : Math.max(0, end - startOffset - deliveryCompleteCount)

function lagAt({ topic, partition }: Position, log: LogRange, commit: Commit): PartitionLag {
  const { start, end } = log
  const unfinished = commit?.summary && unfinishedOffsets(commit.summary, end)
  const records = end < 0 || commit === undefined ? -1 : partitionLag(log, commit.offset, unfinished)
  return { topic, partition, offset: commit?.offset ?? -1, start, end, records, ms: records === 0 ? 0 : -1 }
}

/** After `listedMax` partitions, each topic of a group lists only one partition without a commit. */
export async function groupLags(
  services: Services,
  groups: readonly GroupOffsets[],
  listedMax: number,
): Promise<GroupLag[]> {
  const { longWork } = services.env
  const commits = await commitsOf(services, groups, longWork)
  const topics = await topicLags(services, new Set(commits.flatMap((each) => [...each.keys()])))
  const lags: GroupLag[] = []
  let listed = 0
  for (const [index, { groupId }] of groups.entries()) {
    const lag: GroupLag = { groupId, partitions: [], count: 0, records: 0, unknown: 0 }
    for (const [name, committed] of commits[index]!) {
      const topic = topics.get(name)
      if (topic !== undefined) await addTopic(lag, topic, new Map(committed), listedMax - listed, longWork)
    }
    lag.partitions.sort(largestFirst)
    listed += lag.partitions.length
    lags.push(lag)
  }
  await measureAges(services, lags)
  return lags
}

async function addTopic(
  lag: GroupLag,
  topic: TopicLag,
  commits: ReadonlyMap<number, Commit>,
  listedMax: number,
  longWork: LongWork,
): Promise<void> {
  lag.count += topic.byIndex.length
  lag.records += topic.records
  lag.unknown += topic.unknown
  for (const [partition, commit] of commits) {
    await longWork.step()
    const whole = topic.byIndex[partition]
    if (whole === undefined) continue
    // Without a start offset, the leader would have to choose one.
    const isStartedShare = commit?.summary !== undefined && commit.offset >= 0
    const own = { ...lagAt(whole, whole, commit), ...(isStartedShare && { shareGroupId: lag.groupId }) }
    lag.partitions.push(own)
    lag.records += Math.max(0, own.records) - Math.max(0, whole.records)
    if (own.records < 0 && whole.records >= 0) lag.unknown++
  }
  for (const each of topic.partitions) {
    if (commits.has(each.partition)) continue
    lag.partitions.push(each)
    if (lag.partitions.length >= listedMax) break
  }
}

/** In the order of the groups. The start offsets of a share group take the place of commits. */
export async function commitsOf(
  { env, image, shareState }: Services,
  groups: readonly GroupOffsets[],
  longWork: LongWork,
): Promise<Commits[]> {
  const calls = new Set<Promise<void>>()
  const all: Commits[] = []
  for (const { groupId, offsets, sharePartitions } of groups) {
    const topics = new Map<string, ReadonlyMap<number, Commit>>(offsets)
    all.push(topics)
    for (const { topicId, topicName, partitions } of named(image(), sharePartitions)) {
      const commits = new Map<number, Commit>(partitions.map((partition) => [partition, undefined]))
      topics.set(topicName, commits)
      for (const partition of partitions) {
        await longWork.step()
        if (calls.size === openSummariesMax) break
        const call: Promise<void> = shareState.summary({ groupId, topicId, partition }).then((summary) => {
          calls.delete(call)
          if (summary.errorCode === Errors.NONE) commits.set(partition, { offset: summary.startOffset, summary })
        })
        calls.add(call)
      }
    }
  }
  await resultWithin(env.timers, lagStepMsMax, Promise.all(calls))
  return all
}

async function topicLags({ image, leaders }: Services, names: ReadonlySet<string>): Promise<Map<string, TopicLag>> {
  const asked = [...names].map((topic) => {
    const partitions = image().topics.get(topic)?.partitions ?? []
    return { topic, positions: partitions.map((_, partition): Position => ({ topic, partition, offset: -1 })) }
  })
  const logs = await leaders.describe(asked.flatMap(({ positions }) => positions))
  const topics = new Map<string, TopicLag>()
  let next = 0
  for (const { topic, positions } of asked) {
    const byIndex = positions.map((each) => lagAt(each, logs[next++]!, { offset: -1 }))
    topics.set(topic, {
      byIndex,
      partitions: byIndex.toSorted(largestFirst),
      records: byIndex.reduce((sum, { records }) => sum + Math.max(0, records), 0),
      unknown: byIndex.filter(({ records }) => records < 0).length,
    })
  }
  return topics
}

/** The groups take turns, each with its largest lags first. */
async function measureAges({ leaders }: Services, lags: readonly GroupLag[]): Promise<void> {
  const chosen = new Map<PartitionLag, GroupLag>()
  for (let rank = 0, behind = lags; behind.length > 0 && chosen.size < agesMax; rank++) {
    behind = behind.filter(({ partitions }) => (partitions[rank]?.records ?? 0) > 0)
    for (const lag of behind) chosen.set(lag.partitions[rank]!, lag)
  }
  const rows = [...chosen.keys()]
  const found = await leaders.describe(
    rows.map(({ topic, partition, offset, shareGroupId = "" }) => {
      return { topic, partition, offset: Math.max(0, offset), shareGroupId }
    }),
  )
  const changed = new Set<GroupLag>()
  for (const [index, row] of rows.entries()) {
    row.ms = found[index]!.ageMs
    const delayed = Math.min(row.records, found[index]!.delayed)
    if (delayed === 0) continue
    const lag = chosen.get(row)!
    row.records -= delayed
    lag.records -= delayed
    changed.add(lag)
  }
  for (const { partitions } of changed) partitions.sort(largestFirst)
}
