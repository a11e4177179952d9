/**
 * Formats the tables of `kafka-consumer-groups.sh`.
 *
 * Every space is as in Kafka's output, because scripts cut the lines at fixed columns.
 */
import type { BrokerDescription, GroupDescription, Result, TopicPartition } from "../../../client/index.js"
import type { LagRow } from "../group/lag.js"
import { visible } from "../../command/text.js"

const none = "-"
const widthMin = 15

export const width = (texts: readonly string[]): number =>
  Math.max(widthMin, ...texts.map((text) => visible(text).length))
export const row = (cells: readonly string[], widths: readonly number[]): string =>
  cells.map((cell, index) => visible(cell).padEnd(widths[index] ?? 0)).join(" ")

export function lagLines(rows: readonly LagRow[], isVerbose = false): string[] {
  if (rows.length === 0) return []
  const text = (value: bigint | number | string | null) => (value === null ? none : String(value))
  const epoch = <T>(cell: T): T[] => (isVerbose ? [cell] : [])
  const widths = [
    width(rows.map(({ groupId }) => groupId)),
    width(rows.map(({ topic }) => topic)),
    10,
    ...epoch(15),
    15,
    15,
    15,
    width(rows.map(({ memberId }) => memberId ?? none)),
    width(rows.map(({ clientHost }) => clientHost ?? none)),
  ]
  const head = [
    "GROUP",
    "TOPIC",
    "PARTITION",
    ...epoch("LEADER-EPOCH"),
    "CURRENT-OFFSET",
    "LOG-END-OFFSET",
    "LAG",
    "CONSUMER-ID",
    "HOST",
    "CLIENT-ID",
  ]
  return [
    "",
    row(head, widths),
    ...rows.map((each) =>
      row(
        [
          each.groupId,
          each.topic,
          String(each.partition),
          ...epoch(text(each.leaderEpoch)),
          text(each.committed),
          text(each.end),
          text(each.lag),
          text(each.memberId),
          text(each.clientHost),
          text(each.clientId),
        ],
        widths,
      ),
    ),
  ]
}

type Group = GroupDescription & { readonly groupId: string }

export function stateLines(
  { groupId, coordinator, assignor, state, members, epoch, assignmentEpoch }: Group,
  brokers: readonly BrokerDescription[],
  isVerbose = false,
): string[] {
  const broker = brokers.find(({ id }) => id === coordinator)
  const where = `${broker?.host ?? "?"}:${broker?.port ?? "?"}  (${coordinator})`
  const more = <T>(...cells: T[]): T[] => (isVerbose ? cells : [])
  const widths = [width([groupId]), Math.max(25, where.length), 20, 20, ...more(15, 25)]
  const epochs = more("GROUP-EPOCH", "TARGET-ASSIGNMENT-EPOCH")
  return [
    "",
    row(["GROUP", "COORDINATOR (ID)", "ASSIGNMENT-STRATEGY", "STATE", ...epochs, "#MEMBERS"], widths),
    row(
      [
        groupId,
        where,
        assignor || none,
        state,
        ...more(epochText(epoch), epochText(assignmentEpoch)),
        String(members.length),
      ],
      widths,
    ),
  ]
}

const epochText = (epoch: number): string => (epoch < 0 ? none : String(epoch))

