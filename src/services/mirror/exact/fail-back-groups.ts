/**
 * Saves the offsets that groups have before a fail-back, and corrects them, because they may refer to removed records.
 *
 * The mark of a topic says that this holds for all groups. A group that cannot be changed yet, such as one with
 * members, gets a mark of its own before that of the topic is removed.
 */
import type { CommittedOffset, NewOffset } from "../../../client/admin/group-offsets.js"
import { nameOf, type TopicPartition } from "../../../client/cluster/routing.js"
import type { ClientError } from "../../../client/errors.js"
import { partitionMirror } from "../../../broker/metadata/mirrors.js"
import { chunks } from "../chunks.js"
import {
  type Groups,
  groupsPerRequestMax,
  hasMembers,
  isShareGroup,
  listGroups,
  readOffsets,
  writeOffsets,
} from "../group-offsets.js"
import { failBackKey, type LinkedTopic, type LinkRun, remember, remembered } from "./link-run.js"
import { hashOf, saveValues } from "./saved-values.js"

const groupPrefix = "fail-back-group:"
/** Its value is the name of the topic. */
const groupKey = (groupId: string, topic: string): string => groupPrefix + hashOf(`${topic} ${groupId}`)

/** What a run of the task "groups" has read. */
export interface GroupFacts {
  readonly sourceGroups: Groups
  readonly sourceOffsets: ReadonlyMap<string, readonly CommittedOffset[]>
  /** Of the partitions that are aligned. */
  readonly logs: ReadonlyMap<string, { readonly start: number; readonly end: number }>
}

export interface Uncorrected {
  readonly groupId: string
  readonly topic: string
  readonly reason: string
  /** It would skip the records that have replaced removed ones. */
  readonly skipsRecords: boolean
}

const groupMarks = (run: LinkRun): (readonly [key: string, topic: string])[] =>
  [...remembered(run)].filter(([key]) => key.startsWith(groupPrefix))

/** The topics in which offsets still need a correction. */
export function markedTopics(run: LinkRun, topics: readonly LinkedTopic[]): LinkedTopic[] {
  const ofGroups = new Set(groupMarks(run).map(([, topic]) => topic))
  return topics.filter(({ name }) => ofGroups.has(name) || remembered(run).has(failBackKey(name)))
}

const removedFrom = (run: LinkRun, { topic, partition }: TopicPartition): number =>
  partitionMirror(run.image(), run.image().topics.get(topic)?.topicId ?? "", partition)?.removedFromOffset ?? -1

/** A list lacks the groups that have no coordinator at that moment, and does not say so. */
async function listAllGroups(run: LinkRun): Promise<Groups> {
  const leaders = (): number[] =>
    run
      .image()
      .topics.get("__consumer_offsets")
      ?.partitions.map(({ leader }) => leader) ?? []
  const before = leaders()
  const groups = await listGroups(run.destination)
  if (before.includes(-1) || String(before) !== String(leaders()))
    throw new Error("some groups of this cluster have no coordinator")
  return groups
}

const savedForm = (groupId: string, { topic, partition, offset, metadata }: CommittedOffset) => ({
  groupId,
  topic,
  partition,
  offset: Number(offset),
  metadata,
})

/**
 * Saves the offsets of all groups in these topics. It must run before a log changes, because offsets follow the log: a
 * queue moves to its new start, and a member commits what it reads after a reset.
 */
export async function saveOffsets(run: LinkRun, topics: readonly string[]): Promise<void> {
  if (topics.length === 0) return
  const names = new Set(topics)
  const groups = await listAllGroups(run)
  for (const part of chunks([...groups.keys()].sort(), groupsPerRequestMax)) {
    const errors: ClientError[] = []
    const found = await readOffsets(run.destination, groups, part, errors)
    if (errors.length > 0) throw errors[0]
    const former = [...found].flatMap(([groupId, all]) =>
      all.filter(({ topic }) => names.has(topic)).map((each) => savedForm(groupId, each)),
    )
    await saveValues(run, "offsetsBefore", former, ({ groupId }) => groupId)
  }
}

