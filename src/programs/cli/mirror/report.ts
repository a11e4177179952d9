/** Writes the state of a mirror as text. It begins with what is lost if the source fails now. */
import type { MirrorDescription } from "../../../client/admin/mirror-types.js"
import {
  counted,
  countStates,
  type Loss,
  lossOf,
  type PartitionRow,
  rowsOf,
  statesText,
} from "../../../services/mirror/loss.js"
import { durationText, table, visible } from "../../command/text.js"

/** Longer lists end with their length. `-o json` has all entries. */
const listedMax = 20

export function lossText({ records, ms, lowerBoundBecause }: Loss): string {
  const amount = `${counted(records, "offset")}${records > 0 && ms > 0 ? ` of the last ${durationText(ms)}` : ""}`
  if (lowerBoundBecause === null) return records === 0 ? "no record" : amount
  return `at least ${amount}; this is only a lower bound: ${visible(lowerBoundBecause)}`
}

/** What a stop means for consumers. */
export function groupsText({ tasks }: MirrorDescription): string {
  const sinceMs = tasks.find(({ task }) => task === "groups")?.sinceSuccessMs ?? null
  const when = sinceMs === null ? "at an unknown time, or never" : `${durationText(sinceMs)} ago`
  return `offsets of groups were last copied ${when}. A group without offsets here starts at its auto.offset.reset`
}

const numberText = (value: number | null): string => (value === null ? "?" : String(value))
const timeText = (ms: number | null): string => (ms === null ? "?" : durationText(ms))

export const partitionTable = (rows: readonly PartitionRow[]): string[] =>
  table(
    ["TOPIC", "PARTITION", "STATE", "SOURCE", "MIRRORED", "LAG", "LAG TIME"],
    rows.map((row) => [
      ...[row.topic, String(row.partition), row.state],
      ...[row.sourceOffset, row.mirroredOffset, row.lagRecords].map(numberText),
      timeText(row.lagMs),
    ]),
  )

function section(title: string, lines: readonly string[]): string[] {
  if (lines.length === 0) return []
  const more = lines.length > listedMax ? [`and ${lines.length - listedMax} more; see -o json`] : []
  return ["", `${title}:`, ...[...lines.slice(0, listedMax), ...more].map((line) => `  ${visible(line)}`)]
}

export const problemLines = (rows: readonly PartitionRow[]): string[] =>
  section(
    "Partitions with problems or saved records",
    rows.flatMap(({ topic, partition, state, problem }) =>
      problem === null ? [] : [`${topic}-${partition} (${state}): ${problem}`],
    ),
  )

export const skippedLines = ({ skipped, failBackNotes = [] }: MirrorDescription): string[] => [
  ...section("Fail-back", failBackNotes),
  ...section(
    "Not copied",
    skipped.map(({ kind, name, reason }) => `${kind} ${name}: ${reason}`),
  ),
]

/** True if the mirror reports why it copies less than it should. */
export const isHindered = ({ skipped, tasks }: MirrorDescription): boolean =>
  skipped.some(({ kind }) => kind === "topic") || tasks.some(({ problem }) => problem !== null)

/** `start`: the command that starts the mirror. */
export function describeLines(mirror: MirrorDescription, showsPartitions: boolean, start: string): string[] {
  const { name, mode, source, mirroredTopics, tasks, settings } = mirror
  const loss = lossOf(mirror)
  const rows = rowsOf(mirroredTopics)
  const topicTable = table(
    ["TOPIC", "PARTITIONS", "LAG", "LAG TIME"],
    mirroredTopics.map((topic) => {
      const { records, ms, partitions } = lossOf({ ...mirror, mirroredTopics: [topic] })
      const lag = partitions.length === 0 ? ["-", "-"] : [String(records), durationText(ms)]
      return [topic.name, statesText(countStates(topic.partitions)), ...lag]
    }),
  )
  return [
    loss.partitions.length > 0
      ? `Lost if the source fails now: ${lossText(loss)}`
      : rows.length > 0
        ? "All topics are stopped."
        : visible(`No topic is being copied.${isHindered(mirror) ? "" : ` To add topics: ${start}`}`),
    ...problemLines(rows),
    ...skippedLines(mirror),
    ...section(
      "Last the same as in the source",
      tasks.map(({ task, sinceSuccessMs, problem }) => {
        const when = sinceSuccessMs === null ? "never" : `${durationText(sinceSuccessMs)} ago`
        return `${task === "acls" ? "ACLs" : task}: ${when}${problem === null ? "" : `; ${problem}`}`
      }),
    ),
    ...section(
      visible(`Mirror ${name} (${mode}) of ${source}`),
      Object.entries(settings).map(([key, value]) => `${key}=${value.includes("-----BEGIN") ? "(PEM text)" : value}`),
    ),
    ...(rows.length === 0 ? [] : ["", ...(showsPartitions ? partitionTable(rows) : topicTable)]),
  ]
}
