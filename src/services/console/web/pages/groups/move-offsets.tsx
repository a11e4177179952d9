/** The form that moves the offsets of a group. It commits exactly the offsets of its preview. */
import { useMemo, useState } from "preact/hooks"
import { rangesText } from "../../../../../core/base/partitions-text.js"
import type { Group, OffsetMove, OffsetTarget, PlannedOffset } from "../../../shared/groups.js"
import { ActionForm } from "../../kit/action.js"
import { call, useCall } from "../../kit/api.js"
import { useOttla } from "../../kit/command.js"
import { Select, TextField } from "../../kit/fields.js"
import { countText, parseTime, plural, timeZone } from "../../kit/format.js"
import { Loaded, Note, Time } from "../../kit/layout.js"
import { type Column, Rows } from "../../kit/table.js"
import { placeColumns, placeKey } from "./group-tabs.js"
import { option, useKafkaTool } from "./kafka-tool.js"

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
  shift: { label: "Records", hint: "1 skips one record in each partition. -10 reads ten records again." },
}

/** The last time that a date can have. */
const timeMsMax = 8.64e15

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

function useCommand({ group, topic, partitions, to }: Omit<OffsetMove, "to"> & { to: OffsetTarget | undefined }) {
  const [ottla, tool] = [useOttla(), useKafkaTool("consumer-groups")]
  if (to?.kind === "shift") {
    const scope = topic === undefined ? "--all-topics" : option("topic", partitions ? `${topic}:${partitions}` : topic)
    return tool(["--reset-offsets", option("group", group), scope, option("shift-by", to.value), "--execute"])
  }
  const position =
    to?.kind === "time" ? `@${new Date(to.value).toISOString()}` : to?.kind === "offset" ? to.value : to?.kind
  const scope = topic !== undefined && [option("topic", topic), partitions && ["-p", rangesText(partitions)]]
  return ottla(["group", "seek"], [group], ["--to", position ?? "POSITION", scope])
}

export function StopMembers({ group: { state, members } }: { readonly group: Group }) {
  if (state === "Empty") return null
  return (
    <Note tone="warn">
      The group has {members === null ? "members" : plural(members.length, "member")}. Stop all consumers of the group
      first. The brokers refuse this change until they have left.
    </Note>
  )
}

export function MoveOffsets({ group }: { readonly group: Group }) {
  const [kind, setKind] = useState<Kind>("earliest")
  const [value, setValue] = useState("")
  const [topic, setTopic] = useState(group.topics.length === 1 ? group.topics[0]! : "")
  const [chosen, setChosen] = useState("")
  const hasChoice = topic !== "" && chosen.trim() !== ""
  const scope = { group: group.id, topic: topic || undefined, partitions: hasChoice ? partitionsOf(chosen) : undefined }
  const target = useMemo(() => targetOf(kind, value), [kind, value])
  const hasWrongChoice = hasChoice && scope.partitions === undefined
  const to = hasWrongChoice ? undefined : target
  const plan = useCall("groups.planOffsets", to && { ...scope, to })
  const planned = plan.error === undefined ? (plan.data ?? []) : []
  return (
    <ActionForm
      submit="Move the offsets"
      command={useCommand({ ...scope, to })}
      isDisabled={group.state !== "Empty" || planned.length === 0}
      run={async () => {
        const offsets = planned.map(({ topic: name, partition, topicId, after }) => ({
          topic: name,
          partition,
          topicId,
          offset: after,
        }))
        await call("groups.setOffsets", { group: group.id, offsets })
        return `The offsets of ${plural(offsets.length, "partition")} were moved.`
      }}
    >
      <StopMembers group={group} />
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
      {to === undefined ? (
        <p class="muted">
          {hasWrongChoice
            ? "Write the partitions as 0,2-4"
            : `Enter ${kind === "time" ? "a time" : "a whole number without separators"}`}{" "}
          to see the preview.
        </p>
      ) : (
        <Loaded result={plan}>{(rows) => <Preview rows={rows} />}</Loaded>
      )}
    </ActionForm>
  )
}

function effectText({ skipped }: PlannedOffset): string {
  if (skipped === null) return "first commit"
  if (skipped === 0) return "no change"
  return skipped > 0 ? `skips ${countText(skipped)}` : `reads ${countText(-skipped)} again`
}

const columns: readonly Column<PlannedOffset>[] = [
  ...placeColumns,
  { title: "Before", value: ({ before }) => before, isNumber: true, isMinor: true },
  { title: "After", value: ({ after }) => after, isNumber: true, isMinor: true },
  { title: "Records", value: effectText },
  { title: "New lag", show: ({ lag }) => countText(lag), isNumber: true },
]

function Preview({ rows }: { readonly rows: readonly PlannedOffset[] }) {
  if (rows.length === 0) return <p>The group has no committed offsets. Choose a topic.</p>
  const sum = (sign: number) => rows.reduce((all, { skipped }) => all + Math.max(0, sign * (skipped ?? 0)), 0)
  return (
    <div class="stack tight preview">
      <p aria-live="polite">
        The group will skip <strong>{plural(sum(1), "record")}</strong> and read{" "}
        <strong>{plural(sum(-1), "record")}</strong> again.
      </p>
      <Rows label="Preview" rows={rows} columns={columns} keyOf={placeKey} />
    </div>
  )
}
