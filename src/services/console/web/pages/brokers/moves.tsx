/** Shows the moves of replicas that are in progress, and cancels them. */
import type { RunningMove, RunningMoves } from "../../../shared/moves.js"
import { Action, PreviewForm } from "../../kit/action.js"
import { refreshMs, useCall } from "../../kit/api.js"
import { useOttla } from "../../kit/command.js"
import { Checkbox, Select } from "../../kit/fields.js"
import { bytesText, plural } from "../../kit/format.js"
import { useKept } from "../../kit/kept.js"
import { Empty, Loaded, Note } from "../../kit/layout.js"
import { type Column, Table } from "../../kit/table.js"
import { placeKey } from "../groups/group-tabs.js"
import { BrokerLink, cordonSetting } from "./parts.js"
import { resultText, StartMoves } from "./start-moves.js"

type Bytes = Pick<RunningMove, "copiedBytes" | "totalBytes">

const percentOf = ({ copiedBytes, totalBytes }: Bytes): number =>
  totalBytes === 0 ? 100 : Math.floor((100 * copiedBytes) / totalBytes)

const copiedText = (bytes: Bytes): string =>
  `${percentOf(bytes)} %, ${bytesText(bytes.copiedBytes)} of ${bytesText(bytes.totalBytes)}`

const columns: readonly Column<RunningMove>[] = [
  { title: "Partition", value: placeKey },
  { title: "Coming", value: ({ adding }) => adding.join(", ") },
  { title: "Going", value: ({ removing }) => removing.join(", ") },
  { title: "Copied", width: 15, value: percentOf, show: copiedText },
  { title: "Replicas", value: ({ replicas }) => replicas.join(", "), isMinor: true },
  { title: "In sync", value: ({ isr }) => isr.join(", "), isMinor: true },
]

function CancelMoves({ rows }: { readonly rows: readonly RunningMove[] }) {
  const ottla = useOttla()
  const [topic, setTopic] = useKept("topic", "")
  const [endsDrains, setEndsDrains] = useKept("endsDrains", true)
  const cancel = ottla(["cluster", "reassign"], [], ["--cancel", topic !== "" && ["--topic", topic]])
  const uncordon = (id: number) => ottla(["config", "unset"], [`broker/${id}`, cordonSetting])
  return (
    <PreviewForm
      action="moves.cancel"
      input={{ topic: topic || undefined, endsDrains }}
      submit="Cancel the moves"
      command={(preview) => [cancel, ...((endsDrains && preview?.state.drained.map(uncordon)) || [])].join(" && ")}
      show={({ state: { moves, drained, hasBalancer } }) => (
        <>
          <p>This cancels up to {plural(moves.length, "move")}: those that have not ended by then.</p>
          {drained.length > 0 && (
            <Checkbox
              label={`Also end the cordon of broker ${drained.join(", ")}`}
              value={endsDrains}
              onChange={setEndsDrains}
            />
          )}
          {hasBalancer && <Note tone="warn">The balancer is on, and starts its own moves again.</Note>}
        </>
      )}
      done={(result) => ({ text: resultText("Cancelled", result), isShort: result.moves === 0 })}
    >
      <p>The partitions keep their former replicas. A command that is still running starts its next moves.</p>
      <Select
        label="Topic"
        value={topic}
        onChange={setTopic}
        options={[["", "All topics"], ...new Set(rows.map((row) => row.topic))]}
      />
    </PreviewForm>
  )
}

function Progress({ rows, cordoned }: RunningMoves) {
  const sum = (key: "copiedBytes" | "totalBytes") => rows.reduce((all, row) => all + row[key], 0)
  const all = { copiedBytes: sum("copiedBytes"), totalBytes: sum("totalBytes") }
  return (
    <>
      {cordoned.map(({ broker, replicas }) => (
        <Note key={broker}>
          <p>
            <BrokerLink id={broker} /> is cordoned, and has{" "}
            {replicas === 0 ? "no replica" : plural(replicas, "replica")} left.
          </p>
        </Note>
      ))}
      {rows.length > 0 && (
        <p>
          In progress: {plural(rows.length, "partition")}, {copiedText(all)}.
        </p>
      )}
    </>
  )
}

export function Moves() {
  return (
    <Loaded result={useCall("moves.list", {}, refreshMs)}>
      {(moves) =>
        moves === null ? (
          <Note>Moves of replicas need Describe on the cluster.</Note>
        ) : (
          <>
            <div class="row">
              <Action id="move" title="Move replicas" button="primary" isAllowed={moves.mayChange} isWide>
                <StartMoves />
              </Action>
              <Action id="cancel" title="Cancel moves" isAllowed={moves.mayChange && moves.rows.length > 0}>
                <CancelMoves rows={moves.rows} />
              </Action>
            </div>
            <Progress {...moves} />
            <Table
              label="Moves"
              rows={moves.rows}
              columns={columns}
              keyOf={placeKey}
              empty={<Empty title="No replica is being moved" />}
            />
          </>
        )
      }
    </Loaded>
  )
}
