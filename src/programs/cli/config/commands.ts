/** Declares `ottla config`: its commands, options and help. The work of a command is loaded when it is called. */
import { buildRouteMap } from "@stricli/core"
import { defineCommand } from "../define-command.js"
import { dryRun, listing, listingAliases, yes } from "../flags.js"
import type { Io } from "../../command/io.js"
import type { GetFlags, SetFlags } from "./configs.js"

const resource = {
  parse: String,
  brief: "topic/<name>, broker/<id>, broker (all brokers), logger/<id> (log level of a node) or group/<id>",
  placeholder: "resource",
} as const

const withNames = (what: string, brief: string) =>
  ({
    kind: "array",
    parameter: { parse: String, brief: `${resource.brief}; then ${brief}`, placeholder: what },
    minimum: 1,
  }) as const

const get = defineCommand({
  docs: {
    brief: "Show settings and their sources",
    fullDescription:
      "Shows the settings of the resource itself. --all also shows inherited ones. Names select single settings.\nExamples:\n  ottla config get topic/orders\n  ottla config get broker/1 log.retention.ms\n  ottla config get topic/orders --all -o json",
  },
  parameters: {
    flags: { ...listing, all: { kind: "boolean", brief: "Also show inherited settings", default: false } },
    aliases: { ...listingAliases, a: "all" },
    positional: withNames("resource|name", "names of settings"),
  },
  loader: async () => {
    const { get } = await import("./configs.js")
    return (io: Io, flags: GetFlags, target: string, ...settings: string[]) => get(io, flags, target, settings)
  },
})

const set = defineCommand({
  docs: {
    brief: "Change settings",
    fullDescription:
      "Changes all given settings or none. Sizes and durations may have units. Asks for confirmation before it lets stored records expire at the next check.\nExamples:\n  ottla config set topic/orders retention.ms=7d segment.bytes=64MiB --dry-run\n  ottla config set broker max.connections=5000\n  ottla config set logger/1 root=DEBUG",
  },
  parameters: {
    flags: { ...listing, dryRun, yes },
    aliases: { ...listingAliases, y: "yes" },
    positional: withNames("resource|name=value", "settings"),
  },
  loader: async () => {
    const { set } = await import("./configs.js")
    return (io: Io, flags: SetFlags, target: string, ...settings: string[]) => set(io, flags, target, settings)
  },
})

const unset = defineCommand({
  docs: {
    brief: "Remove settings, so that the inherited values apply",
    fullDescription:
      "Asks for confirmation before it lets stored records expire at the next check.\nExample: ottla config unset topic/orders retention.ms",
  },
  parameters: {
    flags: { ...listing, dryRun, yes },
    aliases: { ...listingAliases, y: "yes" },
    positional: withNames("resource|name", "names of settings"),
  },
  loader: async () => {
    const { unset } = await import("./configs.js")
    return (io: Io, flags: SetFlags, target: string, ...settings: string[]) => unset(io, flags, target, settings)
  },
})

export const configRoutes = buildRouteMap({
  routes: { get, set, unset },
  docs: {
    brief: "Show and change settings of topics, brokers and groups",
    fullDescription: "Example: ottla config get topic/orders",
  },
})
