/** The table of groups, for the cluster or for one topic. */
import type { ListedGroup } from "../../../shared/groups.js"
import { refreshMs, useCall } from "../../kit/api.js"
import { Command, useOttla } from "../../kit/command.js"
import { countText } from "../../kit/format.js"
import { Badge, Empty, Loaded } from "../../kit/layout.js"
import { href } from "../../kit/router.js"
import { type Column, Table } from "../../kit/table.js"
import { Gaps } from "../topics/parts.js"

const linkedTopicsMax = 5

const columns: readonly Column<ListedGroup>[] = [
  { title: "Group", value: ({ id }) => id, show: ({ id }) => <a href={href(["groups", id])}>{id}</a> },
  { title: "Lag", value: ({ lag }) => lag, show: ({ lag }) => countText(lag), isNumber: true },
  {
    title: "Reason",
    value: ({ reason }) => reason.title,
    show: ({ reason }) => <Badge tone={reason.tone ?? undefined}>{reason.title}</Badge>,
    width: 16,
  },
  { title: "State", value: ({ state }) => state, width: 11 },
  { title: "Members", value: ({ members }) => members, isNumber: true, width: 7 },
  { title: "Type", value: ({ type }) => type, width: 7 },
  {
    title: "Topics",
    value: ({ topics }) => topics.join(", "),
    show: ({ topics }) => (
      <>
        {topics.slice(0, linkedTopicsMax).map((topic, index) => (
          <span key={topic}>
            {index > 0 && ", "}
            <a href={href(["topics", topic])}>{topic}</a>
          </span>
        ))}
        {topics.length > linkedTopicsMax && ` and ${topics.length - linkedTopicsMax} more`}
      </>
    ),
  },
]
const columnsOfTopic = columns.slice(0, -1)

export function GroupTable({ topic }: { readonly topic?: string }) {
  const groups = useCall("groups.list", { topic }, refreshMs)
  const ottla = useOttla()
  const empty = (
    <Empty title={topic === undefined ? "There are no groups" : "No group reads this topic"}>
      <p>A group appears when a consumer joins it or commits an offset. To start one:</p>
      <Command line={ottla(["consume"], [topic ?? "TOPIC"], ["--group", "my-group"])} />
    </Empty>
  )
  return (
    <Loaded result={groups}>
      {({ rows, gaps }) => (
        <>
          <Gaps gaps={gaps} />
          <Table
            label="Groups"
            rows={rows}
            columns={topic === undefined ? columns : columnsOfTopic}
            keyOf={({ id }) => id}
            empty={gaps.length > 0 ? null : empty}
          />
        </>
      )}
    </Loaded>
  )
}
