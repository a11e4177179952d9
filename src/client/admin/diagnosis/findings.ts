/**
 * Explains in sentences why a group is behind.
 *
 * Each rule states only what its facts show. The rules are pure functions, in the order of their importance.
 */
import { redriveGroupText } from "../../../core/config/letter-topics.js"
import { needlesslyIdle } from "../../../core/assignment/idle-members.js"
import { partitionsText } from "../../../core/base/partitions-text.js"
import { countText, durationText, plural, rateText } from "../../../core/base/format.js"
import { isRetryTopic } from "../../../core/config/letter-topics.js"
import { gatherAdvice, httpClientId } from "../../../core/protocol/member-mark.js"
import { behindTitle, type Finding, type Member, type Place } from "./types.js"
import type { GroupFacts, PartitionFacts, Trend } from "./facts.js"
import { jobFindings, letterFinding } from "./job-findings.js"

/** Most clients commit every 5 s. A lag of twice this time is normal. */
const normalLagMs = 10_000
const stalledMsMin = 15_000
/** Kafka Connect commits once a minute. */
const stuckMsMin = 120_000
export const trendMsMin = 10_000
/** The lag rises and falls by the records of one commit interval. */
const noiseMs = 6000
/** The start of a group causes several rebalances at once, so those within `burstMs` count as one. */
const rebalances = { countMin: 3, withinMs: 600_000, burstMs: 20_000 }
/** Members that end without leaving are removed only after their session, so they restart rarely. */
const restarts = { countMin: 3, lostCountMin: 2, withinMs: 600_000 }
/** Usual members send a heartbeat every 3 or 5 s. */
const silentMsMin = 12_000
const skew = { lagMin: 100, shareMin: 0.8 }
const namesMax = 5
const placesLengthMax = 200

type Rule = (group: GroupFacts) => Finding | false

const listed = (names: readonly string[]): string =>
  names.slice(0, namesMax).join(", ") + (names.length > namesMax ? ` and ${names.length - namesMax} more` : "")

function placesText(places: readonly Place[]): string {
  const text = partitionsText(places)
  if (text.length > placesLengthMax) return plural(places.length, "partition")
  return `${places.length === 1 ? "partition" : "partitions"} ${text}`
}

const recordsOf = (partitions: readonly PartitionFacts[]) =>
  partitions
    .flatMap(({ topic, partition, next }) => (next === null ? [] : [{ topic, partition, offset: next }]))
    .slice(0, namesMax)

/** A program that fails at a record lets the other partitions advance a little at each start. */
const oldestRecordsOf = (partitions: readonly PartitionFacts[]) =>
  recordsOf(partitions.filter(isBehind).sort((a, b) => (b.lagMs ?? 0) - (a.lagMs ?? 0)))

const sumOf = (numbers: readonly number[]): number => numbers.reduce((sum, each) => sum + each, 0)
const oldestMs = (partitions: readonly PartitionFacts[]): number =>
  partitions.reduce((oldest, { lagMs }) => Math.max(oldest, lagMs ?? 0), 0)
const isBehind = ({ lag, markers }: PartitionFacts): boolean => (lag ?? 0) > markers
const lagOf = (partitions: readonly PartitionFacts[]): number =>
  sumOf(partitions.filter(isBehind).map(({ lag }) => lag!))
const hasMembers = ({ members }: GroupFacts): boolean => (members?.length ?? 0) > 0
const isRebalancing = ({ state }: GroupFacts): boolean => /Rebalance|Assigning|Reconciling/.test(state)
/** A single change can be a user who has moved the offsets. */
const keepsCommitting = ({ trend }: GroupFacts): boolean => (trend?.advances ?? 0) > 1
const isAfterEnd = ({ committed, end }: PartitionFacts): boolean =>
  committed !== null && end !== null && committed > end
const isStalled = (each: PartitionFacts): boolean =>
  isBehind(each) && each.committed !== null && !each.isBlocked && each.stalledMs >= stalledMsMin

/** The partitions that stand still behind a pending offset. A member waits for the offsets of all its partitions. */
export function heldByOffsets({ partitions }: Pick<GroupFacts, "partitions">): PartitionFacts[] {
  const pending = partitions.filter(({ hasPendingOffset }) => hasPendingOffset)
  const owners = new Set(pending.map(({ memberId }) => memberId))
  return partitions.filter(
    (each) =>
      isBehind(each) &&
      Math.max(each.stalledMs, each.unmovedMs ?? 0) >= stalledMsMin &&
      (each.hasPendingOffset || (each.memberId !== null && owners.has(each.memberId))),
  )
}

