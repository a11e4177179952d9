/** Describes streams groups (KIP-1071): their topology, members and tasks. */
import type { ResponseOf } from "../../core/protocol/message.js"
import { streamsGroupDescribe } from "../../core/protocol/messages/streams-group-describe.js"
import { BrokerError } from "../errors.js"
import type { GroupId } from "./groups.js"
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

export interface StreamsTask {
  readonly subtopology: string
  readonly partition: number
}

export interface StreamsTasks {
  readonly active: readonly StreamsTask[]
  readonly standby: readonly StreamsTask[]
}

export interface StreamsInternalTopic {
  readonly name: string
  /** 0: not decided yet. */
  readonly partitions: number
  readonly configs: Readonly<Record<string, string>>
}

export interface StreamsSubtopology {
  readonly id: string
  /** Without repartition topics. */
  readonly sourceTopics: readonly string[]
  readonly repartitionSourceTopics: readonly StreamsInternalTopic[]
  readonly repartitionSinkTopics: readonly string[]
  readonly changelogTopics: readonly StreamsInternalTopic[]
}

export interface StreamsGroupMember {
  readonly memberId: string
  readonly groupInstanceId: string | null
  readonly clientId: string
  readonly clientHost: string
  readonly epoch: number
  /** The same for all members of one instance of the application. */
  readonly processId: string
  /** The address for queries of the member's stores. */
  readonly endpoint: { readonly host: string; readonly port: number } | null
  readonly tasks: StreamsTasks
  /** The tasks that the member will have after the current rebalance. */
  readonly targetTasks: StreamsTasks
}

export interface StreamsGroupDescription {
  /** "Empty", "NotReady", "Assigning", "Reconciling" or "Stable". */
  readonly state: string
  readonly epoch: number
  /** Epoch of the target assignment. */
  readonly assignmentEpoch: number
  readonly coordinator: number
  readonly topologyEpoch: number
  readonly subtopologies: readonly StreamsSubtopology[]
  readonly members: readonly StreamsGroupMember[]
}

type Described = ResponseOf<typeof streamsGroupDescribe>["groups"][number]
type Subtopology = NonNullable<NonNullable<Described["topology"]>["subtopologies"]>[number]
type Assignment = Described["members"][number]["assignment"]

/** Errors of a group: GROUP_ID_NOT_FOUND also if it is not a streams group. */
export async function describeStreamsGroups(
  routing: Routing,
  groupIds: readonly string[],
  options: CallOptions = {},
): Promise<Result<GroupId, StreamsGroupDescription>[]> {
  const items = groupIds.map((groupId) => ({ groupId }))
  const outcomes = await routing.byCoordinator(items, routing.begin(options), (nodeId, batch, call) =>
    askForStreamsGroups(routing, nodeId, batch, call, false, (group) => streamsGroupOf(group, nodeId)),
  )
  return results(items, outcomes)
}

export async function askForStreamsGroups<T>(
  routing: Routing,
  nodeId: number,
  items: readonly GroupId[],
  call: Call,
  includeAuthorizedOperations: boolean,
  convert: (group: Described) => T,
): Promise<ItemOutcome<T>[]> {
  const keyOf = ({ groupId }: GroupId): string => groupId
  try {
    const request = { groupIds: items.map(keyOf), includeAuthorizedOperations }
    const { groups } = await routing.node(nodeId, streamsGroupDescribe, request, call)
    return matched(
      items,
      keyOf,
      groups.map((group) => [group.groupId, group] as const),
      (group) => outcome(group.errorCode, `group ${group.groupId}`, convert(group), group.errorMessage),
    )
  } catch (error) {
    if (!(error instanceof BrokerError)) throw error
    return items.map(() => ({ error }))
  }
}

export function streamsGroupOf(group: Described, coordinator: number): StreamsGroupDescription {
  const internal = (topics: Subtopology["stateChangelogTopics"]): StreamsInternalTopic[] =>
    topics.map(({ name, partitions, topicConfigs }) => ({
      name,
      partitions,
      configs: Object.fromEntries(topicConfigs.map(({ key, value }) => [key, value])),
    }))
  const list = (ids: Assignment["activeTasks"]): StreamsTask[] =>
    ids.flatMap(({ subtopologyId: subtopology, partitions }) =>
      partitions.map((partition) => ({ subtopology, partition })),
    )
  const tasks = (of: Assignment): StreamsTasks => ({ active: list(of.activeTasks), standby: list(of.standbyTasks) })
  return {
    state: group.groupState,
    epoch: group.groupEpoch,
    assignmentEpoch: group.assignmentEpoch,
    coordinator,
    topologyEpoch: group.topology?.epoch ?? -1,
    subtopologies: (group.topology?.subtopologies ?? []).map((each) => ({
      id: each.subtopologyId,
      sourceTopics: each.sourceTopics,
      repartitionSourceTopics: internal(each.repartitionSourceTopics),
      repartitionSinkTopics: each.repartitionSinkTopics,
      changelogTopics: internal(each.stateChangelogTopics),
    })),
    members: group.members.map((member) => ({
      memberId: member.memberId,
      groupInstanceId: member.instanceId,
      clientId: member.clientId,
      clientHost: member.clientHost,
      epoch: member.memberEpoch,
      processId: member.processId,
      endpoint: member.userEndpoint,
      tasks: tasks(member.assignment),
      targetTasks: tasks(member.targetAssignment),
    })),
  }
}

/** Returns the topics that each subtopology reads, by its id. */
export const inputsOf = ({ subtopologies }: StreamsGroupDescription): Map<string, string[]> =>
  new Map(
    subtopologies.map((each) => [
      each.id,
      [...each.sourceTopics, ...each.repartitionSourceTopics.map(({ name }) => name)],
    ]),
  )

/** Returns the partitions that the active tasks read. `counts` has the topics that may have fewer partitions. */
export const partitionsOfTasks = (
  { active }: StreamsTasks,
  inputs: ReadonlyMap<string, readonly string[]>,
  counts: ReadonlyMap<string, number>,
): TopicPartition[] =>
  active.flatMap(({ subtopology, partition }) =>
    (inputs.get(subtopology) ?? [])
      .filter((topic) => partition < (counts.get(topic) ?? Number.POSITIVE_INFINITY))
      .map((topic) => ({ topic, partition })),
  )
