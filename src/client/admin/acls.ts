/** Admin requests that create, describe and delete ACLs. */
import { Errors } from "../../core/protocol/errors.js"
import { createAcls as createAclsApi } from "../../core/protocol/messages/create-acls.js"
import { deleteAcls as deleteAclsApi } from "../../core/protocol/messages/delete-acls.js"
import { describeAcls as describeAclsApi } from "../../core/protocol/messages/describe-acls.js"
import {
  clusterResource,
  Operation,
  type OperationName,
  PatternType,
  Permission,
  ResourceType,
  type ResourceTypeName,
} from "../../core/security/acl.js"
import { ConfigError } from "../errors.js"
import { type CallOptions, type ItemOutcome, outcome, type Result, type Routing, results } from "../cluster/routing.js"
import { type OptionNames, refuseUnknownOptions } from "../options/unknown-options.js"

export interface Acl {
  /** Such as `User:alice`. `User:*` is everybody. */
  readonly principal: string
  readonly operation: OperationName
  readonly resourceType: ResourceTypeName
  /** The literal name `*` means all resources of the type. */
  readonly resourceName: string
  readonly patternType: "literal" | "prefixed"
  /** The IP address of the client, or `*`. */
  readonly host: string
  readonly permission: "allow" | "deny"
}

const aclOptionNames: OptionNames<Acl> = {
  principal: true,
  operation: true,
  resourceType: true,
  resourceName: true,
  patternType: true,
  host: true,
  permission: true,
}

type Optional<T> = { readonly [Name in keyof T]?: T[Name] | undefined }

/** Defaults: "literal", all hosts, "allow". Only the cluster needs no `resourceName`. */
export type NewAcl = Pick<Acl, "principal" | "operation" | "resourceType"> & Optional<Acl>

/** An absent field selects all values. "match" selects all patterns that apply to `resourceName`. */
export type AclFilter = Optional<Omit<Acl, "patternType"> & { patternType: Acl["patternType"] | "match" }>

/** Kafka's controller refuses a request that needs more than 10,000 records. */
const creationsPerRequestMax = 5000

const tables = { operation: Operation, resourceType: ResourceType, patternType: PatternType, permission: Permission }
const unanswered = { errorCode: Errors.UNKNOWN_SERVER_ERROR, errorMessage: "it is missing in the broker's response" }

function codeOf(filter: AclFilter, field: keyof typeof tables): number {
  const name = filter[field] ?? "any"
  const table: Readonly<Record<string, number>> = tables[field]
  if (Object.hasOwn(table, name)) return table[name]!
  throw new ConfigError(`${field}: ${JSON.stringify(name)} is not one of ${Object.keys(table).slice(1).join(", ")}`)
}

/** A newer broker may have codes that this client does not know. */
const nameOf = <F extends keyof typeof tables>(field: F, code: number): Acl[F] =>
  (Object.entries(tables[field]).find(([, each]) => each === code)?.[0] ?? "unknown") as Acl[F]

function encodeFilter(filter: AclFilter) {
  // Without a misspelt field, a filter would delete too much.
  refuseUnknownOptions("a rule or filter of ACLs", filter, aclOptionNames)
  return {
    resourceTypeFilter: codeOf(filter, "resourceType"),
    resourceNameFilter: filter.resourceName ?? null,
    patternTypeFilter: codeOf(filter, "patternType"),
    principalFilter: filter.principal ?? null,
    hostFilter: filter.host ?? null,
    operation: codeOf(filter, "operation"),
    permissionType: codeOf(filter, "permission"),
  }
}

type EncodedAcl = Pick<Acl, "principal" | "resourceName" | "host"> &
  Record<"operation" | "resourceType" | "patternType" | "permissionType", number>

const decodeAcl = (acl: EncodedAcl): Acl => ({
  principal: acl.principal,
  operation: nameOf("operation", acl.operation),
  resourceType: nameOf("resourceType", acl.resourceType),
  resourceName: acl.resourceName,
  patternType: nameOf("patternType", acl.patternType),
  host: acl.host,
  permission: nameOf("permission", acl.permissionType),
})

function withDefaults(given: NewAcl): Acl {
  refuseUnknownOptions("a rule or filter of ACLs", given, aclOptionNames)
  const { principal, operation, resourceType, patternType = "literal", host = "*", permission = "allow" } = given
  const resourceName = given.resourceName ?? (resourceType === "cluster" ? clusterResource : "")
  const acl = { principal, operation, resourceType, resourceName, patternType, host, permission }
  for (const [field, value] of Object.entries(acl)) {
    if (typeof value !== "string" || value === "") throw new ConfigError(`${field}: an ACL needs it`)
    if (field in tables && (value === "any" || value === "match"))
      throw new ConfigError(`${field}: only a filter can have "${value}"`)
  }
  return acl
}

export async function createAcls(
  routing: Routing,
  given: readonly NewAcl[],
  options: CallOptions = {},
): Promise<Result<Acl>[]> {
  const acls = given.map(withDefaults)
  const creations = acls.map((acl) => ({
    ...acl,
    resourceType: codeOf(acl, "resourceType"),
    resourcePatternType: codeOf(acl, "patternType"),
    operation: codeOf(acl, "operation"),
    permissionType: codeOf(acl, "permission"),
  }))
  const call = routing.begin(options)
  const outcomes: ItemOutcome<object>[] = []
  for (let at = 0; at < creations.length; at += creationsPerRequestMax) {
    const part = await routing.each(creations.slice(at, at + creationsPerRequestMax), call, async (batch) => {
      const answer = await routing.any(createAclsApi, { creations: [...batch] }, call)
      return batch.map(({ principal, resourceName }, index) => {
        const { errorCode, errorMessage } = answer.results[index] ?? unanswered
        return outcome(errorCode, `ACL of ${principal} for ${resourceName}`, {}, errorMessage)
      })
    })
    outcomes.push(...part)
  }
  return results(acls, outcomes)
}

export async function describeAcls(
  routing: Routing,
  filter: AclFilter = {},
  options: CallOptions = {},
): Promise<Acl[]> {
  const request = encodeFilter(filter)
  return routing.one(routing.begin(options), async (call) => {
    const { errorCode, errorMessage, resources } = await routing.any(describeAclsApi, request, call)
    const acls = resources.flatMap((resource) => resource.acls.map((entry) => decodeAcl({ ...resource, ...entry })))
    return outcome(errorCode, "the ACLs cannot be read", acls, errorMessage)
  })
}

export async function deleteAcls(
  routing: Routing,
  filters: readonly AclFilter[],
  options: CallOptions = {},
): Promise<Result<{ readonly filter: AclFilter }, { readonly deleted: Acl[] }>[]> {
  const outcomes = await routing.each(filters.map(encodeFilter), routing.begin(options), async (batch, call) => {
    const { filterResults } = await routing.any(deleteAclsApi, { filters: [...batch] }, call)
    return batch.map((_, index) => {
      const result = filterResults[index] ?? { ...unanswered, matchingAcls: [] }
      const { errorCode, errorMessage } = result.matchingAcls.find((acl) => acl.errorCode !== Errors.NONE) ?? result
      return outcome(
        errorCode,
        "the ACLs cannot be deleted",
        { deleted: result.matchingAcls.map(decodeAcl) },
        errorMessage,
      )
    })
  })
  return results(
    filters.map((filter) => ({ filter })),
    outcomes,
  )
}