/**
 * Divides the stalled partitions. Some clients read one partition after the other, so a partition only waits if its
 * member advances through old records of another one.
 */
function stalls({ partitions }: GroupFacts): { stuck: PartitionFacts[]; waiting: PartitionFacts[] } {
  const hasBacklog = ({ lag, lagMs }: PartitionFacts): boolean =>
    lagMs === null ? lag! >= skew.lagMin : lagMs >= stalledMsMin
  const advances = (each: PartitionFacts): boolean =>
    isBehind(each) && each.committed !== null && !each.isBlocked && each.stalledMs < normalLagMs && hasBacklog(each)
  const busy = new Set(partitions.filter(advances).map(({ memberId }) => memberId))
  const held = new Set(heldByOffsets({ partitions }))
  const found = partitions.filter((each) => isStalled(each) && !held.has(each))
  return {
    stuck: found.filter(({ memberId }) => !busy.has(memberId)),
    waiting: found.filter(({ memberId }) => busy.has(memberId)),
  }
}

function unsubscribed(group: GroupFacts): PartitionFacts[] {
  if (!hasMembers(group) || group.subscribedTopics === undefined || isRebalancing(group)) return []
  const subscribed = new Set(group.subscribedTopics)
  return group.partitions.filter(({ topic, memberId }) => memberId === null && !subscribed.has(topic))
}

/** The partitions with a lag that no other rule explains. */
function unexplained(group: GroupFacts): PartitionFacts[] {
  if (isRebalancing(group)) return []
  if (group.state === "Empty" && !keepsCommitting(group)) return []
  const left = new Set([...unsubscribed(group), ...stalls(group).stuck, ...heldByOffsets(group)])
  return group.partitions.filter(
    (each) => isBehind(each) && each.committed !== null && !each.isBlocked && !left.has(each),
  )
}

const failure: Rule = ({ failure: text }) => text !== undefined && { title: "Lag unknown", tone: "warn", text }

const withoutLeader: Rule = ({ partitions }) => {
  const found = partitions.filter(({ hasLeader }) => !hasLeader)
  const text = `There is no leader for ${placesText(found)}. No member can read there, and the lag is unknown. Check the brokers.`
  return found.length > 0 && { title: "Partition without leader", tone: "bad", text }
}

const withoutResponse: Rule = ({ partitions }) => {
  const found = partitions.filter(({ hasLeader, end }) => hasLeader && end === null)
  const text = `The leader of ${placesText(found)} has not returned the offsets. The lag there is not counted.`
  return found.length > 0 && { title: "Lag unknown", tone: "warn", text }
}

const lostRecords: Rule = ({ partitions }) => {
  const found = partitions.filter(({ lost }) => lost > 0)
  const text = `The committed offset is before the first record in ${placesText(found)}. Up to ${plural(sumOf(found.map(({ lost }) => lost)), "record")} had no commit when the retention or a user deleted them. A member continues as its setting auto.offset.reset says.`
  return found.length > 0 && { title: "Records were deleted unread", tone: "bad", text }
}

const afterEnd: Rule = ({ partitions }) => {
  const found = partitions.filter(isAfterEnd)
  const text = `The committed offset is after the end in ${placesText(found)}. The offset was set wrongly, or the log has lost records. A member continues as its setting auto.offset.reset says.`
  return found.length > 0 && { title: "Offset after the end", tone: "warn", text }
}

interface Restart {
  readonly agoMs: number
  /** The member before it has ended without leaving. */
  readonly isAfterLoss: boolean
}

const isSilent = ({ sinceHeartbeatMs }: Member): boolean => (sinceHeartbeatMs ?? 0) >= silentMsMin

/**
 * The joins that follow the end of a member, the newest first. A broker keeps only the last events. It notices a dead
 * member only when its session expires, so the last heartbeat of a silent one counts as its end.
 */
