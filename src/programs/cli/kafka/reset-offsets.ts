/**
 * `kafka-consumer-groups.sh --reset-offsets`: calculates new offsets for groups and commits them.
 *
 * Without --execute, the new offsets are only printed.
 */
import { dateTimeMs } from "../../../core/base/times.js"
import { isoDurationMs } from "../../../core/base/units.js"
import type { Admin, TopicPartition } from "../../../client/index.js"
import { exitCodes, OptionError } from "../../command/errors.js"
import { locate, offsetOf, type Position } from "../../../client/admin/positions.js"
import type { Session } from "../../command/session.js"
import { readText } from "../../command/connection/client-properties.js"
import { allGroups, topicPartitions } from "./group-selection.js"
import { type ResetRow, resetLines } from "./group-tables.js"
import { type Options, required } from "./options.js"
import { print } from "./tool.js"

const ways = [
  "to-earliest",
  "to-latest",
  "to-current",
  "to-offset",
  "shift-by",
  "to-datetime",
  "by-duration",
  "from-file",
] as const

export async function resetOffsets({ admin, env, io }: Session, options: Options): Promise<number> {
  const chosen = ways.filter((way) => options.has(way))
  if (chosen.length !== 1)
    throw new OptionError(`Option [reset-offsets] takes exactly one of ${ways.map((way) => `--${way}`).join(", ")}`)
  if (options.has("dry-run") && options.has("execute"))
    throw new OptionError("Option [reset-offsets] only accepts one of [--execute], [--dry-run]")
  if (!options.has("dry-run") && !options.has("execute"))
    io.stderr.write(
      "WARN: No action will be performed as the --execute option is missing. In version 5.0, this command will require either --dry-run or --execute to be specified. You should add the --dry-run option explicitly if you are scripting this command and want to keep the current default behavior without prompting.\n",
    )
  if (!options.has("all-groups")) required(options, "group")
  const groups = options.has("all-groups") ? await allGroups(admin) : [...new Set(options.values("group"))]
  const path = options.value("from-file")
  const rows = path === undefined ? undefined : parseRows(readText(path), groups)
  const planned: ResetRow[] = []
  for (const group of await admin.describeGroups(groups)) {
    const { groupId } = group
    // A group that does not exist is treated like an empty group.
    const state = group.error === undefined ? group.state : "Dead"
    if (state !== "Empty" && state !== "Dead") {
      print(
        io,
        `\nError: Assignments can only be reset if the group '${groupId}' is inactive, but the current state is ${state}.`,
      )
      continue
    }
    const located =
      rows === undefined
        ? await newOffsets(admin, options, groupId, env.clock.wallMs())
        : await placedRows(
            admin,
            rows.filter((each) => each.groupId === groupId),
          )
    if (options.has("execute"))
      for (const { error } of await admin.alterGroupOffsets(groupId, located)) if (error !== undefined) throw error
    planned.push(...located.map((each) => ({ ...each, groupId })))
  }
  if (options.has("export"))
    for (const each of planned) print(io, rowOf(each, groups.length > 1 ? each.groupId : undefined))
  else for (const line of resetLines(planned, groups)) print(io, line)
  return exitCodes.ok
}

type OffsetRow = TopicPartition & { readonly offset: bigint }

/** Formats a row as `topic,partition,offset`. If there are several groups, the group id comes first. */
export const rowOf = ({ topic, partition, offset }: OffsetRow, groupId?: string): string =>
  [...(groupId === undefined ? [] : [quoted(groupId)]), topic, partition, offset].join(",")

