/** Compares where groups and share groups continue, and their settings. */
import type { Admin } from "../../../client/admin/admin.js"
import type { CommittedOffset } from "../../../client/admin/group-offsets.js"
import type { ListedGroup } from "../../../client/admin/groups.js"
import { groupFilter } from "../../../client/admin/mirror-rules.js"
import { nameOf } from "../../../client/cluster/routing.js"
import { ClientError } from "../../../client/errors.js"
import { mirrorText } from "../../../core/config/mirror-configs.js"
import { readShareOffsets } from "../group-offsets.js"
import { counted, requestError } from "./findings.js"
import { harmOfMove } from "./queues.js"
import { type ComparedGroup, compareGroupSettings } from "./settings.js"
import type { Comparing } from "./subject.js"
import type { PartitionPair } from "./topics.js"

const groupsPerRequestMax = 100
/** A user who may describe this group may describe all. */
const unusedGroup = "any-group.ottla-mirror"

type Groups = ReadonlyMap<string, ListedGroup>
type Offsets = readonly (Pick<CommittedOffset, "topic" | "partition" | "offset"> & { readonly lag?: bigint })[]

const listGroups = async (admin: Admin): Promise<Groups> =>
  new Map((await admin.listGroups()).map((group) => [group.groupId, group]))
const hasMembers = (group: ListedGroup | undefined): boolean => !["Empty", "Dead", ""].includes(group?.state ?? "")

async function readOffsets(
  admin: Admin,
  groups: Groups,
  ids: readonly string[],
): Promise<Map<string, Offsets | ClientError>> {
  const of = (isShare: boolean): string[] =>
    ids.filter((id) => groups.has(id) && (groups.get(id)!.type === "share") === isShare)
  const all = [...(await admin.listOffsetsOfGroups(of(false))), ...(await readShareOffsets(admin, of(true)))]
  return new Map(all.map((each) => [each.groupId, each.error ?? each.offsets]))
}

/** A list of groups silently lacks those that the user may not describe, unless it may describe the cluster. */
async function seesAllGroups(source: Admin): Promise<boolean> {
  const acls = await source.describeAcls({ resourceType: "cluster" }).catch(requestError)
  if (!(acls instanceof ClientError && acls.code === "CLUSTER_AUTHORIZATION_FAILED")) return true
  return (await source.listOffsetsOfGroups([unusedGroup]))[0]!.error?.code !== "GROUP_AUTHORIZATION_FAILED"
}

interface Group {
  readonly groupId: string
  readonly source: ListedGroup | undefined
  readonly here: ListedGroup | undefined
  /** False: the operator has excluded it, or it belongs to a tool. */
  readonly isCopied: boolean
}

interface Position {
  source?: number
  here?: number
  /** Of a share group in the source. */
  lag?: bigint | undefined
}

interface Verdict {
  readonly text: string
  readonly isHarmful: boolean
}

export async function compareGroups(comparing: Comparing, pairs: readonly PartitionPair[]): Promise<void> {
  const { subject, found, isFailBack } = comparing
  const { settings } = subject
  const include = mirrorText(settings, "mirror.groups.include")
  const isCopied = groupFilter(include, mirrorText(settings, "mirror.groups.exclude"))
  const groups = { source: await listGroups(subject.source), here: await listGroups(subject.destination) }
  if (!(await seesAllGroups(subject.source))) {
    const text = `the mirror's user sees ${counted(groups.source.size, "group")} of the source, which may have more. Allow it Describe on all groups, or set mirror.groups.include to nothing`
    found.add("unread", "groups", text, include !== "" && groups.source.size === 0)
  }
  const pairsBy = (side: "source" | "here") => new Map(pairs.map((pair) => [nameOf(pair[side]), pair]))
  const places = { source: pairsBy("source"), here: pairsBy("here") }
  const ids = [...new Set([...groups.source.keys(), ...groups.here.keys()])]
  const compared: ComparedGroup[] = []
  let same = 0
  for (let at = 0; at < ids.length; at += groupsPerRequestMax) {
    const part = ids.slice(at, at + groupsPerRequestMax)
    const offsets = {
      here: await readOffsets(subject.destination, groups.here, part),
      source: await readOffsets(subject.source, groups.source, part),
    }
    for (const groupId of part) {
      const [source, here] = [groups.source.get(groupId), groups.here.get(groupId)]
      const group = { groupId, source, here, isCopied: isCopied(groupId) }
      const positions = new Map<PartitionPair, Position>()
      for (const side of ["source", "here"] as const) {
        const own = offsets[side].get(groupId) ?? []
        if (own instanceof ClientError) {
          found.add("unread", `group ${groupId}`, own.message, group.isCopied && source !== undefined)
          positions.clear()
          break
        }
        for (const each of own) {
          const pair = places[side].get(nameOf(each))
          if (pair === undefined) continue
          const offset = each.offset < 0n ? undefined : Number(each.offset)
          positions.set(pair, { ...positions.get(pair), [side]: offset, ...(side === "source" && { lag: each.lag }) })
        }
      }
      if (positions.size === 0) continue
      const isSame = await compareGroup(comparing, group, positions)
      if (source === undefined && !isFailBack) continue
      if (isSame) same++
      compared.push({ groupId, isQueue: source?.type === "share" && group.isCopied })
    }
  }
  await compareGroupSettings(comparing, compared)
  found.compared.push(
    `groups: offsets and settings of ${counted(compared.length, "group")} of these topics; ${same} copied with the same position`,
  )
}

