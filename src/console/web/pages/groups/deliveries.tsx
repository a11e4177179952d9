/** The table of a share group's records that are in flight, retried and set aside. */
import type { Group } from "../../../shared/groups.js"
import { Command, useOttla } from "../../kit/command.js"
import { countText } from "../../kit/format.js"
import { href } from "../../kit/router.js"
import { type Column, Table } from "../../kit/table.js"

type Row = NonNullable<Group["deliveries"]>[number]

const count = (title: string, value: (row: Row) => number): Column<Row> => ({
  title,
  value,
  show: (row) => countText(value(row)),
  isNumber: true,
})

const columns: readonly Column<Row>[] = [
  { title: "Topic", value: ({ topic }) => topic, show: ({ topic }) => <a href={href(["topics", topic])}>{topic}</a> },
  count("In flight", ({ locked }) => locked),
  count("Delayed", ({ delayed }) => delayed),
  count("Accepted", ({ accepted }) => accepted),
  count("Retried", ({ redelivered }) => redelivered),
  count("Set aside", ({ rejected, exhausted }) => rejected + exhausted),
]

export function Deliveries({ group }: { readonly group: Group }) {
  const ottla = useOttla()
  const rows = group.deliveries ?? []
  if (rows.length === 0) return null
  return (
    <section class="stack tight" aria-label="Records of the queue">
      <Table label="Deliveries" rows={rows} columns={columns} keyOf={({ topic }) => topic} empty={null} />
      <p>Each broker counts the accepted, retried and set aside records from its start.</p>
      {rows.some(({ rejected }) => rejected > 0) && <Command line={ottla(["queue", "peek"], [group.id], [])} />}
    </section>
  )
}
