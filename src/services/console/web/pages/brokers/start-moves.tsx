/** Has the form that shows a plan for moves of replicas, and starts it. */
import { useState } from "preact/hooks"
import { type MoveGoal, type PlannedMove, startedMovesMax } from "../../../shared/moves.js"
import { ActionForm } from "../../kit/action.js"
import { call, useCall } from "../../kit/api.js"
import { useOttla } from "../../kit/command.js"
import { Select, TextField } from "../../kit/fields.js"
import { plural } from "../../kit/format.js"
import { Loaded, Note } from "../../kit/layout.js"
import { type Column, Rows } from "../../kit/table.js"
import { placeKey } from "../groups/group-tabs.js"

type Kind = MoveGoal["kind"]

const kinds: readonly (readonly [Kind, string])[] = [
  ["balance", "Distribute all replicas evenly"],
  ["drain", "Move everything away from a broker"],
  ["topic", "Move a topic to certain brokers"],
]

const columns: readonly Column<PlannedMove>[] = [
  { title: "Partition", value: placeKey },
  { title: "Now", isNumber: true, value: ({ before }) => before.join(", ") },
  { title: "Then", isNumber: true, value: ({ replicas }) => replicas.join(", ") },
]

function goalOf(kind: Kind, topic: string, ids: readonly number[]): MoveGoal | undefined {
  if (kind === "balance") return { kind }
  if (kind === "drain") return ids.length === 1 ? { kind, broker: ids[0]! } : undefined
  return topic !== "" && ids.length > 0 ? { kind, topic, to: ids } : undefined
}

function Preview({ moves }: { readonly moves: readonly PlannedMove[] }) {
  if (moves.length === 0) return <Note>There is nothing to move.</Note>
  return (
    <>
      <Note tone={moves.length > startedMovesMax ? "warn" : undefined}>
        The plan moves {plural(moves.length, "partition")}.
        {moves.length > startedMovesMax &&
          ` The console starts the first ${startedMovesMax}. The command continues until all are moved.`}
      </Note>
      <Rows label="Plan" rows={moves} columns={columns} keyOf={placeKey} />
    </>
  )
}

export function StartMoves() {
  const ottla = useOttla()
  const [kind, setKind] = useState<Kind>("balance")
  const [topic, setTopic] = useState("")
  const [brokers, setBrokers] = useState("")
  // A plan reads the state of the whole cluster, so typing does not ask for one.
  const [planned, setPlanned] = useState<string>()
  const ids = /^\d{1,10}(?:[, ]+\d{1,10})*$/.test(brokers) ? brokers.split(/[, ]+/).map(Number) : []
  const goal = goalOf(kind, topic, ids)
  const isShown = goal !== undefined && planned === JSON.stringify(goal)
  const plan = useCall("moves.plan", isShown ? goal : undefined)
  const moves = plan.data?.slice(0, startedMovesMax) ?? []
  const words = {
    balance: ["balance"],
    drain: ["drain", ids[0] ?? "ID"],
    topic: ["reassign", "--topic", topic || "TOPIC", "--to", ids.join() || "IDS"],
  }
  const run = async (): Promise<string> => {
    const note = await call("moves.start", { moves, ...(goal?.kind === "drain" && { drained: goal.broker }) })
    return `Started: ${plural(moves.length, "move")}${note === null ? "." : `; ${note}`}`
  }
  return (
    <ActionForm submit="Start" command={ottla(["cluster", words[kind]])} isDisabled={moves.length === 0} run={run}>
      <Select<Kind>
        label="Goal"
        value={kind}
        onChange={setKind}
        options={kinds}
        hint={kind === "balance" ? "The command also elects the preferred leaders afterwards." : undefined}
      />
      {kind === "topic" && <TextField isName label="Topic" value={topic} onChange={setTopic} />}
      {kind === "topic" && (
        <TextField isName label="Brokers" hint="Their ids, such as 1, 2, 3." value={brokers} onChange={setBrokers} />
      )}
      {kind === "drain" && <TextField isName label="Broker" hint="Its id." value={brokers} onChange={setBrokers} />}
      <div class="row">
        <button
          type="button"
          disabled={goal === undefined}
          onClick={() => (isShown ? plan.reload() : setPlanned(JSON.stringify(goal)))}
        >
          Show the plan
        </button>
      </div>
      {isShown && <Loaded result={plan}>{(all) => <Preview moves={all} />}</Loaded>}
    </ActionForm>
  )
}
