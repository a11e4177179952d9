/** Declares `ottla group`: its commands, options and help. The work of a command is loaded when it is called. */
import { buildRouteMap } from "@stricli/core"
import { defineCommand } from "../define-command.js"
import { connection, dryRun, listing, listingAliases, names, oneName, parsed, text, yes } from "../flags.js"
import type { Io } from "../../command/io.js"
import { parseDuration, parsePartitions } from "../units.js"
import type { ExplainFlags } from "./explain.js"
import type { DeleteFlags, ListFlags } from "./groups.js"
import type { LagFlags, WatchFlags } from "./lag.js"
import type { SeekFlags } from "./seek.js"

const list = defineCommand({
  docs: { brief: "List groups", fullDescription: "Example: ottla group list --state Stable -o name" },
  parameters: {
    flags: { ...listing, state: text("state", "Only groups in this state, such as Stable or Empty") },
    aliases: listingAliases,
  },
  loader: async () => {
    const { list } = await import("./groups.js")
    return (io: Io, flags: ListFlags) => list(io, flags)
  },
})

const describe = defineCommand({
  docs: {
    brief: "Show the members of a group and their partitions",
    fullDescription: "Example: ottla group describe billing",
  },
  parameters: { flags: listing, aliases: listingAliases, positional: names("group", "Group id") },
  loader: async () => {
    const { describe } = await import("./groups.js")
    return (io: Io, flags: Omit<ListFlags, "state">, ...groupIds: string[]) => describe(io, flags, groupIds)
  },
})

const lag = defineCommand({
  docs: {
    brief: "Show the lag of a group for each partition",
    fullDescription: "Example: ottla group lag billing -o json",
  },
  parameters: { flags: listing, aliases: listingAliases, positional: names("group", "Group id") },
  loader: async () => {
    const { lag } = await import("./lag.js")
    return (io: Io, flags: LagFlags, ...groupIds: string[]) => lag(io, flags, groupIds)
  },
})

const watch = defineCommand({
  docs: {
    brief: "Show the lag of a group repeatedly",
    fullDescription: "Ctrl-C ends it.\nExample: ottla group watch billing --interval 5s",
  },
  parameters: {
    flags: {
      ...connection,
      interval: {
        kind: "parsed",
        parse: parseDuration,
        brief: "Time between refreshes",
        default: "2s",
        placeholder: "2s",
      },
    },
    aliases: { b: "bootstrapServer" },
    positional: oneName("group", "Group id"),
  },
  loader: async () => {
    const { watch } = await import("./lag.js")
    return (io: Io, flags: WatchFlags, groupId: string) => watch(io, flags, groupId)
  },
})

const positionFlags = {
  to: { kind: "parsed", parse: String, brief: "New position", placeholder: "position" },
  topic: text("topic", "Only this topic, even if the group has not read it yet"),
  partition: parsed(parsePartitions, "0,2-4", "Only these partitions of --topic"),
} as const

const positionText =
  "A position is earliest, latest, an offset such as 47, -5 (five records before the end), +5 (five records after the start), @2026-01-31T10:00:00Z, or @10m (ten minutes ago). The group must not have members."

const seek = defineCommand({
  docs: {
    brief: "Set the position from which a group continues",
    fullDescription: `${positionText}\nExamples:\n  ottla group seek billing --to @1h\n  ottla group seek billing --topic orders -p 0 --to 1200`,
  },
  parameters: {
    flags: { ...listing, ...positionFlags, dryRun },
    aliases: { ...listingAliases, p: "partition" },
    positional: oneName("group", "Group id"),
  },
  loader: async () => {
    const { seek } = await import("./seek.js")
    return (io: Io, flags: SeekFlags, groupId: string) => seek(io, flags, groupId)
  },
})

const reset = defineCommand({
  docs: {
    brief: "Like seek, but only prints the plan unless --execute is given",
    fullDescription: `${positionText}\nExamples:\n  ottla group reset billing --to earliest\n  ottla group reset billing --to earliest --execute`,
  },
  parameters: {
    flags: {
      ...listing,
      ...positionFlags,
      execute: { kind: "boolean", brief: "Carry out the plan instead of printing it", default: false },
      dryRun: { kind: "boolean", brief: "Only print the plan (the default)", default: false },
    },
    aliases: { ...listingAliases, p: "partition" },
    positional: oneName("group", "Group id"),
  },
  loader: async () => {
    const { seek } = await import("./seek.js")
    return (io: Io, { execute, dryRun: isDry, ...flags }: SeekFlags & { readonly execute: boolean }, groupId: string) =>
      seek(io, { ...flags, dryRun: isDry || !execute }, groupId)
  },
})

const remove = defineCommand({
  docs: {
    brief: "Delete groups without members, including their offsets",
    fullDescription:
      "A queue is deleted with its retry topics. Asks for confirmation on a terminal. Without a terminal it needs --yes.\nExample: ottla group delete billing --yes",
  },
  parameters: {
    flags: { ...listing, yes, dryRun },
    aliases: { ...listingAliases, y: "yes" },
    positional: names("group", "Group id"),
  },
  loader: async () => {
    const { remove } = await import("./groups.js")
    return (io: Io, flags: DeleteFlags, ...groupIds: string[]) => remove(io, flags, groupIds)
  },
})

const explain = defineCommand({
  docs: {
    brief: "Explain the state and the history of a group",
    fullDescription:
      "Shows why a group is behind, its members and which of them delays it, its lag for each partition in offsets and in time, and the latest joins, departures and rebalances with their reasons. If a consumer group is behind, the command measures its speed for 10 to 30 s. Only Ottla's brokers support it.\nExample: ottla group explain billing --bootstrap-server 127.0.0.1:9092",
  },
  parameters: {
    flags: {
      ...connection,
      output: { kind: "enum", values: ["table", "json"], brief: "Output format", default: "table" },
    },
    aliases: listingAliases,
    positional: oneName("group", "Group id"),
  },
  loader: async () => {
    const { explainGroupCommand } = await import("./explain.js")
    return (io: Io, flags: ExplainFlags, groupId: string) => explainGroupCommand(io, groupId, flags)
  },
})

export const groupRoutes = buildRouteMap({
  routes: { list, describe, lag, seek, reset, delete: remove, explain, watch },
  docs: {
    brief: "Show consumer groups and change their positions",
    fullDescription: "Example: ottla group lag billing",
  },
})
