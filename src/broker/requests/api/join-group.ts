/**
 * JoinGroup: passes the request to the group coordinator, which adds the member to a classic group.
 *
 * Behaviour: the response comes with the next generation of the group (`coordinator/group/classic/join.ts`). Until then
 *            the connection processes no other request, as in Kafka. Versions: before v7 no protocol is "", from v7
 *            null (KIP-559).
 */
import { joinGroup } from "../../../core/protocol/messages/join-group.js"
import { groupClient } from "../group-client.js"
import { handler } from "../services.js"

export const joinGroupHandler = handler(joinGroup, async (services, request, context) => {
  // The response can take minutes, and the memory of the request is reused, so this is copied.
  const protocols = request.protocols.map(({ name, metadata }) => ({ name, metadata: Buffer.from(metadata) }))
  context.keepFrame()
  context.frame.release()
  services.groups.reloads?.seen(request.groupId, request.memberId, context.connection, request.memberId === "")
  const response = await services.groups.joinGroup({ ...request, protocols }, groupClient(context))
  if (request.memberId === "") services.groups.reloads?.seen(request.groupId, response.memberId, context.connection)
  const protocolName = response.protocolName ?? ""
  return { ...response, protocolName: protocolName === "" && context.version >= 7 ? null : protocolName }
})
