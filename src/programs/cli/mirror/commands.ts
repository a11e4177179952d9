/** Declares `ottla mirror`: its commands, options and help. The work of a command is loaded when it is called. */
import { buildRouteMap } from "@stricli/core"
import { defineCommand } from "../define-command.js"
import { connection, dryRun, listing, listingAliases, parsed, text, texts, toggle, yes } from "../flags.js"
import type { Io } from "../../command/io.js"
import { parseDuration, parseSize, within } from "../units.js"
import type { Change, ChangeFlags, EndFlags } from "./change.js"
import type { SelectionFlags } from "./compare.js"
import type { AlterFlags, CreateFlags } from "./define.js"
import type { FenceFlags } from "./fence.js"
import type { RunFlags } from "./run.js"
import type { DescribeFlags, ShowFlags } from "./show.js"

const positional = {
  kind: "tuple",
  parameters: [{ parse: String, brief: "Name of the mirror", placeholder: "mirror" }],
} as const

const source = {
  source: text("host:port", "Addresses of the source's brokers, separated by commas"),
  sourceConfig: text("file", "Client properties for the source, with the names of Kafka or librdkafka"),
  sourceProfile: text("name", "Saved addresses and properties of the source; see ottla profile"),
} as const
const check = { kind: "boolean", brief: "Check from this machine that the source responds", default: true } as const
const set = texts("name=value", "A setting of the mirror, such as mirror.groups.include=billing.*")
const topic = texts("pattern", "Regular expression for whole names of the source's topics; default: all")
const changing = {
  ...listing,
  topic,
  timeout: {
    kind: "parsed",
    parse: within("--timeout", parseDuration, "1ms", "24d"),
    brief: "How long to wait for the new state",
    default: "1m",
    placeholder: "duration",
  },
} as const
const read = parsed(parseSize, "size", "How much of the records the comparison reads; default: 256MiB")
const gate = {
  dryRun,
  accept: texts("kind", "Continue despite harmful differences of these kinds, such as group,acl or all"),
  read,
} as const
const quietTime = parsed(
  within("--quiet-time", parseDuration, "0ms", "1d"),
  "duration",
  "How long a source that is not read-only must get no record; default: 5s",
)
const changingAliases = { ...listingAliases, t: "topic" } as const

const create = defineCommand({
  docs: {
    brief: "Define a mirror of another cluster",
    fullDescription:
      "Nothing is copied before ottla mirror start. The destination stores the source's addresses, and for an exact mirror its credentials.\nExamples:\n  ottla mirror create east --source kafka-1:9092\n  ottla mirror create east --source-config client.properties",
  },
  parameters: {
    flags: {
      ...listing,
      ...source,
      set,
      mode: {
        kind: "enum",
        values: ["exact", "translated"],
        brief: "exact keeps the offsets; default: exact if the destination is Ottla",
        optional: true,
      },
      check,
    },
    aliases: listingAliases,
    positional,
  },
  loader: async () => {
    const { create } = await import("./define.js")
    return (io: Io, flags: CreateFlags, name: string) => create(io, flags, name)
  },
})

const alter = defineCommand({
  docs: {
    brief: "Change the settings of a mirror, such as its password",
    fullDescription: "Example: ottla mirror alter east --source-config client.properties",
  },
  parameters: {
    flags: { ...listing, ...source, set, unset: texts("name", "A setting to remove"), check },
    aliases: listingAliases,
    positional,
  },
  loader: async () => {
    const { alter } = await import("./define.js")
    return (io: Io, flags: AlterFlags, name: string) => alter(io, flags, name)
  },
})

const change = (what: Change, brief: string) =>
  defineCommand({
    docs: { brief, fullDescription: `Example: ottla mirror ${what} east --topic 'orders.*'` },
    parameters: { flags: changing, aliases: changingAliases, positional },
    loader: async () => {
      const { change } = await import("./change.js")
      return (io: Io, flags: ChangeFlags, name: string) => change(io, what, flags, name)
    },
  })

const start = defineCommand({
  docs: {
    brief: "Copy the topics that match, also those that are created later",
    fullDescription:
      "Each start adds its patterns. Without --topic, only the first start copies all topics.\nExamples:\n  ottla mirror start east --topic 'orders.*'\n  ottla mirror start west --fail-back",
  },
  parameters: {
    flags: {
      ...changing,
      failBack: toggle("Also copy into existing topics of the same origin; records that differ are saved and removed"),
      ...gate,
      yes,
    },
    aliases: { ...changingAliases, y: "yes" },
    positional,
  },
  loader: async () => {
    const { change } = await import("./change.js")
    return (
      io: Io,
      flags: ChangeFlags &
        Pick<SelectionFlags, "read" | "accept"> & { failBack: boolean; dryRun: boolean; yes: boolean },
      name: string,
    ) => change(io, "start", flags, name)
  },
})

