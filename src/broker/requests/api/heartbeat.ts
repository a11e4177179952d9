/**
 * Heartbeat: keeps the membership in a classic group alive.
 *
 * Behaviour: while the group is being loaded, the response is NONE instead of COORDINATOR_LOAD_IN_PROGRESS, as in
 *            Kafka. After this error the member could only send the same heartbeat again.
 */
import { Errors } from "../../../core/protocol/errors.js"
import { heartbeat } from "../../../core/protocol/messages/heartbeat.js"
import { groupClient } from "../group-client.js"
import { handler } from "../services.js"

export const heartbeatHandler = handler(heartbeat, async (services, request, context) => {
  services.groups.reloads?.seen(request.groupId, request.memberId, context.connection)
  const response = await services.groups.heartbeat(request, groupClient(context))
  return response.errorCode === Errors.COORDINATOR_LOAD_IN_PROGRESS ? { errorCode: Errors.NONE } : response
})
