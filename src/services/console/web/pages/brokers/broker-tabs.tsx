/** Shows the partitions, log directories and clients of one broker. */
import type { Directory, Replica } from "../../../shared/cluster.js"
import type { BrokerLoad } from "../../../shared/load.js"
import { refreshMs, useCall } from "../../kit/api.js"
import { Command, useOttla } from "../../kit/command.js"
import { bytesText, countText, plural } from "../../kit/format.js"
import { Badge, Empty, Loaded, Note } from "../../kit/layout.js"
import { href } from "../../kit/router.js"
import { type Column, Table } from "../../kit/table.js"
import { BrokerLink, disksRefreshMs, percentText, usedPercent } from "./parts.js"

interface Props {
  readonly broker: number
}

const replicaColumns: readonly Column<Replica>[] = [
  { title: "Topic", value: ({ topic }) => topic, show: ({ topic }) => <a href={href(["topics", topic])}>{topic}</a> },
  { title: "Partition", isNumber: true, value: ({ partition }) => partition },
  {
    title: "Role",
    width: 8,
    value: ({ role }) => role,
    show: ({ role }) => (role === "not in sync" ? <Badge tone="warn">{role}</Badge> : role),
  },
  {
    title: "Leader",
    width: 8,
    value: ({ leader }) => leader,
    show: ({ leader }) => (leader === null ? <Badge tone="bad">none</Badge> : <BrokerLink id={leader} />),
  },
  { title: "Size", isNumber: true, value: ({ bytes }) => bytes, show: ({ bytes }) => bytesText(bytes) },
  { title: "Directory", value: ({ directory }) => directory },
]

export function Replicas({ broker, isCordoned }: Props & { readonly isCordoned: boolean }) {
  const ottla = useOttla()
  const empty = (
    <Empty title="This broker has no partitions">
      {!isCordoned && (
        <>
          <p>New topics will use it. This command shows how to move existing partitions to it:</p>
          <Command line={ottla(["cluster", "balance"], [], ["--dry-run"])} />
        </>
      )}
    </Empty>
  )
  return (
    <Loaded result={useCall("cluster.replicas", { broker }, disksRefreshMs)}>
      {(rows) => (
        <Table
          label="Partitions"
          rows={rows}
          columns={replicaColumns}
          sort="Topic"
          keyOf={({ topic, partition }) => `${topic} ${partition}`}
          empty={empty}
        />
      )}
    </Loaded>
  )
}

const directoryColumns: readonly Column<Directory>[] = [
  { title: "Directory", value: ({ path }) => path },
  {
    title: "State",
    width: 7,
    value: ({ isOffline }) => (isOffline ? "offline" : "online"),
    show: ({ isOffline }) => (isOffline ? <Badge tone="bad">offline</Badge> : <Badge tone="good">online</Badge>),
  },
  { title: "Replicas", isNumber: true, value: (row) => row.replicas, show: (row) => countText(row.replicas) },
  { title: "Size", isNumber: true, value: (row) => row.bytes, show: (row) => bytesText(row.bytes) },
  { title: "Disk size", isNumber: true, value: (row) => row.totalBytes, show: (row) => bytesText(row.totalBytes) },
  { title: "Disk free", isNumber: true, value: (row) => row.freeBytes, show: (row) => bytesText(row.freeBytes) },
  { title: "Disk used", isNumber: true, value: usedPercent, show: (row) => percentText(usedPercent(row)) },
]

export function Directories({ broker }: Props) {
  return (
    <Loaded result={useCall("cluster.disks", { broker }, disksRefreshMs)}>
      {(disks) => (
        <Table
          label="Log directories"
          rows={disks?.[0]?.directories ?? []}
          columns={directoryColumns}
          keyOf={({ path }) => path}
          empty={
            <Note>{disks ? "The broker does not respond." : "Log directories need Describe on the cluster."}</Note>
          }
        />
      )}
    </Loaded>
  )
}

const softwareColumns: readonly Column<NonNullable<BrokerLoad["software"]>[number]>[] = [
  { title: "Software", value: ({ name }) => name || "(not named)" },
  { title: "Connections", isNumber: true, width: 9, value: ({ connections }) => connections },
]

export function Clients({ broker }: Props) {
  return (
    <Loaded result={useCall("load.brokers", {}, refreshMs)}>
      {(loads) => {
        const { software, connections } = loads.find(({ id }) => id === broker) ?? {}
        return (
          <Table
            label="Client software"
            rows={software ?? []}
            columns={softwareColumns}
            keyOf={({ name }) => name}
            tools={software && <span>{plural(connections!, "connection")}, including those of other nodes</span>}
            empty={<Note>Only a running Ottla broker lists its clients. This needs Describe on the cluster.</Note>}
          />
        )
      }}
    </Loaded>
  )
}
