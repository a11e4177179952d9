/** Lists the schedules with their last and next tick, if there are any. */
import { type ListedSchedule, overdueMs } from "../../../../../client/schedule/listed-schedule.js"
import { useCall } from "../../kit/api.js"
import { minor, topicColumn } from "../../kit/columns.js"
import { Badge, Section, Time } from "../../kit/layout.js"
import { type Column, Table } from "../../kit/table.js"

/** Each call reads a topic. */
const schedulesRefreshMs = 15_000

const columns: readonly Column<ListedSchedule>[] = [
  { title: "Schedule", value: ({ name }) => name },
  minor(topicColumn()),
  { title: "Rule", value: ({ cron, timeZone }) => `${cron} (${timeZone})`, isMinor: true },
  { title: "Last tick", value: ({ lastMs }) => lastMs, show: ({ lastMs }) => <Time ms={lastMs} /> },
  {
    title: "Next tick",
    value: ({ nextMs }) => nextMs,
    show: ({ nextMs }) => (
      <>
        <Time ms={nextMs} /> {Date.now() - nextMs > overdueMs && <Badge tone="warn">overdue</Badge>}
      </>
    ),
  },
]

export function Schedules({ topics }: { readonly topics?: readonly string[] }) {
  const all = useCall("schedules.list", {}, schedulesRefreshMs).data ?? []
  const rows = all.filter(({ topic }) => topics?.includes(topic) ?? true)
  if (rows.length === 0) return null
  return (
    <Section title="Schedules">
      <Table
        label="Schedules"
        rows={rows}
        columns={columns}
        keyOf={({ name, topic }) => `${topic} ${name}`}
        empty={null}
      />
    </Section>
  )
}
