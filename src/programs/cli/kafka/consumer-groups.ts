/**
 * `kafka-consumer-groups.sh`: lists, describes and deletes groups, and resets and deletes their offsets.
 *
 * The tables are in `group-tables.ts`, the reset of offsets in `reset-offsets.ts`.
 */
import type { Admin, ListedGroup } from "../../../client/index.js"
import { compileRegex } from "../../../core/base/re2.js"
import { exitCodes, OptionError } from "../../command/errors.js"
import { type LagRow, lagRows } from "../group/lag.js"
import type { Io } from "../../command/io.js"
import type { Session } from "../../command/session.js"
import { allGroups, topicPartitions } from "./group-selection.js"
import {
  capitalized,
  columnLines,
  deletedLines,
  groupWidth,
  lagLines,
  memberLines,
  stateLines,
} from "./group-tables.js"
import { type Options, readOptions, required } from "./options.js"
import { resetOffsets } from "./reset-offsets.js"
import { exceptionText, print, withCluster } from "./tool.js"

const actions = ["list", "describe", "delete", "reset-offsets", "delete-offsets"] as const

const spec = {
  list: "flag",
  describe: "flag",
  delete: "flag",
  "reset-offsets": "flag",
  "delete-offsets": "flag",
  group: "values",
  "all-groups": "flag",
  topic: "values",
  "all-topics": "flag",
  offsets: "flag",
  members: "flag",
  verbose: "flag",
  state: "rest",
  "dry-run": "flag",
  execute: "flag",
  "to-earliest": "flag",
  "to-latest": "flag",
  "to-current": "flag",
  "to-offset": "value",
  "shift-by": "value",
  "to-datetime": "value",
  "by-duration": "value",
  "from-file": "value",
  export: "flag",
  timeout: "value",
  type: "rest",
  "validate-regex": "value",
} as const

export async function consumerGroups(args: readonly string[], io: Io): Promise<number> {
  const options = readOptions(spec, args)
  const expression = options.value("validate-regex")
  if (expression !== undefined) {
    validate(io, expression)
    return exitCodes.ok
  }
  const chosen = actions.filter((action) => options.has(action))
  if (chosen.length !== 1)
    throw new OptionError(
      "Command must include exactly one action: --list, --describe, --delete, --reset-offsets, --delete-offsets",
    )
  const run = { list, describe, delete: remove, "reset-offsets": resetOffsets, "delete-offsets": deleteOffsets }[
    chosen[0]!
  ]
  return withCluster(io, options, async (session) => {
    try {
      return await run(session, options)
    } catch (error) {
      if (!(error instanceof Error) || error instanceof OptionError) throw error
      print(io, `\nError: Executing consumer group command failed due to ${exceptionText(error)}`)
      return exitCodes.ok
    }
  })
}

/** Checks the expression in the same way as brokers check the subscription of a member. */
function validate(io: Io, expression: string): void {
  const compiled = compileRegex(expression)
  print(
    io,
    typeof compiled === "string"
      ? `The regular expression \`${expression}\` is invalid: ${compiled}.`
      : `The regular expression \`${expression}\` is valid.`,
  )
}

/** Returns the ids of the chosen groups. Errors: OptionError if no group is given. */
async function meant(admin: Admin, options: Options): Promise<readonly string[]> {
  if (options.has("all-groups")) return allGroups(admin)
  required(options, "group")
  return options.values("group")
}

async function list({ admin, io }: Session, options: Options): Promise<undefined> {
  const listed = (option: string) =>
    options
      .values(option)
      .flatMap((each) => each.split(","))
      .map((each) => each.trim().toLowerCase())
      .filter((each) => each !== "")
  const types = listed("type")
  const groups = (await admin.listGroups({ states: listed("state") })).filter(
    ({ type, protocolType }) =>
      (protocolType === "consumer" || protocolType === "" || type === "consumer") &&
      (types.length === 0 || types.includes(type.toLowerCase())),
  )
  const columns = [
    { head: "GROUP", width: groupWidth(groups), text: ({ groupId }: ListedGroup) => groupId },
    ...(options.has("type") ? [{ head: "TYPE", width: 20, text: ({ type }: ListedGroup) => capitalized(type) }] : []),
    ...(options.has("state") ? [{ head: "STATE", width: 20, text: ({ state }: ListedGroup) => state }] : []),
  ]
  if (columns.length === 1) for (const { groupId } of groups) print(io, groupId)
  else for (const line of columnLines(columns, groups)) print(io, line)
  return undefined
}

/** Kafka's tool lists only partitions with a commit or a member, and shows no lag without a commit. */
const asInKafka = (rows: readonly LagRow[]): LagRow[] =>
  rows
    .filter(({ committed, memberId }) => committed !== null || memberId !== null)
    .map((row) => (row.committed === null ? { ...row, lag: null } : row))

async function describe({ admin, io }: Session, options: Options): Promise<undefined> {
  const { brokers } = await admin.describeCluster()
  for (const group of await admin.describeGroups(await meant(admin, options))) {
    if (group.error !== undefined) throw group.error
    if (group.type === "share") throw new Error(`Group ${group.groupId} is a share group. Use kafka-share-groups.sh.`)
    if (group.members.length === 0) io.stderr.write(`\nConsumer group '${group.groupId}' has no active members.\n`)
    const lines = options.has("state")
      ? stateLines(group, brokers, options.has("verbose"))
      : options.has("members")
        ? memberLines(group, options.has("verbose"))
        : lagLines(asInKafka(await lagRows(admin, group.groupId)), options.has("verbose"))
    for (const line of lines) print(io, line)
  }
  return undefined
}

async function remove({ admin, io }: Session, options: Options): Promise<undefined> {
  const results = await admin.deleteGroups(await meant(admin, options))
  const names = (isDone: boolean) =>
    results
      .filter(({ error }) => (error === undefined) === isDone)
      .map(({ groupId }) => `'${groupId}'`)
      .join(", ")
  if (results.every(({ error }) => error === undefined))
    print(io, `Deletion of requested consumer groups (${names(true)}) was successful.`)
  else {
    print(io, "\nError: Deletion of some consumer groups failed:")
    for (const { groupId, error } of results)
      if (error !== undefined) print(io, `* Group '${groupId}' could not be deleted due to: ${exceptionText(error)}`)
    if (results.some(({ error }) => error === undefined))
      print(io, `\nThese consumer groups were deleted successfully: ${names(true)}`)
  }
  return undefined
}

async function deleteOffsets({ admin, io }: Session, options: Options): Promise<undefined> {
  const groupId = required(options, "group")
  required(options, "topic")
  const partitions = await topicPartitions(admin, options.values("topic"))
  const results = await admin.deleteGroupOffsets(groupId, partitions)
  for (const line of deletedLines(groupId, results)) print(io, line)
  return undefined
}
