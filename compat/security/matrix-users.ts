/** Lists the users of the check `security-matrix` with their ACLs, in the notation of `aclOf`. */

/** For each type of resource: the pattern that includes all resources of the check, and the operations. */
const resources = {
  "topic orders*": "read write create delete alter describe describeConfigs alterConfigs",
  "group billing*": "read delete describe describeConfigs alterConfigs",
  "transactionalId payments*": "write describe",
  cluster: "create delete alter describe clusterAction describeConfigs alterConfigs idempotentWrite",
  "user User:other": "createTokens describeTokens",
  "delegationToken *": "describe",
}

const everything = Object.keys(resources).map((resource) => `allow all ${resource}`)
const permissions = Object.entries(resources).flatMap(([resource, operations]) =>
  operations.split(" ").map((operation) => `${operation} ${resource}`),
)
const nameOf = (permission: string): string => permission.split(" ").slice(0, 2).join("-")
const application = ["allow all topic orders", "allow all group billing", "allow all transactionalId payments"]

export const matrixUsers: Readonly<Record<string, readonly string[]>> = {
  nobody: [],
  everything,
  "no-topics": everything.slice(1),
  ...Object.fromEntries(permissions.map((each) => [`only-${nameOf(each)}`, [`allow ${each}`]])),
  ...Object.fromEntries(permissions.map((each) => [`without-${nameOf(each)}`, [...everything, `deny ${each}`]])),
  literal: application,
  LITERAL: ["allow all topic order", "allow all topic ORDERS", "allow all group billing-*"],
  wildcard: ["allow all topic *", "allow read group *", "deny all topic orders-*"],
  "denied-prefix": [...application, "deny write topic o*", "deny read group b*"],
  "denied-wildcard": [...application, "deny all topic *"],
  "this-host": application.map((acl) => `${acl} 127.0.0.1`),
  "other-host": application.map((acl) => `${acl} 192.0.2.1`),
  "denied-host": [...application, "deny all topic orders 127.0.0.1", "deny all group billing 192.0.2.1"],
  'CN=Doe, "J":x;y': application,
  "zoë 数据": application,
}

/** ACLs of `User:*`. */
export const aclsOfAllUsers = ["allow describe topic public", "deny describe topic orders-secret"]
