/** Collects the facts of any number of groups, with a bounded number of requests per broker. */
import { redriveOwnerOf } from "../../../core/config/letter-topics.js"
import { partitionLag } from "../../../core/base/lag.js"
import type { DetailedGroup } from "../group-details.js"
import type { GroupMember, ListedGroup } from "../groups.js"
import { nameOf, type Result } from "../../cluster/routing.js"
import { type Inquirer, perUser, quickAdmin, withoutResult } from "./inquirer.js"
import type { TopicJobs } from "../topic-jobs.js"
import { delayedIn } from "./delayed-jobs.js"
import type { Member, Place } from "./types.js"
import type { GroupFacts, PartitionFacts } from "./facts.js"
import { type Log, readLogs } from "./logs.js"
import { type NextRecord, nextRecords } from "./next-records.js"
import { Observations } from "./observations.js"
import { Untouched } from "./untouched.js"

/** Each costs requests to all its leaders. The delayed jobs of further share groups stay in their lag. */
const countedSharesMax = 100

export const observationsOf = perUser(() => new Observations())

/** Without a description, the members are unknown. */
export interface KnownGroup extends ListedGroup {
  readonly described: DetailedGroup | undefined
}

export interface Scope {
  /** Only the partitions of this topic. */
  readonly topic?: string | undefined
  /** The first unread record is fetched for partitions with at most this lag. */
  readonly fetchedLagMax: number
  /** Partitions without a commit and a member are summarised by topic, so the work does not grow with them. */
  readonly isSummary?: boolean
  /** Brokers that are not asked. */
  readonly silent?: ReadonlySet<number>
  /** For a single share group whose jobs the caller counts anyway. */
  readonly counting?: Promise<GroupFacts["jobs"]> | undefined
}

interface Reading {
  readonly log: Log
  readonly committed: number | null
  readonly memberId: string | null
  /** Where the group continues. */
  readonly offset: number
  /** The lag that the broker reports for a share group. */
  unfinished?: number
}

/** By topic and partition. */
type Readings = Map<string, Map<number, Reading>>

const readingOf = (log: Log, committed: number | null = null, memberId: string | null = null): Reading => ({
  log,
  committed,
  memberId,
  offset: Math.max(committed ?? 0, log.start),
})

type Offsets = Result<
  { readonly groupId: string },
  { readonly offsets: readonly (Place & { readonly offset: bigint; readonly lag?: bigint })[] }
>

/** In the order of the groups. A share group has start offsets in the place of commits. */
async function offsetsOf(clients: Inquirer, groups: readonly KnownGroup[]): Promise<Offsets[]> {
  const admin = quickAdmin(clients)
  const idsOf = (isShare: boolean) =>
    groups.flatMap(({ groupId, type }) => ((type === "share") === isShare ? groupId : []))
  const found = await Promise.all([
    admin.listOffsetsOfGroups(idsOf(false)),
    admin.listOffsetsOfShareGroups(idsOf(true)),
  ])
  const byId = new Map<string, Offsets>(found.flat().map((each) => [each.groupId, each]))
  return groups.map(({ groupId }) => byId.get(groupId)!)
}

/** Of the share groups with the most unfinished records, by their id. Apache Kafka does not count jobs. */
async function jobsOf(clients: Inquirer, all: readonly Offsets[]) {
  const counted = all
    .flatMap((each) => (each.error === undefined ? each : []))
    .map(({ groupId, offsets }) => ({
      groupId,
      lag: offsets.reduce((sum, { lag = 0n }) => sum + Math.max(0, Number(lag)), 0),
    }))
    .filter(({ lag }) => lag > 0)
    .sort((a, b) => b.lag - a.lag)
    .slice(0, countedSharesMax)
  const admin = quickAdmin(clients)
  const found = counted.map(({ groupId }) => admin.describeJobs(groupId, { deadMax: 0 }).catch(withoutResult))
  return new Map<string, TopicJobs[] | undefined>(
    (await Promise.all(found)).map((jobs, at) => [counted[at]!.groupId, jobs]),
  )
}

