/** The tabs of a group: the lag of its partitions, its members, and its rebalances. */
import { useMemo } from "preact/hooks"
import { partitionsText } from "../../../../../core/base/partitions-text.js"
import type { Group, GroupEvent, GroupPartition, Member, MemberTasks, Place } from "../../../shared/groups.js"
import { Command, useOttla } from "../../kit/command.js"
import { countText, durationText } from "../../kit/format.js"
import { Empty, Time } from "../../kit/layout.js"
import { href } from "../../kit/router.js"
import { type Column, Table } from "../../kit/table.js"
import "./groups.css"

interface Props {
  readonly group: Group
}

export const recordHref = ({ topic, partition, offset }: Place & { readonly offset: number }): string =>
  href(["topics", topic], { from: "offset", partition, offset })

export const placeKey = ({ topic, partition }: Place): string => `${topic}-${partition}`

export const placeColumns: readonly Column<Place>[] = [
  { title: "Topic", value: ({ topic }) => topic, show: ({ topic }) => <a href={href(["topics", topic])}>{topic}</a> },
  { title: "Partition", value: ({ partition }) => partition, isNumber: true, width: 6.5 },
]

const partitionColumns: readonly Column<GroupPartition>[] = [
  ...placeColumns,
  { title: "Lag", value: ({ lag }) => lag, show: ({ lag }) => countText(lag), isNumber: true },
  { title: "Lag in time", value: ({ lagMs }) => lagMs, show: ({ lagMs }) => durationText(lagMs), isNumber: true },
  { title: "Committed", value: ({ committed }) => committed, isNumber: true, isMinor: true },
  { title: "End", value: ({ end }) => end, isNumber: true, isMinor: true },
  {
    title: "First unread",
    value: ({ next }) => next,
    show: ({ topic, partition, next: offset }) =>
      offset === null ? "–" : <a href={recordHref({ topic, partition, offset })}>{offset}</a>,
    isNumber: true,
  },
  { title: "Member", value: ({ memberId }) => memberId },
]

/** A partition of a share group can have several members. */
const sharedPartitionColumns = partitionColumns.filter(({ title }) => title !== "Member")

function StartConsumer({ group: { id, topics } }: Props) {
  return <Command line={useOttla()(["consume"], [topics[0] ?? "TOPIC"], [`--group=${id}`])} />
}

export function Partitions({ group }: Props) {
  const empty = (
    <Empty title="There are no partitions">
      <p>They appear when a consumer of the group has an assignment or a committed offset.</p>
    </Empty>
  )
  return (
    <Table
      label="Partitions"
      rows={group.partitions}
      columns={group.type === "share" ? sharedPartitionColumns : partitionColumns}
      keyOf={placeKey}
      empty={empty}
    />
  )
}

const memberColumns: readonly Column<Member & { readonly lag: number }>[] = [
  { title: "Member", value: ({ name }) => name },
  { title: "Client id", value: ({ clientId }) => clientId, width: 11, isMinor: true },
  { title: "Host", value: ({ host }) => host, width: 9, isMinor: true },
  { title: "Partitions", value: ({ partitions }) => partitionsText(partitions) },
  { title: "Lag", value: ({ lag }) => lag, show: ({ lag }) => countText(lag), isNumber: true },
  { title: "State", value: ({ state }) => state },
  {
    title: "Heartbeat",
    value: ({ sinceHeartbeatMs }) => sinceHeartbeatMs,
    show: ({ sinceHeartbeatMs: ms }) => (ms === null ? "–" : `${durationText(ms)} ago`),
    isNumber: true,
  },
]

const workerColumns = memberColumns.filter(({ title }) => title !== "Lag")

export function Members({ group }: Props) {
  const rows = useMemo(() => {
    const lags = new Map<string | null, number>()
    for (const { memberId, lag } of group.partitions) lags.set(memberId, (lags.get(memberId) ?? 0) + (lag ?? 0))
    return group.members?.map((member) => ({ ...member, lag: lags.get(member.id) ?? 0 }))
  }, [group])
  if (rows === undefined) return <Empty title={`The brokers do not describe the members of this ${group.type} group`} />
  const empty = (
    <Empty title="The group has no members">
      {group.type === "share" || group.tasks !== null ? (
        <p>Start your application.</p>
      ) : (
        <>
          <p>Start your application. This command also joins the group, and commits the records that it prints:</p>
          <StartConsumer group={group} />
        </>
      )}
    </Empty>
  )
  return (
    <Table
      label="Members"
      rows={rows}
      columns={group.type === "share" ? workerColumns : memberColumns}
      keyOf={({ id }) => id}
      empty={empty}
    />
  )
}

const taskColumns: readonly Column<MemberTasks>[] = [
  { title: "Member", value: ({ memberId }) => memberId },
  { title: "Active", value: ({ active }) => active },
  { title: "Standby", value: ({ standby }) => standby },
  { title: "Endpoint", value: ({ endpoint }) => endpoint, isMinor: true },
]

export function Tasks({ group: { tasks } }: Props) {
  const empty = <Empty title="The application does not run" />
  return <Table label="Tasks" rows={tasks ?? []} columns={taskColumns} keyOf={(row) => row.memberId} empty={empty} />
}

const isProblem = ({ type }: GroupEvent): boolean => type === "member-missed-deadline" || type === "member-fenced"

export function Rebalances({ group: { events } }: Props) {
  if (events === null)
    return (
      <Empty title="The coordinator has not reported the rebalances">
        <p>Only Ottla's brokers report them. With Apache Kafka, search for the group in the log of its coordinator.</p>
      </Empty>
    )
  if (events.length === 0) return <Empty title="There were no events since the coordinator started" />
  return (
    <ol class="card timeline" aria-label="Events of the group, newest first">
      {events.map((event, index) => (
        <li key={events.length - index} class={isProblem(event) ? "warn" : undefined}>
          <Time ms={event.atMs} />
          {event.type === "rebalance-started" ? <strong>{event.text}</strong> : <span>{event.text}</span>}
        </li>
      ))}
    </ol>
  )
}
