/**
 * ShareGroupHeartbeat: passes the heartbeat of a member of a share group to the group coordinator (KIP-932).
 *
 * Behaviour: the first heartbeat joins the group, and further ones keep the membership alive. A partition is assigned
 *            when the share coordinator has a state for it. Until then the response has a short heartbeat interval.
 */
import { shareGroupHeartbeat } from "../../../core/protocol/messages/share-group-heartbeat.js"
import { groupClient } from "../group-client.js"
import { handler } from "../services.js"

export const shareGroupHeartbeatHandler = handler(shareGroupHeartbeat, (services, request, context) =>
  services.groups.share.heartbeat(request, groupClient(context)),
)
