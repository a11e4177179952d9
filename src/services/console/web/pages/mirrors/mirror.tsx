/** Shows one mirror, beginning with what is lost if its source fails now. */
import type { MirrorTask } from "../../../../../client/admin/mirror-types.js"
import {
  changedStates,
  type Mirror,
  type MirrorChange,
  type MirrorPartition,
  mirrorChanges,
} from "../../../shared/mirrors.js"
import { Action, PreviewForm } from "../../kit/action.js"
import { refreshMs, useCall } from "../../kit/api.js"
import { minor, numberColumn } from "../../kit/columns.js"
import { Command, useOttla } from "../../kit/command.js"
import { durationText, plural } from "../../kit/format.js"
import { Badge, Empty, Facts, Loaded, Note, Page, Tabs } from "../../kit/layout.js"
import { type Column, Table } from "../../kit/table.js"
import { placeColumns, placeKey } from "../groups/group-tabs.js"
import { States, toneOf } from "./mirrors.js"

interface Props {
  readonly mirror: Mirror
}

const changes: Readonly<Record<MirrorChange, { title: string; text: string }>> = {
  pause: { title: "Pause", text: "No records are copied until you resume, so the lag grows." },
  resume: { title: "Resume", text: "All paused topics are copied again." },
  recover: { title: "Recover", text: "The failed partitions are tried again." },
}

const partitionColumns: readonly Column<MirrorPartition>[] = [
  ...placeColumns,
  {
    title: "State",
    width: 9,
    value: ({ state }) => state,
    show: ({ state }) => <Badge tone={toneOf(state)}>{state}</Badge>,
  },
  numberColumn("Lag", ({ lagRecords }) => lagRecords),
  minor(numberColumn("Lag in time", ({ lagMs }) => lagMs, durationText)),
  { title: "Source end", value: ({ sourceOffset }) => sourceOffset, isNumber: true, isMinor: true },
  { title: "Mirrored", value: ({ mirroredOffset }) => mirroredOffset, isNumber: true, isMinor: true },
  { title: "Problem", value: ({ problem }) => problem },
]

const skippedColumns: readonly Column<Mirror["skipped"][number]>[] = [
  { title: "Kind", width: 6, value: ({ kind }) => kind },
  { title: "Name", width: 16, value: ({ name }) => name },
  { title: "Reason", value: ({ reason }) => reason },
]

const settingColumns: readonly Column<readonly [string, string]>[] = [
  { title: "Setting", value: ([name]) => name },
  { title: "Value", value: ([, value]) => value },
]

const taskFact = ({ task, sinceSuccessMs: ms }: MirrorTask): [string, string] => [
  `Copied ${task === "acls" ? "ACLs" : task}`,
  ms === null ? "never" : `${durationText(ms)} ago`,
]

function Change({ mirror: { name, mayChange, partitionsByState }, change }: Props & { readonly change: MirrorChange }) {
  const ottla = useOttla()
  const { title, text } = changes[change]
  return (
    <Action id={change} title={title} isAllowed={mayChange && (partitionsByState[changedStates[change]] ?? 0) > 0}>
      <PreviewForm
        action="mirrors.change"
        input={{ name, change }}
        submit={title}
        command={ottla(["mirror", change], [name])}
        show={({ state }) => state.length > 0 && <p>Topics: {state.join(", ")}.</p>}
        done={(states) => `Partitions of ${name}: ${states}.`}
      >
        <p>{text}</p>
      </PreviewForm>
    </Action>
  )
}

function Loss({ mirror: { loss, partitions } }: Props) {
  if (loss === null)
    return <Note>{partitions.length > 0 ? "All topics are stopped." : "No topic is being copied."}</Note>
  const { records, ms, lowerBoundBecause } = loss
  const amount = `${plural(records, "offset")}${records > 0 && ms > 0 ? ` of the last ${durationText(ms)}` : ""}`
  return (
    <Note tone={lowerBoundBecause !== null ? "warn" : records === 0 ? "good" : undefined}>
      <p>
        <strong>Lost if the source fails now:</strong>{" "}
        {lowerBoundBecause === null ? amount : `at least ${amount}. It can be more: ${lowerBoundBecause}`}.
      </p>
    </Note>
  )
}

function Details({ mirror }: Props) {
  const { name, source, mode, tasks, partitions, skipped, settings, failBackNotes = [] } = mirror
  const ottla = useOttla()
  const troubled = partitions.find(({ problem }) => problem !== null)
  const notes = [
    ...(troubled === undefined ? [] : [`${placeKey(troubled)}: ${troubled.problem}`]),
    ...new Set(tasks.flatMap(({ problem }) => problem ?? [])),
    ...failBackNotes,
  ]
  const empty = (
    <Empty title="The mirror has no topics">
      <Command line={ottla(["mirror", "start"], [name], ["--topic", "PATTERN"])} />
    </Empty>
  )
  return (
    <>
      <Loss mirror={mirror} />
      {notes.length > 0 && (
        <Note tone="warn">
          {notes.map((note) => (
            <p key={note}>{note}</p>
          ))}
        </Note>
      )}
      <Facts
        facts={{
          Source: source,
          Mode: mode,
          Partitions: <States mirror={{ ...mirror, problem: mirror.sourceProblem ?? troubled?.problem ?? null }} />,
          ...Object.fromEntries(tasks.map(taskFact)),
        }}
      />
      <Tabs
        tabs={{
          Partitions: () => (
            <Table label="Partitions" rows={partitions} columns={partitionColumns} keyOf={placeKey} empty={empty} />
          ),
          "Not copied": () => (
            <Table
              label="Not copied"
              rows={skipped}
              columns={skippedColumns}
              keyOf={(row) => JSON.stringify(row)}
              empty={<Empty title="The mirror skips nothing" />}
            />
          ),
          Settings: () => (
            <Table
              label="Settings"
              rows={Object.entries(settings)}
              columns={settingColumns}
              keyOf={([key]) => key}
              empty={null}
            />
          ),
        }}
      />
    </>
  )
}

export function MirrorPage({ name }: { readonly name: string }) {
  const result = useCall("mirrors.describe", { name }, refreshMs)
  const { data } = result
  const actions = data && mirrorChanges.map((change) => <Change key={change} mirror={data} change={change} />)
  return (
    <Page kind="Mirror" title={name} actions={actions}>
      <Loaded result={result}>{(mirror) => <Details mirror={mirror} />}</Loaded>
    </Page>
  )
}
