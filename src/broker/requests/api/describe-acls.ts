/**
 * DescribeAcls: returns the ACLs that match a filter, grouped by their resource pattern.
 *
 * Behaviour: every node responds with the ACLs that it applies.
 */
import type { Acl } from "../../metadata/acl-index.js"
import { Errors } from "../../../core/protocol/errors.js"
import { describeAcls } from "../../../core/protocol/messages/describe-acls.js"
import { findAcls, securityDisabled } from "../access/acl-requests.js"
import { nodeHandler } from "../services.js"

type Resource = Pick<Acl, "resourceType" | "patternType" | "resourceName"> & { readonly acls: Acl[] }

export const describeAclsHandler = nodeHandler(describeAcls, async (services, filter, context) => {
  const disabled = securityDisabled(services, context)
  if (disabled !== undefined)
    return { ...disabled, errorMessage: "No Authorizer is configured on the broker", resources: [] }
  const resources = new Map<string, Resource>()
  await findAcls(services, filter, services.env.longWork, (acl) => {
    const { resourceType, patternType, resourceName } = acl
    const key = `${resourceType} ${patternType} ${resourceName}`
    const resource = resources.get(key)
    if (resource === undefined) resources.set(key, { resourceType, patternType, resourceName, acls: [acl] })
    else resource.acls.push(acl)
  })
  return { errorCode: Errors.NONE, errorMessage: "", resources: [...resources.values()] }
})
