/** Declares `ottla acl`: its commands, options and help. The work of a command is loaded when it is called. */
import { buildRouteMap } from "@stricli/core"
import { defineCommand } from "../define-command.js"
import { dryRun, listing, listingAliases, texts, toggle, yes } from "../flags.js"

const selection = {
  ...listing,
  topic: texts("name", "A topic, a prefix such as 'orders*', or '*' for all; may be given several times"),
  group: texts("name", "A group, a prefix or '*'"),
  transactionalId: texts("id", "A transactional id, a prefix or '*'"),
  subject: texts("name", "A subject of the schema registry, a prefix or '*'"),
  cluster: toggle("The cluster itself"),
  token: texts("id", "A delegation token"),
  tokensOf: texts("user", "The delegation tokens of a user"),
  operation: texts("read,write", "Operations such as read, write, create, delete, alter, describe or all"),
  producer: toggle("The operations of a producer: write, describe and create"),
  consumer: toggle("The operations of a consumer: read and describe"),
  host: texts("address", "IP address of the client"),
} as const
const permission = { kind: "enum", values: ["allow", "deny"], optional: true, brief: "Only ACLs of this kind" } as const
const aliases = { ...listingAliases, t: "topic", g: "group" } as const
const users = {
  kind: "array",
  parameter: { brief: "A user such as alice or User:CN=app; '*' is everybody", parse: String, placeholder: "user" },
} as const
const adding = { flags: { ...selection, dryRun }, aliases, positional: { ...users, minimum: 1 } } as const

const allow = defineCommand({
  docs: {
    brief: "Allow operations",
    fullDescription:
      "Examples:\n  ottla acl allow alice --producer --topic orders\n  ottla acl allow bob --consumer --topic 'orders*' --group billing\n  ottla acl allow monitor --operation describe --cluster --topic '*' --group '*'",
  },
  parameters: adding,
  loader: async () => (await import("./acls.js")).allow,
})

const deny = defineCommand({
  docs: {
    brief: "Deny operations, even if another ACL allows them",
    fullDescription: "Example: ottla acl deny bob --operation read --topic orders-private",
  },
  parameters: adding,
  loader: async () => (await import("./acls.js")).deny,
})

const list = defineCommand({
  docs: {
    brief: "List ACLs",
    fullDescription:
      "With the name of a resource, it also lists the prefixes and '*' that apply to it.\nExample: ottla acl list --topic orders",
  },
  parameters: { flags: { ...selection, permission }, aliases, positional: users },
  loader: async () => (await import("./acls.js")).list,
})

const remove = defineCommand({
  docs: {
    brief: "Delete ACLs",
    fullDescription:
      "Deletes the ACLs that have the given users, names and operations.\nExample: ottla acl delete alice --topic orders --yes",
  },
  parameters: {
    flags: { ...selection, permission, dryRun, yes },
    aliases: { ...aliases, y: "yes" },
    positional: users,
  },
  loader: async () => (await import("./acls.js")).remove,
})

export const aclRoutes = buildRouteMap({
  routes: { allow, deny, list, delete: remove },
  docs: {
    brief: "Show and change what users may do",
    fullDescription: "Example: ottla acl allow alice --producer --topic orders",
  },
})