/** Reports at most one difference, and returns whether there is none. */
async function compareGroup(
  comparing: Comparing,
  group: Group,
  positions: ReadonlyMap<PartitionPair, Position>,
): Promise<boolean> {
  const verdicts: Verdict[] = []
  for (const [pair, position] of positions) {
    const verdict = comparing.isFailBack
      ? atFailBack(group, pair, position)
      : await atMove(comparing, group, pair, position)
    const worse = verdict?.isHarmful ? undefined : await ofJobs(comparing, group, pair, position)
    if (worse !== undefined || verdict !== undefined) verdicts.push(worse ?? verdict!)
  }
  const worst = verdicts.find(({ isHarmful }) => isHarmful) ?? verdicts[0]
  if (worst === undefined) return true
  const more = verdicts.length > 1 ? ` (and in ${counted(verdicts.length - 1, "other partition")})` : ""
  const excluded = group.isCopied ? "" : ". mirror.groups.include or mirror.groups.exclude leaves it out"
  comparing.found.add("group", group.groupId, worst.text + more + excluded, worst.isHarmful && group.isCopied)
  return false
}

/** A group that has members here has moved already. */
async function ofJobs(
  comparing: Comparing,
  { groupId, source, here, isCopied }: Group,
  pair: PartitionPair,
  position: Position,
): Promise<Verdict | undefined> {
  if (source?.type !== "share" || !isCopied || pair.topic.state !== "copying" || hasMembers(here)) return undefined
  const queue = {
    groupId,
    hasWorkers: hasMembers(source),
    startOffset: position.source,
    lag: Number(position.lag ?? -1),
  }
  const text = await harmOfMove(comparing, pair, queue)
  return text === undefined ? undefined : { text, isHarmful: true }
}

function atFailBack(group: Group, { name, copiedEnd }: PartitionPair, { source, here }: Position): Verdict | undefined {
  const next = (group.isCopied ? source : undefined) ?? (here === undefined ? undefined : Math.min(here, copiedEnd))
  if (next === here) return undefined
  return { text: `its offset in ${name} changes from ${here ?? "none"} to ${next}`, isHarmful: here !== undefined }
}

async function atMove(
  comparing: Comparing,
  group: Group,
  pair: PartitionPair,
  position: Position,
): Promise<Verdict | undefined> {
  const { name, copiedEnd, isExact } = pair
  const { source } = position
  const isShare = group.source?.type === "share"
  const isObsolete = comparing.subject.isObsolete?.(group.groupId, pair.here.topic) === true
  if (isObsolete && position.here !== undefined && (isShare || position.here !== source))
    return {
      text: `its offset ${position.here} in ${name} is older than the fail-back, so it can skip records. Stop its members here`,
      isHarmful: true,
    }
  if (source === undefined)
    return isShare && position.here === undefined
      ? { text: `the source reports no start offset in ${name}`, isHarmful: false }
      : undefined
  if (group.here !== undefined && (group.here.type === "share") !== isShare)
    return { text: "it is a share group in only one cluster", isHarmful: true }
  if (isShare && !hasMembers(group.here) && (await isDeletedHere(comparing, pair, source)))
    return {
      text: `its jobs in ${name} from offset ${source} on are unfinished, and some are deleted here. Let its workers finish them in the source`,
      isHarmful: true,
    }
  if (position.here === undefined)
    return { text: `it has no offset in ${name} here, and ${source} in the source`, isHarmful: true }
  if (pair.topic.state === "apart" && source > copiedEnd)
    return {
      text: `it is at offset ${source} of ${name} in the source, among records that were not copied, and at ${position.here} here`,
      isHarmful: false,
    }
  const translated = pair.offsetHere(Math.min(source, copiedEnd))
  if (translated === undefined) return { text: `its offset ${source} in ${name} cannot be translated`, isHarmful: true }
  const [wanted, here] = [Math.max(translated, pair.here.start), Math.max(position.here, pair.here.start)]
  // In a translated copy, the marker of a transaction can lie between two offsets with the same next record.
  const isNear = !isExact && Math.abs(here - wanted) === 1 && here <= pair.here.end
  // So can a gap: offsets that the source deleted before they were copied.
  const mayBeAtGap = here < wanted && source <= pair.source.start
  if (
    here === wanted ||
    ((isNear || mayBeAtGap) &&
      !(await comparing.here.hasRecords(pair.here, Math.min(here, wanted), Math.max(here, wanted))))
  )
    return undefined
  const text = `it continues at offset ${here} of ${name} here, and the source's position is ${wanted}`
  if (hasMembers(group.here)) return { text: `${text}. It has members here`, isHarmful: false }
  if (here > wanted)
    return {
      text: `${text}. It skips the records between, unless it has read them here`,
      isHarmful: here > pair.here.end,
    }
  const catchesUp =
    group.isCopied && pair.topic.state === "copying" && (hasMembers(group.source) || copiedEnd < pair.source.end)
  return { text: `${text}. It reads records again`, isHarmful: !catchesUp }
}

/** Whether the copy has deleted the source's first record from `offset` on. Its retention does not wait for jobs. */
async function isDeletedHere(comparing: Comparing, pair: PartitionPair, offset: number): Promise<boolean> {
  const { source, here, readableEnd } = pair
  const from = Math.max(offset, source.start)
  if (here.start === 0 || from >= readableEnd || (pair.offsetHere(from) ?? 0) > here.start) return false
  const { records, next } = await comparing.source.page(source, from, readableEnd, 0)
  const first = Number(records[0]?.offset ?? next)
  return first < readableEnd && (pair.locate(first) ?? -1) < here.start
}
