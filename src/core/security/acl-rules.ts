/** Lists the operations of each type of resource and of each role, for the commands and the console. */
import { type OperationName, type ResourceTypeName, subjectResource } from "./acl.js"

type Operations = Readonly<Record<ResourceTypeName, readonly OperationName[]>>

/** A broker stores other combinations too, but they have no effect. */
export const operationsOf: Operations = {
  topic: ["all", "read", "write", "create", "delete", "alter", "describe", "describeConfigs", "alterConfigs"],
  group: ["all", "read", "delete", "describe", "describeConfigs", "alterConfigs"],
  cluster: [
    "all",
    "create",
    "alter",
    "describe",
    "clusterAction",
    "describeConfigs",
    "alterConfigs",
    "idempotentWrite",
  ],
  transactionalId: ["all", "write", "describe", "twoPhaseCommit"],
  delegationToken: ["all", "describe"],
  user: ["all", "createTokens", "describeTokens"],
}

/** As in Kafka's tool. */
export const roles: Readonly<Record<"producer" | "consumer", Partial<Operations>>> = {
  producer: { topic: ["write", "describe", "create"], transactionalId: ["write", "describe"] },
  consumer: { topic: ["read", "describe"], group: ["read"] },
}

/** ACLs of subjects are those of topics with a special name. A producer also reads schemas. */
export const subjectOperations: Readonly<Record<"possible" | keyof typeof roles, readonly OperationName[]>> = {
  possible: ["all", "read", "write", "delete", "describe", "alterConfigs"],
  producer: ["read", "write", "describe"],
  consumer: ["read", "describe"],
}

/** Accepts `describe-configs`, `DescribeConfigs` and `DESCRIBE_CONFIGS`. */
export const operationNamed = (text: string): OperationName | undefined =>
  Object.values(operationsOf)
    .flat()
    .find((name) => name.toLowerCase() === text.trim().toLowerCase().replace(/[-_]/g, ""))

/** A name without a type is the name of a user. */
export const principalOf = (text: string): string =>
  /^[A-Z][A-Za-z]*:/.test(text) ? text : `User:${text.replace(/^user:/, "")}`

/** Undefined: the pattern is not one of subjects. */
export const subjectOf = ({
  resourceType,
  resourceName,
}: {
  readonly resourceType: string
  readonly resourceName: string
}): string | undefined =>
  resourceType === "topic" && resourceName.startsWith(subjectResource(""))
    ? resourceName.slice(subjectResource("").length)
    : undefined
