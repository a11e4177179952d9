/**
 * `kafka-share-groups.sh`: lists, describes and deletes share groups, and resets and deletes their offsets.
 *
 * Every space is as in Kafka's output.
 */
import { locate, type Position } from "../../../client/admin/positions.js"
import type { Admin, BrokerDescription, GroupDescription, ShareOffset } from "../../../client/index.js"
import { readText } from "../../command/connection/client-properties.js"
import { CommandError, exitCodes, OptionError } from "../../command/errors.js"
import type { Io } from "../../command/io.js"
import type { Session } from "../../command/session.js"
import { topicPartitions } from "./group-selection.js"
import { assignmentText, resetLines, row, width } from "./group-tables.js"
import { type Options, readOptions, required } from "./options.js"
import { parseRows, placedRows, positionOf, rowOf } from "./reset-offsets.js"
import { exceptionText, print, withCluster } from "./tool.js"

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
  "to-datetime": "value",
  "to-offset": "value",
  "to-current": "flag",
  "from-file": "value",
  export: "flag",
  timeout: "value",
} as const

type Action = (session: Session, options: Options) => Promise<void>
type Group = GroupDescription & { readonly groupId: string }

export async function shareGroups(args: readonly string[], io: Io): Promise<number> {
  const options = readOptions(spec, args)
  const actions: Record<string, Action> = {
    list,
    describe,
    delete: remove,
    "reset-offsets": reset,
    "delete-offsets": deleteOffsets,
  }
  const names = Object.keys(actions)
  const chosen = names.filter((name) => options.has(name))
  if (chosen.length !== 1)
    throw new OptionError(`Command must include exactly one action: ${names.map((name) => `--${name}`).join(", ")}.`)
  return withCluster(io, options, async (session) => {
    try {
      await actions[chosen[0]!]!(session, options)
    } catch (error) {
      if (!(error instanceof Error) || error instanceof CommandError) throw error
      print(io, `\nError: Executing share group command failed due to ${exceptionText(error)}`)
    }
    return exitCodes.ok
  })
}

/** Errors: OptionError. */
function exactlyOne(options: Options, action: string, names: readonly string[]): void {
  if (names.filter((name) => options.has(name)).length !== 1)
    throw new OptionError(
      `Option [${action}] takes one of these options: ${names.map((name) => `[${name}]`).join(", ")}`,
    )
}

const listed = (admin: Admin, states: readonly string[] = []) => admin.listGroups({ types: ["share"], states })

async function meant(admin: Admin, options: Options, action: string): Promise<string[]> {
  exactlyOne(options, action, ["all-groups", "group"])
  if (options.has("group")) return [...new Set(options.values("group"))].sort()
  return (await listed(admin)).map(({ groupId }) => groupId)
}

async function list({ admin, io }: Session, options: Options): Promise<void> {
  const text = options.values("state").join(",")
  const states = text === "" ? [] : text.split(",").map((state) => state.trim().toLowerCase())
  if (states.some((state) => !["stable", "dead", "empty"].includes(state)))
    throw new OptionError(`Invalid state list '${text}'. Valid states are: Stable, Dead, Empty`)
  const groups = await listed(admin, states)
  const widths = [width(groups.map(({ groupId }) => groupId))]
  if (options.has("state")) print(io, row(["GROUP", "STATE"], widths))
  for (const { groupId, state } of groups) print(io, options.has("state") ? row([groupId, state], widths) : groupId)
}

/** Undefined: the group does not exist. Errors: those of the client; an Error if it is of another type. */
async function find(admin: Admin, groupId: string): Promise<Group | undefined> {
  const [group] = await admin.describeGroups([groupId])
  if (group!.error?.code === "GROUP_ID_NOT_FOUND") return undefined
  if (group!.error !== undefined) throw group!.error
  if (group!.type !== "share") throw notFound(`Group ${groupId} is not a share group.`)
  return group
}

const notFound = (message: string) => new Error(`org.apache.kafka.common.errors.GroupIdNotFoundException: ${message}`)

