/** Searches and changes ACLs for their three APIs, in steps, so that other requests are served in between. */
import { recordsPerStep } from "../../controller/metadata-controller.js"
import { type AclFilter, matchesFilter } from "../../controller/rules/acls.js"
import type { Failure } from "../../controller/rules/outcome.js"
import { type Acl, senderKey, type StoredAcl } from "../../metadata/acl-index.js"
import type { MetadataImage } from "../../metadata/image.js"
import type { MetadataRecord } from "../../metadata/records.js"
import type { LongWork } from "../../../core/env/long-work.js"
import { Errors } from "../../../core/protocol/errors.js"
import { ResourceType } from "../../../core/security/acl.js"
import { anonymous } from "../../../core/security/identity.js"
import type { ControllerServices, NodeServices, RequestContext } from "../services.js"

/** Text in the ACLs of one step. It keeps the batch below the size that Apache Kafka accepts. */
const stepCharactersMax = 200_000

/** A forwarded request with a principal comes from a secured broker, also if this node is not secured yet. */
export function securityDisabled(
  { authorizer: { policy } }: NodeServices,
  { identity }: RequestContext,
): Failure | undefined {
  if (policy.isEnforced && (policy.isConfigured || identity.principal !== anonymous)) return undefined
  return { errorCode: Errors.SECURITY_DISABLED, errorMessage: "No Authorizer is configured." }
}

/** Calls `visit` for each committed ACL that matches. */
export async function findAcls(
  services: NodeServices,
  filter: AclFilter,
  longWork: LongWork,
  visit: (acl: StoredAcl) => void,
): Promise<void> {
  for (const acl of candidates(services, filter)) {
    if (matchesFilter(filter, acl)) visit(acl)
    const turn = longWork.step()
    if (turn !== undefined) await turn
  }
}

function candidates({ authorizer, image }: NodeServices, filter: AclFilter): Iterable<StoredAcl> {
  const { resourceTypeFilter: type, resourceNameFilter: name, principalFilter: principal, hostFilter: host } = filter
  if (type === ResourceType.any || name === null) return image().acls.values()
  return authorizer
    .updatedIndex()
    .ofResource(type, name)
    .flatMap((pattern) =>
      principal === null || host === null
        ? [...pattern.values()].flat()
        : (pattern.get(senderKey(principal, host)) ?? []),
    )
}

/**
 * Commits the records that `decide` returns for each part of `acls`, and stops at the first failure. ACLs with the
 * permission `first` come first, so that no state in between allows more than the states before and after.
 */
export async function changeAcls<A extends Acl>(
  { controller, env }: ControllerServices,
  acls: readonly A[],
  first: number,
  decide: (image: MetadataImage, part: readonly A[]) => MetadataRecord[],
): Promise<Failure | undefined> {
  const ordered = [
    ...acls.filter(({ permissionType }) => permissionType === first),
    ...acls.filter(({ permissionType }) => permissionType !== first),
  ]
  for (const part of partsOf(ordered)) {
    const [result] = await controller.submitEach(1, (image) => ({ records: decide(image, part), results: [] }))
    if (result !== undefined && "failure" in result) return result.failure
    // A part without changes has not waited for the disk.
    await env.longWork.pause()
  }
  return undefined
}

function* partsOf<A extends Acl>(acls: readonly A[]): Iterable<A[]> {
  for (let next = 0; next < acls.length;) {
    const from = next
    for (let characters = 0; next < acls.length && next - from < recordsPerStep && characters < stepCharactersMax;) {
      const { resourceName, principal, host } = acls[next++]!
      characters += resourceName.length + principal.length + host.length
    }
    yield acls.slice(from, next)
  }
}
