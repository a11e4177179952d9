/** Lists the queues, which are the share groups. */
import type { ListedQueue } from "../../../shared/queues.js"
import { refreshMs, useCall } from "../../kit/api.js"
import { minor, numberColumn } from "../../kit/columns.js"
import { Command, useOttla } from "../../kit/command.js"
import { countText } from "../../kit/format.js"
import { Badge, Empty, Loaded, Page } from "../../kit/layout.js"
import { href } from "../../kit/router.js"
import { type Column, Table } from "../../kit/table.js"
import { Gaps } from "../topics/parts.js"
import { Schedules } from "./schedules.js"

const columns: readonly Column<ListedQueue>[] = [
  {
    title: "Queue",
    value: ({ id }) => id,
    show: ({ id, jobs }) => (
      <>
        <a href={href(["queues", id])}>{id}</a>
        {jobs?.rules && (
          <>
            {" "}
            <Badge>{jobs.rules}</Badge>
          </>
        )}
      </>
    ),
  },
  numberColumn("Lag", ({ lag }) => lag),
  numberColumn("Ready", ({ jobs }) => jobs?.ready ?? null),
  minor(numberColumn("Delayed", ({ jobs }) => jobs && jobs.delayed - jobs.retrying)),
  minor(numberColumn("Retrying", ({ jobs }) => jobs?.retrying ?? null)),
  minor(numberColumn("Running", ({ jobs }) => jobs?.running ?? null)),
  {
    title: "Dead",
    value: ({ jobs }) => jobs?.dead ?? null,
    show: ({ id, jobs }) =>
      jobs?.dead ? (
        <a
          class="badge bad"
          href={href(["queues", id], { tab: "dead letters" })}
        >{`${jobs.dead}${jobs.hasMoreDead ? "+" : ""}`}</a>
      ) : (
        countText(jobs?.dead)
      ),
    isNumber: true,
  },
  minor(numberColumn("Workers", ({ members }) => members)),
  { title: "Topics", value: ({ topics }) => topics.join(", "), isMinor: true },
]

/** The lag is only a substitute for counts that are missing. */
const withoutLag = columns.filter(({ title }) => title !== "Lag")

export function QueuesPage() {
  const queues = useCall("queues.list", {}, refreshMs)
  const ottla = useOttla()
  const empty = (
    <Empty title="There are no queues">
      <p>A queue is a share group. It appears when its first worker starts:</p>
      <Command line={`${ottla(["queue", "work"], ["my-queue"], ["--topic", "TOPIC"])} -- PROGRAM`} />
    </Empty>
  )
  return (
    <Page title="Queues">
      <Loaded result={queues}>
        {({ rows, gaps }) => (
          <>
            <Gaps gaps={gaps} />
            <Table
              label="Queues"
              rows={rows}
              columns={rows.every(({ jobs }) => jobs !== null) ? withoutLag : columns}
              keyOf={({ id }) => id}
              empty={gaps.length > 0 ? null : empty}
            />
          </>
        )}
      </Loaded>
      <Schedules />
    </Page>
  )
}
