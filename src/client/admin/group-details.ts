/** Describes classic groups, consumer groups, streams groups and share groups in one format. */
import { MalformedError, Reader } from "../../core/base/reader.js"
import { Errors } from "../../core/protocol/errors.js"
import type { ResponseOf } from "../../core/protocol/message.js"
import { consumerGroupDescribe } from "../../core/protocol/messages/consumer-group-describe.js"
import {
  consumerProtocolAssignment,
  consumerProtocolSubscription,
} from "../../core/protocol/messages/consumer-protocol.js"
import { describeGroups as describeGroupsApi } from "../../core/protocol/messages/describe-groups.js"
import { shareGroupDescribe } from "../../core/protocol/messages/share-group-describe.js"
import { BrokerError } from "../errors.js"
import type { GroupDescription, GroupId, GroupMember } from "./groups.js"
import {
  type Call,
  type CallOptions,
  type ItemOutcome,
  matched,
  outcome,
  type Result,
  results,
  type Routing,
  type TopicPartition,
} from "../cluster/routing.js"
import { askForStreamsGroups, inputsOf, partitionsOfTasks, streamsGroupOf } from "./streams-groups.js"

export interface MemberBytes {
  readonly subscription: Buffer
  readonly assignment: Buffer
}

export interface DetailedGroup extends GroupDescription {
  /** They are not part of the public API. */
  readonly details: {
    readonly protocolType: string
    /** Of all members. Undefined: a member has a pattern, or the coordinator does not report its subscription. */
    readonly subscribedTopics: readonly string[] | undefined
    /** The names that each member of a consumer group or a classic group subscribes to, by member id. */
    readonly topicsByMember?: ReadonlyMap<string, readonly string[]>
    /** Kafka's bit set. Negative without `withOperations`. */
    readonly authorizedOperations: number
    /** Of a classic group, by member id. */
    readonly memberBytes?: ReadonlyMap<string, MemberBytes>
  }
}

export const ids = (groupIds: readonly string[]): GroupId[] => groupIds.map((groupId) => ({ groupId }))
export const keyOf = ({ groupId }: GroupId): string => groupId
export const what = ({ groupId }: GroupId): string => `group ${groupId}`
export const absent = ({ groupId }: GroupId): string => `there is no group ${groupId}`

export async function describeGroupDetails(
  routing: Routing,
  groupIds: readonly string[],
  { withOperations = false, ...options }: CallOptions & { readonly withOperations?: boolean } = {},
): Promise<Result<GroupId, DetailedGroup>[]> {
  const items = ids(groupIds)
  const outcomes = await routing.byCoordinator(items, routing.begin(options), async (nodeId, batch, call) => {
    let found = await describeConsumerGroups(routing, nodeId, batch, call, withOperations)
    for (const describe of [describeClassicGroups, describeStreamsDetails, describeShareGroups]) {
      const rest = batch.filter((_, index) => isOther(found[index]!))
      if (rest.length === 0) break
      const others = (await describe(routing, nodeId, rest, call, withOperations)).values()
      found = found.map((each) => (isOther(each) ? others.next().value! : each))
    }
    return found
  })
  return results(items, outcomes)
}

/** The group may have another protocol. */
const isOther = ({ error }: ItemOutcome<unknown>): boolean =>
  error instanceof BrokerError &&
  (error.errorCode === Errors.GROUP_ID_NOT_FOUND || error.errorCode === Errors.UNSUPPORTED_VERSION)

const partitionsOf = (assignment: {
  topicPartitions: { topicName: string; partitions: number[] }[]
}): TopicPartition[] =>
  assignment.topicPartitions.flatMap(({ topicName: topic, partitions }) =>
    partitions.map((partition) => ({ topic, partition })),
  )

