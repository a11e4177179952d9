/**
 * Handles DeleteAcls on a controller: removes the ACLs that match filters, and returns them. Brokers forward the
 * request to it.
 *
 * Behaviour: each filter is valid or fails separately. An ACL is returned for every filter that it matches.
 */
import { filterProblem, removeAcls } from "../../controller/rules/acls.js"
import type { Failure } from "../../controller/rules/outcome.js"
import type { StoredAcl } from "../../metadata/acl-index.js"
import { Errors } from "../../../core/protocol/errors.js"
import { deleteAcls } from "../../../core/protocol/messages/delete-acls.js"
import { Permission } from "../../../core/security/acl.js"
import { changeAcls, findAcls, securityDisabled } from "../access/acl-requests.js"
import { controllerHandler } from "../services.js"

/** Matches of all filters of a request. The response contains each. */
export const deletedAclsMax = 250_000

const deleted = { errorCode: Errors.NONE, errorMessage: null }
const tooMany = {
  errorCode: Errors.INVALID_REQUEST,
  errorMessage: `Cannot remove more than ${deletedAclsMax} acls in a single delete operation.`,
}

export const deleteAclsHandler = controllerHandler(deleteAcls, async (services, { filters }, context) => {
  const failed = (failure: Failure) => ({ filterResults: filters.map(() => ({ ...failure, matchingAcls: [] })) })
  const disabled = securityDisabled(services, context)
  if (disabled !== undefined) return failed(disabled)
  // An empty decision waits until all earlier ones are committed, so that the search finds their ACLs.
  const [waited] = await services.controller.submitEach(1, () => ({ records: [], results: [] }))
  if (waited !== undefined && "failure" in waited) return failed(waited.failure)
  const found = new Map<string, StoredAcl>()
  const filterResults = []
  let matches = 0
  for (const filter of filters) {
    const problem = filterProblem(filter)
    const matchingAcls: (StoredAcl & Failure)[] = []
    if (problem === undefined)
      await findAcls(services, filter, services.env.longWork, (acl) => {
        found.set(acl.id, acl)
        matchingAcls.push({ errorCode: Errors.NONE, errorMessage: null, ...acl })
      })
    matches += matchingAcls.length
    if (matches > deletedAclsMax) return failed(tooMany)
    filterResults.push({ ...(problem ?? deleted), matchingAcls })
    await services.env.longWork.step()
  }
  const failure = await changeAcls(services, [...found.values()], Permission.allow, removeAcls)
  return failure === undefined ? { filterResults } : failed(failure)
})