async function describe({ admin, io }: Session, options: Options): Promise<void> {
  if (["members", "offsets", "state"].filter((name) => options.has(name)).length > 1)
    throw new OptionError("Option [describe] takes at most one of these options: [members], [offsets], [state]")
  const isVerbose = options.has("verbose")
  const { brokers } = await admin.describeCluster()
  for (const groupId of await meant(admin, options, "describe")) {
    const group = await find(admin, groupId)
    if (group === undefined) throw notFound(`Group ${groupId} not found.`)
    const isOffsets = !options.has("members") && !options.has("state")
    if (!isOffsets && group.state === "Empty") io.stderr.write(`\nShare group '${groupId}' has no active members.\n`)
    const lines = isOffsets
      ? offsetLines(groupId, await admin.listShareGroupOffsets(groupId), isVerbose)
      : options.has("state")
        ? stateLines(group, brokers, isVerbose)
        : memberLines(group, isVerbose)
    for (const line of lines) print(io, line)
  }
}

/** `hidden`: the indexes of the columns that are omitted. */
function tableLines(
  rows: readonly (readonly unknown[])[],
  widths: readonly number[],
  hidden: readonly number[],
): string[] {
  const shown = <T>(cells: readonly T[]): T[] => cells.filter((_, index) => !hidden.includes(index))
  return ["", ...rows.map((cells) => row(shown(cells).map(String), shown(widths)))]
}

function offsetLines(groupId: string, offsets: readonly ShareOffset[], isVerbose: boolean): string[] {
  if (offsets.length === 0) return ["", `Share group '${groupId}' has no offset information.`]
  const rows = offsets.map(({ topic, partition, leaderEpoch, offset, lag }) => [
    ...[groupId, topic, partition],
    ...[leaderEpoch, offset, lag].map((value) => (offset < 0n || value < 0 ? "-" : value)),
  ])
  const widths = [width([groupId]), width(offsets.map(({ topic }) => topic)), 10, 13, 13]
  const head = ["GROUP", "TOPIC", "PARTITION", "LEADER-EPOCH", "START-OFFSET", "LAG"]
  return tableLines([head, ...rows], widths, isVerbose ? [] : [3])
}

function stateLines(group: Group, brokers: readonly BrokerDescription[], isVerbose: boolean): string[] {
  const { groupId, coordinator, state, epoch, assignmentEpoch, members } = group
  const broker = brokers.find(({ id }) => id === coordinator)
  const where = `${broker?.host ?? "?"}:${broker?.port ?? "?"}  (${coordinator})`
  return tableLines(
    [
      ["GROUP", "COORDINATOR (ID)", "STATE", "GROUP-EPOCH", "ASSIGNMENT-EPOCH", "#MEMBERS"],
      [groupId, where, state, epoch, assignmentEpoch, members.length],
    ],
    [width([groupId]), Math.max(25, where.length), 15, 12, 17],
    isVerbose ? [] : [3, 4],
  )
}

function memberLines({ groupId, members }: Group, isVerbose: boolean): string[] {
  if (members.length === 0) return []
  const rows = members
    .toSorted((a, b) => (a.memberId < b.memberId ? -1 : 1))
    .map(({ memberId, clientHost, clientId, assignment, epoch }) => {
      const text = assignment.length === 0 ? "" : assignmentText(assignment).split(";").sort().join(";")
      return [groupId, memberId, clientHost, clientId, assignment.length, epoch, text]
    })
  const widths = [0, 1, 2, 3].map((index) => width(rows.map((cells) => String(cells[index]))))
  const head = ["GROUP", "CONSUMER-ID", "HOST", "CLIENT-ID", "#PARTITIONS", "MEMBER-EPOCH", "ASSIGNMENT"]
  return tableLines([head, ...rows], [...widths, 12, 13], isVerbose ? [] : [5])
}

