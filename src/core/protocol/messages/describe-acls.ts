/** DescribeAcls: returns the ACLs that match a filter (KIP-140). */
import { array, int16, int32, int8, string } from "../field.js"
import { api } from "../message.js"

export const describeAcls = api({
  name: "DescribeAcls",
  key: 29,
  versions: "1-3",
  flexible: "2+",
  listeners: ["broker", "controller"],
  request: {
    resourceTypeFilter: int8(),
    resourceNameFilter: string({ nullableVersions: "0+" }),
    patternTypeFilter: int8({ versions: "1+", default: 3 }),
    principalFilter: string({ nullableVersions: "0+" }),
    hostFilter: string({ nullableVersions: "0+" }),
    operation: int8(),
    permissionType: int8(),
  },
  response: {
    throttleTimeMs: int32({ default: 0 }),
    errorCode: int16(),
    errorMessage: string({ nullableVersions: "0+" }),
    resources: array({
      resourceType: int8(),
      resourceName: string(),
      patternType: int8({ versions: "1+", default: 3 }),
      acls: array({
        principal: string(),
        host: string(),
        operation: int8(),
        permissionType: int8(),
      }),
    }),
  },
})
