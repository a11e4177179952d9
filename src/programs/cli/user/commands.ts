/** Declares `ottla user`: its commands, options and help. The work of a command is loaded when it is called. */
import { buildRouteMap } from "@stricli/core"
import { defineCommand } from "../define-command.js"
import { listing, listingAliases, parsed, toggle, yes } from "../flags.js"
import { wholeNumber } from "../units.js"

const user = { brief: "Name of the user", parse: String, placeholder: "user" } as const
const withPassword = {
  flags: {
    ...listing,
    generate: toggle("Generate a password and print it"),
    mechanism: {
      kind: "enum",
      values: ["scram-sha-256", "scram-sha-512"],
      optional: true,
      brief: "Mechanism to add; default for a new user: both",
    },
    iterations: parsed(wholeNumber("--iterations", 4096, 16_384), "count", "Iterations of the hash; default: 4096"),
  },
  aliases: listingAliases,
  positional: { kind: "tuple", parameters: [user] },
} as const

const create = defineCommand({
  docs: {
    brief: "Create a user",
    fullDescription:
      "Asks for the password, or reads it from standard input. Give the user permissions with `ottla acl allow`.\nExample: ottla user create alice --generate",
  },
  parameters: withPassword,
  loader: async () => (await import("./users.js")).create,
})

const password = defineCommand({
  docs: {
    brief: "Change the password of a user",
    fullDescription:
      "Asks for the password, or reads it from standard input.\nExample: ottla user password alice < password.txt",
  },
  parameters: withPassword,
  loader: async () => (await import("./users.js")).password,
})

const list = defineCommand({
  docs: { brief: "List the users", fullDescription: "Example: ottla user list" },
  parameters: { flags: listing, aliases: listingAliases },
  loader: async () => (await import("./users.js")).list,
})

const remove = defineCommand({
  docs: {
    brief: "Delete users",
    fullDescription: "Their ACLs stay. Remove them with `ottla acl delete`.\nExample: ottla user delete alice --yes",
  },
  parameters: {
    flags: { ...listing, yes },
    aliases: { ...listingAliases, y: "yes" },
    positional: { kind: "array", parameter: user, minimum: 1 },
  },
  loader: async () => (await import("./users.js")).remove,
})

export const userRoutes = buildRouteMap({
  routes: { create, password, list, delete: remove },
  docs: {
    brief: "Manage users and their passwords (SCRAM)",
    fullDescription: "Example: ottla user create alice --generate",
  },
})
