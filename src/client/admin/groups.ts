/**
 * Admin requests that list, describe, explain and delete consumer groups, and remove members from them.
 *
 * Groups of all protocols have the same format. For the offsets of a group, see `group-offsets.ts`.
 */
import { Errors } from "../../core/protocol/errors.js"
import type { ResponseOf } from "../../core/protocol/message.js"
import { deleteGroups as deleteGroupsApi } from "../../core/protocol/messages/delete-groups.js"
import { explainGroup as explainGroupApi } from "../../core/protocol/messages/explain-group.js"
import { leaveGroup } from "../../core/protocol/messages/leave-group.js"
import { listGroups as listGroupsApi } from "../../core/protocol/messages/list-groups.js"
import { absent, describeGroupDetails, ids, keyOf, what } from "./group-details.js"
import {
  type CallOptions,
  matched,
  outcome,
  type Result,
  results,
  type Routing,
  type TopicPartition,
} from "../cluster/routing.js"

export interface ListedGroup {
  readonly groupId: string
  /** "classic", "consumer", "streams" or "share". "" if the broker does not report it. */
  readonly type: string
  readonly state: string
  /** "consumer" for groups of consumers. "" for groups that only have offsets. */
  readonly protocolType: string
  readonly coordinator: number
}

export interface GroupMember {
  readonly memberId: string
  readonly groupInstanceId: string | null
  readonly clientId: string
  readonly clientHost: string
  /** -1 in a classic group. */
  readonly epoch: number
  /** In a streams group, the partitions that the active tasks read. */
  readonly assignment: readonly TopicPartition[]
  /**
   * The partitions that the member will have after the current rebalance. In a classic group or a share group, the
   * same as `assignment`.
   */
  readonly targetAssignment: readonly TopicPartition[]
}

export interface GroupDescription {
  readonly type: "classic" | "consumer" | "streams" | "share"
  readonly state: string
  /** Name of the assignor, such as "range". */
  readonly assignor: string
  /** -1 in a classic group. */
  readonly epoch: number
  /** Epoch of the target assignment. -1 in a classic group. */
  readonly assignmentEpoch: number
  readonly coordinator: number
  readonly members: readonly GroupMember[]
}

export type GroupExplanation = Omit<ResponseOf<typeof explainGroupApi>, "errorCode">

export interface GroupId {
  readonly groupId: string
}

/**
 * Lists the groups of all brokers. Throws if one of the brokers refuses the request or does not respond, because the
 * list would be incomplete.
 */
export async function listGroups(
  routing: Routing,
  {
    states = [],
    types = [],
    ...options
  }: CallOptions & { readonly states?: readonly string[]; readonly types?: readonly string[] } = {},
): Promise<ListedGroup[]> {
  const call = routing.begin(options, "states", "types")
  const brokers = (await routing.runningBrokers(call)).map((broker) => ({ broker }))
  const outcomes = await routing.byBroker(brokers, call, async (nodeId, items) => {
    const request = { statesFilter: [...states], typesFilter: [...types] }
    const answer = await routing.node(nodeId, listGroupsApi, request, call)
    const groups = answer.groups.map(({ groupId, groupType, groupState, protocolType }) => ({
      groupId,
      type: groupType.toLowerCase(),
      state: groupState,
      protocolType,
      coordinator: nodeId,
    }))
    return items.map(() => outcome(answer.errorCode, `the groups of broker ${nodeId}`, groups))
  })
  const found = new Map<string, ListedGroup>()
  for (const { error, value } of outcomes) {
    if (error !== undefined) throw error
    // While a group moves to another coordinator, two brokers may list it.
    for (const group of value) found.set(group.groupId, group)
  }
  return [...found.values()].sort((a, b) => (a.groupId < b.groupId ? -1 : 1))
}

