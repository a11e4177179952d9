/** Shows the jobs of a share group, and its records that are in flight, retried and set aside. */
import { deadText, firstUnfinishedText, type TopicJobs } from "../../../../../client/admin/topic-jobs.js"
import type { Group } from "../../../shared/groups.js"
import { numberColumn, topicColumn } from "../../kit/columns.js"
import { durationText } from "../../kit/format.js"
import { Empty } from "../../kit/layout.js"
import { type Column, Table } from "../../kit/table.js"

type Row = NonNullable<Group["deliveries"]>[number]

const columns: readonly Column<Row>[] = [
  topicColumn(),
  numberColumn("In flight", ({ locked }) => locked),
  numberColumn("Delayed", ({ delayed }) => delayed),
  numberColumn("Accepted", ({ accepted }) => accepted),
  numberColumn("Retried", ({ redelivered }) => redelivered),
  numberColumn("Set aside", ({ rejected, exhausted }) => rejected + exhausted),
]

const jobColumns: readonly Column<TopicJobs>[] = [
  topicColumn(),
  numberColumn("Ready", ({ ready }) => ready),
  numberColumn("Delayed", ({ delayed }) => delayed),
  numberColumn("Running", ({ running }) => running),
  { title: "Dead", value: ({ dead }) => dead ?? -1, show: deadText, isNumber: true },
  numberColumn("Deleted", ({ deleted }) => deleted),
  {
    title: "Oldest ready",
    value: ({ oldestReadyAgeMs: ms }) => ms ?? -1,
    show: ({ oldestReadyAgeMs: ms }) => (ms === null ? "-" : durationText(ms)),
    isNumber: true,
  },
  { title: "First unfinished", value: firstUnfinishedText },
]

export function Deliveries({ group }: { readonly group: Group }) {
  const [rows, jobs] = [group.deliveries ?? [], group.jobs ?? []]
  if (rows.length + jobs.length === 0)
    return <Empty title={group.deliveries === null ? "Only Ottla's brokers count jobs" : "No worker has fetched yet"} />
  const shown = jobs.length === 0 ? columns : columns.filter(({ title }) => title !== "Delayed")
  return (
    <section class="stack tight" aria-label="Records of the queue">
      {jobs.length > 0 && (
        <Table label="Jobs" rows={jobs} columns={jobColumns} keyOf={({ topic }) => topic} empty={null} />
      )}
      {rows.length > 0 && (
        <Table
          id="deliveries"
          label="Deliveries"
          rows={rows}
          columns={shown}
          keyOf={({ topic }) => topic}
          empty={null}
        />
      )}
      <p>Each broker counts the deleted, accepted, retried and set aside records from its start.</p>
    </section>
  )
}
