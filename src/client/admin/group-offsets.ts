/**
 * Admin requests that read, set and delete the committed offsets of groups.
 *
 * Users name topics. Newer versions of the protocol use topic ids.
 */
import { byTopic } from "../../core/base/group-by.js"
import { Errors } from "../../core/protocol/errors.js"
import type { ResponseOf } from "../../core/protocol/message.js"
import { metadata } from "../../core/protocol/messages/metadata.js"
import { offsetCommit } from "../../core/protocol/messages/offset-commit.js"
import { offsetDelete } from "../../core/protocol/messages/offset-delete.js"
import { offsetFetch } from "../../core/protocol/messages/offset-fetch.js"
import {
  hasDelaysNote,
  hasReaderNote,
  noteIn,
  withNote,
  withoutNote,
  withReaderNote,
} from "../positions/commit-notes.js"
import { BrokerError } from "../errors.js"
import {
  type Call,
  type CallOptions,
  type ItemOutcome,
  matched,
  nameOf,
  outcome,
  type Result,
  results,
  type Routing,
  type TopicPartition,
} from "../cluster/routing.js"
import { refuseWrongOffset } from "../options/wrong-values.js"

export interface CommittedOffset extends TopicPartition {
  readonly offset: bigint
  /** -1: not known. */
  readonly leaderEpoch: number
  readonly metadata: string
}

export interface NewOffset extends TopicPartition {
  /** Offset of the next record to read. */
  readonly offset: bigint
  readonly metadata?: string
}

/** Returns all committed offsets of a group. Empty if the group does not exist. */
export async function listGroupOffsets(
  routing: Routing,
  groupId: string,
  options: CallOptions = {},
): Promise<CommittedOffset[]> {
  const [result] = await listOffsetsOfGroups(routing, [groupId], options)
  if (result!.error !== undefined) throw result!.error
  return result!.offsets.sort((a, b) => (a.topic === b.topic ? a.partition - b.partition : a.topic < b.topic ? -1 : 1))
}

type FetchedGroup = ResponseOf<typeof offsetFetch>["groups"][number]

/** Like `listGroupOffsets`, with one request for all groups of a coordinator. The offsets are not sorted. */
export async function listOffsetsOfGroups(
  routing: Routing,
  groupIds: readonly string[],
  options: CallOptions = {},
): Promise<Result<{ readonly groupId: string }, { readonly offsets: CommittedOffset[] }>[]> {
  return fetchOffsets(routing, groupIds, routing.begin(options), withoutNote)
}

/** Like `listOffsetsOfGroups`, with the notes in the metadata. */
export const listNotedOffsets = (routing: Routing, groupIds: readonly string[]): ReturnType<typeof fetchOffsets> =>
  fetchOffsets(routing, groupIds, routing.begin({}), (metadata) => metadata)

/** `shown` turns the stored metadata into that of the result. */
async function fetchOffsets(
  routing: Routing,
  groupIds: readonly string[],
  whole: Call,
  shown: (metadata: string) => string,
): ReturnType<typeof listOffsetsOfGroups> {
  const items = groupIds.map((groupId) => ({ groupId }))
  const outcomes = await routing.byCoordinator(items, whole, async (nodeId, batch, call) => {
    const ask = async (part: typeof batch): Promise<readonly FetchedGroup[]> => {
      const groups = part.map(({ groupId }) => ({ groupId, memberId: null, memberEpoch: -1, topics: null }))
      return (await routing.node(nodeId, offsetFetch, { groupId: "", topics: [], groups }, call)).groups
    }
    const groups = await ask(batch).catch(async (error: unknown) => {
      // Before Apache Kafka 3.0, a request names one group.
      const isOld = error instanceof BrokerError && error.errorCode === Errors.UNSUPPORTED_VERSION
      if (!isOld || batch.length === 1) throw error
      const found: FetchedGroup[] = []
      for (const item of batch) found.push(...(await ask([item])))
      return found
    })
    const unnamed = groups.flatMap(({ topics }) => topics.filter(({ name }) => name === ""))
    const names = await namesOf(routing, [...new Set(unnamed.map(({ topicId }) => topicId))], call)
    return matched(
      batch,
      ({ groupId }) => groupId,
      groups.map((group) => [group.groupId, group] as const),
      (group) => offsetsOf(group, names, shown),
    )
  })
  return results(items, outcomes)
}

/**
 * The partitions whose offsets an open transaction may change (KIP-447): of `places`, or else of those with a commit.
 * Errors: ClientError.
 */
