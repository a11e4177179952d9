/** The ACL methods of kafkajs's admin client. kafkajs uses the numbers of the protocol, and Ottla's client names. */
import type { Acl as NamedAcl, AclFilter as NamedFilter, NewAcl } from "../admin/acls.js"
import type { Admin } from "../admin/admin.js"
import { Operation, PatternType, Permission, ResourceType } from "../../core/security/acl.js"
import { check, checkArray } from "./arguments.js"
import type { AclOperationTypes, AclPermissionTypes, AclResourceTypes, ResourcePatternTypes } from "./constants.js"
import { asKafkaJSError, KafkaJSNonRetriableError, throwFirst, translated } from "./errors.js"

export interface Acl {
  principal: string
  host: string
  operation: AclOperationTypes
  permissionType: AclPermissionTypes
}

export interface AclResource {
  resourceType: AclResourceTypes
  resourceName: string
  resourcePatternType: ResourcePatternTypes
}

interface Outcome {
  errorCode: number
  errorMessage?: string
}

const textFields = ["principal", "host", "resourceName"] as const

export type AclEntry = Acl & AclResource
export type AclFilter = Omit<AclEntry, (typeof textFields)[number]> & Partial<AclEntry>
export type DescribeAclResource = AclResource & { acls: Acl[] }
/** As in kafkajs, the result has only `resources`. */
export type DescribeAclResponse = Outcome & { throttleTime: number; resources: DescribeAclResource[] }
export type MatchingAcl = AclEntry & Outcome
export type DeleteAclFilterResponses = Outcome & { matchingAcls: MatchingAcl[] }
/** As in kafkajs, the result has only `filterResponses`. */
export type DeleteAclResponse = { throttleTime: number; filterResponses: DeleteAclFilterResponses[] }

/** kafkajs returns null, although its types do not say so. */
const succeeded = { errorCode: 0, errorMessage: null } as unknown as Outcome

/** `list`: what the messages of errors call the list that has the entry. */
function named(given: AclFilter, list?: "ACL" | "ACL Filter"): NamedFilter {
  for (const field of textFields)
    check(
      typeof given[field] === "string" || (list !== "ACL" && given[field] === undefined),
      `${list === undefined ? `${field}, the ${field}` : `${list} array, the ${field}s`} have to be a valid string`,
    )
  const nameOf = <Name extends string>(table: Record<Name, number>, code: number, what: string) => {
    const name = (Object.keys(table) as Name[]).find((each) => table[each] === code)
    check(name !== undefined, `${what} type ${code}${list === undefined ? "" : `: ${JSON.stringify(given)}`}`)
    // The client accepts "any" in a filter, and refuses it in a new ACL.
    return name as Exclude<Name, "any">
  }
  return {
    principal: given.principal,
    host: given.host,
    resourceName: given.resourceName,
    operation: nameOf(Operation, given.operation, "operation"),
    patternType: nameOf(
      PatternType,
      given.resourcePatternType,
      `resource pattern${list === undefined ? " filter" : ""}`,
    ),
    permission: nameOf(Permission, given.permissionType, "permission"),
    resourceType: nameOf(ResourceType, given.resourceType, "resource"),
  }
}

function listOf<T>(items: T[], what: string): T[] {
  checkArray(what, items)
  if (items.length === 0) throw new KafkaJSNonRetriableError(`Empty ${what} array`)
  return items
}

const resourceOf = ({ resourceType, resourceName, patternType }: NamedAcl): AclResource => ({
  resourceType: ResourceType[resourceType] as number,
  resourceName,
  resourcePatternType: PatternType[patternType],
})

const entryOf = ({ principal, host, operation, permission }: NamedAcl): Acl => ({
  principal,
  host,
  operation: Operation[operation] as number,
  permissionType: Permission[permission],
})

export async function createAcls(admin: Admin, acls: AclEntry[]): Promise<boolean> {
  throwFirst(await translated(admin.createAcls(listOf(acls, "ACL").map((acl) => named(acl, "ACL") as NewAcl))))
  return true
}

export async function describeAcls(admin: Admin, filter: AclFilter): Promise<DescribeAclResponse> {
  const resources = new Map<string, DescribeAclResource>()
  for (const acl of await translated(admin.describeAcls(named(filter)))) {
    const resource = resourceOf(acl)
    const key = JSON.stringify(resource)
    if (!resources.has(key)) resources.set(key, { ...resource, acls: [] })
    resources.get(key)!.acls.push(entryOf(acl))
  }
  return { resources: [...resources.values()] } as DescribeAclResponse
}

export async function deleteAcls(admin: Admin, filters: AclFilter[]): Promise<DeleteAclResponse> {
  const results = await translated(
    admin.deleteAcls(listOf(filters, "ACL Filter").map((each) => named(each, "ACL Filter"))),
  )
  const filterResponses = results.map((result) => {
    if (result.error !== undefined) throw asKafkaJSError(result.error)
    return {
      ...succeeded,
      matchingAcls: result.deleted.map((acl) => ({ ...succeeded, ...resourceOf(acl), ...entryOf(acl) })),
    }
  })
  return { filterResponses } as DeleteAclResponse
}
