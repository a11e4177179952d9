/** CreateAcls: adds ACLs (KIP-140). */
import { array, int16, int32, int8, string } from "../field.js"
import { api } from "../message.js"

export const createAcls = api({
  name: "CreateAcls",
  key: 30,
  versions: "1-3",
  flexible: "2+",
  listeners: ["broker", "controller"],
  request: {
    creations: array({
      resourceType: int8(),
      resourceName: string(),
      resourcePatternType: int8({ versions: "1+", default: 3 }),
      principal: string(),
      host: string(),
      operation: int8(),
      permissionType: int8(),
    }),
  },
  response: {
    throttleTimeMs: int32({ default: 0 }),
    results: array({
      errorCode: int16(),
      errorMessage: string({ nullableVersions: "0+" }),
    }),
  },
})
