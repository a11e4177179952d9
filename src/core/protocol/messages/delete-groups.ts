/** DeleteGroups: deletes groups without members and their offsets (KIP-229). */
import { array, int16, int32, string } from "../field.js"
import { api } from "../message.js"

export const deleteGroups = api({
  name: "DeleteGroups",
  key: 42,
  versions: "0-3",
  flexible: "2+",
  request: {
    groupsNames: array(string()),
  },
  response: {
    throttleTimeMs: int32({ default: 0 }),
    results: array({
      groupId: string({ mapKey: true }),
      errorCode: int16(),
      errorMessage: string({ versions: "3+", nullableVersions: "3+", default: null, ignorable: true }),
    }),
  },
})
