/** DescribeClientQuotas: returns the quotas of users, client ids and addresses (KIP-546). */
import { array, bool, float64, int16, int32, int8, string } from "../field.js"
import { api } from "../message.js"

export const describeClientQuotas = api({
  name: "DescribeClientQuotas",
  key: 48,
  versions: "0-1",
  flexible: "1+",
  request: {
    components: array({
      entityType: string(),
      matchType: int8(),
      match: string({ nullableVersions: "0+" }),
    }),
    strict: bool(),
  },
  response: {
    throttleTimeMs: int32({ default: 0 }),
    errorCode: int16(),
    errorMessage: string({ nullableVersions: "0+" }),
    entries: array(
      {
        entity: array({
          entityType: string(),
          entityName: string({ nullableVersions: "0+" }),
        }),
        values: array({
          key: string(),
          value: float64(),
        }),
      },
      { nullableVersions: "0+" },
    ),
  },
})
