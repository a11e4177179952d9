/** Converts the flags of `ottla acl` to new ACLs, or to filters for existing ones. Errors are UsageError. */
import { isIP } from "node:net"
import type { Acl, AclFilter } from "../../../client/index.js"
import {
  clusterResource,
  type OperationName,
  type ResourceTypeName,
  subjectResource,
} from "../../../core/security/acl.js"
import { UsageError } from "../../command/errors.js"
import { kebab } from "../../command/text.js"
import {
  operationNamed,
  operationsOf,
  principalOf,
  roles,
  subjectOf,
  subjectOperations,
} from "../../../core/security/acl-rules.js"

export interface SelectionFlags {
  readonly topic?: readonly string[]
  readonly group?: readonly string[]
  readonly transactionalId?: readonly string[]
  readonly subject?: readonly string[]
  readonly token?: readonly string[]
  readonly tokensOf?: readonly string[]
  readonly cluster: boolean
  readonly operation?: readonly string[]
  readonly producer: boolean
  readonly consumer: boolean
  readonly host?: readonly string[]
}

type Pattern = Pick<Acl, "resourceType" | "resourceName" | "patternType">

/** `orders*` is a prefix. */
function patternsOf(flags: SelectionFlags): Pattern[] {
  const names: Record<ResourceTypeName, readonly string[] | undefined> = {
    topic: [...(flags.topic ?? []), ...(flags.subject ?? []).map(subjectResource)],
    group: flags.group,
    transactionalId: flags.transactionalId,
    delegationToken: flags.token,
    user: flags.tokensOf?.map((name) => (name === "*" ? name : principalOf(name))),
    cluster: flags.cluster ? [clusterResource] : [],
  }
  return (Object.keys(names) as ResourceTypeName[]).flatMap((resourceType) =>
    (names[resourceType] ?? []).map(
      (name): Pattern =>
        name.length > 1 && name.endsWith("*")
          ? { resourceType, resourceName: name.slice(0, -1), patternType: "prefixed" }
          : { resourceType, resourceName: name, patternType: "literal" },
    ),
  )
}

/** Empty: the flags name no operation. */
function operationsFor(flags: SelectionFlags, pattern: Pattern | undefined): OperationName[] {
  const type = pattern?.resourceType
  const isSubject = pattern !== undefined && subjectOf(pattern) !== undefined
  const ofType = type === undefined ? [...new Set(Object.values(operationsOf).flat())] : operationsOf[type]
  const possible = isSubject ? subjectOperations.possible : ofType
  const what = isSubject ? "subject" : kebab(type ?? "resource")
  const named = (flags.operation ?? [])
    .flatMap((list) => list.split(","))
    .map((text) => {
      const operation = operationNamed(text)
      if (operation !== undefined && possible.includes(operation)) return operation
      throw new UsageError(`--operation ${text}: a ${what} has ${possible.map(kebab).join(", ")}`)
    })
  const chosen = (["producer", "consumer"] as const).filter((role) => flags[role])
  const ofRoles = chosen.flatMap((role) => (isSubject ? subjectOperations[role] : ((type && roles[role][type]) ?? [])))
  const all = [...new Set([...named, ...ofRoles])]
  if (chosen.length > 0 && all.length === 0)
    throw new UsageError("--producer applies to --topic and --transactional-id, and --consumer to --topic and --group")
  return all
}

const orAny = <T>(values: readonly T[] = []): readonly (T | undefined)[] => (values.length > 0 ? values : [undefined])

/** Returns all combinations. */
export const filtersOf = (flags: SelectionFlags, users: readonly string[]): AclFilter[] =>
  orAny(users.map(principalOf)).flatMap((principal) =>
    orAny(patternsOf(flags)).flatMap((pattern) =>
      orAny(operationsFor(flags, pattern)).flatMap((operation) =>
        orAny(flags.host).map((host) => ({ principal, operation, ...pattern, host })),
      ),
    ),
  )

export function aclsOf(flags: SelectionFlags, users: readonly string[], permission: Acl["permission"]): Acl[] {
  // A broker stores the following ACLs, but they never apply.
  const topic = flags.topic?.find((name) => !/^[\w.-]*\*?$/.test(name))
  if (topic !== undefined) throw new UsageError(`--topic ${topic}: give one name, a prefix such as 'orders*', or '*'`)
  const host = flags.host?.find((each) => each !== "*" && isIP(each) === 0)
  if (host !== undefined) throw new UsageError(`--host ${host}: give one IP address; names and ranges have no effect`)
  return filtersOf(flags, users).map((filter) => {
    if (filter.resourceType === undefined) throw new UsageError("name a resource, such as --topic orders or --cluster")
    if (filter.operation === undefined) throw new UsageError("add --producer, --consumer or --operation")
    return { ...filter, host: filter.host ?? "*", permission } as Acl
  })
}
