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

const hasProblem = ({ reason }: ListedQueue): boolean => reason.tone === "warn" || reason.tone === "bad"

const columns: readonly Column<ListedQueue>[] = [
  { title: "Queue", value: ({ id }) => id, show: ({ id }) => <a href={href(["queues", id])}>{id}</a> },
  {
    title: "Problem",
    value: (queue) => (hasProblem(queue) ? queue.reason.title : ""),
    show: (queue) => hasProblem(queue) && <Badge tone={queue.reason.tone ?? undefined}>{queue.reason.title}</Badge>,
    width: 12,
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
        countText(jobs?.dead) + (jobs?.dead === 0 && jobs.hasMoreDead ? "+" : "")
      ),
    isNumber: true,
  },
  minor(numberColumn("Workers", ({ members }) => members)),
  { title: "Topics", value: ({ topics }) => topics.join(", "), isMinor: true },
  { title: "Rules", value: ({ jobs }) => jobs?.rules ?? "", isMinor: true },
]

/** The lag is only a substitute for counts that are missing. */
function columnsFor(rows: readonly ListedQueue[]): Column<ListedQueue>[] {
  const isShown: Record<string, boolean> = {
    Problem: rows.some(hasProblem),
    Lag: rows.some(({ jobs }) => jobs === null),
    Rules: rows.some(({ jobs }) => jobs?.rules !== undefined),
  }
  return columns.filter(({ title }) => isShown[title] ?? true)
}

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
              columns={columnsFor(rows)}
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
