/** RecordAudit: the HTTP API, the registry or the console adds its decisions to the audit log. Only Ottla has it. */
import { array, int16, string } from "../field.js"
import { api } from "../message.js"

export const recordAudit = api({
  name: "RecordAudit",
  key: 20_060,
  versions: "0",
  flexible: "0+",
  unlisted: true,
  request: {
    event: string(),
    // of the caller
    principal: string(),
    address: string(),
    lines: array({ details: array({ name: string(), value: string() }) }),
  },
  // CLUSTER_AUTHORIZATION_FAILED: the sender lacks ClusterAction; INVALID_REQUEST: the event is unknown
  response: { errorCode: int16() },
})
