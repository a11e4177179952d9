/** DeleteAcls: removes the ACLs that match filters, and returns them (KIP-140). */
import { array, int16, int32, int8, string } from "../field.js"
import { api } from "../message.js"

export const deleteAcls = api({
  name: "DeleteAcls",
  key: 31,
  versions: "1-3",
  flexible: "2+",
  listeners: ["broker", "controller"],
  request: {
    filters: array({
      resourceTypeFilter: int8(),
      resourceNameFilter: string({ nullableVersions: "0+" }),
      patternTypeFilter: int8({ versions: "1+", default: 3 }),
      principalFilter: string({ nullableVersions: "0+" }),
      hostFilter: string({ nullableVersions: "0+" }),
      operation: int8(),
      permissionType: int8(),
    }),
  },
  response: {
    throttleTimeMs: int32({ default: 0 }),
    filterResults: array({
      errorCode: int16(),
      errorMessage: string({ nullableVersions: "0+" }),
      matchingAcls: array({
        errorCode: int16(),
        errorMessage: string({ nullableVersions: "0+" }),
        resourceType: int8(),
        resourceName: string(),
        patternType: int8({ versions: "1+", default: 3 }),
        principal: string(),
        host: string(),
        operation: int8(),
        permissionType: int8(),
      }),
    }),
  },
})