export function memberLines({ groupId, type, members }: Group, isVerbose: boolean): string[] {
  // This column exists only if the group has static members.
  const instance = <T>(cell: T): T[] => (members.some(({ groupInstanceId }) => groupInstanceId !== null) ? [cell] : [])
  const widths = [
    width([groupId]),
    width(members.map(({ memberId }) => memberId)),
    ...instance(Math.max(17, ...members.map(({ groupInstanceId }) => groupInstanceId?.length ?? 0))),
    width(members.map(({ clientHost }) => clientHost)),
    width(members.map(({ clientId }) => clientId)),
    15,
    15,
    Math.max(20, ...members.map(({ assignment }) => assignmentText(assignment).length)),
    15,
    Math.max(20, ...members.map((member) => targetText(type, member).length)),
  ]
  const count = (isVerbose ? 9 : 5) + instance(0).length
  const head = [
    "GROUP",
    "CONSUMER-ID",
    ...instance("GROUP-INSTANCE-ID"),
    "HOST",
    "CLIENT-ID",
    "#PARTITIONS",
    "CURRENT-EPOCH",
    "CURRENT-ASSIGNMENT",
    "TARGET-EPOCH",
    "TARGET-ASSIGNMENT",
  ]
  // In Kafka's short table each line ends with a space, in the long one it does not.
  const end = isVerbose ? "" : " "
  return [
    "",
    row(head.slice(0, count), widths) + end,
    ...members.map(
      (member) =>
        row(
          [
            groupId,
            member.memberId,
            ...instance(member.groupInstanceId ?? ""),
            member.clientHost,
            member.clientId,
            String(member.assignment.length),
            epochText(member.epoch),
            assignmentText(member.assignment),
            epochText(member.epoch),
            targetText(type, member),
          ].slice(0, count),
          widths,
        ) + end,
    ),
  ]
}

const targetText = (type: Group["type"], { targetAssignment }: Group["members"][number]): string =>
  type === "classic" ? none : assignmentText(targetAssignment)

/** Formats partitions like Kafka's tool: `t:0,1;u:2`. */
export function assignmentText(assignment: readonly TopicPartition[]): string {
  const topics = new Map<string, number[]>()
  for (const { topic, partition } of assignment) topics.set(topic, [...(topics.get(topic) ?? []), partition])
  if (topics.size === 0) return none
  return [...topics].map(([topic, partitions]) => `${topic}:${partitions.sort((a, b) => a - b).join(",")}`).join(";")
}

export type ResetRow = TopicPartition & { readonly groupId: string; readonly offset: bigint }

/** `groups`: all groups that were named, including those that were not reset. */
export function resetLines(rows: readonly ResetRow[], groups: readonly string[]): string[] {
  const widths = [width(groups), width(rows.map(({ topic }) => topic)), 10, 0]
  return [
    "",
    row(["GROUP", "TOPIC", "PARTITION", "NEW-OFFSET"], widths),
    ...rows.map(({ groupId, topic, partition, offset }) =>
      row([groupId, topic, String(partition), String(offset)], widths),
    ),
  ]
}

export function deletedLines(groupId: string, results: readonly Result<TopicPartition>[]): string[] {
  const widths = [width(results.map(({ topic }) => topic)), 10, 15]
  const isDone = results.every(({ error }) => error === undefined)
  return [
    isDone
      ? `Request succeeded for deleting offsets from group ${groupId}.`
      : `\nError: Encountered some partition-level error, see the follow-up details.`,
    "",
    row(["TOPIC", "PARTITION", "STATUS"], widths),
    ...results.map(({ topic, partition, error }) =>
      row([topic, String(partition), error === undefined ? "Successful" : `Error: ${error.message}`], widths),
    ),
  ]
}

export interface Column<T> {
  readonly head: string
  /** Minimum width in characters; 0: as wide as the widest cell. */
  readonly width: number
  readonly text: (item: T) => string
}

/** Formats a table with a header line. Each column is at least as wide as its widest cell. */
export function columnLines<T>(columns: readonly Column<T>[], items: readonly T[]): string[] {
  const widths = columns.map(({ head, width: least, text }) =>
    Math.max(least, head.length, ...items.map((item) => text(item).length)),
  )
  return [
    row(
      columns.map(({ head }) => head),
      widths,
    ),
    ...items.map((item) =>
      row(
        columns.map(({ text }) => text(item)),
        widths,
      ),
    ),
  ]
}

/** Width of the column for group ids in a list of groups: ten characters more than needed. */
export const groupWidth = (groups: readonly { readonly groupId: string }[]): number =>
  width(groups.map(({ groupId }) => groupId)) + 10

export const capitalized = (word: string): string => word.slice(0, 1).toUpperCase() + word.slice(1)
