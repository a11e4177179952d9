/** SyncKey: passes the request to the coordinator of idempotency keys. The first request creates its topic. */
import { idempotencyKeysTopic } from "../../coordinator/keys/key-coordinator.js"
import { refusedKey } from "../../../core/protocol/key-table.js"
import { Errors } from "../../../core/protocol/errors.js"
import { syncKey } from "../../../core/protocol/messages/sync-key.js"
import { handler } from "../services.js"

export const syncKeyHandler = handler(syncKey, (services, request, { identity, clientId }) => {
  if (request.known < 0) return refusedKey(Errors.INVALID_REQUEST)
  const client = { address: identity.address, clientId, principal: identity.principal }
  const reply = services.keys.sync(request, client).then(async (response) => {
    if (response.errorCode === Errors.NONE) return response
    await services.internalTopics.ensure(idempotencyKeysTopic)
    const partitions = services.image().topics.get(idempotencyKeysTopic)?.partitions ?? []
    return { ...response, leaders: partitions.map(({ leader }) => leader) }
  })
  return { accepted: true as const, reply }
})