function restartsOf({ events = [], members, nowMs }: GroupFacts): Restart[] {
  const lastBeatsMs = (members ?? []).filter(isSilent).map(({ sinceHeartbeatMs }) => nowMs - sinceHeartbeatMs!)
  const changes = events.filter(
    ({ type, atMs }) => /^member-(joined|left|missed-deadline)$/.test(type) && nowMs - atMs <= restarts.withinMs,
  )
  return changes.flatMap(({ type, atMs }, at) => {
    const before = changes[at + 1]?.type ?? "member-joined"
    const followsSilence = lastBeatsMs.some((ms) => ms >= (changes[at + 1]?.atMs ?? atMs) && ms < atMs)
    if (type !== "member-joined" || (before === "member-joined" && !followsSilence)) return []
    return { agoMs: nowMs - atMs, isAfterLoss: before !== "member-left" }
  })
}

const areRepeated = (some: readonly Restart[]): boolean =>
  some.length >= restarts.countMin || some.filter(({ isAfterLoss }) => isAfterLoss).length >= restarts.lostCountMin

/** The partitions whose first unread record has outlasted several restarts, if no transaction explains that. */
function suspectsOf(group: GroupFacts): PartitionFacts[] {
  const all = restartsOf(group)
  if (!areRepeated(all)) return []
  const explained = new Set([...heldByOffsets(group), ...unsubscribed(group)])
  return group.partitions.filter(
    (each) =>
      isBehind(each) &&
      !(each.isBlocked || each.hasPendingOffset || explained.has(each)) &&
      areRepeated(all.filter(({ agoMs }) => agoMs <= (each.unmovedMs ?? 0))),
  )
}

/** Empty unless members have gone and joined again several times. */
function restartsText(group: GroupFacts): string {
  const all = restartsOf(group)
  if (!areRepeated(all)) return ""
  const cause =
    suspectsOf(group).length > 0
      ? "The application may fail at the first unread record: read its log."
      : "Read the log of the application."
  return ` Members have gone and joined again at least ${all.length} times in the last ${durationText(restarts.withinMs)}. ${cause}`
}

/** The rule for a group without members says the same. */
const restarting: Rule = (group) => {
  const found = group.state === "Empty" ? [] : suspectsOf(group)
  const text = restartsText(group).trim()
  return found.length > 0 && { title: "Members restart", tone: "warn", text, records: oldestRecordsOf(found) }
}

const noMembers: Rule = (group) => {
  const { state, partitions } = group
  if (state !== "Empty") return false
  if (keepsCommitting(group)) {
    const text = "The group has no members, but its offsets advance. A program commits them without joining the group."
    return { title: "Commits without members", tone: null, text }
  }
  const lag = lagOf(partitions)
  if (lag === 0) return { title: "No members", tone: null, text: "No consumer is connected to this group." }
  const suspects = suspectsOf(group)
  const age = oldestMs(partitions) > 0 ? ` The oldest is ${durationText(oldestMs(partitions))} old.` : ""
  const text = `No consumer is connected to this group. Its lag is ${plural(lag, "offset")}.${age}${restartsText(group) || " Start the application, or read its log to find out why it has stopped."}`
  return {
    title: "No members",
    tone: "warn",
    text,
    records: oldestRecordsOf(suspects.length > 0 ? suspects : partitions),
  }
}

const rebalancing: Rule = (group) => {
  if (!isRebalancing(group)) return false
  const awaited = (group.members ?? []).filter(({ isAwaited }) => isAwaited)
  const names = awaited.map(({ name, host, state }) => `${name} at ${host}${state === null ? "" : ` (${state})`}`)
  const reason = group.events?.find(({ type }) => type === "rebalance-started")?.reason
  const sentences = [
    "The group assigns its partitions again. Members may stop reading until this is complete.",
    reason && `The reason: ${reason}.`,
    names.length > 0 && `It waits for ${listed(names)}.`,
  ]
  return { title: "Rebalancing", tone: "warn", text: sentences.filter(Boolean).join(" ") }
}

const repeatedRebalances: Rule = ({ events = [], nowMs }) => {
  const recent = events.filter(({ type, atMs }) => type === "rebalance-started" && nowMs - atMs <= rebalances.withinMs)
  let [bursts, burstAtMs] = [0, Number.POSITIVE_INFINITY]
  for (const { atMs } of recent) if (burstAtMs - atMs > rebalances.burstMs) [bursts, burstAtMs] = [bursts + 1, atMs]
  if (bursts < rebalances.countMin) return false
  const reasons = [...new Set(recent.flatMap(({ reason }) => reason ?? []))].slice(0, 3)
  const text = `${recent.length} rebalances have started in the last ${durationText(rebalances.withinMs)}. Each can interrupt the reading. The latest reasons: ${reasons.join("; ") || "unknown"}.`
  return { title: "Repeated rebalances", tone: "warn", text }
}

