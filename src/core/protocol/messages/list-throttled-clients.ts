/** ListThrottledClients: returns the clients that this broker has throttled recently. Only Ottla has it. */
import { array, float64, int16, int32, string } from "../field.js"
import { api } from "../message.js"

const entity = () => array({ entityType: string(), entityName: string({ nullableVersions: "0+" }) })

export const listThrottledClients = api({
  name: "ListThrottledClients",
  key: 20_005,
  versions: "0",
  flexible: "0+",
  unlisted: true,
  request: {},
  response: {
    errorCode: int16(),
    clients: array({
      // the last one that was throttled, of those that share the quota
      client: entity(),
      // the entity that the quota is set for
      entity: entity(),
      quota: string(),
      limit: float64(),
      // the average of the last seconds, in the unit of the limit
      rate: float64(),
      lastThrottleMs: int32(),
    }),
  },
})
