/** Declares `ottla transaction`: its commands, options and help. The work of a command is loaded when it is called. */
import { buildRouteMap } from "@stricli/core"
import { defineCommand } from "../define-command.js"
import { listing, listingAliases, yes } from "../flags.js"
import type { Io } from "../../command/io.js"
import type { AbortFlags, DescribeFlags, ListFlags } from "./transactions.js"

const transactionalId = { brief: "Transactional id", parse: String, placeholder: "id" } as const

const states = ["Empty", "Ongoing", "PrepareCommit", "PrepareAbort", "CompleteCommit", "CompleteAbort"] as const

const list = defineCommand({
  docs: {
    brief: "List transactional ids",
    fullDescription:
      "With --hanging it lists open transactions that no coordinator will end. Readers of committed records wait for them.\nExample: ottla transaction list --state Ongoing",
  },
  parameters: {
    flags: {
      ...listing,
      state: { kind: "enum", values: states, optional: true, brief: "Only ids in this state" },
      hanging: { kind: "boolean", brief: "Only transactions that no coordinator will end", default: false },
    },
    aliases: listingAliases,
  },
  loader: async () => {
    const { list } = await import("./transactions.js")
    return (io: Io, flags: ListFlags) => list(io, flags)
  },
})

const describe = defineCommand({
  docs: {
    brief: "Show the state and the partitions of transactions",
    fullDescription: "Example: ottla transaction describe payments",
  },
  parameters: {
    flags: listing,
    aliases: listingAliases,
    positional: { kind: "array", parameter: transactionalId, minimum: 1 },
  },
  loader: async () => {
    const { describe } = await import("./transactions.js")
    return (io: Io, flags: DescribeFlags, ...ids: string[]) => describe(io, flags, ids)
  },
})

const abort = defineCommand({
  docs: {
    brief: "Abort open transactions",
    fullDescription:
      "Gives each transactional id a new epoch. Its producer gets an error and must be created again.\nWith --hanging it ends the transactions that `ottla transaction list --hanging` lists.\nExamples:\n  ottla transaction abort payments --yes\n  ottla transaction abort --hanging",
  },
  parameters: {
    flags: {
      ...listing,
      yes,
      hanging: { kind: "boolean", brief: "Abort the transactions that no coordinator will end", default: false },
    },
    aliases: { ...listingAliases, y: "yes" },
    positional: { kind: "array", parameter: transactionalId },
  },
  loader: async () => {
    const { abort } = await import("./transactions.js")
    return (io: Io, flags: AbortFlags, ...ids: string[]) => abort(io, flags, ids)
  },
})

export const transactionRoutes = buildRouteMap({
  routes: { list, describe, abort },
  docs: {
    brief: "Show and abort transactions",
    fullDescription: "Example: ottla transaction list --hanging",
  },
})
