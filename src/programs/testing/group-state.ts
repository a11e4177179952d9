/**
 * Describes the present state of a group, with the requests that any client can send.
 *
 * Returns state, members and assignments for all group protocols, and committed offsets with their lag. The first
 * request for a group creates the topic __consumer_offsets if it does not exist.
 */
import { partitionLag } from "../../core/base/lag.js"
import { Reader } from "../../core/base/reader.js"
import { inputsOf, partitionsOfTasks, streamsGroupOf } from "../../client/admin/streams-groups.js"
import { BrokerError } from "../../client/errors.js"
import { Errors } from "../../core/protocol/errors.js"
import type { ResponseOf } from "../../core/protocol/message.js"
import { consumerGroupDescribe } from "../../core/protocol/messages/consumer-group-describe.js"
import { consumerProtocolAssignment } from "../../core/protocol/messages/consumer-protocol.js"
import { describeGroups } from "../../core/protocol/messages/describe-groups.js"
import { findCoordinator } from "../../core/protocol/messages/find-coordinator.js"
import { offsetFetch } from "../../core/protocol/messages/offset-fetch.js"
import { shareGroupDescribe } from "../../core/protocol/messages/share-group-describe.js"
import { describeShareGroupOffsets } from "../../core/protocol/messages/share-group-offsets.js"
import { streamsGroupDescribe } from "../../core/protocol/messages/streams-group-describe.js"
import type { Observer } from "./observer.js"

export interface GroupMemberState {
  readonly memberId: string
  readonly clientId: string
  readonly assignment: readonly { readonly topic: string; readonly partitions: readonly number[] }[]
}

export interface GroupOffset {
  readonly topic: string
  readonly partition: number
  /** In a share group: the first offset that is not finished. */
  readonly committed: bigint
  /** -1: unknown, because the partition has no running leader. */
  readonly endOffset: bigint
  /** Deleted records do not count. Infinite while the end is unknown. */
  readonly lag: number
}

/** Its lag counts from `startOffset`. */
export interface UncommittedPartition extends Omit<GroupOffset, "committed"> {
  readonly startOffset: bigint
}

export interface GroupState {
  readonly groupId: string
  /**
   * Kafka's name of the state: Stable, PreparingRebalance, CompletingRebalance, Empty, Assigning, Reconciling,
   * NotReady, Dead.
   */
  readonly state: string
  readonly members: readonly GroupMemberState[]
  /** All partitions with a committed offset. */
  readonly offsets: readonly GroupOffset[]
  /** The other partitions of the topics that have a committed offset or are assigned to a member. */
  readonly uncommitted: readonly UncommittedPartition[]
}

/** The last version that uses topic names instead of ids. */
const offsetFetchByNameVersion = 9

/**
 * A group that does not exist is Dead and has no members. Errors: BrokerError; ClientError if the group's coordinator
 * is not running.
 */
export async function describeGroup(observer: Observer, groupId: string): Promise<GroupState> {
  const found = await observer.askAny(findCoordinator, { keyType: 0, coordinatorKeys: [groupId], key: "" })
  const { errorCode, nodeId } = found.coordinators[0]!
  if (errorCode !== Errors.NONE) throw new BrokerError(errorCode, `the coordinator of group ${groupId}`)
  const shared = await shareGroup(observer, groupId, nodeId)
  if (shared !== undefined) return shared
  const commits = await committedOffsets(observer, groupId, nodeId)
  const group =
    (await newGroup(observer, groupId, nodeId)) ??
    (await streamsGroup(observer, groupId, nodeId)) ??
    (await classicGroup(observer, groupId, nodeId))
  return { groupId, ...group, ...(await lagsOf(observer, commits, group.members)) }
}

async function shareGroup(observer: Observer, groupId: string, nodeId: number): Promise<GroupState | undefined> {
  const request = { groupIds: [groupId], includeAuthorizedOperations: false }
  const described = (await observer.ask(nodeId, shareGroupDescribe, request)).groups[0]!
  if (described.errorCode !== Errors.NONE) return undefined
  const answer = await observer.ask(nodeId, describeShareGroupOffsets, { groups: [{ groupId, topics: null }] })
  const { errorCode, topics } = answer.groups[0]!
  if (errorCode !== Errors.NONE) throw new BrokerError(errorCode, `the offsets of group ${groupId}`)
  const commits: Commits = new Map(
    topics.map(({ topicName, partitions }) => [
      topicName,
      new Map(partitions.map((each) => [each.partitionIndex, { offset: each.startOffset, unfinished: each.lag }])),
    ]),
  )
  const members = described.members.map(memberOf)
  return { groupId, state: described.groupState, members, ...(await lagsOf(observer, commits, members)) }
}

type DescribedMember = ResponseOf<typeof shareGroupDescribe>["groups"][number]["members"][number]

const memberOf = ({
  memberId,
  clientId,
  assignment,
}: Pick<DescribedMember, "memberId" | "clientId" | "assignment">) => ({
  memberId,
  clientId,
  assignment: assignment.topicPartitions.map(({ topicName, partitions }) => ({ topic: topicName, partitions })),
})