async function describeConsumerGroups(
  routing: Routing,
  nodeId: number,
  items: readonly GroupId[],
  call: Call,
  includeAuthorizedOperations: boolean,
): Promise<ItemOutcome<DetailedGroup>[]> {
  let answer: ResponseOf<typeof consumerGroupDescribe>
  try {
    const request = { groupIds: items.map(keyOf), includeAuthorizedOperations }
    answer = await routing.node(nodeId, consumerGroupDescribe, request, call)
  } catch (error) {
    if (!(error instanceof BrokerError)) throw error
    return items.map(() => ({ error }))
  }
  return matched(
    items,
    keyOf,
    answer.groups.map((group) => [group.groupId, group] as const),
    (group, item) =>
      outcome<DetailedGroup>(
        group.errorCode,
        what(item),
        {
          type: "consumer",
          state: group.groupState,
          assignor: group.assignorName,
          epoch: group.groupEpoch,
          assignmentEpoch: group.assignmentEpoch,
          coordinator: nodeId,
          members: group.members.map((member) => ({
            memberId: member.memberId,
            groupInstanceId: member.instanceId,
            clientId: member.clientId,
            clientHost: member.clientHost,
            epoch: member.memberEpoch,
            assignment: partitionsOf(member.assignment),
            targetAssignment: partitionsOf(member.targetAssignment),
          })),
          details: {
            protocolType: "consumer",
            subscribedTopics: group.members.some(({ subscribedTopicRegex }) => subscribedTopicRegex)
              ? undefined
              : [...new Set(group.members.flatMap(({ subscribedTopicNames }) => subscribedTopicNames))],
            topicsByMember: new Map(group.members.map((each) => [each.memberId, each.subscribedTopicNames])),
            authorizedOperations: group.authorizedOperations,
          },
        },
        group.errorMessage,
      ),
  )
}

async function describeClassicGroups(
  routing: Routing,
  nodeId: number,
  items: readonly GroupId[],
  call: Call,
  includeAuthorizedOperations: boolean,
): Promise<ItemOutcome<DetailedGroup>[]> {
  const request = { groups: items.map(keyOf), includeAuthorizedOperations }
  const answer = await routing.node(nodeId, describeGroupsApi, request, call)
  return matched(
    items,
    keyOf,
    answer.groups.map((group) => [group.groupId, group] as const),
    (group, item) => {
      // Older versions return the state "Dead" for a group that does not exist.
      const isAbsent = group.errorCode === Errors.GROUP_ID_NOT_FOUND || group.groupState === "Dead"
      if (isAbsent) return outcome<DetailedGroup>(Errors.GROUP_ID_NOT_FOUND, what(item), noGroup, absent(item))
      const members = group.members.map((member): GroupMember => {
        const assignment = group.protocolType === "consumer" ? assignmentOf(member.memberAssignment) : []
        const { memberId, groupInstanceId, clientId, clientHost } = member
        return { memberId, groupInstanceId, clientId, clientHost, epoch: -1, assignment, targetAssignment: assignment }
      })
      const { groupState: state, protocolData: assignor, protocolType, authorizedOperations } = group
      const subscriptions = group.members.map(({ memberMetadata }) =>
        protocolType === "consumer" ? decoded(consumerProtocolSubscription, memberMetadata)?.topics : undefined,
      )
      const subscribedTopics = subscriptions.includes(undefined)
        ? undefined
        : [...new Set(subscriptions.flatMap((topics) => topics ?? []))]
      const memberBytes = new Map(
        group.members.map((each) => [
          each.memberId,
          { subscription: each.memberMetadata, assignment: each.memberAssignment },
        ]),
      )
      const topicsByMember = new Map(members.map(({ memberId }, index) => [memberId, subscriptions[index] ?? []]))
      const details = { protocolType, subscribedTopics, topicsByMember, authorizedOperations, memberBytes }
      return outcome<DetailedGroup>(
        group.errorCode,
        what(item),
        { ...noGroup, state, assignor, coordinator: nodeId, members, details },
        group.errorMessage,
      )
    },
  )
}

