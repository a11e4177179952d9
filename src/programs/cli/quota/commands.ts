/** Declares `ottla quota`: its commands, options and help. The work of a command is loaded when it is called. */
import { buildRouteMap } from "@stricli/core"
import { defineCommand } from "../define-command.js"
import { dryRun, listing, listingAliases, text } from "../flags.js"
import type { Io } from "../../command/io.js"
import type { ChangeFlags, EntityFlags, ListFlags } from "./quotas.js"

const each = (what: string) =>
  ({ kind: "boolean", brief: `Each ${what} without its own quota`, default: false }) as const

const entity = {
  ...listing,
  user: text("name", "A user"),
  clientId: text("id", "A client id"),
  ip: text("address", "An IP address"),
  defaultUser: each("user"),
  defaultClientId: each("client id"),
  defaultIp: each("IP address"),
} as const

const set = defineCommand({
  docs: {
    brief: "Set quotas of a user, a client id or an IP address",
    fullDescription: [
      "Each broker counts separately. Quotas:",
      "  producer_byte_rate, consumer_byte_rate  bytes per second",
      "  request_percentage                      percent of a broker's time",
      "  controller_mutation_rate                created and deleted partitions per second",
      "  connection_creation_rate                new connections of an IP address per second",
      "Example: ottla quota set --user alice producer_byte_rate=10MB",
    ].join("\n"),
  },
  parameters: {
    flags: { ...entity, dryRun },
    aliases: listingAliases,
    positional: {
      kind: "array",
      parameter: { brief: "A quota and its limit", parse: String, placeholder: "name=value" },
      minimum: 1,
    },
  },
  loader: async () => {
    const { set } = await import("./quotas.js")
    return (io: Io, flags: ChangeFlags, ...settings: string[]) => set(io, flags, settings)
  },
})

const remove = defineCommand({
  docs: {
    brief: "Delete quotas of a user, a client id or an IP address",
    fullDescription: "Example: ottla quota delete --user alice producer_byte_rate",
  },
  parameters: {
    flags: { ...entity, dryRun },
    aliases: listingAliases,
    positional: { kind: "array", parameter: { brief: "A quota. Default: all", parse: String, placeholder: "name" } },
  },
  loader: async () => {
    const { remove } = await import("./quotas.js")
    return (io: Io, flags: ChangeFlags, ...names: string[]) => remove(io, flags, names)
  },
})

const list = defineCommand({
  docs: { brief: "List quotas", fullDescription: "Example: ottla quota list --user alice" },
  parameters: { flags: entity, aliases: listingAliases },
  loader: async () => {
    const { list } = await import("./quotas.js")
    return (io: Io, flags: EntityFlags) => list(io, flags)
  },
})

const throttled = defineCommand({
  docs: {
    brief: "Show which clients are throttled now, and by which quota",
    fullDescription: "Lists the clients that had to wait in the last ten seconds.\nExample: ottla quota throttled",
  },
  parameters: { flags: listing, aliases: listingAliases },
  loader: async () => {
    const { throttled } = await import("./quotas.js")
    return (io: Io, flags: ListFlags) => throttled(io, flags)
  },
})

export const quotaRoutes = buildRouteMap({
  routes: { set, delete: remove, list, throttled },
  docs: {
    brief: "Limit the rates of clients",
    fullDescription: "Example: ottla quota set --default-user producer_byte_rate=10MB",
  },
})
