/**
 * Names the groups of this coordinator whose unread records have used half of their retention, or are deleted.
 *
 * The warning for a topic that a group has abandoned ends after one retention period, so nobody has to delete old
 * groups. Queues are left out, because retention waits for them (`queue-retention.ts`).
 */
import { plural } from "../../../core/base/format.js"
import type { Offset } from "../../../core/base/ids.js"
import { shellWord } from "../../../core/base/shell-word.js"
import { redriveSuffix } from "../../../core/config/letter-topics.js"
import { defaultLogConfig } from "../../../core/config/log-config.js"
import { resultWithin } from "../../../core/env/waiting.js"
import { type Condition, namedGroups } from "../../../core/observe/conditions.js"
import type { GroupExplanation } from "../../coordinator/group/group-shard.js"
import { keepingQueues } from "../../metadata/copied-queues.js"
import { letterOwners } from "../../queues/letter-owners.js"
import { hasTieredRetention, type RetentionLimits } from "../../storage/deletion/retention.js"
import type { Services } from "../services.js"
import { commitsOf } from "./group-lags.js"
import { type DescribedPosition, lagStepMsMax, type Position, unknownPosition } from "./leaders.js"

/** The share of the retention from which a group is named. */
const warnedShare = 0.5
/** Different offsets whose records one check measures, and that one request has. Each may need the disk. */
const measuredMax = 20_000
const measuredAtOnce = 500

/** Where a group is in a partition whose records expire. */
interface Place extends Position {
  readonly groupId: string
  readonly limits: RetentionLimits
  /** Wall time of the group's last commit in the topic. Infinite: a member reads it now. */
  readonly usedMs: number
}

interface Finding {
  readonly place: Place
  /** The used share of the retention. Infinite: `deleted` records are gone. */
  readonly share: number
  readonly deleted: number
  /** Wall time at which the records had used half of their retention. */
  readonly sinceMs: number
}

const partitionKey = ({ topic, partition }: Position): string => `${topic} ${partition}`
const offsetKey = (position: Position): string => `${partitionKey(position)} ${position.offset}`
const placeKey = (place: Place): string => `${offsetKey(place)} ${place.groupId}`

/** A limit by size has no period of its own. */
const periodMs = ({ limits }: Place): number =>
  limits.retentionMs < 0 ? defaultLogConfig.retentionMs : limits.retentionMs

export class UnreadRecords {
  /** Also has those whose warning has ended, so that it does not begin again. */
  #findings = new Map<string, Finding>()
  #conditions: Condition[] = []

  constructor(private readonly services: () => Services) {}

  conditions(): Condition[] {
    // Another broker may report these groups already.
    return this.services().isCutOff() ? [] : this.#conditions
  }