async function describeStreamsDetails(
  routing: Routing,
  nodeId: number,
  items: readonly GroupId[],
  call: Call,
  withOperations: boolean,
): Promise<ItemOutcome<DetailedGroup>[]> {
  const found = await askForStreamsGroups(routing, nodeId, items, call, withOperations, (described) => {
    const group = streamsGroupOf(described, nodeId)
    return { group, inputs: inputsOf(group), authorizedOperations: described.authorizedOperations }
  })
  // Only a subtopology with several topics can have more tasks than one of them has partitions.
  const merged = found.flatMap(({ value }) => [...(value?.inputs.values() ?? [])].filter(({ length }) => length > 1))
  const known = merged.length === 0 ? [] : (await routing.topics([...new Set(merged.flat())], call)).topics
  const counts = new Map(known.map(({ name, partitions }) => [name ?? "", partitions.length]))
  return found.map((each) => {
    if (each.error !== undefined) return { error: each.error }
    const { group, inputs, authorizedOperations } = each.value
    const { state, epoch, assignmentEpoch, coordinator } = group
    const members = group.members.map(({ processId: _, endpoint: __, tasks, targetTasks, ...member }) => ({
      ...member,
      assignment: partitionsOfTasks(tasks, inputs, counts),
      targetAssignment: partitionsOfTasks(targetTasks, inputs, counts),
    }))
    const subscribedTopics = members.length === 0 ? [] : [...new Set([...inputs.values()].flat())]
    const details = { protocolType: "streams", subscribedTopics, authorizedOperations }
    return {
      value: { type: "streams", state, assignor: "sticky", epoch, assignmentEpoch, coordinator, members, details },
    }
  })
}

async function describeShareGroups(
  routing: Routing,
  nodeId: number,
  items: readonly GroupId[],
  call: Call,
  includeAuthorizedOperations: boolean,
): Promise<ItemOutcome<DetailedGroup>[]> {
  const missing = (item: GroupId) => outcome(Errors.GROUP_ID_NOT_FOUND, what(item), noGroup, absent(item))
  let answer: ResponseOf<typeof shareGroupDescribe>
  try {
    answer = await routing.node(
      nodeId,
      shareGroupDescribe,
      { groupIds: items.map(keyOf), includeAuthorizedOperations },
      call,
    )
  } catch (error) {
    if (error instanceof BrokerError && isOther({ error })) return items.map(missing)
    throw error
  }
  const answers = answer.groups.map((group) => [group.groupId, group] as const)
  return matched(items, keyOf, answers, (group, item) => {
    const {
      groupState: state,
      assignorName: assignor,
      groupEpoch: epoch,
      assignmentEpoch,
      authorizedOperations,
    } = group
    const members = group.members.map(({ memberId, clientId, clientHost, memberEpoch, ...member }): GroupMember => {
      const assignment = partitionsOf(member.assignment)
      return {
        memberId,
        groupInstanceId: null,
        clientId,
        clientHost,
        epoch: memberEpoch,
        assignment,
        targetAssignment: assignment,
      }
    })
    const subscribedTopics = [...new Set(group.members.flatMap(({ subscribedTopicNames }) => subscribedTopicNames))]
    const details = { protocolType: "share", subscribedTopics, authorizedOperations }
    const value: DetailedGroup = {
      type: "share",
      state,
      assignor,
      epoch,
      assignmentEpoch,
      coordinator: nodeId,
      members,
      details,
    }
    const found = outcome(group.errorCode, what(item), value, group.errorMessage)
    return isOther(found) ? missing(item) : found
  })
}

const noGroup: DetailedGroup = {
  type: "classic",
  state: "",
  assignor: "",
  epoch: -1,
  assignmentEpoch: -1,
  coordinator: -1,
  members: [],
  details: { protocolType: "", subscribedTopics: undefined, authorizedOperations: 0 },
}

/** The partitions that the group's leader gave to a member. */
const assignmentOf = (bytes: Buffer): TopicPartition[] =>
  decoded(consumerProtocolAssignment, bytes)?.assignedPartitions.flatMap(({ topic, partitions }) =>
    partitions.map((partition) => ({ topic, partition })),
  ) ?? []

interface Format<T> {
  readonly versions: { readonly max: number }
  read(reader: Reader, version: number): T
}

/** Undefined: the bytes are not in the format of consumers. */
export function decoded<T>(format: Format<T>, bytes: Buffer): T | undefined {
  if (bytes.length < 2 || bytes.readInt16BE(0) < 0) return undefined
  try {
    return format.read(new Reader(bytes.subarray(2)), Math.min(bytes.readInt16BE(0), format.versions.max))
  } catch (error) {
    if (error instanceof MalformedError) return undefined
    throw error
  }
}