const stalled: Rule = (group) => {
  const found = stalls(group).stuck.sort((a, b) => b.stalledMs - a.stalledMs)
  if (found.length === 0 || isRebalancing(group)) return false
  const owners = new Set(found.map(({ memberId }) => memberId))
  const members = (group.members ?? []).filter(({ id }) => owners.has(id))
  const names = members.map(({ name, host }) => `${name} at ${host}`)
  if (members.length > 0 && members.every((each) => isSilent(each) && each.clientId !== httpClientId)) {
    const text = `There is no heartbeat from ${listed(names)} for at least ${durationText(silentMsMin)}. Nobody reads ${placesText(found)} until the session ends. Read the log of the application.`
    return { title: "A member is silent", tone: "warn", text }
  }
  const isLong = found[0]!.stalledMs >= stuckMsMin
  const sentences = [
    `${names.length === 1 ? "The member" : "The members"} ${listed(names)} ${names.length === 1 ? "has" : "have"} not advanced in ${placesText(found)} for at least ${durationText(found.at(-1)!.stalledMs)}, with a lag of ${plural(lagOf(found), "offset")}.`,
    "The application may fail on the first unread record, or wait for another system.",
    !isLong && "It is also possible that it commits rarely.",
    group.members?.some(({ id, clientId }) => owners.has(id) && clientId === httpClientId) && `${gatherAdvice}.`,
  ]
  const text = sentences.filter(Boolean).join(" ")
  return { title: "A member does not commit", tone: isLong ? "bad" : "warn", text, records: recordsOf(found) }
}

const busyMember: Rule = (group) => {
  const { waiting } = stalls(group)
  if (waiting.length === 0 || isRebalancing(group)) return false
  const text = `The offset does not move in ${placesText(waiting)}, but the same member advances in another partition. Some clients read one partition after the other.`
  return { title: "A member is busy with another partition", tone: null, text, records: recordsOf(waiting) }
}

const openTransaction: Rule = ({ partitions, transactionalIds = [] }) => {
  const found = partitions.filter(({ isBlocked }) => isBlocked)
  const isLong = found.some(({ stalledMs }) => stalledMs >= stalledMsMin)
  const text = `The next record in ${placesText(found)} belongs to an open transaction. Members with isolation.level=read_committed cannot continue there until it ends.`
  return found.length > 0 && { title: "Open transaction", tone: isLong ? "warn" : null, text, transactionalIds }
}

const pendingOffsets: Rule = (group) => {
  const found = heldByOffsets(group)
  const { offsetTransactionIds: ids } = group
  const which = (ids?.length ?? 0) > 1 ? " It is one of the named transactions." : ""
  const text = `An open transaction has new offsets of the group. A member that starts in ${placesText(found)} and reads committed records waits until it ends. If its producer has died, the coordinator aborts it at its time limit.${which}`
  return (
    found.length > 0 && {
      title: "Offsets in an open transaction",
      tone: "warn",
      text,
      ...(ids && { transactionalIds: ids }),
    }
  )
}

const isOwnRetryTopic = ({ groupId, jobs = [] }: GroupFacts, topic: string): boolean =>
  groupId !== undefined && jobs.length > 0 && isRetryTopic(groupId, topic)

const unreadRetries: Rule = (group) => {
  const { jobs = [], subscribedTopics } = group
  if (!hasMembers(group) || subscribedTopics === undefined) return false
  const found = jobs.filter(
    ({ topic, ready, delayed }) =>
      ready + delayed > 0 && isOwnRetryTopic(group, topic) && !subscribedTopics.includes(topic),
  )
  const count = found.reduce((sum, { ready, delayed }) => sum + ready + delayed, 0)
  const text = `No member subscribes to ${listed(found.map(({ topic }) => topic))}, where a redrive has stored ${plural(count, "job")}. Start a worker of Ottla's client that may read there, or add the name to the topics of your consumers.`
  return found.length > 0 && { title: "Jobs of a redrive are not read", tone: "warn", text }
}