  async check(): Promise<void> {
    const services = this.services()
    const { timers, clock, longWork } = services.env
    const groups = await resultWithin(timers, lagStepMsMax, services.groups.listOffsets())
    if (typeof groups !== "object") return
    const places = await placesOf(services, groups)
    const describe = await measure(services, places)
    const nowMs = clock.wallMs()
    const findings = new Map<string, Finding>()
    const worst = new Map<string, Finding>()
    for (const place of places) {
      await longWork.step()
      const finding = findingOf(place, describe(place), this.#findings.get(placeKey(place)), nowMs)
      if (finding === undefined) continue
      findings.set(placeKey(place), finding)
      const isAbandoned = nowMs >= Math.max(finding.sinceMs, place.usedMs) + periodMs(place)
      if (!isAbandoned && finding.share > (worst.get(place.groupId)?.share ?? 0)) worst.set(place.groupId, finding)
    }
    this.#findings = findings
    this.#conditions = namedGroups([...worst.values()].sort(mostUrgentFirst).map(conditionOf))
  }
}

/** Groups with members are first, so that abandoned ones do not hide them. */
const mostUrgentFirst = (a: Finding, b: Finding): number =>
  Number(b.place.usedMs === Infinity) - Number(a.place.usedMs === Infinity) || a.sinceMs - b.sinceMs

/** The most recently used ones are first. */
async function placesOf(services: Services, groups: readonly GroupExplanation[]): Promise<Place[]> {
  const { longWork } = services.env
  const commits = await commitsOf(services, groups, longWork)
  const places: Place[] = []
  for (const [index, { groupId, members, offsets }] of groups.entries()) {
    const read = new Set(members.flatMap(({ partitions }) => partitions.map(({ topic }) => topic)))
    for (const [topic, partitions] of commits[index]!) {
      await longWork.step()
      const limits = limitsFor(services, groupId, topic)
      if (limits === undefined) continue
      let usedMs = read.has(topic) ? Infinity : -Infinity
      for (const { commitTimestamp } of offsets.get(topic)?.values() ?? []) usedMs = Math.max(usedMs, commitTimestamp)
      for (const [partition, commit] of partitions)
        if (commit !== undefined && commit.offset >= 0)
          places.push({ topic, partition, offset: commit.offset, groupId, limits, usedMs })
    }
  }
  return places.sort((a, b) => Number(b.usedMs > a.usedMs) - Number(b.usedMs < a.usedMs))
}

/** Undefined: retention deletes no record of the topic that this group has not read. */
function limitsFor({ image, configs }: Services, groupId: string, topic: string): RetentionLimits | undefined {
  const config = configs.logConfig(topic)
  const deletes = config.remoteStorage ? hasTieredRetention(config) : config.cleanupPolicy.delete
  if (!deletes || (config.retentionMs < 0 && config.retentionBytes < 0)) return undefined
  const isQueue = keepingQueues(image()).get(topic)?.includes(groupId)
  const isRedrive = letterOwners(image(), topic)?.some((owner) => owner + redriveSuffix === groupId)
  return isQueue || isRedrive ? undefined : config
}

/** Asks for the range of each partition, and then once for each offset inside it. */
async function measure(
  { leaders, env }: Services,
  places: readonly Place[],
): Promise<(place: Place) => DescribedPosition> {
  const found = new Map<string, DescribedPosition>()
  const ask = async (keyOf: (place: Place) => string, offsetOf: (place: Place) => Offset | undefined, max: number) => {
    const asked = new Map<string, Position>()
    for (const place of places) {
      await env.longWork.step()
      const [{ topic, partition, limits }, offset] = [place, offsetOf(place)]
      if (offset !== undefined && asked.size < max)
        asked.set(keyOf(place), { topic, partition, offset, asksBytes: limits.retentionBytes >= 0 })
    }
    for (const left = [...asked]; left.length > 0;) {
      const part = left.splice(0, measuredAtOnce)
      const described = await leaders.describe(part.map(([, position]) => position))
      for (const [index, [key]] of part.entries()) found.set(key, described[index]!)
    }
  }
  const rangeOf = (place: Place): DescribedPosition => found.get(partitionKey(place)) ?? unknownPosition
  const isInside = (place: Place): boolean => place.offset >= rangeOf(place).start && place.offset < rangeOf(place).end
  await ask(partitionKey, () => -1, Infinity)
  await ask(offsetKey, (place) => (isInside(place) ? place.offset : undefined), measuredMax)
  return (place) => found.get(offsetKey(place)) ?? rangeOf(place)
}

/** `earlier`: of the last check. It stays while the leader does not answer. */
function findingOf(
  place: Place,
  { start, end, ageMs, bytes }: DescribedPosition,
  earlier: Finding | undefined,
  nowMs: number,
): Finding | undefined {
  const { offset, usedMs, limits } = place
  const halfMs = warnedShare * periodMs(place)
  if (offset < start) {
    // Without an earlier check, the first unread record is taken to be as old as the commit.
    const sinceMs = earlier?.sinceMs ?? Math.min(nowMs, usedMs + halfMs)
    return { place, share: Infinity, deleted: start - offset, sinceMs }
  }
  if (end >= 0 && offset >= end) return undefined
  if (ageMs < 0 && bytes < 0) return earlier && { ...earlier, place }
  const byTime = limits.retentionMs < 0 ? 0 : ageMs / Math.max(1, limits.retentionMs)
  // Markers and aborted records have bytes too, but no age.
  const bySize = limits.retentionBytes < 0 || ageMs === 0 ? 0 : bytes / Math.max(1, limits.retentionBytes)
  if (Math.max(byTime, bySize) < warnedShare) return undefined
  const sinceMs = earlier?.sinceMs ?? nowMs - Math.max(0, ageMs - halfMs)
  return { place, share: Math.max(byTime, bySize), deleted: 0, sinceMs }
}

function conditionOf({ place: { groupId, topic, partition }, share, deleted }: Finding): Condition {
  const [log, word] = [`${topic}-${partition}`, shellWord(groupId)]
  const text =
    deleted > 0
      ? `${plural(deleted, "record")} of ${log} ${deleted === 1 ? "was" : "were"} deleted before the group ${groupId} has read them`
      : `the group ${groupId} has not read records of ${log} that have used ${Math.floor(100 * share)} % of their retention`
  const remedy = `start or repair its consumers (ottla group explain ${word}), or raise the retention of ${topic}. If the group is not needed: ottla group delete ${word}`
  return { kind: "unread-records", level: "near", text, remedy, groupId }
}
