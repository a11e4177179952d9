/** Collects the facts of any number of groups, with a constant number of requests per broker. */
import type { DetailedGroup } from "../../../client/admin/group-details.js"
import type { GroupMember, ListedGroup } from "../../../client/admin/groups.js"
import { nameOf } from "../../../client/admin/routing.js"
import { perUser, type UserClients } from "../../handler.js"
import type { Member } from "../../shared/groups.js"
import { quickAdmin } from "../requests.js"
import type { GroupFacts, PartitionFacts } from "./facts.js"
import { type Log, readLogs } from "./logs.js"
import { type NextRecord, nextRecords } from "./next-records.js"
import { Observations } from "./observations.js"

export const observationsOf = perUser(() => new Observations())

/** The members of share groups and streams groups have no description. */
export interface KnownGroup extends ListedGroup {
  readonly described: DetailedGroup | undefined
}

export interface Scope {
  /** Only the partitions of this topic. */
  readonly topic?: string | undefined
  /** The first unread record is fetched for partitions with at most this lag. */
  readonly fetchedLagMax: number
}

interface Reading {
  readonly log: Log
  readonly committed: number | null
  readonly memberId: string | null
  /** Where the group continues. */
  readonly offset: number
}

export async function gather(clients: UserClients, groups: readonly KnownGroup[], scope: Scope): Promise<GroupFacts[]> {
  const commits = await quickAdmin(clients).listOffsetsOfGroups(groups.map(({ groupId }) => groupId))
  const offsets = commits.map((each) => (each.error === undefined ? each.offsets : []))
  // Apache Kafka does not have such offsets for a share group.
  const failures = commits.map(({ error }) => (error?.code === "GROUP_ID_NOT_FOUND" ? undefined : error?.message))
  const topicsOfGroups = groups.map(({ described }, index) => {
    if (failures[index] !== undefined) return []
    const places = [...offsets[index]!, ...(described?.members ?? []).flatMap(({ assignment }) => assignment)]
    const topics = new Set([...places.map(({ topic }) => topic), ...(described?.details.subscribedTopics ?? [])])
    return [...topics].filter((topic) => topic === (scope.topic ?? topic)).sort()
  })
  // The ends are read after the commits, so a correct commit is not after its end.
  const logs = await readLogs(clients, [...new Set(topicsOfGroups.flat())])
  const readings = groups.map(({ described }, index): Reading[] => {
    const committedAt = new Map(offsets[index]!.map((each) => [nameOf(each), Number(each.offset)]))
    const readerOf = new Map(
      described?.members.flatMap(({ memberId, assignment }) =>
        assignment.map((each) => [nameOf(each), memberId] as const),
      ),
    )
    return topicsOfGroups[index]!.flatMap((topic) => logs.get(topic) ?? []).map((log) => {
      const committed = committedAt.get(nameOf(log)) ?? null
      return {
        log,
        committed,
        memberId: readerOf.get(nameOf(log)) ?? null,
        offset: Math.max(committed ?? 0, log.start),
      }
    })
  })
  const lagAt = ({ log, offset }: Reading) => log.end - offset
  const wanted = readings
    .flat()
    .filter((each) => lagAt(each) > 0 && lagAt(each) <= scope.fetchedLagMax)
    .sort((a, b) => lagAt(b) - lagAt(a))
  const nextOf = new Map((await nextRecords(clients, wanted)).map((next, index) => [wanted[index]!, next]))
  const { clock } = clients.env
  const nowMs = clock.wallMs()
  return groups.map(({ groupId, type, protocolType, state, described }, index) => {
    const partitions = readings[index]!.map((each) => factsOf(each, nextOf.get(each), nowMs))
    const key = `${scope.topic ?? ""}/${groupId}`
    const { trend, stalledMs } = observationsOf(clients).observe(key, partitions, clock.monotonicMs())
    for (const [at, each] of partitions.entries()) each.stalledMs = stalledMs[at]!
    return {
      type:
        type === "share" || type === "streams" || /^(consumer)?$/.test(protocolType) ? type || "classic" : protocolType,
      state: described?.state ?? state,
      members: described?.members.map(memberOf) ?? null,
      subscribedTopics: described?.details.subscribedTopics,
      partitions,
      failure: failures[index],
      trend,
      nowMs,
    }
  })
}

function factsOf({ log, committed, memberId, offset }: Reading, next: NextRecord | undefined, nowMs: number) {
  const { topic, partition, start, end, stable, leader } = log
  const { offset: first = offset, timestamp = -1 } = next ?? {}
  const isKnown = end >= 0
  const distance = Math.max(0, end - offset)
  const lag = first >= end ? 0 : distance
  return {
    topic,
    partition,
    committed,
    end: isKnown ? end : null,
    lag: isKnown ? lag : null,
    next: lag > 0 ? first : null,
    lagMs: isKnown && lag === 0 ? 0 : timestamp < 0 ? null : Math.max(0, nowMs - timestamp),
    memberId,
    hasLeader: leader >= 0,
    lost: isKnown && committed !== null ? Math.max(0, start - committed) : 0,
    markers: distance - lag,
    isBlocked: lag > 0 && offset <= stable && first >= stable,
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
