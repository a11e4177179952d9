/** The page with all transactional ids, and the search for hanging transactions. */
import type { ListedTransaction } from "../../../shared/transactions.js"
import { refreshMs, useCall } from "../../kit/api.js"
import { Command } from "../../kit/command.js"
import { durationText } from "../../kit/format.js"
import { Empty, Loaded, Page, Tabs } from "../../kit/layout.js"
import { href } from "../../kit/router.js"
import { type Column, Table } from "../../kit/table.js"
import { Gaps } from "../topics/parts.js"
import { Hanging } from "./hanging.js"
import { State } from "./transaction.js"

const columns: readonly Column<ListedTransaction>[] = [
  { title: "Transactional id", value: ({ id }) => id, show: ({ id }) => <a href={href(["transactions", id])}>{id}</a> },
  { title: "State", value: ({ state }) => state, show: ({ state }) => <State state={state} />, width: 11 },
  { title: "Open for", value: ({ openMs }) => openMs, show: ({ openMs }) => durationText(openMs), isNumber: true },
  { title: "Producer id", value: ({ producerId }) => producerId, isNumber: true },
  {
    title: "Coordinator",
    value: ({ coordinator }) => coordinator,
    show: ({ coordinator }) => <a href={href(["brokers", coordinator])}>Broker {coordinator}</a>,
    isNumber: true,
  },
]

export function TransactionsPage() {
  return (
    <Page title="Transactions">
      <Tabs tabs={{ "Transactional ids": () => <TransactionalIds />, Hanging: () => <Hanging /> }} />
    </Page>
  )
}

function TransactionalIds() {
  const result = useCall("transactions.list", {}, refreshMs)
  const empty = (
    <Empty title="There are no transactional ids">
      <p>An id appears when a producer with the setting transactional.id starts. With Ottla's client:</p>
      <Command line='await client.producer({ transactionalId: "my-id" }).transaction((t) => t.send({ topic, value }))' />
    </Empty>
  )
  return (
    <Loaded result={result}>
      {({ rows, gaps }) => (
        <>
          <Gaps gaps={gaps} />
          <Table
            label="Transactions"
            rows={rows}
            columns={columns}
            keyOf={({ id }) => id}
            sort="-Open for"
            empty={gaps.length > 0 ? null : empty}
          />
        </>
      )}
    </Loaded>
  )
}
