/** Names the parts of ACLs for people and for commands. A subject of the schema registry is a kind of resource. */
import type { OperationName, ResourceTypeName } from "../../../../../core/security/acl.js"
import { operationsOf, subjectOf, subjectOperations } from "../../../../../core/security/acl-rules.js"
import type { Acl } from "../../../shared/security.js"

export type Kind = ResourceTypeName | "subject"

/** `flag` is that of `ottla acl`. */
export const kinds: Readonly<Record<Kind, { readonly text: string; readonly flag: string }>> = {
  topic: { text: "Topic", flag: "topic" },
  group: { text: "Group", flag: "group" },
  cluster: { text: "Cluster", flag: "cluster" },
  transactionalId: { text: "Transactional id", flag: "transactional-id" },
  subject: { text: "Subject", flag: "subject" },
  delegationToken: { text: "Delegation token", flag: "token" },
  user: { text: "Tokens of user", flag: "tokens-of" },
}

export const kindOf = (acl: Acl): Kind => (subjectOf(acl) === undefined ? acl.resourceType : "subject")

/** A newer broker may have a type that the console does not know. */
export const kindText = (acl: Acl): string => kinds[kindOf(acl)]?.text ?? "Unknown"

export const operationsOfKind = (kind: Kind): readonly OperationName[] =>
  kind === "subject" ? subjectOperations.possible : (operationsOf[kind] ?? [])

export const patternText = (acl: Acl): string =>
  (subjectOf(acl) ?? acl.resourceName) + (acl.patternType === "prefixed" ? "*" : "")

export const operationText = (operation: string): string => operation.replace(/^./, (first) => first.toUpperCase())

export const aclText = (acl: Acl): string =>
  `${acl.permission} ${acl.principal} to ${operationText(acl.operation)} ${kindText(acl).toLowerCase()} ${patternText(acl)}${acl.host === "*" ? "" : ` from ${acl.host}`}`
