/** Declares `ottla mirror`: its commands, options and help. The work of a command is loaded when it is called. */
import { buildCommand, buildRouteMap } from "@stricli/core"
import { listing, listingAliases } from "../flags.js"
import type { ShowFlags } from "./show.js"

const list = buildCommand({
  docs: { brief: "List the mirrors into this cluster", fullDescription: "Example: ottla mirror list -o json" },
  parameters: { flags: listing, aliases: listingAliases },
  loader: async () => {
    const { list } = await import("./show.js")
    return (flags: ShowFlags) => list(flags)
  },
})

export const mirrorRoutes = buildRouteMap({
  routes: {
    list,
  },
  docs: {
    brief: "Copy topics, settings, groups and ACLs from another cluster",
    fullDescription: "The connection options address the destination.\nExample: ottla mirror list",
  },
})
