/** AlterClientQuotas: sets and removes quotas of users, client ids and addresses (KIP-546). */
import { array, bool, float64, int16, int32, string } from "../field.js"
import { api } from "../message.js"

export const alterClientQuotas = api({
  name: "AlterClientQuotas",
  key: 49,
  versions: "0-1",
  flexible: "1+",
  listeners: ["broker", "controller"],
  request: {
    entries: array({
      entity: array({
        entityType: string(),
        entityName: string({ nullableVersions: "0+" }),
      }),
      ops: array({
        key: string(),
        value: float64(),
        remove: bool(),
      }),
    }),
    validateOnly: bool(),
  },
  response: {
    throttleTimeMs: int32({ default: 0 }),
    entries: array({
      errorCode: int16(),
      errorMessage: string({ nullableVersions: "0+" }),
      entity: array({
        entityType: string(),
        entityName: string({ nullableVersions: "0+" }),
      }),
    }),
  },
})
