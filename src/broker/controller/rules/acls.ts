/**
 * Validates ACLs and filters, matches them, and decides about the records that add and remove ACLs.
 *
 * Invariant: no ACL is stored twice, and only stored ACLs are removed. Apache Kafka cannot load other records.
 * Source: Kafka's AclControlManager, AclApis and AclBindingFilter.
 */
import type { Uuid } from "../../../core/base/ids.js"
import { type Acl, type AclIndex, senderKey, type StoredAcl, wildcard } from "../../metadata/acl-index.js"
import type { MetadataImage } from "../../metadata/image.js"
import type { MetadataRecord } from "../../metadata/records.js"
import { Errors } from "../../../core/protocol/errors.js"
import type { RequestOf } from "../../../core/protocol/message.js"
import type { describeAcls } from "../../../core/protocol/messages/describe-acls.js"
import { clusterResource, Operation, PatternType, Permission, ResourceType } from "../../../core/security/acl.js"
import { isTooLong, tooLongMessage } from "./name-length.js"
import type { Failure } from "./outcome.js"

export type AclFilter = RequestOf<typeof describeAcls>

const codedFields = [
  ["resourceType", ResourceType],
  ["patternType", PatternType],
  ["operation", Operation],
  ["permissionType", Permission],
] as const

const nameOf = (codes: Readonly<Record<string, number>>, code: number): string | undefined =>
  Object.keys(codes).find((name) => codes[name] === code)

const invalid = (errorMessage: string): Failure => ({ errorCode: Errors.INVALID_REQUEST, errorMessage })

/** A message repeats at most this much of a principal, so that it fits into a string of the protocol. */
const quotedCharactersMax = 1000

export function aclProblem(acl: Acl): Failure | undefined {
  if (acl.resourceType === ResourceType.cluster && acl.resourceName !== clusterResource)
    return invalid(`The only valid name for the CLUSTER resource is ${clusterResource}`)
  if ([acl.resourceName, acl.principal, acl.host].some(isTooLong)) return invalid(tooLongMessage)
  if (acl.resourceName === "") return invalid("Invalid empty resource name")
  for (const [field, codes] of codedFields) {
    const name = nameOf(codes, acl[field]) ?? "unknown"
    if (["unknown", "any", "match"].includes(name)) return invalid(`Invalid ${field} ${name.toUpperCase()}`)
  }
  if (acl.host === "") return invalid("Host pattern cannot be null or empty")
  // In Apache Kafka 4.4 a network matches its addresses. Here an ACL that denies it would deny nothing.
  if (acl.host.includes("/"))
    return {
      errorCode: Errors.UNSUPPORTED_VERSION,
      errorMessage: "The host of an ACL cannot be a network. Create one ACL for each IP address.",
    }
  if (acl.principal.includes(":")) return undefined
  return invalid(
    `Could not parse principal from \`${acl.principal.slice(0, quotedCharactersMax)}\` (no colon is present separating the principal type from the principal name)`,
  )
}

export function filterProblem(filter: AclFilter): Failure | undefined {
  if (!nameOf(ResourceType, filter.resourceTypeFilter) || !nameOf(PatternType, filter.patternTypeFilter))
    return invalid("Unknown patternFilter.")
  if (!nameOf(Operation, filter.operation) || !nameOf(Permission, filter.permissionType))
    return invalid("Unknown entryFilter.")
  return undefined
}

export const matchesFilter = (filter: AclFilter, acl: Acl): boolean =>
  (filter.resourceTypeFilter === ResourceType.any || filter.resourceTypeFilter === acl.resourceType) &&
  (filter.principalFilter === null || filter.principalFilter === acl.principal) &&
  (filter.hostFilter === null || filter.hostFilter === acl.host) &&
  (filter.operation === Operation.any || filter.operation === acl.operation) &&
  (filter.permissionType === Permission.any || filter.permissionType === acl.permissionType) &&
  matchesPattern(filter, acl)

function matchesPattern({ patternTypeFilter: type, resourceNameFilter: name }: AclFilter, acl: Acl): boolean {
  const hasName = name === null || name === acl.resourceName
  if (type !== PatternType.match) return hasName && (type === PatternType.any || type === acl.patternType)
  if (name === null || hasName) return true
  return acl.patternType === PatternType.prefixed ? name.startsWith(acl.resourceName) : acl.resourceName === wildcard
}

const keyOf = (acl: Acl): string =>
  JSON.stringify([acl.resourceName, acl.principal, acl.host, ...codedFields.map(([field]) => acl[field])])

/** `acls` must be valid. */
export function addAcls(stored: AclIndex, acls: readonly Acl[], newUuid: () => Uuid): MetadataRecord[] {
  return [...new Map(acls.map((acl) => [keyOf(acl), acl]))]
    .filter(([key, { resourceType, patternType, resourceName, principal, host }]) => {
      const similar = stored.ofPattern(resourceType, patternType, resourceName)?.get(senderKey(principal, host))
      return !similar?.some((other) => keyOf(other) === key)
    })
    .map(([, acl]) => ({ type: "AccessControlEntryRecord", value: { id: newUuid(), ...acl } }))
}

/** No ACL may be twice in `acls`. */
export const removeAcls = (image: MetadataImage, acls: readonly StoredAcl[]): MetadataRecord[] =>
  acls
    .filter(({ id }) => image.acls.has(id))
    .map(({ id }) => ({ type: "RemoveAccessControlEntryRecord", value: { id } }))