const noSubscription: Rule = (group) => {
  const found = unsubscribed(group).filter(({ topic }) => !isOwnRetryTopic(group, topic))
  const topics = [...new Set(found.map(({ topic }) => topic))]
  const text = `The group has offsets for ${listed(topics)}, but no member subscribes there. This adds ${plural(lagOf(found), "offset")} to the lag. If the group no longer needs them, delete these offsets.`
  return found.length > 0 && { title: "Topic without subscriber", tone: lagOf(found) > 0 ? "warn" : null, text }
}

const noCommit: Rule = (group) => {
  const left = new Set([...unsubscribed(group), ...heldByOffsets(group)])
  const found = group.partitions.filter((each) => isBehind(each) && each.committed === null && !left.has(each))
  const text = `The group has no committed offset in ${placesText(found)}, so the lag counts from the first record. A group that has started at the end reads only the records that are newer than its start.`
  return found.length > 0 && { title: "No commit yet", tone: null, text, records: recordsOf(found) }
}

const perSecond = (count: number, { overMs }: Trend): string => rateText((count * 1000) / overMs)

/** Undefined: the time is too short for a statement. */
const trendOf = ({ trend }: GroupFacts): Trend | undefined => (trend && trend.overMs >= trendMsMin ? trend : undefined)

/** Whether the lag is only that of the time between two commits. */
function isNormal(group: GroupFacts, partitions: readonly PartitionFacts[]): boolean {
  if (partitions.every(({ lagMs }) => lagMs !== null && lagMs <= normalLagMs)) return true
  const trend = trendOf(group)
  if (trend === undefined || oldestMs(partitions) > normalLagMs) return false
  return lagOf(partitions) <= (Math.min(trend.produced, trend.committed) * normalLagMs) / trend.overMs
}

const speed: Rule = (group) => {
  const found = unexplained(group)
  if (found.length === 0 || isNormal(group, found)) return false
  const lag = lagOf(found)
  const trend = trendOf(group)
  if (trend === undefined) {
    const text = `The lag is ${plural(lag, "offset")}. Watch it for ${durationText(trendMsMin)} to see whether it grows.`
    return { title: behindTitle, tone: null, text, records: oldestRecordsOf(found) }
  }
  const { produced, committed, overMs } = trend
  const rates = `In the last ${durationText(overMs)}, producers wrote ${perSecond(produced, trend)} offsets per second, and the group committed ${perSecond(committed, trend)}.`
  const noise = (produced * noiseMs) / overMs
  if (committed - produced > noise) {
    const text = `${rates} At this speed it reaches the end in about ${durationText((lag * overMs) / (committed - produced))}.`
    return { title: "Catching up", tone: null, text }
  }
  if (produced - committed > noise && committed > 0)
    return { title: "Slower than the producers", tone: "warn", text: `${rates} The lag grows.` }
  const text = `${rates} The lag of ${plural(lag, "offset")} does not clearly fall.`
  if (committed > 0) return { title: behindTitle, tone: "warn", text }
  return { title: behindTitle, tone: "warn", text, records: oldestRecordsOf(found) }
}

const onePartition: Rule = (group) => {
  const found = unexplained(group)
  if (found.length === 0 || isNormal(group, found)) return false
  const top = found.reduce((most, each) => (each.lag! > most.lag! ? each : most))
  const share = top.lag! / lagOf(group.partitions)
  if (top.lag! < skew.lagMin || share < skew.shareMin) return false
  if (!group.partitions.some((each) => each !== top && each.topic === top.topic)) return false
  const text = `${Math.floor(share * 100)} % of the lag is in ${placesText([top])}. Only one member reads a partition, so more members do not help. A frequent key or a slow member can be the cause.`
  return { title: "Lag in one partition", tone: "warn", text, records: recordsOf([top]) }
}

const unevenRange: Rule = (group) => {
  const { type, members, topicsByMember, assignor } = group
  if (assignor !== "range" || members === null || isRebalancing(group)) return false
  const found = needlesslyIdle(members.map((each) => ({ ...each, topics: topicsByMember?.get(each.id) ?? [] })))
  if (found === undefined) return false
  const { idle, fullest } = found
  const option =
    type === "consumer"
      ? 'groupRemoteAssignor: "uniform" (group.remote.assignor=uniform in other clients)'
      : 'groupProtocol: "consumer" (group.protocol=consumer in other clients)'
  const text = `Without a partition: ${listed(idle.map(({ name }) => name))}. The member ${fullest.name} has ${countText(fullest.partitions.length)}. The assignor range divides each topic by itself. To spread all partitions, give the consumers the option ${option}, unless a member needs the same partition numbers of all topics.`
  return { title: "Idle members beside a full one", tone: isNormal(group, unexplained(group)) ? null : "warn", text }
}

