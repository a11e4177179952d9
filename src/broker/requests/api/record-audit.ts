/** RecordAudit: writes lines about another principal to the audit log. It needs ClusterAction. */
import { Errors } from "../../../core/protocol/errors.js"
import { recordAudit } from "../../../core/protocol/messages/record-audit.js"
import { auditEvents } from "../../../core/security/audit.js"
import { accessOf } from "../access/access.js"
import { handler } from "../services.js"

/** Details cannot replace them. */
const ownFields: ReadonlySet<string> = new Set(["time", "node", "event", "principal", "address"])

export const recordAuditHandler = handler(recordAudit, async (services, request, context) => {
  if (!accessOf(services, context).mayCluster("clusterAction"))
    return { errorCode: Errors.CLUSTER_AUTHORIZATION_FAILED }
  const event = auditEvents.find((each) => each === request.event)
  if (event === undefined) return { errorCode: Errors.INVALID_REQUEST }
  const { principal, address, lines } = request
  for (const { details } of lines) {
    const fields = Object.fromEntries(
      details.filter(({ name }) => !ownFields.has(name)).map(({ name, value }) => [name, value]),
    )
    services.audit.record(event, { principal, address }, { ...fields, reportedBy: context.identity.principal })
    await services.env.longWork.step()
  }
  return { errorCode: Errors.NONE }
})
