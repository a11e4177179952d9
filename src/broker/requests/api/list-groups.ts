/**
 * ListGroups: lists the groups that this broker coordinates.
 *
 * Behaviour: filters ignore case, and unknown values match nothing. Versions: v4+ has states (KIP-518), v5+ types
 *            (KIP-848).
 */
import { Errors } from "../../../core/protocol/errors.js"
import { listGroups } from "../../../core/protocol/messages/list-groups.js"
import { accessOf } from "../access/access.js"
import { handler } from "../services.js"

const words = (filter: readonly string[]): ReadonlySet<string> =>
  new Set(filter.map((word) => word.trim().toLowerCase()))

export const listGroupsHandler = handler(listGroups, async (services, request, context) => {
  const access = accessOf(services, context)
  const { errorCode, groups } = await services.groups.listGroups()
  if (errorCode !== Errors.NONE) return { errorCode, groups: [] }
  const [states, types] = [words(request.statesFilter), words(request.typesFilter)]
  const seesAll = access.allowsCluster("describe")
  return {
    errorCode,
    groups: groups.filter(
      ({ groupId, groupState, groupType }) =>
        (seesAll || access.allows("describe", "group", groupId)) &&
        (states.size === 0 || states.has(groupState.toLowerCase())) &&
        (types.size === 0 || types.has(groupType.toLowerCase())),
    ),
  }
})
