/** ListThrottledClients: returns the clients that this broker throttles. It needs the right to describe quotas. */
import { Errors } from "../../../core/protocol/errors.js"
import { listThrottledClients } from "../../../core/protocol/messages/list-throttled-clients.js"
import { partsOf } from "../../../core/protocol/quotas.js"
import { accessOf } from "../access/access.js"
import { handler } from "../services.js"

export const listThrottledClientsHandler = handler(listThrottledClients, (services, _request, context) => {
  if (!accessOf(services, context).mayCluster("describeConfigs"))
    return { errorCode: Errors.CLUSTER_AUTHORIZATION_FAILED, clients: [] }
  const clients = services.quotas.throttled().map(({ rule, bucket, lastThrottle }) => ({
    client: partsOf(lastThrottle!.client),
    entity: partsOf(rule.entity),
    quota: rule.name,
    limit: rule.limit,
    rate: bucket.recentRate(),
    lastThrottleMs: lastThrottle!.ms,
  }))
  return { errorCode: Errors.NONE, clients }
})
