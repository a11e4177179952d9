/** Lists the mirrors that copy other clusters into this one. */
import { type MirrorState, type MirrorSummary, mirrorStates } from "../../../../../client/admin/mirror-types.js"
import type { ListedMirror } from "../../../shared/mirrors.js"
import { refreshMs, useCall } from "../../kit/api.js"
import { minor, numberColumn } from "../../kit/columns.js"
import { Command, useOttla } from "../../kit/command.js"
import { countText } from "../../kit/format.js"
import { Badge, Empty, Loaded, Page, type Tone } from "../../kit/layout.js"
import { href } from "../../kit/router.js"
import { type Column, Table } from "../../kit/table.js"
import { Gaps } from "../topics/parts.js"

export const toneOf = (state: MirrorState): Tone | undefined =>
  state === "MIRRORING" ? "good" : state === "FAILED" ? "bad" : state === "STOPPED" ? undefined : "warn"

const statesOf = ({ partitionsByState: counts }: MirrorSummary): [MirrorState, string][] =>
  mirrorStates.filter((state) => counts[state]).map((state) => [state, `${countText(counts[state])} ${state}`])

export function States({ mirror }: { readonly mirror: ListedMirror }) {
  const badges = statesOf(mirror).map(([state, text]) => (
    <Badge key={state} tone={mirror.problem !== null && state === "MIRRORING" ? "warn" : toneOf(state)}>
      {text}
    </Badge>
  ))
  return <>{badges.length > 0 ? badges : "none"}</>
}

const columns: readonly Column<ListedMirror>[] = [
  { title: "Mirror", value: ({ name }) => name, show: ({ name }) => <a href={href(["mirrors", name])}>{name}</a> },
  {
    title: "Partitions",
    value: (row) =>
      statesOf(row)
        .map(([, text]) => text)
        .join(", "),
    show: (row) => <States mirror={row} />,
  },
  { title: "Problem", value: ({ problem }) => problem, wraps: true },
  { title: "Source", value: ({ source }) => source, isMinor: true },
  { title: "Mode", value: ({ mode }) => mode, width: 8, isMinor: true },
  minor(numberColumn("Topics", ({ topics }) => topics)),
]

export function MirrorsPage() {
  const mirrors = useCall("mirrors.list", {}, refreshMs)
  const ottla = useOttla()
  const empty = (
    <Empty title="No mirrors were found">
      <p>A mirror copies topics and groups of another cluster into this one. To create one:</p>
      <Command line={ottla(["mirror", "create"], ["NAME"], ["--source", "HOST:9092"])} />
    </Empty>
  )
  return (
    <Page title="Mirrors">
      <Loaded result={mirrors}>
        {({ rows, gaps }) => (
          <>
            <Gaps gaps={gaps} />
            <Table label="Mirrors" rows={rows} columns={columns} keyOf={({ name }) => name} empty={empty} />
          </>
        )}
      </Loaded>
    </Page>
  )
}
