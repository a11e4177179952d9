/** Shows the busiest topics, the groups with the largest lag, and the recent events. */
import type { Activity, ClusterEvent, TopicRates } from "../../../shared/load.js"
import { countText, timeText } from "../../kit/format.js"
import { Section } from "../../kit/layout.js"
import { href } from "../../kit/router.js"
import { type Column, Rows, type RowsProps } from "../../kit/table.js"
import { BrokerLink } from "../brokers/parts.js"
import { rateColumns } from "../charts/rate-columns.js"

const topicColumns: readonly Column<TopicRates>[] = [
  {
    title: "Topic",
    value: ({ topic }) => topic,
    show: ({ topic }) => <a href={href(["topics", topic], { tab: "charts" })}>{topic}</a>,
  },
  ...rateColumns,
]

const groupColumns: readonly Column<Activity["groups"][number]>[] = [
  { title: "Group", value: ({ group }) => group, show: ({ group }) => <a href={href(["groups", group])}>{group}</a> },
  { title: "Lag in offsets", isNumber: true, width: 9, value: ({ lag }) => countText(lag) },
]

const brokerEvents = {
  "broker-gone": "has left the cluster",
  "broker-joined": "has joined the cluster",
  "broker-restarted": "was restarted",
} as const

function eventText(event: ClusterEvent) {
  if ("broker" in event) {
    if (event.kind === "controller") return `Node ${event.broker} is the new active controller`
    return (
      <>
        <BrokerLink id={event.broker} /> {brokerEvents[event.kind]}
      </>
    )
  }
  const { kind, topic } = event
  if (topic === null) return "A topic was deleted"
  if (kind === "topic-deleted") return `Topic ${topic} was deleted`
  return (
    <>
      Topic <a href={href(["topics", topic])}>{topic}</a> was created
    </>
  )
}

const eventColumns: readonly Column<ClusterEvent>[] = [
  { title: "Noticed at", width: 12, value: ({ timeMs }) => timeText(timeMs).slice(0, -4) },
  { title: "Event", show: eventText },
]

function List<Row>({ empty, ...props }: RowsProps<Row> & { readonly empty: string }) {
  return (
    <Section title={props.label}>
      {props.rows.length > 0 ? <Rows {...props} /> : <p class="card muted">{empty}</p>}
    </Section>
  )
}

export function ActivityLists({ topics, groups, events }: Activity) {
  return (
    <>
      <div class="grid">
        <List
          label="Busiest topics"
          rows={topics}
          columns={topicColumns}
          keyOf={({ topic }) => topic}
          empty="No topic is written or read at the moment."
        />
        <List
          label="Groups with the largest lag"
          rows={groups}
          columns={groupColumns}
          keyOf={({ group }) => group}
          empty="No group is behind."
        />
      </div>
      <List
        label="Recent events"
        rows={events}
        columns={eventColumns}
        keyOf={(event) => events.indexOf(event)}
        empty="The console has not noticed a change of brokers, the controller or topics."
      />
    </>
  )
}