async function remove({ admin, io }: Session, options: Options): Promise<void> {
  if (options.has("topic") || options.has("all-topics"))
    throw new OptionError("Option [delete] does not take the options [topic] or [all-topics].")
  const groupIds = await meant(admin, options, "delete")
  const states = new Map((await listed(admin)).map(({ groupId, state }) => [groupId, state]))
  const failed = new Map<string, string>()
  for (const groupId of groupIds) {
    if (!states.has(groupId)) failed.set(groupId, notFound(`Group '${groupId}' is not a share group.`).message)
    else if (states.get(groupId) !== "Empty")
      failed.set(
        groupId,
        `org.apache.kafka.common.errors.GroupNotEmptyException: Share group '${groupId}' is not EMPTY.`,
      )
  }
  for (const { groupId, error } of await admin.deleteGroups(groupIds.filter((each) => !failed.has(each))))
    if (error !== undefined) failed.set(groupId, exceptionText(error))
  const deleted = groupIds.flatMap((groupId) => (failed.has(groupId) ? [] : `'${groupId}'`)).join(", ")
  if (failed.size === 0) return print(io, `Deletion of requested share groups (${deleted}) was successful.`)
  print(io, "\nError: Deletion of some share groups failed:")
  for (const [groupId, reason] of failed) print(io, `* Group '${groupId}' could not be deleted due to: ${reason}`)
  if (deleted !== "") print(io, `\nThese share groups were deleted successfully: ${deleted}`)
}

async function reset({ admin, env, io }: Session, options: Options): Promise<void> {
  exactlyOne(options, "reset-offsets", ["dry-run", "execute"])
  exactlyOne(options, "reset-offsets", ["all-topics", "from-file", "topic"])
  exactlyOne(options, "reset-offsets", [
    "from-file",
    "to-current",
    "to-datetime",
    "to-earliest",
    "to-latest",
    "to-offset",
  ])
  const groupId = required(options, "group")
  const position = positionOf(options, env.clock.wallMs())
  const path = options.value("from-file")
  const ofFile = path === undefined ? undefined : parseRows(readText(path), [groupId])
  if ((await find(admin, groupId))?.state === "Stable") throw new CommandError(`Share group '${groupId}' is not empty.`)
  const located = await (ofFile === undefined ? newOffsets(admin, options, position) : placedRows(admin, ofFile))
  if (options.has("execute"))
    for (const { error } of await admin.alterShareGroupOffsets(groupId, located)) if (error !== undefined) throw error
  const rows = located.map((each) => ({ ...each, groupId }))
  for (const line of options.has("export") ? [...rows.map((each) => rowOf(each)), ""] : resetLines(rows, [groupId]))
    print(io, line)
}

async function newOffsets(admin: Admin, options: Options, position: Position) {
  const current = () => admin.listShareGroupOffsets(required(options, "group"))
  const partitions = options.has("topic") ? await topicPartitions(admin, options.values("topic")) : await current()
  const located = await locate(admin, partitions, position)
  if (!options.has("to-current")) return located
  const known = new Map((await current()).map(({ topic, partition, offset }) => [`${partition} ${topic}`, offset]))
  return located.map((each) => {
    const offset = known.get(`${each.partition} ${each.topic}`) ?? -1n
    return { ...each, offset: offset < 0n ? each.end : offset }
  })
}

async function deleteOffsets({ admin, io }: Session, options: Options): Promise<void> {
  const groupId = required(options, "group")
  required(options, "topic")
  const topics = [...new Set(options.values("topic"))].sort()
  const results = await admin.deleteShareGroupOffsets(groupId, topics)
  const ofGroup = results.find(({ error }) => error?.code.includes("GROUP"))?.error
  if (ofGroup !== undefined) print(io, `\nError: ${ofGroup.message}`)
  const rows = results.map(({ topic, error }) => [
    topic,
    error === undefined ? "Successful" : `Error: ${error.message}`,
  ])
  for (const line of tableLines([["TOPIC", "STATUS"], ...rows], [width(topics)], [])) print(io, line)
}
