/** The list of brokers, and the metadata quorum. */
import type { Broker } from "../../../shared/cluster.js"
import type { BrokerLoad } from "../../../shared/load.js"
import { refreshMs, useCall } from "../../kit/api.js"
import { bytesText, countText } from "../../kit/format.js"
import { Badge, Loaded, Page, Tabs } from "../../kit/layout.js"
import { type Column, Table } from "../../kit/table.js"
import { rateColumns } from "../charts/rate-columns.js"
import { Moves } from "./moves.js"
import { BrokerLink, BrokerState, controllerOf, disksRefreshMs, diskUse, percentText } from "./parts.js"
import { QuorumSection } from "./quorum.js"
import { TieredTopics } from "./tiers.js"

type Row = Broker & Partial<BrokerLoad> & ReturnType<typeof diskUse> & { readonly isController: boolean }

const columns: readonly Column<Row>[] = [
  { title: "Broker", width: 6, value: ({ id }) => id, show: ({ id }) => <BrokerLink id={id} /> },
  {
    title: "State",
    width: 11.5,
    wraps: true,
    value: ({ state, isController, isCordoned }) =>
      [state, isController && "controller", isCordoned && "cordoned"].filter(Boolean).join(", "),
    show: ({ state, isController, isCordoned }) => (
      <>
        <BrokerState state={state} /> {isController && <Badge>controller</Badge>}{" "}
        {isCordoned && <Badge tone="warn">cordoned</Badge>}
      </>
    ),
  },
  { title: "Address", width: 9.5, value: ({ address }) => address },
  { title: "Rack", width: 4, value: ({ rack }) => rack },
  { title: "Leaders", isNumber: true, width: 5.5, value: (row) => row.leaders, show: (row) => countText(row.leaders) },
  {
    title: "Replicas",
    isNumber: true,
    width: 5.5,
    value: (row) => row.replicas,
    show: (row) => countText(row.replicas),
  },
  { title: "Size", isNumber: true, width: 5.5, value: (row) => row.bytes, show: (row) => bytesText(row.bytes) },
  {
    title: "Disk used",
    isNumber: true,
    width: 6.5,
    value: (row) => row.percent,
    show: (row) => percentText(row.percent),
  },
  ...rateColumns,
]

export function BrokersPage() {
  return (
    <Page title="Brokers">
      <Tabs
        tabs={{
          Nodes: () => <Nodes />,
          "Moves of replicas": () => <Moves />,
          "Tiered storage": () => <TieredTopics />,
        }}
      />
    </Page>
  )
}

function Nodes() {
  const cluster = useCall("cluster.describe", {}, refreshMs)
  const disks = useCall("cluster.disks", {}, disksRefreshMs).data
  const loads = useCall("load.brokers", {}, refreshMs).data
  return (
    <Loaded result={cluster}>
      {(summary) => (
        <>
          <Table
            label="Brokers"
            rows={summary.brokers.map((broker) => ({
              ...loads?.find(({ id }) => id === broker.id),
              ...diskUse(disks?.filter(({ id }) => id === broker.id)),
              ...broker,
              isController: broker.id === controllerOf(summary),
            }))}
            columns={columns}
            keyOf={({ id }) => id}
            empty={<p>The cluster lists no broker.</p>}
          />
          {disks === null && <p class="muted">Sizes and rates need Describe on the cluster.</p>}
          <QuorumSection quorum={summary.quorum} />
        </>
      )}
    </Loaded>
  )
}
