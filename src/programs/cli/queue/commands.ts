/** Declares `ottla queue`: its commands, options and help. The work of a command is loaded when it is called. */
import { buildRouteMap } from "@stricli/core"
import { type Context, defineCommand } from "../define-command.js"
import { connection, dryRun, listing, listingAliases, oneName, parsed, text, texts, toggle } from "../flags.js"
import type { Io } from "../../command/io.js"
import { parseDuration, wholeNumber, within } from "../units.js"
import type { DescribeFlags, DropFlags, LetterFlags, RedriveFlags } from "./inspect.js"
import type { JobFlags } from "./job.js"
import type { PauseFlags } from "./pause.js"
import type { WorkFlags } from "./work.js"

const group = oneName("group", "Share group")
const deadLetterTopic = text(
  "topic",
  "Topic of the dead letters; default: GROUP.dead-letters if it exists, or else the topic in the settings of the group",
)
const id = texts("id", "Only the dead letter with this id, which peek shows; may be given several times")
const max = (brief: string) => parsed(wholeNumber("--max", 1, 2 ** 31 - 1), "count", brief)
const duration = (flag: string, min: string, brief: string) =>
  parsed(within(flag, parseDuration, min, "1d"), "duration", brief)

const work = defineCommand({
  docs: {
    brief: "Run a program for each record of a queue",
    fullDescription:
      "The program gets the value on its standard input, and the variables OTTLA_TOPIC, OTTLA_PARTITION, OTTLA_OFFSET, OTTLA_KEY and OTTLA_ATTEMPT. Exit code 0 accepts the record. Otherwise it is tried again, and after the last attempt it becomes a dead letter. Ctrl-C waits for the running programs.\nExample: ottla queue work resizers --topic jobs -- ./resize.sh --width 200",
  },
  parameters: {
    flags: {
      ...connection,
      topic: texts("topic", "Topic to read; may be given several times"),
      from: {
        kind: "enum",
        values: ["earliest", "latest"],
        brief: "Where the group starts in a partition that it has never read; default: its setting, or else earliest",
        optional: true,
      },
      isolation: {
        kind: "enum",
        values: ["read_committed", "read_uncommitted"],
        brief: "Whether aborted transactions are left out; default: the group's setting, at first read_committed",
        optional: true,
      },
      unique: {
        kind: "enum",
        values: ["first", "last", "none"],
        brief: "Keep only this one of the waiting jobs of a key; required once the group has stored first or last",
        optional: true,
      },
      priorities: {
        kind: "boolean",
        brief: "Jobs start by their priority, and tenants share workers; the group keeps this rule",
        optional: true,
      },
      results: {
        kind: "boolean",
        brief: "Keep the standard output of each program as the job's result, a JSON string; needs --unique",
        optional: true,
      },
      concurrency: parsed(wholeNumber("--concurrency", 1, 1000), "count", "Programs at the same time; default: 1"),
      attempts: parsed(wholeNumber("--attempts", 1, 1000), "count", "Attempts for each record; default: 4"),
      delay: duration("--delay", "0ms", "Time before the second attempt, which then doubles; default: 1s"),
      timeout: duration("--timeout", "1ms", "A program that runs longer is killed, and its attempt has failed"),
      idle: duration(
        "--idle",
        "100ms",
        "End when there was no record for this time; fail if the brokers do not confirm it",
      ),
      deadLetterTopic,
    },
    aliases: { b: "bootstrapServer", t: "topic" },
    positional: {
      kind: "array",
      parameter: {
        parse: String,
        brief: "The share group, --, and the program with its arguments",
        placeholder: "word",
      },
      minimum: 1,
    },
  },
  loader: async () => {
    const { work } = await import("./work.js")
    return function (this: Context, io: Io, flags: WorkFlags, ...[groupId, ...command]: string[]) {
      return work(io, flags, groupId!, command, this.words)
    }
  },
})

const list = defineCommand({
  docs: {
    brief: "List the queues with their jobs and rules, and the schedules",
    fullDescription: "Only the table has the schedules.\nExample: ottla queue list",
  },
  parameters: { flags: listing, aliases: listingAliases },
  loader: async () => (await import("./list.js")).list,
})

const schedules = defineCommand({
  docs: {
    brief: "List the schedules with their last and next tick",
    fullDescription: "Example: ottla queue schedules",
  },
  parameters: { flags: listing, aliases: listingAliases },
  loader: async () => (await import("./list.js")).schedules,
})

