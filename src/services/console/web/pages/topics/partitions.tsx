/** The partitions of a topic, with their replicas, offsets and problems. */
import { Fragment } from "preact"
import { useMemo } from "preact/hooks"
import type { PartitionRow } from "../../../shared/topics.js"
import { refreshMs, useCall } from "../../kit/api.js"
import { Checkbox } from "../../kit/fields.js"
import { bytesText, countText } from "../../kit/format.js"
import { Badge, Empty, Loaded } from "../../kit/layout.js"
import { href, useParam } from "../../kit/router.js"
import { type Column, Table } from "../../kit/table.js"
import { Gaps, offsetsNote } from "./parts.js"

const brokers = (title: string, width: number, of: (row: PartitionRow) => readonly number[]): Column<PartitionRow> => ({
  title,
  width,
  value: (row) => of(row).join(", "),
  show: (row) =>
    of(row).map((id, index) => (
      <Fragment key={id}>
        {index > 0 && ", "}
        <a href={href(["brokers", id])} aria-label={`Broker ${id}`}>
          {id}
        </a>
      </Fragment>
    )),
})

const numbers = (title: string, of: (row: PartitionRow) => number | null, text = countText): Column<PartitionRow> => ({
  title,
  width: 9,
  isNumber: true,
  value: of,
  show: (row) => text(of(row)),
})

const columnsOf = (topic: string, mayRead: boolean): Column<PartitionRow>[] => [
  {
    title: "Partition",
    width: 7,
    value: ({ partition }) => partition,
    show: ({ partition }) =>
      mayRead ? (
        <a href={href(["topics", topic], { partition })} aria-label={`Records of partition ${partition}`}>
          {partition}
        </a>
      ) : (
        partition
      ),
  },
  brokers("Leader", 6, ({ leader }) => (leader === null ? [] : [leader])),
  brokers("Replicas", 8, ({ replicas }) => replicas),
  brokers("In sync", 8, ({ isr }) => isr),
  numbers("Start", ({ start }) => start),
  numbers("End", ({ end }) => end),
  numbers("Offsets", ({ start, end }) => (start === null || end === null ? null : end - start)),
  numbers("Size", ({ bytes }) => bytes, bytesText),
  {
    title: "Problems",
    value: ({ problems }) => problems.join("; "),
    show: ({ problems, leader }) =>
      problems.length > 0 && <Badge tone={leader === null ? "bad" : "warn"}>{problems.join("; ")}</Badge>,
  },
]

export function Partitions({ topic, mayRead }: { readonly topic: string; readonly mayRead: boolean }) {
  const result = useCall("topics.partitions", { name: topic }, refreshMs)
  const [problems, setProblems] = useParam("problems")
  const columns = useMemo(() => columnsOf(topic, mayRead), [topic, mayRead])
  const rows = useMemo(
    () => (result.data?.rows ?? []).filter((each) => problems === "" || each.problems.length > 0),
    [result.data, problems],
  )
  return (
    <Loaded result={result}>
      {({ gaps }) => (
        <>
          <Table
            label="partitions"
            rows={rows}
            columns={columns}
            keyOf={({ partition }) => partition}
            tools={
              <Checkbox
                label="Only with problems"
                value={problems !== ""}
                onChange={(is) => setProblems(is ? "1" : "")}
              />
            }
            empty={<Empty title="No partition has a problem" />}
          />
          <Gaps gaps={gaps} />
          <p class="muted">{offsetsNote}</p>
        </>
      )}
    </Loaded>
  )
}
