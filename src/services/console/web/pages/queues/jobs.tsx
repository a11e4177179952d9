/** Shows the ready, the delayed or the retrying jobs of a queue. */
import type { Job, JobPlace, JobState } from "../../../shared/queues.js"
import { refreshMs, useCall } from "../../kit/api.js"
import { Empty, Loaded, Time } from "../../kit/layout.js"
import { href, useParam } from "../../kit/router.js"
import { type Column, Rows } from "../../kit/table.js"
import { ContentLine } from "../records/list.js"
import { recordId } from "../records/view.js"
import { Pager } from "./pager.js"

export const detailsHref = (place: JobPlace): string =>
  href(["topics", place.topic], {
    from: "offset",
    partition: place.partition,
    offset: place.offset,
    record: recordId(place),
  })

export const placeText = ({ topic, partition, offset }: JobPlace): string => `${topic}-${partition}@${offset}`

function placeOf(text: string): JobPlace | undefined {
  const [, topic, partition, offset] = /^(.+)-(\d{1,9})@(\d{1,15})$/.exec(text) ?? []
  return topic === undefined ? undefined : { topic, partition: Number(partition), offset: Number(offset) }
}

const keyOf = ({ place }: Job): string => placeText(place)

const columnsWith = (timeTitle: string): Column<Job>[] => [
  { title: "Job", width: 12, value: keyOf, show: (row) => <a href={detailsHref(row.place)}>{keyOf(row)}</a> },
  {
    title: timeTitle,
    width: 13.5,
    isMinor: true,
    show: ({ dueMs, record }) => <Time ms={dueMs ?? record?.timestamp ?? null} />,
  },
  {
    title: "Key",
    width: 10,
    isMinor: true,
    value: ({ record }) => record?.key?.text ?? null,
    show: ({ record }) => (record?.key ? <ContentLine content={record.key} /> : "–"),
  },
  {
    title: "Value",
    value: ({ record }) => record?.value?.text ?? null,
    show: ({ record }) => (record === null ? "(not readable)" : <ContentLine content={record.value} />),
  },
  { title: "Deliveries", width: 6.5, isMinor: true, isNumber: true, value: (row) => row.deliveryCount },
]

const lists = {
  ready: { label: "Ready jobs", columns: columnsWith("Ready since") },
  delayed: { label: "Delayed jobs", columns: columnsWith("Due") },
  retrying: { label: "Retrying jobs", columns: columnsWith("Next attempt") },
} as const

export function JobList({ group, state }: { readonly group: string; readonly state: JobState }) {
  const from = placeOf(useParam("from")[0])
  const result = useCall("jobs.list", { group, state, from }, refreshMs)
  return (
    <Loaded result={result}>
      {({ rows, next }) => (
        <>
          {rows.length > 0 ? (
            <Rows {...lists[state]} rows={rows} keyOf={keyOf} />
          ) : (
            <Empty title={from || next ? `This page has no ${state} jobs` : `There are no ${state} jobs`} />
          )}
          {state === "retrying" && rows.length > 0 && <p class="muted">The logs of the workers have the errors.</p>}
          <Pager next={next && placeText(next)} />
        </>
      )}
    </Loaded>
  )
}