const pausing = (name: "pause" | "resume", brief: string) =>
  defineCommand({
    docs: { brief, fullDescription: `Only Ottla's brokers support it.\nExample: ottla queue ${name} resizers` },
    parameters: { flags: connection, aliases: { b: "bootstrapServer" }, positional: group },
    loader: async () => {
      const { setPaused } = await import("./pause.js")
      return (io: Io, flags: PauseFlags, groupId: string) => setPaused(io, flags, groupId, name === "pause")
    },
  })

const pause = pausing("pause", "Give the workers of a queue no further jobs")
const resume = pausing("resume", "End the pause of a queue")

const describe = defineCommand({
  docs: {
    brief: "Count the ready, delayed, running and dead jobs of a queue",
    fullDescription:
      "Each broker counts the finished jobs from its start. Only Ottla's brokers support it.\nExample: ottla queue describe resizers",
  },
  parameters: { flags: listing, aliases: listingAliases, positional: group },
  loader: async () => {
    const { describe } = await import("./describe.js")
    return (io: Io, flags: DescribeFlags, groupId: string) => describe(io, flags, groupId)
  },
})

const job = defineCommand({
  docs: {
    brief: "Show the state of one job, or wait for its result",
    fullDescription:
      "For a queue with results. The exit code is 1 if the job has failed, was cancelled or is unknown.\nExample: ottla queue job resizers --topic jobs --key tea.png --wait",
  },
  parameters: {
    flags: {
      ...connection,
      topic: text("topic", "Topic of the job"),
      key: text("key", "Key of the job"),
      wait: toggle("Wait until the job has ended, and print its result; a job that is not sent yet has a minute"),
      output: { kind: "enum", values: ["text", "json"], brief: "Output format", default: "text" },
    },
    aliases: { ...listingAliases, t: "topic", k: "key" },
    positional: group,
  },
  loader: async () => {
    const { job } = await import("./job.js")
    return (io: Io, flags: JobFlags, groupId: string) => job(io, flags, groupId)
  },
})

const peek = defineCommand({
  docs: {
    brief: "Show the dead letters of a group that were neither sent back nor dropped",
    fullDescription: "Changes nothing.\nExample: ottla queue peek resizers --max 10",
  },
  parameters: {
    flags: { ...listing, deadLetterTopic, id, max: max("Largest number of dead letters; default: 100") },
    aliases: listingAliases,
    positional: group,
  },
  loader: async () => {
    const { peek } = await import("./inspect.js")
    return (io: Io, flags: LetterFlags, groupId: string) => peek(io, flags, groupId)
  },
})

const redrive = defineCommand({
  docs: {
    brief: "Give the dead letters of a group to this group again",
    fullDescription:
      "A queue gets each of them once. For consumers they are appended to their topics, where Ottla's other groups skip them. Letters whose unique jobs are replaced or cancelled, or whose keys have changed in a compacted topic, are closed without being sent; --dry-run names them.\nExample: ottla queue redrive resizers",
  },
  parameters: {
    flags: {
      ...listing,
      deadLetterTopic,
      id,
      max: max("Largest number of dead letters; default: all"),
      includeOutdated: {
        kind: "boolean",
        brief: "Also send the dead letters that are replaced, cancelled or outdated",
        default: false,
      },
      includeOtherGroups: {
        kind: "boolean",
        brief: "Send them although groups of other clients may get the records again",
        default: false,
      },
      dryRun,
    },
    aliases: listingAliases,
    positional: group,
  },
  loader: async () => {
    const { redrive } = await import("./inspect.js")
    return (io: Io, flags: RedriveFlags, groupId: string) => redrive(io, flags, groupId)
  },
})

const drop = defineCommand({
  docs: {
    brief: "Close dead letters without sending them back",
    fullDescription: "Their records stay until retention deletes them.\nExample: ottla queue drop resizers --id 0:17",
  },
  parameters: { flags: { ...listing, deadLetterTopic, id, dryRun }, aliases: listingAliases, positional: group },
  loader: async () => {
    const { drop } = await import("./inspect.js")
    return (io: Io, flags: Omit<DropFlags, "max">, groupId: string) => drop(io, flags, groupId)
  },
})

export const queueRoutes = buildRouteMap({
  routes: { work, list, describe, job, schedules, pause, resume, peek, redrive, drop },
  docs: {
    brief: "Work on queues, and show or send back their dead letters",
    fullDescription: "Example: ottla queue work resizers --topic jobs -- ./resize.sh",
  },
})