async function newGroup(
  observer: Observer,
  groupId: string,
  nodeId: number,
): Promise<Pick<GroupState, "state" | "members"> | undefined> {
  const answer = await observer.ask(nodeId, consumerGroupDescribe, {
    groupIds: [groupId],
    includeAuthorizedOperations: false,
  })
  const { errorCode, groupState, members } = answer.groups[0]!
  if (errorCode !== Errors.NONE) return undefined
  return { state: groupState, members: members.map(memberOf) }
}

async function streamsGroup(
  observer: Observer,
  groupId: string,
  nodeId: number,
): Promise<Pick<GroupState, "state" | "members"> | undefined> {
  const request = { groupIds: [groupId], includeAuthorizedOperations: false }
  const [described] = (await observer.ask(nodeId, streamsGroupDescribe, request)).groups
  if (described!.errorCode !== Errors.NONE) return undefined
  const group = streamsGroupOf(described!, nodeId)
  const inputs = inputsOf(group)
  const counts = new Map((await observer.topics()).map(({ name, partitions }) => [name, partitions.length]))
  return {
    state: group.state,
    members: group.members.map(({ memberId, clientId, tasks }) => {
      const byTopic = new Map<string, number[]>()
      for (const { topic, partition } of partitionsOfTasks(tasks, inputs, counts))
        byTopic.set(topic, [...(byTopic.get(topic) ?? []), partition])
      return { memberId, clientId, assignment: [...byTopic].map(([topic, partitions]) => ({ topic, partitions })) }
    }),
  }
}

async function classicGroup(
  observer: Observer,
  groupId: string,
  nodeId: number,
): Promise<Pick<GroupState, "state" | "members">> {
  const answer = await observer.ask(nodeId, describeGroups, { groups: [groupId], includeAuthorizedOperations: false })
  const { errorCode, groupState, members } = answer.groups[0]!
  if (errorCode === Errors.GROUP_ID_NOT_FOUND) return { state: "Dead", members: [] }
  if (errorCode !== Errors.NONE) throw new BrokerError(errorCode, `group ${groupId}`)
  return {
    state: groupState,
    members: members.map(({ memberId, clientId, memberAssignment }) => ({
      memberId,
      clientId,
      assignment: assignmentIn(memberAssignment),
    })),
  }
}

/** Offsets by topic and partition. */
type Commits = ReadonlyMap<string, ReadonlyMap<number, { readonly offset: number; readonly unfinished?: number }>>

async function committedOffsets(observer: Observer, groupId: string, nodeId: number): Promise<Commits> {
  const answer = await observer.ask(
    nodeId,
    offsetFetch,
    { groupId: "", topics: [], groups: [{ groupId, topics: null }], requireStable: false },
    offsetFetchByNameVersion,
  )
  const { errorCode, topics } = answer.groups[0]!
  if (errorCode !== Errors.NONE) throw new BrokerError(errorCode, `the offsets of group ${groupId}`)
  return new Map(
    topics.flatMap(({ name, partitions }) => {
      const committed = partitions.filter(({ committedOffset }) => committedOffset >= 0)
      const offsets = new Map(committed.map((each) => [each.partitionIndex, { offset: each.committedOffset }]))
      return offsets.size === 0 ? [] : [[name, offsets] as const]
    }),
  )
}

async function lagsOf(
  observer: Observer,
  commits: Commits,
  members: readonly GroupMemberState[],
): Promise<Pick<GroupState, "offsets" | "uncommitted">> {
  const offsets: GroupOffset[] = []
  const uncommitted: UncommittedPartition[] = []
  const assigned = members.flatMap(({ assignment }) => assignment.map(({ topic }) => topic))
  for (const topic of new Set([...commits.keys(), ...assigned])) {
    // A member keeps a deleted topic until its next rebalance.
    const [state] = await observer.topics(topic).catch((error: unknown) => {
      if (error instanceof BrokerError && !commits.has(topic)) return []
      throw error
    })
    for (const { partition, startOffset, endOffset } of state?.partitions ?? []) {
      const { offset = -1, unfinished } = commits.get(topic)?.get(partition) ?? {}
      const log = { start: Number(startOffset), end: Number(endOffset) }
      const lag = endOffset < 0n ? Number.POSITIVE_INFINITY : partitionLag(log, offset, unfinished)
      if (offset < 0) uncommitted.push({ topic, partition, startOffset, endOffset, lag })
      else offsets.push({ topic, partition, committed: BigInt(offset), endOffset, lag })
    }
  }
  return { offsets, uncommitted }
}

/** Empty if the bytes are not a consumer's assignment: other protocol types have their own formats. */
function assignmentIn(bytes: Buffer): GroupMemberState["assignment"] {
  if (bytes.length < 2) return []
  try {
    const version = Math.min(bytes.readInt16BE(0), consumerProtocolAssignment.versions.max)
    return consumerProtocolAssignment.read(new Reader(bytes.subarray(2)), version).assignedPartitions
  } catch {
    return []
  }
}