export async function gather(clients: Inquirer, groups: readonly KnownGroup[], scope: Scope): Promise<GroupFacts[]> {
  const commits = await offsetsOf(clients, groups)
  const work = clients.env.longWork
  const offsets = commits.map((each) => (each.error === undefined ? each.offsets : []))
  const failures = commits.map(({ error }) => (error?.code === "GROUP_ID_NOT_FOUND" ? undefined : error?.message))
  const topicsOfGroups = await work.map(groups, ({ described }, index) => {
    if (failures[index] !== undefined) return []
    const places = [...offsets[index]!, ...(described?.members ?? []).flatMap(({ assignment }) => assignment)]
    const topics = new Set([...places.map(({ topic }) => topic), ...(described?.details.subscribedTopics ?? [])])
    return [...topics].filter((topic) => topic === (scope.topic ?? topic)).sort()
  })
  // The ends are read after the commits, so a correct commit is not after its end.
  const [logs, counted] = await Promise.all([
    readLogs(clients, [...new Set(topicsOfGroups.flat())], scope.silent),
    scope.counting?.then((jobs) => new Map([[groups[0]!.groupId, jobs]])) ?? jobsOf(clients, commits),
  ])
  const readings = await work.map(groups, ({ described }, index) => {
    const own: Readings = new Map(topicsOfGroups[index]!.map((topic) => [topic, new Map()]))
    const set = ({ topic, partition }: Place, committed: number | null, memberId: string | null) => {
      const [log, ofTopic] = [logs.get(topic)?.[partition], own.get(topic)]
      if (log) ofTopic?.set(partition, readingOf(log, committed ?? ofTopic.get(partition)?.committed, memberId))
    }
    if (!scope.isSummary) for (const topic of own.keys()) for (const log of logs.get(topic) ?? []) set(log, null, null)
    for (const each of offsets[index]!) set(each, each.offset < 0n ? null : Number(each.offset), null)
    for (const { memberId, assignment } of described?.members ?? [])
      for (const each of assignment) set(each, null, memberId)
    for (const { topic, partition, lag = -1n } of offsets[index]!) {
      const reading = lag < 0n ? undefined : own.get(topic)?.get(partition)
      if (reading !== undefined) reading.unfinished = Number(lag)
    }
    return own
  })
  const partial = new Map<string, Reading[]>()
  const wanted: Reading[] = []
  const lagAt = ({ log, offset }: Reading) => partitionLag(log, offset)
  const want = (some: Iterable<Reading>) => {
    for (const each of some) if (lagAt(each) > 0 && lagAt(each) <= scope.fetchedLagMax) wanted.push(each)
  }
  await work.map(readings, (own) => {
    for (const [topic, touched] of own) {
      want(touched.values())
      const all = logs.get(topic) ?? []
      if (touched.size === all.length || partial.has(topic)) continue
      partial.set(
        topic,
        all.map((log) => readingOf(log)),
      )
      want(partial.get(topic)!)
    }
  })
  wanted.sort((a, b) => lagAt(b) - lagAt(a))
  const nextOf = new Map<Reading, NextRecord>()
  await work.map(await nextRecords(clients, wanted), (next, index) => nextOf.set(wanted[index]!, next))
  const { clock } = clients.env
  const nowMs = clock.wallMs()
  const facts = (some: Iterable<Reading>) => Array.from(some, (each) => factsOf(each, nextOf.get(each), nowMs))
  const untouched = new Map(await work.map([...partial], ([topic, all]) => [topic, new Untouched(facts(all))] as const))
  return work.map(groups, ({ groupId, type, protocolType, state, described }, index) => {
    const own = [...readings[index]!]
    const partitions = own.flatMap(([topic, touched]) => [
      ...facts(touched.values()),
      ...(untouched.get(topic)?.without(touched.keys()) ?? []),
    ])
    const single = partitions.filter(({ partition }) => partition >= 0)
    const jobs = counted.get(groupId)?.filter(({ topic }) => topic === (scope.topic ?? topic))
    const delayedOf = delayedIn(jobs)
    for (const each of jobs === undefined ? [] : single)
      if (each.lag !== null) Object.assign(each, { lag: Math.max(0, each.lag - delayedOf(each)) })
    const key = `${scope.topic ?? ""}/${groupId}`
    const { trend, stalledMs, unmovedMs } = observationsOf(clients).observe(key, single, clock.monotonicMs())
    for (const [at, each] of single.entries())
      Object.assign(each, { stalledMs: stalledMs[at]!, unmovedMs: unmovedMs[at]! })
    return {
      type:
        type === "share" || type === "streams" || /^(consumer)?$/.test(protocolType) ? type || "classic" : protocolType,
      state: described?.state ?? state,
      members: described?.members.map(memberOf) ?? null,
      subscribedTopics: described?.details.subscribedTopics,
      topicsByMember: described?.details.topicsByMember,
      assignor: described?.assignor,
      partitions,
      redriveOwner: described?.members.length === 0 ? redriveOwnerOf(groupId) : undefined,
      failure: failures[index],
      trend,
      jobs,
      nowMs,
    }
  })
}

function factsOf(
  { log, committed, memberId, offset, unfinished }: Reading,
  next: NextRecord | undefined,
  nowMs: number,
) {
  const { topic, partition, start, end, stable, leader } = log
  const { offset: first = offset, timestamp = -1 } = next ?? {}
  const isKnown = end >= 0
  const lag = partitionLag(log, offset, unfinished)
  const isWaiting = lag > 0 && first < end
  return {
    topic,
    partition,
    committed,
    end: isKnown ? end : null,
    lag: isKnown ? lag : null,
    next: isWaiting ? first : null,
    lagMs: isKnown && !isWaiting ? 0 : timestamp < 0 ? null : Math.max(0, nowMs - timestamp),
    memberId,
    hasLeader: leader >= 0,
    lost: isKnown && committed !== null ? Math.max(0, start - committed) : 0,
    markers: isWaiting ? 0 : lag,
    isBlocked: isWaiting && offset <= stable && first >= stable,
    stalledMs: 0,
  } satisfies PartitionFacts
}

function memberOf({
  memberId,
  groupInstanceId,
  clientId,
  clientHost,
  assignment,
  targetAssignment,
}: GroupMember): Member {
  const target = new Set(targetAssignment.map(nameOf))
  const hasToGiveUp = assignment.some((each) => !target.has(nameOf(each)))
  return {
    id: memberId,
    name: groupInstanceId ?? memberId,
    clientId,
    host: clientHost.replace(/^\//, ""),
    partitions: assignment,
    state: hasToGiveUp ? "has to give up partitions" : null,
    isAwaited: hasToGiveUp,
    sinceHeartbeatMs: null,
  }
}
