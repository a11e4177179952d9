/**
 * Lists, describes and deletes groups of the cluster for the routes, and finds the protocol of new members.
 * An incomplete list is an error.
 */
import { deleteGroupWith, retryTopicsToDelete } from "../../../client/admin/queue-deletion.js"
import type { Admin } from "../../../client/admin/admin.js"
import type { GroupDescription } from "../../../client/admin/groups.js"
import type { ClientError } from "../../../client/errors.js"
import { Problem } from "../../../core/http/problem.js"

export interface ListedGroup {
  readonly group: string
  readonly type: string
  readonly protocol: string
  readonly state: string
}

export interface DescribedGroup {
  readonly group: string
  readonly type: string
  readonly state: string
  readonly assignor: string
  readonly members: readonly {
    readonly member_id: string
    readonly instance_id: string | null
    readonly client_id: string
    readonly host: string
  }[]
}

/** Errors: ConnectionError, BrokerError. */
export async function listAllGroups(admin: Admin): Promise<ListedGroup[]> {
  const groups = await admin.listGroups()
  return groups.map(({ groupId, type, protocolType, state }) => ({
    group: groupId,
    type,
    protocol: protocolType,
    state,
  }))
}

/** Undefined: the group does not exist. Errors: BrokerError, ConnectionError. */
export async function findGroup(
  admin: Admin,
  group: string,
  timeoutMs?: number,
): Promise<GroupDescription | undefined> {
  const [found] = await admin.describeGroups([group], timeoutMs === undefined ? {} : { timeout: timeoutMs })
  if (found!.error === undefined) return found
  if (isAbsent(found!.error)) return undefined
  throw found!.error
}

export const isAbsent = (error: ClientError): boolean => error.code === "GROUP_ID_NOT_FOUND"

/** Errors: Problem 404, BrokerError. */
export async function describeGroup(admin: Admin, group: string): Promise<DescribedGroup> {
  const found = await findGroup(admin, group)
  if (found === undefined) throw unknownGroup(group)
  const { type, state, assignor, members } = found
  return {
    group,
    type,
    state,
    assignor,
    members: members.map(({ memberId, groupInstanceId, clientId, clientHost }) => ({
      member_id: memberId,
      instance_id: groupInstanceId,
      client_id: clientId,
      host: clientHost,
    })),
  }
}

/**
 * The protocol of a new member: that of the present members. Without members it is the consumer protocol, which assigns
 * partitions at once, while a classic group first waits for more members.
 * Errors: BrokerError, ConnectionError.
 */
export async function protocolToJoin(admin: Admin, group: string): Promise<"classic" | "consumer"> {
  const found = await findGroup(admin, group)
  return found?.type === "classic" && found.members.length > 0 ? "classic" : "consumer"
}

/** Errors: Problem 404, BrokerError. */
export async function deleteGroup(admin: Admin, group: string): Promise<void> {
  await deleteGroupWith(admin, group, await retryTopicsToDelete(admin, group)).catch((error: ClientError) => {
    throw isAbsent(error) ? unknownGroup(group) : error
  })
}

export const unknownGroup = (group: string): Problem =>
  new Problem({
    status: 404,
    slug: "unknown-group",
    title: "The group does not exist",
    field: "group",
    detail: `the group ${group} does not exist`,
    remedy: "GET /groups lists all groups",
    kafka: "GROUP_ID_NOT_FOUND",
  })