const run = defineCommand({
  docs: {
    brief: "Copy for a translated mirror until this process is stopped",
    fullDescription:
      "Passwords and keys of the source are not stored in the destination, so give them here. A second runner waits until the first ends.\nExample: ottla mirror run east --source-config client.properties --metrics 127.0.0.1:9404",
  },
  parameters: {
    flags: { ...connection, ...source, metrics: text("host:port", "Serve /metrics for Prometheus at this address") },
    aliases: { b: "bootstrapServer" },
    positional,
  },
  loader: async () => {
    const { run } = await import("./run.js")
    return (io: Io, flags: RunFlags, name: string) => run(io, flags, name)
  },
})

const compare = defineCommand({
  docs: {
    brief: "List the differences between the two clusters that a client would notice",
    fullDescription:
      "Compares topics, records, keys, schemas, groups, ACLs and settings. Exit code 0: no difference; 1: one can lose or change data; 4: only others.\nExample: ottla mirror compare east --topic 'orders.*'",
  },
  parameters: {
    flags: { ...changing, timeout: { ...changing.timeout, brief: "Records are read for half of this time" }, read },
    aliases: changingAliases,
    positional,
  },
  loader: async () => {
    const { compare } = await import("./compare.js")
    return (io: Io, flags: ChangeFlags & Pick<SelectionFlags, "read">, name: string) => compare(io, flags, name)
  },
})

const promote = defineCommand({
  docs: {
    brief: "Copy the last records and offsets, and make the topics writable",
    fullDescription:
      "For a planned move. Stop the producers and consumers of the source first. It needs the source. It compares the clusters, and refuses differences that can lose or change data.\nExample: ottla mirror promote east --dry-run",
  },
  parameters: { flags: { ...changing, ...gate, quietTime }, aliases: changingAliases, positional },
  loader: async () => {
    const { end } = await import("./change.js")
    return (io: Io, flags: EndFlags & Omit<SelectionFlags, "failBack">, name: string) => end(io, "promote", flags, name)
  },
})

const stop = defineCommand({
  docs: {
    brief: "Make the topics writable now, without the records that are not copied yet",
    fullDescription:
      "For a fail-over. It works without the source. Asks for confirmation on a terminal. Without a terminal it needs --yes.\nExample: ottla mirror stop east --dry-run",
  },
  parameters: { flags: { ...changing, dryRun, yes }, aliases: { ...changingAliases, y: "yes" }, positional },
  loader: async () => {
    const { end } = await import("./change.js")
    return (io: Io, flags: EndFlags & { yes: boolean }, name: string) => end(io, "stop", flags, name)
  },
})

const fence = defineCommand({
  docs: {
    brief: "Make the topics of a mirror read-only in its source",
    fullDescription:
      "The options of the source must name a user with Alter on its cluster. A source that is not Ottla gets ACLs that deny writing to all users. A topic that has no ACL can then not be read either, so it is fenced only after its promotion. After ottla mirror delete, --undo needs --source and --topic.\nExample: ottla mirror fence east --source-profile east-admin",
  },
  parameters: {
    flags: { ...listing, ...source, topic, undo: toggle("Make the topics writable again"), yes },
    aliases: { ...changingAliases, y: "yes" },
    positional,
  },
  loader: async () => {
    const { fence } = await import("./fence.js")
    return (io: Io, flags: FenceFlags, name: string) => fence(io, flags, name)
  },
})

const remove = defineCommand({
  docs: {
    brief: "Delete a mirror whose topics are stopped; the topics stay",
    fullDescription: "Example: ottla mirror delete east",
  },
  parameters: { flags: listing, aliases: listingAliases, positional },
  loader: async () => {
    const { remove } = await import("./define.js")
    return (io: Io, flags: ShowFlags, name: string) => remove(io, flags, name)
  },
})

const describe = defineCommand({
  docs: {
    brief: "Show what is lost if the source fails now, and what is not copied",
    fullDescription: "Example: ottla mirror describe east",
  },
  parameters: {
    flags: { ...listing, partitions: toggle("Show each partition") },
    aliases: listingAliases,
    positional,
  },
  loader: async () => {
    const { describe } = await import("./show.js")
    return (io: Io, flags: DescribeFlags, name: string) => describe(io, flags, name)
  },
})

const list = defineCommand({
  docs: { brief: "List the mirrors into this cluster", fullDescription: "Example: ottla mirror list -o json" },
  parameters: { flags: listing, aliases: listingAliases },
  loader: async () => {
    const { list } = await import("./show.js")
    return (io: Io, flags: ShowFlags) => list(io, flags)
  },
})

export const mirrorRoutes = buildRouteMap({
  routes: {
    create,
    alter,
    start,
    run,
    pause: change("pause", "Interrupt the copying; the topics stay read-only"),
    resume: change("resume", "Continue after a pause"),
    compare,
    promote,
    stop,
    fence,
    recover: change("recover", "Try failed partitions again"),
    delete: remove,
    describe,
    list,
  },
  docs: {
    brief: "Copy topics, settings, groups and ACLs from another cluster",
    fullDescription: "The connection options address the destination.\nExample: ottla mirror list",
  },
})
