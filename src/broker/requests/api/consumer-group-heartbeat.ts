/**
 * ConsumerGroupHeartbeat: passes the heartbeat of a member to the group coordinator (KIP-848).
 *
 * Behaviour: the first heartbeat joins the group, and further ones keep the membership alive. The response comes at
 *            once, with any new assignment. Versions: v1+ has regular expressions and member ids of the client
 *            (KIP-1082).
 */
import { consumerGroupHeartbeat } from "../../../core/protocol/messages/consumer-group-heartbeat.js"
import { accessOf } from "../access/access.js"
import { joiningEpoch } from "../../coordinator/group/consumer/consumer-member.js"
import { groupClient } from "../group-client.js"
import { handler } from "../services.js"

export const consumerGroupHeartbeatHandler = handler(consumerGroupHeartbeat, (services, request, context) => {
  // The group keeps this function, so it must not refer to the memory of the request.
  const { identity, api, clientId } = context
  const access = accessOf(services, { identity, api, clientId })
  const seesTopic = (name: string) => access.allows("describe", "topic", name)
  services.groups.reloads?.seen(
    request.groupId,
    request.memberId,
    context.connection,
    request.memberEpoch === joiningEpoch,
  )
  return services.groups.consumerGroupHeartbeat(request, { seesTopic, ...groupClient(context) })
})
