/** Shows which records are in the object store and which on the leaders' disks, for all topics or for one. */
import type { ComponentChildren } from "preact"
import type { TieredPartition, TieredTopic, TierSizes, Tiers } from "../../../shared/tiers.js"
import { commandLine } from "../../../shared/shell.js"
import { useAccess } from "../../kit/access.js"
import { refreshMs, useCall } from "../../kit/api.js"
import { minor, numberColumn, topicColumn } from "../../kit/columns.js"
import { Command, useOttla } from "../../kit/command.js"
import { bytesText } from "../../kit/format.js"
import { Empty, Facts, Loaded, Note } from "../../kit/layout.js"
import { type Column, Table } from "../../kit/table.js"
import { Gaps } from "../topics/parts.js"

const sizeColumns: readonly Column<TierSizes>[] = [
  numberColumn("Remote", ({ remoteBytes }) => remoteBytes, bytesText),
  numberColumn("Local", ({ localBytes }) => localBytes, bytesText),
  minor(numberColumn("To copy", ({ copyLagBytes }) => copyLagBytes, bytesText)),
  minor(numberColumn("Segments", ({ segments }) => segments)),
  { title: "Problem", value: ({ problem }) => problem, isMinor: true },
]
const topicColumns: readonly Column<TieredTopic>[] = [topicColumn({ tab: "tiered storage" }), ...sizeColumns]
const partitionColumns: readonly Column<TieredPartition>[] = [
  { title: "Partition", value: ({ partition }) => partition, isNumber: true, width: 6.5 },
  { title: "Remote offsets", value: ({ remoteOffsets }) => remoteOffsets, isMinor: true },
  { title: "Local offsets", value: ({ localOffsets }) => localOffsets, isMinor: true },
  ...sizeColumns,
]

interface Props {
  readonly tiers: Tiers<TierSizes> | null
  readonly topic?: string
  /** The table. */
  readonly children: ComponentChildren
}

function Summary({ tiers, topic, children }: Props) {
  const ottla = useOttla()
  const { bootstrap } = useAccess()
  if (tiers === null)
    return (
      <Empty title="Only Ottla's brokers report their tiered storage">
        <p>With Apache Kafka, this command prints the first offsets that are on the disks:</p>
        <Command
          line={commandLine([
            "kafka-get-offsets.sh",
            "--bootstrap-server",
            bootstrap,
            topic && ["--topic", topic],
            "--time",
            "earliest-local",
          ])}
        />
      </Empty>
    )
  const { rows, stores, gaps } = tiers
  if (rows.length === 0 && gaps.length > 0) return <Gaps gaps={gaps} />
  if (rows.length === 0)
    return (
      <Empty title={topic === undefined ? "No topic is tiered" : "This topic is not tiered"}>
        <p>
          {stores.length === 0
            ? "The brokers need remote.log.storage.system.enable=true and an object store. Then this command copies a topic there:"
            : `This command copies a topic to ${stores.join(" and ")}:`}
        </p>
        <Command line={ottla(["topic", "alter"], [topic ?? "TOPIC"], ["-c", "remote.storage.enable=true"])} />
      </Empty>
    )
  const total = (name: Exclude<keyof TierSizes, "problem">): string =>
    bytesText(rows.some((row) => row[name] === null) ? null : rows.reduce((sum, row) => sum + row[name]!, 0))
  const problem = rows.find((row) => row.problem !== null)?.problem
  return (
    <>
      <Gaps gaps={gaps} />
      {problem && <Note tone="bad">{problem}</Note>}
      <Facts
        facts={{
          "In the store": total("remoteBytes"),
          "On the leaders' disks": total("localBytes"),
          "To copy": total("copyLagBytes"),
          Store: stores.join(", "),
        }}
      />
      {children}
    </>
  )
}

export function TieredTopics() {
  return (
    <Loaded result={useCall("tiers.topics", {}, refreshMs)}>
      {(tiers) => (
        <Summary tiers={tiers}>
          <Table
            label="Tiered topics"
            sort="Topic"
            rows={tiers?.rows ?? []}
            columns={topicColumns}
            keyOf={(row) => row.topic}
            empty={null}
          />
        </Summary>
      )}
    </Loaded>
  )
}

export function TieredPartitions({ topic }: { readonly topic: string }) {
  return (
    <Loaded result={useCall("tiers.partitions", { topic }, refreshMs)}>
      {(tiers) => (
        <Summary tiers={tiers} topic={topic}>
          <Table
            label="Tiered partitions"
            rows={tiers?.rows ?? []}
            columns={partitionColumns}
            keyOf={(row) => row.partition}
            empty={null}
          />
        </Summary>
      )}
    </Loaded>
  )
}
