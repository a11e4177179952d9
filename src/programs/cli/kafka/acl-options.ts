/** Converts the options of `kafka-acls.sh` to resources and their entries. Errors are OptionError with Kafka's text. */
import { OptionError } from "../../command/errors.js"
import type { Acl, AclFilter } from "../../../client/index.js"
import { clusterResource, type OperationName, type ResourceTypeName } from "../../../core/security/acl.js"
import { operationNamed, operationsOf, roles } from "../../../core/security/acl-rules.js"
import type { Options } from "./options.js"

export type Resource = Pick<Acl, "resourceType" | "resourceName"> & Pick<AclFilter, "patternType">
export type Entry = Pick<Acl, "principal" | "host" | "operation" | "permission">

const resourceOptions: Readonly<Record<string, ResourceTypeName>> = {
  topic: "topic",
  group: "group",
  "transactional-id": "transactionalId",
  "delegation-token": "delegationToken",
  "user-principal": "user",
}

const conflicts = {
  list: ["producer", "consumer", "allow-host", "allow-principal", "deny-host", "deny-principal"],
  producer: ["operation", "deny-principal", "deny-host"],
  consumer: ["operation", "deny-principal", "deny-host"],
}

/** `describeConfigs` becomes `DESCRIBE_CONFIGS`. */
export const javaName = (name: string): string => name.replace(/[A-Z]/g, "_$&").toUpperCase()

export function checkOptions({ has }: Options): void {
  if (["add", "remove", "list"].filter(has).length !== 1)
    throw new OptionError("Command must include exactly one action: --list, --add, --remove. ")
  for (const [option, others] of Object.entries(conflicts))
    if (has(option) && others.some(has))
      throw new OptionError(`Option "[${option}]" can't be used with option "[${others.find(has)}]"`)
  if (has("principal") && !has("list"))
    throw new OptionError("The --principal option is only available if --list is set")
  if (has("producer") && !has("topic")) throw new OptionError("With --producer you must specify a --topic")
  if (has("idempotent") && !has("producer"))
    throw new OptionError("The --idempotent option is only available if --producer is set")
  const hasOthers = !has("producer") && (has("cluster") || has("transactional-id"))
  if (has("consumer") && (!has("topic") || !has("group") || hasOthers))
    throw new OptionError(
      "With --consumer you must specify a --topic and a --group and no --cluster or --transactional-id option should be specified.",
    )
}

const distinct = (options: Options, name: string): string[] => [
  ...new Set(options.values(name).map((each) => each.trim())),
]

export function principalsOf(options: Options, name: string): string[] {
  const principals = distinct(options, name)
  const wrong = principals.find((principal) => !principal.includes(":"))
  if (wrong !== undefined)
    throw new OptionError(`expected a string in format principalType:principalName but got ${wrong}`)
  return principals
}

export function resourcesOf(options: Options): Resource[] {
  const word = options.value("resource-pattern-type")?.toLowerCase() ?? "literal"
  const patternType = (["literal", "prefixed", "match"] as const).find((each) => each === word)
  if (patternType === undefined && word !== "any")
    throw new OptionError(`Cannot parse argument '${word}' of option resource-pattern-type`)
  if (options.has("add") && (word === "any" || word === "match"))
    throw new OptionError(`A '--resource-pattern-type' value of '${javaName(word)}' is not valid when adding acls.`)
  const resources = Object.entries(resourceOptions).flatMap(([option, resourceType]) =>
    distinct(options, option).map((resourceName): Resource => ({ resourceType, resourceName, patternType })),
  )
  if (options.has("idempotent") || (options.has("cluster") && patternType === "literal"))
    resources.push({ resourceType: "cluster", resourceName: clusterResource, patternType: "literal" })
  if (resources.length === 0 && !options.has("list"))
    throw new OptionError(
      "You must provide at least one resource: --topic <topic> or --cluster or --group <group> or --delegation-token <Delegation Token ID>",
    )
  return resources
}

function operationsFor(options: Options, type: ResourceTypeName): OperationName[] {
  if (type === "cluster" && options.has("idempotent")) return ["idempotentWrite"]
  const chosen = (["producer", "consumer"] as const).filter(options.has)
  if (chosen.length > 0) return chosen.flatMap((role) => roles[role][type] ?? [])
  if (!options.has("operation")) return ["all"]
  return options.values("operation").map((text) => {
    const operation = operationNamed(text)
    if (operation !== undefined && operationsOf[type].includes(operation)) return operation
    const possible = operationsOf[type].map(javaName).join(", ")
    throw new OptionError(`ResourceType ${javaName(type)} only supports operations [${possible}]`)
  })
}

/** A resource has no entries if the options name no principal. Resources that a role does not use are left out. */
export const entriesByResource = (options: Options): { resource: Resource; entries: Entry[] }[] =>
  resourcesOf(options).flatMap((resource) => {
    const operations = [...new Set(operationsFor(options, resource.resourceType))]
    const entries = (["allow", "deny"] as const).flatMap((permission) => {
      const hosts = options.has(`${permission}-host`) ? distinct(options, `${permission}-host`) : ["*"]
      return principalsOf(options, `${permission}-principal`).flatMap((principal) =>
        operations.flatMap((operation) => hosts.map((host) => ({ principal, host, operation, permission }))),
      )
    })
    return operations.length === 0 ? [] : [{ resource, entries }]
  })
