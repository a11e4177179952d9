/**
 * DeleteGroups: passes the request to the group coordinator, which deletes groups without members.
 *
 * Behaviour: each group succeeds or fails separately. A repeated group has one result. A queue ends with its group.
 */
import { groupOverrides, topicsSetting } from "../../metadata/queues.js"
import { type ErrorCode, Errors } from "../../../core/protocol/errors.js"
import { deleteGroups } from "../../../core/protocol/messages/delete-groups.js"
import { accessOf } from "../access/access.js"
import { withoutQueue } from "../../queues/definition-changes.js"
import { handler, type Services } from "../services.js"

export const deleteGroupsHandler = handler(deleteGroups, async (services, request, context) => {
  const access = accessOf(services, context)
  return {
    results: await services.env.longWork.map([...new Set(request.groupsNames)], async (groupId) => ({
      groupId,
      errorCode: access.may("delete", "group", groupId)
        ? await deleteGroup(services, groupId)
        : Errors.GROUP_AUTHORIZATION_FAILED,
    })),
  }
})

/** A queue has no group before its first member, and after a request that could delete only the group. */
async function deleteGroup(services: Services, groupId: string): Promise<ErrorCode> {
  const errorCode = await services.groups.deleteGroup(groupId)
  const isQueue = groupOverrides(services.image(), groupId).has(topicsSetting)
  const isGone = errorCode === Errors.NONE || (isQueue && errorCode === Errors.GROUP_ID_NOT_FOUND)
  if (!isGone) return errorCode
  const ended = await services.queues.change(groupId, withoutQueue)
  return ended === Errors.NONE ? ended : Errors.COORDINATOR_NOT_AVAILABLE
}
