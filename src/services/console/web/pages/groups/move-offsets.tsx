/** The form that moves the offsets of a group. It commits exactly the offsets of its preview. */
import { useMemo } from "preact/hooks"
import { rangesText } from "../../../../../core/base/partitions-text.js"
import { sumOfCounts } from "../../../../../core/base/record-count.js"
import type { Group, OffsetMove, OffsetsPreview, OffsetTarget, PlannedOffset } from "../../../shared/groups.js"
import { seekFlags } from "../../../shared/seek-flags.js"
import type { Words } from "../../../shared/shell.js"
import { PreviewForm } from "../../kit/action.js"
import { useOttla } from "../../kit/command.js"
import { Select, TextField } from "../../kit/fields.js"
import { countText, parseTime, plural, recordsText, timeMsMax, timeZone } from "../../kit/format.js"
import { useKept } from "../../kit/kept.js"
import { Note, Time } from "../../kit/layout.js"
import { type Column, Rows } from "../../kit/table.js"
import { placeColumns, placeKey } from "./group-tabs.js"
import { option } from "./kafka-tool.js"

type Kind = OffsetTarget["kind"]

const kinds: readonly (readonly [Kind, string])[] = [
  ["earliest", "The first record"],
  ["latest", "The end"],
  ["time", "A time"],
  ["offset", "An offset"],
  ["shift", "Shift by a number of records"],
]

const valueFields = {
  time: {
    label: "Time",
    hint: `Such as 2026-01-31 10:00 (${timeZone}), 1h for an hour ago, or milliseconds since 1970.`,
  },
  offset: { label: "Offset", hint: "The next record to read. It is limited to the start and the end of a partition." },
  shift: {
    label: "Records",
    hint: "1 skips one committed record in each partition, and the aborted ones before it. -10 reads ten committed records again.",
  },
}

function targetOf(kind: Kind, text: string): OffsetTarget | undefined {
  if (kind === "earliest" || kind === "latest") return { kind }
  const isNumber = (kind === "shift" ? /^[+-]?\d{1,15}$/ : /^\d{1,15}$/).test(text.trim())
  const value = kind === "time" ? parseTime(text) : isNumber ? Number(text) : undefined
  return value === undefined || value > timeMsMax ? undefined : { kind, value }
}

const partitionsMax = 100_000

/** Reads `0,2-4`. */
function partitionsOf(text: string): number[] | undefined {
  const partitions: number[] = []
  for (const part of text.split(",")) {
    const [, first, last = first] = /^\s*(\d{1,7})(?:-(\d{1,7}))?\s*$/.exec(part) ?? []
    const count = Number(last) - Number(first) + 1
    if (!(count >= 1 && partitions.length + count <= partitionsMax)) return undefined
    for (let at = 0; at < count; at++) partitions.push(Number(first) + at)
  }
  return [...new Set(partitions)]
}

/** `group seek` does not ask, so it is a dry run until there are offsets to name. */
function useCommand({ group, topic, partitions, to }: Omit<OffsetMove, "to"> & { to: OffsetTarget | undefined }) {
  const ottla = useOttla()
  const seek = (flags: Words) => ottla(["group", "seek"], [group], flags)
  const scope = topic !== undefined && [option("topic", topic), partitions && ["-p", rangesText(partitions)]]
  const position = to?.kind === "earliest" || to?.kind === "latest" ? to.kind : "POSITION"
  return (preview: OffsetsPreview | undefined): string =>
    seekFlags(preview?.rows ?? [])
      .map(seek)
      .join(" && ") || seek(["--to", position, scope, "--dry-run"])
}

/** The brokers refuse a change until the members have left. */
export const membersObstacle = ({ state, members }: Group): string | undefined =>
  state === "Empty"
    ? undefined
    : `The group has ${members === null ? "members" : plural(members.length, "member")}. Stop all consumers of the group first.`

export function MoveOffsets({ group }: { readonly group: Group }) {
  const [kind, setKind] = useKept<Kind>("kind", "earliest")
  const [value, setValue] = useKept("value", "")
  const [topic, setTopic] = useKept("topic", group.topics.length === 1 ? group.topics[0]! : "")
  const [chosen, setChosen] = useKept("chosen", "")
  const hasChoice = topic !== "" && chosen.trim() !== ""
  const scope = { group: group.id, topic: topic || undefined, partitions: hasChoice ? partitionsOf(chosen) : undefined }
  const target = useMemo(() => targetOf(kind, value), [kind, value])
  const hasWrongChoice = hasChoice && scope.partitions === undefined
  const to = hasWrongChoice ? undefined : target
  const missing = hasWrongChoice
    ? "Write the partitions as 0,2-4."
    : `Enter ${kind === "time" ? "a time" : "a whole number without separators"} to see the preview.`
  return (
    <PreviewForm
      action="groups.moveOffsets"
      input={to === undefined ? missing : { ...scope, to }}
      submit="Move the offsets"
      command={useCommand({ ...scope, to })}
      obstacle={membersObstacle(group)}
      show={(preview) => preview.rows.length > 0 && <Preview {...preview} />}
      done={(_, { rows }) => {
        const moved = rows.filter(({ before, after }) => before !== after)
        return `Moved the offsets of ${plural(moved.length, "partition")}. The group will skip ${sumText(rows, 1)} and read ${sumText(rows, -1)} again.`
      }}
    >
      <div class="row fields">
        <Select<Kind> label="Move to" value={kind} onChange={setKind} options={kinds} />
        <Select label="Topic" value={topic} onChange={setTopic} options={[["", "All topics"], ...group.topics]} />
        {topic !== "" && (
          <TextField label="Partitions" placeholder="All (example: 0,2-4)" value={chosen} onChange={setChosen} />
        )}
      </div>
      {kind !== "earliest" && kind !== "latest" && (
        <TextField {...valueFields[kind]} value={value} onChange={setValue} />
      )}
      {to?.kind === "time" && (
        <p>
          This is <Time ms={to.value} withNumber />.
        </p>
      )}
    </PreviewForm>
  )
}

function effectText({ before, after, skipped, isLimit }: PlannedOffset): string {
  if (skipped === null) return "first commit"
  if (skipped === 0) return before === after ? "no change" : "none"
  const count = `${isLimit ? "up to " : ""}${countText(Math.abs(skipped))}`
  return skipped > 0 ? `skips ${count}` : `reads ${count} again`
}

/** `sign` 1: the skipped records. -1: those that are read again. */
function sumText(rows: readonly PlannedOffset[], sign: number): string {
  const counts = rows.map(({ skipped, isLimit }) => ({ records: sign * (skipped ?? 0), isLimit }))
  return recordsText(sumOfCounts(counts.filter(({ records }) => records > 0)))
}

const columns: readonly Column<PlannedOffset>[] = [
  ...placeColumns,
  { title: "Before", value: ({ before }) => before, isNumber: true, isMinor: true },
  { title: "After", value: ({ after }) => after, isNumber: true, isMinor: true },
  { title: "Records", value: effectText },
  { title: "New lag", show: ({ lag }) => countText(lag), isNumber: true },
]

function Preview({ rows, warning }: OffsetsPreview) {
  return (
    <>
      {warning && <Note tone="warn">{warning}</Note>}
      <p>
        The group will skip <strong>{sumText(rows, 1)}</strong> and read <strong>{sumText(rows, -1)}</strong> again.
        Only committed records are counted.
      </p>
      <Rows label="Preview" rows={rows} columns={columns} keyOf={placeKey} />
    </>
  )
}