const quoted = (text: string): string => (/[",;\s]/.test(text) ? `"${text.replaceAll('"', '""')}"` : text)

/**
 * A row of a file. The separator is the character between the two numbers at the end: in many countries, spreadsheets
 * write a semicolon or a tab instead of a comma.
 */
const rowPattern = /^(.*?)([,;\t])\s*"?(\d{1,9})"?\s*\2\s*"?(\d{1,18})"?[\s,;]*$/
const headerPattern = /^"?(group|topic)"?[,;\t].*offset"?\s*$/i

const unquoted = (cell: string): string => {
  const text = cell.trim()
  return /^".*"$/.test(text) ? text.slice(1, -1).replaceAll('""', '"') : text
}

/**
 * Parses the rows of a file of offsets. A row without a group id belongs to the only group. Errors: OptionError with
 * the line number.
 */
export function parseRows(text: string, groups: readonly string[]): (OffsetRow & { readonly groupId: string })[] {
  return text.split(/\r\n|\r|\n/).flatMap((line, index) => {
    if (/^[\s,;]*$/.test(line) || (index === 0 && headerPattern.test(line))) return []
    const [, names = "", separator = ",", partition, offset] = rowPattern.exec(line) ?? []
    const at = names.lastIndexOf(separator)
    const groupId = at >= 0 ? unquoted(names.slice(0, at)) : groups.length === 1 ? groups[0]! : undefined
    const topic = unquoted(names.slice(at + 1))
    if (partition === undefined || offset === undefined || topic === "" || !groups.includes(groupId!))
      throw new OptionError(
        `line ${index + 1} of the file, "${line}", must have the form ${groups.length > 1 ? "group,topic,partition,offset, with one of the selected groups" : "topic,partition,offset"}`,
      )
    return [{ groupId: groupId!, topic, partition: Number(partition), offset: BigInt(offset) }]
  })
}

/** An offset outside the log is replaced by the start or end of the log, as in Kafka's tool. */
export async function placedRows(admin: Admin, rows: readonly OffsetRow[]): Promise<OffsetRow[]> {
  const found = await locate(admin, rows, { kind: "latest" })
  return rows.map(({ topic, partition, offset }) => {
    const { start, end } = found.find((each) => each.topic === topic && each.partition === partition)!
    return { topic, partition, offset: offset < start ? start : offset > end ? end : offset }
  })
}

async function newOffsets(
  admin: Admin,
  options: Options,
  groupId: string,
  nowMs: number,
): Promise<(TopicPartition & { readonly offset: bigint })[]> {
  const committed = await admin.listGroupOffsets(groupId)
  if (!options.has("all-topics")) required(options, "topic")
  const partitions = options.has("all-topics") ? committed : await topicPartitions(admin, options.values("topic"))
  const located = await locate(admin, partitions, positionOf(options, nowMs))
  const shift = options.value("shift-by")
  return located.flatMap((each) => {
    const now = committed.find(({ topic, partition }) => topic === each.topic && partition === each.partition)?.offset
    if (options.has("to-current")) return [{ ...each, offset: now ?? each.end }]
    if (shift === undefined) return [each]
    if (now === undefined)
      throw new OptionError(
        `Cannot shift offset for partition ${each.topic}-${each.partition} since there is no current committed offset`,
      )
    return [{ ...each, offset: offsetOf({ kind: "offset", count: now + BigInt(shift) }, each)! }]
  })
}

/** Errors: OptionError. */
export function positionOf(options: Options, nowMs: number): Position {
  const offset = options.value("to-offset")
  const shift = options.value("shift-by")
  for (const text of [offset, shift])
    if (text !== undefined && !/^[+-]?\d{1,18}$/.test(text))
      throw new OptionError(`Cannot parse argument '${text}': use a whole number`)
  if (offset !== undefined) return { kind: "offset", count: BigInt(offset) }
  const date = options.value("to-datetime")
  if (date !== undefined) return { kind: "time", timestamp: dateOf(date) }
  const duration = options.value("by-duration")
  if (duration !== undefined) return { kind: "time", timestamp: nowMs - isoDuration(duration) }
  return { kind: options.has("to-latest") ? "latest" : "earliest" }
}

/** Errors: OptionError, in Kafka's words. */
export function dateOf(text: string): number {
  const ms = dateTimeMs(text, "utc")
  if (ms === undefined) throw new OptionError(`Error parsing datetime ${text}: write it as YYYY-MM-DDThh:mm:ss.sss`)
  return ms
}

/** Errors: OptionError, in Kafka's words. */
export function isoDuration(text: string): number {
  const ms = isoDurationMs(text)
  if (ms === undefined) throw new OptionError(`Error parsing duration ${text}: write it as PnDTnHnMnS, such as PT1H30M`)
  return ms
}
