/** DescribeUserScramCredentials: returns the SCRAM mechanisms of users, without secrets (KIP-554). */
import { array, int16, int32, int8, string } from "../field.js"
import { api } from "../message.js"

export const describeUserScramCredentials = api({
  name: "DescribeUserScramCredentials",
  key: 50,
  versions: "0",
  flexible: "0+",
  listeners: ["broker", "controller"],
  request: {
    users: array(
      {
        name: string(),
      },
      { nullableVersions: "0+" },
    ),
  },
  response: {
    throttleTimeMs: int32({ default: 0 }),
    errorCode: int16(),
    errorMessage: string({ nullableVersions: "0+" }),
    results: array({
      user: string(),
      errorCode: int16(),
      errorMessage: string({ nullableVersions: "0+" }),
      credentialInfos: array({
        mechanism: int8(),
        iterations: int32(),
      }),
    }),
  },
})