const idleMembers: Rule = (group) => {
  const members = group.members ?? []
  const count = sumOf(members.map(({ partitions }) => partitions.length))
  if (isRebalancing(group) || count === 0 || members.length <= count || unevenRange(group)) return false
  const idle = members.filter(({ partitions }) => partitions.length === 0)
  const text = `The group has ${countText(members.length)} members for ${plural(count, "partition")}. Without a partition: ${listed(idle.map(({ name }) => name))}. More members do not make the group faster.`
  return { title: "More members than partitions", tone: null, text }
}

const onlyMarkers: Rule = ({ partitions }) => {
  const found = partitions.filter(({ markers }) => markers > 0)
  const text = `Only transaction markers or aborted records follow the committed offset in ${placesText(found)}. They count as a lag of ${countText(sumOf(found.map(({ markers }) => markers)))}, but there is nothing to read.`
  return found.length > 0 && { title: "Only transaction markers", tone: null, text }
}

const upToDate: Rule = (group) => {
  const { partitions, state } = group
  if (state === "Empty" || isRebalancing(group) || partitions.length === 0) return false
  if (partitions.some((each) => each.lag === null || each.lost > 0 || isAfterEnd(each))) return false
  const behind = partitions.filter(isBehind)
  if (behind.length === 0) return { title: "Up to date", tone: "good", text: "The group has committed all records." }
  const text = `The lag is less than ${durationText(normalLagMs)}. This is normal between two commits.`
  const isFine = unexplained(group).length === behind.length && isNormal(group, behind)
  return isFine && { title: "Up to date", tone: "good", text }
}

const rules: readonly Rule[] = [
  failure,
  withoutLeader,
  lostRecords,
  noMembers,
  restarting,
  pendingOffsets,
  rebalancing,
  stalled,
  repeatedRebalances,
  afterEnd,
  withoutResponse,
  noSubscription,
  upToDate,
  openTransaction,
  speed,
  busyMember,
  onePartition,
  noCommit,
  unevenRange,
  idleMembers,
  onlyMarkers,
]

const unfinished: Rule = ({ state, partitions }) => {
  if (state === "Empty" || partitions.length === 0 || partitions.some(({ lag }) => lag === null)) return false
  const found = partitions.filter(isBehind)
  if (found.length === 0) return { title: "Up to date", tone: "good", text: "The group has finished all records." }
  const text = `Not finished in ${placesText(found)}: ${plural(lagOf(found), "offset")}. Their records wait for a member, are in work, or are delayed.`
  return { title: "Unfinished records", tone: null, text, records: recordsOf(found) }
}

/** A share group has no commits, and its start offset waits for the slowest record. So the other rules do not apply. */
const shareRules: readonly Rule[] = [failure, withoutLeader, noMembers, withoutResponse, noSubscription, unfinished]

const rulesBesideJobs: readonly Rule[] = [failure, withoutLeader, unreadRetries, noSubscription]

const tones: readonly Finding["tone"][] = ["bad", "warn", "good", null]

/** Returns at least one finding. Problems come first. */
export function findingsOf(group: GroupFacts): Finding[] {
  const { type, jobs = [], letters = [], redriveOwner } = group
  if (redriveOwner !== undefined)
    return [{ title: "Progress of redrives", tone: null, text: `T${redriveGroupText(redriveOwner).slice(1)}.` }]
  const applied = jobs.length > 0 ? rulesBesideJobs : type === "share" ? shareRules : rules
  const findings = applied.flatMap((rule) => rule(group) || [])
  if (jobs.length > 0) findings.push(...jobFindings(jobs, hasMembers(group)))
  findings.push(...letters.map(letterFinding))
  if (findings.length > 0) return findings.sort((a, b) => tones.indexOf(a.tone) - tones.indexOf(b.tone))
  const text = `This ${group.type} group has no committed offsets and no assigned partitions that you may see.`
  return [{ title: "No offsets", tone: null, text }]
}
