/**
 * Handles CreateAcls on a controller: adds ACLs. Brokers forward the request to it.
 *
 * Behaviour: each ACL is valid or fails separately. An ACL that exists already is not an error, so a request that has
 *            failed after some of its steps can be repeated.
 */
import { aclProblem, addAcls } from "../../controller/rules/acls.js"
import type { Failure } from "../../controller/rules/outcome.js"
import type { Acl } from "../../metadata/acl-index.js"
import { Errors } from "../../../core/protocol/errors.js"
import { createAcls } from "../../../core/protocol/messages/create-acls.js"
import { Permission } from "../../../core/security/acl.js"
import { changeAcls, securityDisabled } from "../access/acl-requests.js"
import { controllerHandler } from "../services.js"

const created = { errorCode: Errors.NONE, errorMessage: "" }

export const createAclsHandler = controllerHandler(createAcls, async (services, { creations }, context) => {
  const { authorizer, env } = services
  const disabled = securityDisabled(services, context)
  const problems: (Failure | undefined)[] = []
  const valid: Acl[] = []
  for (const { resourcePatternType: patternType, ...fields } of creations) {
    const acl = { ...fields, patternType }
    const problem = disabled ?? aclProblem(acl)
    problems.push(problem)
    if (problem === undefined) valid.push(acl)
    await env.longWork.step()
  }
  const failure = await changeAcls(services, valid, Permission.deny, (image, part) =>
    addAcls(authorizer.updatedIndex(image), part, () => env.random.uuid()),
  )
  return { results: problems.map((problem) => problem ?? failure ?? created) }
})
