/** AlterUserScramCredentials: sets and removes SCRAM credentials of users (KIP-554). */
import { array, bytes, int16, int32, int8, string } from "../field.js"
import { api } from "../message.js"

export const alterUserScramCredentials = api({
  name: "AlterUserScramCredentials",
  key: 51,
  versions: "0",
  flexible: "0+",
  listeners: ["broker", "controller"],
  request: {
    deletions: array({
      name: string(),
      mechanism: int8(),
    }),
    upsertions: array({
      name: string(),
      mechanism: int8(),
      iterations: int32(),
      salt: bytes(),
      saltedPassword: bytes(),
    }),
  },
  response: {
    throttleTimeMs: int32({ default: 0 }),
    results: array({
      user: string(),
      errorCode: int16(),
      errorMessage: string({ nullableVersions: "0+" }),
    }),
  },
})
