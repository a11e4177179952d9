/** Declares `ottla streams`: its commands, options and help. The work of a command is loaded when it is called. */
import { buildRouteMap } from "@stricli/core"
import { defineCommand } from "../define-command.js"
import { dryRun, listing, listingAliases, named, texts, yes } from "../flags.js"
import type { Io } from "../../command/io.js"
import type { ResetFlags } from "./reset.js"
import type { ShowFlags } from "./show.js"

const application = {
  kind: "tuple",
  parameters: [{ ...named("group", "Application id"), placeholder: "application" }],
} as const

const list = defineCommand({
  docs: { brief: "List stream applications", fullDescription: "Example: ottla streams list -o json" },
  parameters: { flags: listing, aliases: listingAliases },
  loader: async () => {
    const { list } = await import("./show.js")
    return (io: Io, flags: ShowFlags) => list(io, flags)
  },
})

const describe = defineCommand({
  docs: {
    brief: "Show the members, tasks, lag and internal topics of an application",
    fullDescription: "Example: ottla streams describe word-count",
  },
  parameters: { flags: listing, aliases: listingAliases, positional: application },
  loader: async () => {
    const { describe } = await import("./show.js")
    return (io: Io, flags: ShowFlags, applicationId: string) => describe(io, flags, applicationId)
  },
})

const reset = defineCommand({
  docs: {
    brief: "Delete the state of a stopped application, so that it processes its topics again",
    fullDescription:
      "Sets the offsets of the source topics, and deletes the changelog and repartition topics. The topics with results stay. Asks for confirmation on a terminal. Without a terminal it needs --yes.\nA position is earliest, latest, an offset such as 47, -5 (five records before the end), +5 (five records after the start), @2026-01-31T10:00:00Z, or @10m (ten minutes ago).\nExamples:\n  ottla streams reset word-count --dry-run\n  ottla streams reset word-count --to @1h --yes",
  },
  parameters: {
    flags: {
      ...listing,
      to: {
        kind: "parsed",
        parse: String,
        brief: "New position in the source topics",
        default: "earliest",
        placeholder: "position",
      },
      topic: texts("topic", "A further source topic, which the application has not read yet"),
      keep: texts("topic", "Do not delete this topic"),
      delete: texts("topic", "Delete this internal topic, although only its name speaks for the application"),
      yes,
      dryRun,
    },
    aliases: { ...listingAliases, y: "yes" },
    positional: application,
  },
  loader: async () => {
    const { reset } = await import("./reset.js")
    return (io: Io, flags: ResetFlags, applicationId: string) => reset(io, flags, applicationId)
  },
})

export const streamsRoutes = buildRouteMap({
  routes: { list, describe, reset },
  docs: {
    brief: "Show and reset stream applications of ottla/streams and Kafka Streams",
    fullDescription: "Example: ottla streams describe word-count",
  },
})
