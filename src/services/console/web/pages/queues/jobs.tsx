/** Shows the ready, the delayed or the retrying jobs of a queue, or the job of one key. */
import { useState } from "preact/hooks"
import type { Job, JobPlace, JobState, KeyedJob } from "../../../shared/queues.js"
import { refreshMs, useCall } from "../../kit/api.js"
import { Select, TextField } from "../../kit/fields.js"
import { Badge, Empty, Facts, Loaded, Time, type Tone } from "../../kit/layout.js"
import { href, setParams, useParam } from "../../kit/router.js"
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

/** A text of a user, with its invisible characters. */
export const UserText = ({ text }: { readonly text: string }) => <ContentLine content={{ form: "text", text }} />

const tones: Partial<Record<KeyedJob["state"], Tone>> = { done: "good", failed: "bad", cancelled: "warn" }

function Outcome({ job }: { readonly job: KeyedJob | null }) {
  if (job === null) return <Empty title="You may not read the results of this queue" />
  const { state, attempts, notBefore, result, reason } = job.last ?? job
  if (state === "unknown") return <Empty title="The queue has no unfinished job and no outcome for this key" />
  const none = state === "done" && reason === undefined ? "Its worker has reported none." : undefined
  return (
    <div class="job-outcome">
      <Facts
        facts={{
          State: <Badge tone={tones[state]}>{state}</Badge>,
          Attempts: attempts?.toString(),
          Due: notBefore === undefined ? undefined : <Time ms={notBefore} />,
          Result: result === undefined ? none : <ContentLine content={result} />,
          Error: reason === undefined ? undefined : <UserText text={reason} />,
        }}
      />
      {job.last && (
        <p class="muted">An outbox has sent this job. A later job of the key may still be in that outbox.</p>
      )}
    </div>
  )
}

export function JobOfKey({ group, topics }: { readonly group: string; readonly topics: readonly string[] }) {
  const [key] = useParam("key")
  const [named, setTopic] = useParam("topic")
  const [typed, setTyped] = useState<string>()
  const topic = topics.includes(named) ? named : topics[0]
  const result = useCall("jobs.find", key === "" || topic === undefined ? undefined : { group, topic, key }, refreshMs)
  const onSubmit = (event: Event) => {
    event.preventDefault()
    setParams({ key: typed ?? key }, true)
    setTyped(undefined)
  }
  return (
    <>
      <form class="row job-search" onSubmit={onSubmit}>
        {topics.length > 1 && <Select label="Topic" value={topic!} options={topics} onChange={setTopic} />}
        <TextField label="Key" value={typed ?? key} onChange={setTyped} isRequired />
        <button type="submit">Find</button>
      </form>
      {key !== "" && <Loaded result={result}>{(job) => <Outcome job={job} />}</Loaded>}
    </>
  )
}
