/**
 * DescribeGroups: describes classic groups.
 *
 * Behaviour: a group that is missing or uses another protocol is returned with the state Dead. A repeated group is
 *            described once. Versions: v3+ has authorized operations (KIP-430), v6+ returns an error together with the
 *            state Dead (KIP-1043).
 */
import { Errors, type ErrorCode } from "../../../core/protocol/errors.js"
import type { ResponseInputOf } from "../../../core/protocol/message.js"
import { describeGroups } from "../../../core/protocol/messages/describe-groups.js"
import { accessOf } from "../access/access.js"
import { handler, type Services } from "../services.js"

type Answer = ResponseInputOf<typeof describeGroups>["groups"][number]

export const describeGroupsHandler = handler(describeGroups, async (services, request, context) => {
  const { version } = context
  const access = accessOf(services, context)
  const groups = await services.env.longWork.map([...new Set(request.groups)], (groupId) =>
    access.may("describe", "group", groupId)
      ? describe(services, groupId, version)
      : without(groupId, Errors.GROUP_AUTHORIZATION_FAILED, ""),
  )
  return {
    groups: request.includeAuthorizedOperations
      ? groups.map((group) =>
          group.errorCode === Errors.NONE
            ? { ...group, authorizedOperations: access.authorizedOperations("group", group.groupId) }
            : group,
        )
      : groups,
  }
})

async function describe(services: Services, groupId: string, version: number): Promise<Answer> {
  const found = await services.groups.describeGroup(groupId)
  if (typeof found !== "number")
    return version >= 6 || found.errorCode === Errors.NONE ? found : without(groupId, Errors.NONE, "Dead")
  if (found !== Errors.GROUP_ID_NOT_FOUND) return without(groupId, found, "")
  return version >= 6
    ? { ...without(groupId, found, "Dead"), errorMessage: `Group ${groupId} not found.` }
    : without(groupId, Errors.NONE, "Dead")
}

const without = (groupId: string, errorCode: ErrorCode, groupState: string): Answer => ({
  errorCode,
  groupId,
  groupState,
  protocolType: "",
  protocolData: "",
  members: [],
})