export async function listPendingOffsets(
  routing: Routing,
  groupId: string,
  places: readonly TopicPartition[] | undefined,
  options: CallOptions = {},
): Promise<TopicPartition[]> {
  const [result] = await routing.byCoordinator([{ groupId }], routing.begin(options), async (nodeId, _, call) => {
    const wanted = places && byTopic(places)
    const known = wanted && (await routing.topics([...wanted.keys()], call)).topics
    const topics = known?.map(({ name, topicId }) => ({
      name: name!,
      topicId,
      partitionIndexes: wanted!.get(name!)!.map(({ partition }) => partition),
    }))
    const groups = [{ groupId, memberId: null, memberEpoch: -1, topics: topics ?? null }]
    const request = { groupId: "", topics: [], groups, requireStable: true }
    const group = (await routing.node(nodeId, offsetFetch, request, call)).groups[0]!
    const pending = group.topics.flatMap(({ name, topicId, partitions }) =>
      partitions.flatMap(({ errorCode, partitionIndex: partition }) =>
        errorCode === Errors.UNSTABLE_OFFSET_COMMIT ? { name, topicId, partition } : [],
      ),
    )
    const names = await namesOf(
      routing,
      [...new Set(pending.flatMap(({ name, topicId }) => (name ? [] : topicId)))],
      call,
    )
    const found = pending.map(({ name, topicId, partition }) => ({
      topic: name || (names.get(topicId) ?? ""),
      partition,
    }))
    return [outcome(group.errorCode, `the offsets of group ${groupId}`, found)]
  })
  if (result!.error !== undefined) throw result!.error
  return result!.value
}

function offsetsOf(
  { groupId, errorCode, topics }: FetchedGroup,
  names: ReadonlyMap<string, string>,
  shown: (metadata: string) => string,
): ItemOutcome<{ readonly offsets: CommittedOffset[] }> {
  const offsets: CommittedOffset[] = []
  if (errorCode !== Errors.NONE) return outcome(errorCode, `the offsets of group ${groupId}`, { offsets })
  for (const { name, topicId, partitions } of topics) {
    const topic = name || names.get(topicId)
    // The topic was deleted in the meantime, together with its offsets.
    if (topic === undefined) continue
    for (const each of partitions) {
      if (each.committedOffset < 0) continue
      if (each.errorCode !== Errors.NONE)
        return outcome(each.errorCode, `the offset of ${topic}-${each.partitionIndex} in group ${groupId}`, { offsets })
      offsets.push({
        topic,
        partition: each.partitionIndex,
        offset: BigInt(each.committedOffset),
        leaderEpoch: each.committedLeaderEpoch,
        metadata: shown(each.metadata ?? ""),
      })
    }
  }
  return { value: { offsets } }
}

async function namesOf(routing: Routing, topicIds: readonly string[], call: Call): Promise<Map<string, string>> {
  if (topicIds.length === 0) return new Map()
  const answer = await routing.any(
    metadata,
    {
      topics: topicIds.map((topicId) => ({ topicId, name: null })),
      allowAutoTopicCreation: false,
      includeClusterAuthorizedOperations: false,
      includeTopicAuthorizedOperations: false,
    },
    call,
  )
  return new Map(answer.topics.flatMap(({ topicId, name }) => (name === null ? [] : [[topicId, name] as const])))
}

/**
 * Returns the function that adds the notes of a group to new metadata. Without them, a group that starts at the end
 * would skip the first records of a partition that is added later. `count`: the present number of partitions.
 */
function notesOf(stored: readonly CommittedOffset[]): (topic: string, count: number, metadata: string) => string {
  const refusesDelays = stored.some(({ metadata }) => hasDelaysNote(metadata))
  const isOwnReader = stored.length > 0 && stored.every(({ metadata }) => hasReaderNote(metadata))
  const firstCounts = new Map<string, number>()
  for (const { topic, metadata } of stored) {
    const count = noteIn(metadata)?.firstPartitions
    if (count !== undefined) firstCounts.set(topic, Math.min(count, firstCounts.get(topic) ?? count))
  }
  return (topic, count, metadata) => {
    const noted = withNote(metadata, { firstPartitions: firstCounts.get(topic) ?? count, isStart: false })
    return refusesDelays || isOwnReader ? withReaderNote(noted, refusesDelays) : noted
  }
}

/**
 * Commits offsets for a group without members, and creates the group if it does not exist. Groups with members refuse
 * it (UNKNOWN_MEMBER_ID).
 */