/** `topics`: see `markedTopics`. Returns the groups that must wait. While `errors` has an entry, all marks stay. */
export async function correctGroups(
  run: LinkRun,
  topics: readonly LinkedTopic[],
  facts: GroupFacts,
  errors: ClientError[],
): Promise<Uncorrected[]> {
  const names = new Set(topics.map(({ name }) => name))
  const marks = remembered(run)
  const groups = await listAllGroups(run)
  const left: Uncorrected[] = []
  for (const part of chunks([...groups.keys()].sort(), groupsPerRequestMax)) {
    const plans = [...(await readOffsets(run.destination, groups, part, errors))].map(([groupId, all]) => {
      const offsets = all.filter(
        ({ topic }) => names.has(topic) && (marks.has(failBackKey(topic)) || marks.has(groupKey(groupId, topic))),
      )
      const isShare = isShareGroup(groups.get(groupId))
      const isActive = hasMembers(groups.get(groupId))
      return {
        groupId,
        isShare,
        isActive,
        offsets,
        changes: isActive ? [] : changesOf(run, groupId, isShare, offsets, facts),
      }
    })
    // Members can have committed since `saveOffsets`.
    const former = plans.flatMap(({ groupId, changes }) => changes.map(([here]) => savedForm(groupId, here)))
    await saveValues(run, "offsets", former, ({ groupId }) => groupId)
    const carryOut = async ({
      groupId,
      isShare,
      isActive,
      offsets,
      changes,
    }: (typeof plans)[number]): Promise<void> => {
      const leave = (at: CommittedOffset, reason: string): void => {
        const from = removedFrom(run, at)
        left.push({ groupId, topic: at.topic, reason, skipsRecords: from >= 0 && (isShare || at.offset > from) })
      }
      if (isActive) for (const at of offsets) leave(at, "it has members in this cluster")
      const results = await writeOffsets(
        run.destination,
        groupId,
        isShare,
        changes.map(([, wanted]) => wanted),
      )
      for (const [index, { error }] of results.entries())
        if (error !== undefined) leave(changes[index]![0], error.message)
    }
    await Promise.all(plans.map(carryOut))
  }
  if (errors.length === 0) await moveMarks(run, topics, left)
  return left
}

/** A group gets the source's offset. Without one, it moves back to the first removed record. */
function changesOf(
  run: LinkRun,
  groupId: string,
  isShare: boolean,
  offsets: readonly CommittedOffset[],
  { sourceGroups, sourceOffsets, logs }: GroupFacts,
): (readonly [former: CommittedOffset, wanted: NewOffset])[] {
  const isSameKind = isShareGroup(sourceGroups.get(groupId)) === isShare
  const originals = new Map(isSameKind ? sourceOffsets.get(groupId)?.map((each) => [nameOf(each), each]) : [])
  return offsets.flatMap((here) => {
    const [log, original, from] = [logs.get(nameOf(here)), originals.get(nameOf(here)), removedFrom(run, here)]
    // A share group may also have finished records beyond its start offset.
    if (log === undefined || (original === undefined && (from < 0 || (here.offset <= from && !isShare)))) return []
    // An equal offset is saved too, because later copies limit it to the log.
    const wanted =
      original === undefined ? Math.min(Number(here.offset), from) : Math.min(Number(original.offset), log.end)
    const offset = BigInt(Math.max(log.start, wanted))
    const metadata = offset === original?.offset ? original.metadata : ""
    return [[here, { topic: here.topic, partition: here.partition, offset, metadata }] as const]
  })
}

async function moveMarks(run: LinkRun, topics: readonly LinkedTopic[], left: readonly Uncorrected[]): Promise<void> {
  const aligned = new Set(
    topics.filter(({ states }) => states.every((state) => state === "MIRRORING")).map(({ name }) => name),
  )
  const needed = new Map(left.map(({ groupId, topic }) => [groupKey(groupId, topic), topic]))
  await remember(
    run,
    [...needed].filter(([key]) => !remembered(run).has(key)),
  )
  const ofGroups = groupMarks(run).flatMap(([key, topic]) => (aligned.has(topic) && !needed.has(key) ? [key] : []))
  const ofTopics = [...aligned].map(failBackKey).filter((key) => remembered(run).has(key))
  await remember(
    run,
    [...ofGroups, ...ofTopics].map((key) => [key, null]),
  )
}
