/** Lists the queries that the query service keeps running, and terminates one. */
import { commandLine } from "../../../shared/shell.js"
import type { ListedQuery } from "../../../shared/sql.js"
import { ActionForm } from "../../kit/action.js"
import { call, refreshMs, useCall } from "../../kit/api.js"
import { Badge, Empty, Loaded, Note } from "../../kit/layout.js"
import { href } from "../../kit/router.js"
import { type Column, Rows } from "../../kit/table.js"
import { RowAction, RowButton } from "../security/row-action.js"

const states = {
  STARTING: <Badge tone="warn">Starting</Badge>,
  RUNNING: <Badge tone="good">Running</Badge>,
  ERROR: <Badge tone="bad">Error</Badge>,
}

const idOf = ({ id }: ListedQuery): string => id

const columns: readonly Column<ListedQuery>[] = [
  { title: "Query", value: idOf, show: ({ id, group }) => <a href={href(["groups", group])}>{id}</a> },
  { title: "State", value: ({ state }) => state, show: ({ state }) => states[state], width: 6.5 },
  {
    title: "Topic",
    value: ({ topic }) => topic,
    show: ({ topic }) => <a href={href(["topics", topic])}>{topic}</a>,
    width: 12,
    isMinor: true,
  },
  { title: "Statement", value: ({ text }) => text, isMinor: true },
  {
    title: "Actions",
    show: ({ id }) => <RowButton action="terminate" rowKey={id} text="Terminate" label={id} />,
    width: 7.5,
  },
]

function Terminate({ query: { id, topic, text } }: { readonly query: ListedQuery }) {
  const run = async (): Promise<string> => {
    await call("sql.terminate", { id })
    return `The query ${id} was terminated.`
  }
  const command = commandLine(["ottla", "query", `TERMINATE ${id}`, "--server", new URL(".", location.href).href])
  return (
    <ActionForm submit="Terminate the query" command={command} run={run}>
      <p class="sql-text">{text}</p>
      <p>The topic {topic} stays, and gets no more records from this query.</p>
    </ActionForm>
  )
}

function QueryTable({ queries }: { readonly queries: readonly ListedQuery[] | null }) {
  if (queries === null)
    return (
      <Empty title="This console has no query service">
        <p>For a query that keeps running, use the console of a node, or ottla query --server.</p>
      </Empty>
    )
  if (queries.length === 0)
    return (
      <Empty title="No query is running">
        <p>CREATE TABLE name AS SELECT ... starts one. It writes its result to a topic, also after a restart.</p>
      </Empty>
    )
  return (
    <>
      {queries.map(({ id, error }) => error && <Note key={id} tone="bad">{`${id}: ${error}`}</Note>)}
      <Rows label="Running queries" rows={queries} columns={columns} keyOf={idOf} />
      <RowAction id="terminate" title="Terminate a query" isAllowed rows={queries} keyOf={idOf}>
        {(query) => <Terminate query={query} />}
      </RowAction>
    </>
  )
}

export function Queries() {
  return (
    <Loaded result={useCall("sql.queries", {}, refreshMs)}>{({ queries }) => <QueryTable queries={queries} />}</Loaded>
  )
}
