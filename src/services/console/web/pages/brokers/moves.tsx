/** Shows the moves of replicas that are in progress, and cancels them. */
import { useState } from "preact/hooks"
import type { RunningMove } from "../../../shared/moves.js"
import { Action, ActionForm } from "../../kit/action.js"
import { call, refreshMs, useCall } from "../../kit/api.js"
import { useOttla } from "../../kit/command.js"
import { Select } from "../../kit/fields.js"
import { plural } from "../../kit/format.js"
import { Empty, Loaded, Note } from "../../kit/layout.js"
import { type Column, Table } from "../../kit/table.js"
import { placeKey } from "../groups/group-tabs.js"
import { StartMoves } from "./start-moves.js"

const columns: readonly Column<RunningMove>[] = [
  { title: "Partition", value: placeKey },
  { title: "Coming", value: ({ adding }) => adding.join(", ") },
  { title: "Going", value: ({ removing }) => removing.join(", ") },
  { title: "Replicas", value: ({ replicas }) => replicas.join(", "), isMinor: true },
  { title: "In sync", value: ({ isr }) => isr.join(", "), isMinor: true },
]

function CancelMoves({ rows }: { readonly rows: readonly RunningMove[] }) {
  const ottla = useOttla()
  const [topic, setTopic] = useState("")
  return (
    <ActionForm
      submit="Cancel the moves"
      command={ottla(["cluster", "reassign"], [], ["--cancel", topic !== "" && ["--topic", topic]])}
      run={async () => `Cancelled: ${plural(await call("moves.cancel", { topic: topic || undefined }), "move")}.`}
    >
      <p>The partitions keep their former replicas. A command that is still running starts its next moves.</p>
      <Select
        label="Topic"
        value={topic}
        onChange={setTopic}
        options={[["", "All topics"], ...new Set(rows.map((row) => row.topic))]}
      />
    </ActionForm>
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
