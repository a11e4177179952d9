/** Has the form that shows a plan for moves of replicas, and starts it. */
import { useState } from "preact/hooks"
import type { MoveGoal, MovePlan, MoveResult, PlannedMove } from "../../../shared/moves.js"
import { PreviewForm } from "../../kit/action.js"
import { useOttla } from "../../kit/command.js"
import { Button, Select, TextField } from "../../kit/fields.js"
import { plural } from "../../kit/format.js"
import { useKept } from "../../kit/kept.js"
import { Note } from "../../kit/layout.js"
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

const undoneText =
  "The balancer is on, and soon undoes a placement that is uneven. To keep it, reset ottla.balancer.enable."

function Preview({ moves, isUndone, goal }: MovePlan & { readonly goal: MoveGoal }) {
  return (
    <>
      <p>
        The plan moves {plural(moves.length, "partition")}.
        {goal.kind === "drain" && ` Broker ${goal.broker} will be cordoned, so that it gets no new replicas.`}
      </p>
      {isUndone && <Note tone="warn">{undoneText}</Note>}
      {moves.length > 0 && <Rows label="Plan" rows={moves} columns={columns} keyOf={placeKey} />}
    </>
  )
}

export const resultText = (verb: string, { moves, notes }: MoveResult): string =>
  `${verb}: ${[plural(moves, "move"), ...notes].join("; ")}.`

export function StartMoves() {
  const ottla = useOttla()
  const [kind, setKind] = useKept<Kind>("kind", "balance")
  const [topic, setTopic] = useKept("topic", "")
  const [brokers, setBrokers] = useKept("brokers", "")
  // A plan reads the state of the whole cluster, so typing does not ask for one.
  const [planned, setPlanned] = useState<string>()
  const ids = /^\d{1,10}(?:[, ]+\d{1,10})*$/.test(brokers) ? brokers.split(/[, ]+/).map(Number) : []
  const goal = goalOf(kind, topic, ids)
  const isShown = goal !== undefined && planned === JSON.stringify(goal)
  const missing =
    goal !== undefined
      ? undefined
      : kind === "drain"
        ? "Enter the id of one broker."
        : "Enter a topic and the ids of brokers."
  const words = {
    balance: ["balance"],
    drain: ["drain", ids[0] ?? "ID"],
    topic: ["reassign", "--topic", topic || "TOPIC", "--to", ids.join() || "IDS"],
  }
  return (
    <PreviewForm
      action="moves.start"
      input={isShown ? goal : "The plan is not shown yet."}
      submit="Start"
      command={ottla(["cluster", words[kind]])}
      show={({ state }) => <Preview {...state} goal={goal!} />}
      done={(result, { state: { isUndone } }) => ({
        text: `${resultText("Started", result)}${isUndone ? ` ${undoneText}` : ""}`,
        isShort: isUndone,
      })}
    >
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
      {!isShown && (
        <Button obstacle={missing} onClick={() => setPlanned(JSON.stringify(goal))}>
          Show the plan
        </Button>
      )}
    </PreviewForm>
  )
}
