/**
 * DeleteGroups: passes the request to the group coordinator, which deletes groups without members.
 *
 * Behaviour: each group succeeds or fails separately. A repeated group has one result.
 */
import { Errors } from "../../protocol/errors.js"
import { deleteGroups } from "../../protocol/messages/delete-groups.js"
import { accessOf } from "../access/access.js"
import { handler } from "../services.js"

export const deleteGroupsHandler = handler(deleteGroups, async (services, request, context) => {
  const access = accessOf(services, context)
  return {
    results: await Promise.all(
      [...new Set(request.groupsNames)].map(async (groupId) => ({
        groupId,
        errorCode: access.may("delete", "group", groupId)
          ? await services.groups.deleteGroup(groupId)
          : Errors.GROUP_AUTHORIZATION_FAILED,
      })),
    ),
  }
})