export async function alterGroupOffsets(
  routing: Routing,
  groupId: string,
  offsets: readonly NewOffset[],
  options: CallOptions = {},
): Promise<Result<TopicPartition>[]> {
  for (const { offset } of offsets) refuseWrongOffset("offset", offset)
  const call = routing.begin(options)
  if (offsets.length === 0) return []
  // An error that concerns the group comes again with the commit.
  const [stored] = await fetchOffsets(routing, [groupId], call, (metadata) => metadata)
  const noted = await commitOffsets(routing, groupId, offsets, call, notesOf(stored!.error ? [] : stored!.offsets))
  if (!noted.some(({ error }) => error?.code === "OFFSET_METADATA_TOO_LARGE")) return noted
  return commitOffsets(routing, groupId, offsets, call, (_topic, _count, metadata) => metadata)
}

async function commitOffsets(
  routing: Routing,
  groupId: string,
  offsets: readonly NewOffset[],
  whole: Call,
  noted: ReturnType<typeof notesOf>,
): Promise<Result<TopicPartition>[]> {
  const items = offsets.map((each) => ({ ...each, groupId }))
  const outcomes = await routing.byCoordinator(items, whole, async (nodeId, batch, call) => {
    const { topics } = await routing.topics([...byTopic(batch).keys()], call)
    const there = topics.filter(({ errorCode }) => errorCode === Errors.NONE)
    const topicIds = new Map(there.map(({ name, topicId }) => [name, topicId]))
    const counts = new Map(there.map(({ name, partitions }) => [name, partitions.length]))
    const isKnown = ({ topic }: TopicPartition) => topicIds.has(topic)
    const known = batch.filter(isKnown)
    const answer =
      known.length === 0
        ? { topics: [] }
        : await routing.node(
            nodeId,
            offsetCommit,
            {
              groupId,
              memberId: "",
              topics: [...byTopic(known)].map(([name, partitions]) => ({
                name,
                topicId: topicIds.get(name)!,
                partitions: partitions.map(({ partition, offset, metadata: text = "" }) => ({
                  partitionIndex: partition,
                  committedOffset: Number(offset),
                  committedMetadata: noted(name, counts.get(name)!, text),
                })),
              })),
            },
            call,
          )
    const codes = answer.topics.flatMap(({ name, topicId, partitions }) => {
      const topic = name || [...topicIds].find(([, id]) => id === topicId)?.[0] || ""
      return partitions.map(
        ({ partitionIndex, errorCode }) => [nameOf({ topic, partition: partitionIndex }), errorCode] as const,
      )
    })
    const missing = batch.filter((item) => !isKnown(item)).map((item) => [nameOf(item), null] as const)
    return matched(batch, nameOf, [...codes, ...missing], (errorCode, item) => {
      const what = `the offset of ${nameOf(item)} in group ${groupId}`
      return errorCode === null
        ? outcome(Errors.UNKNOWN_TOPIC_OR_PARTITION, what, {}, `there is no topic ${item.topic}`)
        : outcome(errorCode, what, {}, errorCode === Errors.UNKNOWN_MEMBER_ID ? hasMembers : undefined)
    })
  })
  return results(
    offsets.map(({ topic, partition }) => ({ topic, partition })),
    outcomes,
  )
}

const hasMembers = "the group has members, whose commits would replace these offsets. Stop them first"

export async function deleteGroupOffsets(
  routing: Routing,
  groupId: string,
  partitions: readonly TopicPartition[],
  options: CallOptions = {},
): Promise<Result<TopicPartition>[]> {
  const items = partitions.map((each) => ({ ...each, groupId }))
  const outcomes = await routing.byCoordinator(items, routing.begin(options), async (nodeId, batch, call) => {
    const answer = await routing.node(
      nodeId,
      offsetDelete,
      {
        groupId,
        topics: [...byTopic(batch)].map(([name, own]) => ({
          name,
          partitions: own.map(({ partition }) => ({ partitionIndex: partition })),
        })),
      },
      call,
    )
    if (answer.errorCode !== Errors.NONE) {
      const detail = answer.errorCode === Errors.GROUP_ID_NOT_FOUND ? `there is no group ${groupId}` : undefined
      throw new BrokerError(answer.errorCode, `group ${groupId}`, detail)
    }
    return matched(
      batch,
      nameOf,
      answer.topics.flatMap(({ name, partitions: found }) =>
        found.map((each) => [nameOf({ topic: name, partition: each.partitionIndex }), each.errorCode] as const),
      ),
      (errorCode, item) => outcome(errorCode, `the offset of ${nameOf(item)} in group ${groupId}`, {}),
    )
  })
  return results(partitions, outcomes)
}
