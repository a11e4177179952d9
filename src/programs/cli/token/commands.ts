/** Declares `ottla token`: its commands, options and help. The work of a command is loaded when it is called. */
import { buildRouteMap } from "@stricli/core"
import { defineCommand } from "../define-command.js"
import { listing, listingAliases, parsed, text, texts } from "../flags.js"
import { parseDuration } from "../units.js"

const withPeriod = {
  flags: { ...listing, period: parsed(parseDuration, "12h", "How long the token is valid from now on") },
  aliases: listingAliases,
  positional: { kind: "tuple", parameters: [{ brief: "Id of the token", parse: String, placeholder: "id" }] },
} as const

const create = defineCommand({
  docs: {
    brief: "Create a token with which a program logs in as its owner",
    fullDescription:
      "Prints the line for the properties of a client. The brokers need delegation.token.secret.key.\nExample: ottla token create --lifetime 12h",
  },
  parameters: {
    flags: {
      ...listing,
      owner: text("user", "Owner of the token; default: you"),
      renewer: texts("user", "Another user who may renew it; may be given several times"),
      lifetime: parsed(parseDuration, "7d", "Time after which it ends, even if it is renewed"),
    },
    aliases: listingAliases,
  },
  loader: async () => (await import("./tokens.js")).create,
})

const list = defineCommand({
  docs: { brief: "List tokens without their secrets", fullDescription: "Example: ottla token list" },
  parameters: {
    flags: { ...listing, owner: text("user", "Only tokens that this user owns or may renew") },
    aliases: listingAliases,
  },
  loader: async () => (await import("./tokens.js")).list,
})

const renew = defineCommand({
  docs: { brief: "Extend a token", fullDescription: "Example: ottla token renew 7Kx2mQ0aT1uVb3cDe4FgHw --period 12h" },
  parameters: withPeriod,
  loader: async () => (await import("./tokens.js")).renew,
})

const expire = defineCommand({
  docs: {
    brief: "End a token now, or after a period",
    fullDescription: "Example: ottla token expire 7Kx2mQ0aT1uVb3cDe4FgHw",
  },
  parameters: withPeriod,
  loader: async () => (await import("./tokens.js")).expire,
})

export const tokenRoutes = buildRouteMap({
  routes: { create, list, renew, expire },
  docs: { brief: "Manage delegation tokens", fullDescription: "Example: ottla token create --lifetime 12h" },
})
