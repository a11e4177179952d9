/** Declares `ottla topic`: its commands, options and help. The work of a command is loaded when it is called. */
import { buildRouteMap } from "@stricli/core"
import { defineCommand } from "../define-command.js"
import { dryRun, listing, listingAliases, names, oneName, parsed, text, texts, yes } from "../flags.js"
import type { Io } from "../../command/io.js"
import { parsePartitions, parseSetting, wholeNumber } from "../units.js"
import type { AlterFlags, CreateFlags, DeleteFlags, DescribeFlags, ListFlags, TrimFlags } from "./topics.js"

const partitions = parsed(wholeNumber("--partitions", 1, 1_000_000), "count", "Number of partitions")

const list = defineCommand({
  docs: {
    brief: "List topics",
    fullDescription: "Example: ottla topic list -o json",
  },
  parameters: {
    flags: {
      ...listing,
      internal: { kind: "boolean", brief: "Also list internal topics", default: false },
      match: text("text", "Only topics whose names contain this text"),
    },
    aliases: listingAliases,
  },
  loader: async () => {
    const { list } = await import("./topics.js")
    return (io: Io, flags: ListFlags) => list(io, flags)
  },
})

const create = defineCommand({
  docs: {
    brief: "Create topics",
    fullDescription:
      "Settings have Kafka's names; sizes and durations may have units.\nExamples:\n  ottla topic create orders -p 6 -r 3 -c retention.ms=7d\n  ottla topic create a b c --if-not-exists",
  },
  parameters: {
    flags: {
      ...listing,
      partitions,
      replicas: parsed(wholeNumber("--replicas", 1, 1000), "count", "Number of replicas of each partition"),
      config: { ...texts("name=value", "A setting, as name=value; may be given several times"), parse: parseSetting },
      ifNotExists: {
        kind: "boolean",
        brief: "Do not fail for topics that exist, and say how they differ",
        default: false,
      },
      dryRun,
    },
    aliases: { ...listingAliases, p: "partitions", r: "replicas", c: "config" },
    positional: names("topic", "Name of the topic"),
  },
  loader: async () => {
    const { create } = await import("./topics.js")
    return (io: Io, flags: CreateFlags, ...topics: string[]) => create(io, flags, topics)
  },
})

const describe = defineCommand({
  docs: {
    brief: "Show the partitions of a topic, their offsets and the settings",
    fullDescription: "Example: ottla topic describe orders",
  },
  parameters: { flags: listing, aliases: listingAliases, positional: names("topic", "Name of the topic") },
  loader: async () => {
    const { describe } = await import("./topics.js")
    return (io: Io, flags: DescribeFlags, ...topics: string[]) => describe(io, flags, topics)
  },
})

const alter = defineCommand({
  docs: {
    brief: "Change the number of partitions or the settings of a topic",
    fullDescription:
      "Shows each setting before and after the change. Asks for confirmation before it lets stored records expire at the next check, or switches tiered storage off.\nExamples:\n  ottla topic alter orders -c retention.ms=1d -c cleanup.policy=compact --dry-run\n  ottla topic alter orders --partitions 12 --unset retention.ms",
  },
  parameters: {
    flags: {
      ...listing,
      partitions,
      config: { ...texts("name=value", "A setting, as name=value; may be given several times"), parse: parseSetting },
      unset: texts("name", "Remove a setting, so that the inherited value applies"),
      dryRun,
      yes,
    },
    aliases: { ...listingAliases, p: "partitions", c: "config", y: "yes" },
    positional: oneName("topic", "Name of the topic"),
  },
  loader: async () => {
    const { alter } = await import("./change.js")
    return (io: Io, flags: AlterFlags, topic: string) => alter(io, flags, topic)
  },
})

const remove = defineCommand({
  docs: {
    brief: "Delete topics with all records",
    fullDescription:
      "Asks for confirmation on a terminal. Without a terminal it needs --yes.\nExample: ottla topic delete old-orders --yes",
  },
  parameters: {
    flags: {
      ...listing,
      yes,
      dryRun,
      ifExists: { kind: "boolean", brief: "Do not fail for topics that do not exist", default: false },
    },
    aliases: { ...listingAliases, y: "yes" },
    positional: names("topic", "Name of the topic"),
  },
  loader: async () => {
    const { remove } = await import("./change.js")
    return (io: Io, flags: DeleteFlags, ...topics: string[]) => remove(io, flags, topics)
  },
})

const trim = defineCommand({
  docs: {
    brief: "Delete the oldest records of a topic",
    fullDescription:
      "Deletes the records before a position: an offset such as 47, -5 (five records before the end), latest, or a time after @, such as @2026-01-31 or @7d (seven days ago).\nExamples:\n  ottla topic trim orders --before @7d --dry-run\n  ottla topic trim orders -p 0 --before 1200 --yes\n  ottla topic trim orders --before latest --yes       (all records)",
  },
  parameters: {
    flags: {
      ...listing,
      before: { kind: "parsed", parse: String, brief: "Position of the first record to keep", placeholder: "position" },
      partition: parsed(parsePartitions, "0,2-4", "Only these partitions"),
      yes,
      dryRun,
    },
    aliases: { ...listingAliases, p: "partition", y: "yes" },
    positional: oneName("topic", "Name of the topic"),
  },
  loader: async () => {
    const { trim } = await import("./change.js")
    return (io: Io, flags: TrimFlags, topic: string) => trim(io, flags, topic)
  },
})

const tier = defineCommand({
  docs: {
    brief: "Show which records of a topic are on the disks and in tiered storage",
    fullDescription:
      "Also shows what is still to be copied. If copying, reading or deleting fails, it prints why and exits with code 1.\nExample: ottla topic tier orders",
  },
  parameters: { flags: listing, aliases: listingAliases, positional: oneName("topic", "Name of the topic") },
  loader: async () => {
    const { tier } = await import("./tier.js")
    return (io: Io, flags: DescribeFlags, topic: string) => tier(io, flags, topic)
  },
})

export const topicRoutes = buildRouteMap({
  routes: { list, create, describe, alter, delete: remove, trim, tier },
  docs: {
    brief: "Show and change topics",
    fullDescription: "Example: ottla topic create orders -p 6 && ottla topic describe orders",
  },
})