export async function describeGroups(
  routing: Routing,
  groupIds: readonly string[],
  options: CallOptions = {},
): Promise<Result<GroupId, GroupDescription>[]> {
  return (await describeGroupDetails(routing, groupIds, options)).map((each) => {
    if (each.error !== undefined) return each
    const { details: _, ...description } = each
    return description
  })
}

export async function deleteGroups(
  routing: Routing,
  groupIds: readonly string[],
  options: CallOptions = {},
): Promise<Result<GroupId>[]> {
  const items = ids(groupIds)
  const outcomes = await routing.byCoordinator(items, routing.begin(options), async (nodeId, batch, call) => {
    const answer = await routing.node(nodeId, deleteGroupsApi, { groupsNames: batch.map(keyOf) }, call)
    return matched(
      batch,
      keyOf,
      answer.results.map((group) => [group.groupId, group] as const),
      ({ errorCode }, item) =>
        outcome(errorCode, what(item), {}, errorCode === Errors.GROUP_ID_NOT_FOUND ? absent(item) : undefined),
    )
  })
  return results(items, outcomes)
}

/** Names a member by its member id or by its instance id. */
export type MemberName = { readonly memberId: string } | { readonly groupInstanceId: string }

/** Removes members from a classic or consumer group immediately. Members that are still running join again. */
export async function removeMembers(
  routing: Routing,
  groupId: string,
  members: readonly MemberName[] | "all",
  { reason = "removed by an admin", ...options }: CallOptions & { readonly reason?: string } = {},
): Promise<Result<{ readonly memberId: string; readonly groupInstanceId: string | null }>[]> {
  const removal = routing.begin(options, "reason")
  let wanted: { memberId: string; groupInstanceId: string | null }[]
  if (members === "all") {
    const [group] = await describeGroups(routing, [groupId], options)
    if (group!.error !== undefined) throw group!.error
    wanted = group!.members.map(({ memberId, groupInstanceId }) => ({ memberId, groupInstanceId }))
  } else
    wanted = members.map((member) =>
      "memberId" in member
        ? { memberId: member.memberId, groupInstanceId: null }
        : { memberId: "", groupInstanceId: member.groupInstanceId },
    )
  if (wanted.length === 0) return []
  const [result] = await routing.byCoordinator([{ groupId }], removal, async (nodeId, items, call) => {
    const request = { groupId, memberId: "", members: wanted.map((member) => ({ ...member, reason })) }
    const answer = await routing.node(nodeId, leaveGroup, request, call)
    return items.map((item) => outcome(answer.errorCode, what(item), answer.members))
  })
  if (result!.error !== undefined) throw result!.error
  const answers = result!.value
  return results(
    wanted,
    matched(
      wanted,
      (member) => `${member.memberId} ${member.groupInstanceId ?? ""}`,
      // The response has the members in the order of the request. A broker may have filled in the id of a static
      // member.
      answers.map((answer, index) => {
        const member = wanted[index] ?? answer
        return [`${member.memberId} ${member.groupInstanceId ?? ""}`, answer] as const
      }),
      ({ errorCode }, member) => outcome(errorCode, `member ${member.groupInstanceId ?? member.memberId}`, {}),
    ),
  )
}

/**
 * Returns the recent events of a group and the state of its members. Errors: BrokerError with UNSUPPORTED_VERSION if
 * the brokers are not Ottla's.
 */
export async function explainGroup(
  routing: Routing,
  groupId: string,
  options: CallOptions = {},
): Promise<GroupExplanation> {
  const [result] = await routing.byCoordinator([{ groupId }], routing.begin(options), async (nodeId, items, call) => {
    const { errorCode, ...explanation } = await routing.node(nodeId, explainGroupApi, { groupId }, call)
    const detail = errorCode === Errors.GROUP_ID_NOT_FOUND ? absent({ groupId }) : undefined
    return items.map((item) => outcome(errorCode, what(item), explanation, detail))
  })
  if (result!.error !== undefined) throw result!.error
  return result!.value
}
