/** Exports the records of a list or a search. It reads them again, because the page has only the start of each. */
import { useEffect, useRef, useState } from "preact/hooks"
import type { Failure } from "../../../shared/calls.js"
import { pageRecordsMax, type RecordQuery, type Remaining, type Start } from "../../../shared/records.js"
import { Dialog } from "../../kit/action.js"
import { call, failureOf } from "../../kit/api.js"
import { download } from "../../kit/download.js"
import { Select } from "../../kit/fields.js"
import { bytesText, countText, plural } from "../../kit/format.js"
import { Failed, Note } from "../../kit/layout.js"
import { exportForms } from "./export-text.js"

/** The file is in the memory of the browser until it is saved. */
const exportRecordsMax = 100_000
const exportLengthMax = 200e6

interface ExportProps {
  readonly query: RecordQuery
  readonly start: Start
  /** Where the list has begun. Null: at the present end. */
  readonly cursor: readonly Remaining[] | null
  /** The number of records that the page has found. */
  readonly count: number
}

export function ExportButton(props: ExportProps) {
  const [isOpen, setOpen] = useState(false)
  return (
    <>
      <button type="button" aria-haspopup="dialog" onClick={() => setOpen(true)}>
        Export
      </button>
      {isOpen && (
        <Dialog title="Export records" onClose={() => setOpen(false)}>
          <ExportForm {...props} />
        </Dialog>
      )}
    </>
  )
}

interface Progress {
  readonly count: number
  readonly problems: readonly string[]
  /** Undefined: it is running. */
  readonly ending?: string
}

interface Job extends ExportProps {
  readonly form: keyof typeof exportForms
  readonly signal: AbortSignal
  isStopped(): boolean
  report(progress: Progress): void
}

async function save({ query, start, form, signal, ...job }: Job): Promise<void> {
  const parts = [exportForms[form].start]
  const problems = new Set<string>()
  let { cursor } = job
  let [count, length] = [0, 0]
  while (cursor?.length !== 0 && count < job.count && length < exportLengthMax && !job.isStopped()) {
    job.report({ count, problems: [...problems] })
    const limit = Math.min(pageRecordsMax, job.count - count)
    const page = await call("records.read", { ...query, start, cursor, limit, isComplete: true }, { signal })
    parts.push(exportForms[form].textOf(query.topic, page.records))
    for (const problem of page.problems) problems.add(problem)
    cursor = page.cursor
    count += page.records.length
    length += parts.at(-1)!.length
  }
  download(`${query.topic}.${form}`, parts)
  const isAtLimit = cursor?.length !== 0 && (count >= exportRecordsMax || length >= exportLengthMax)
  const ending = isAtLimit ? " The export has reached its limit; ottla cat has no limit." : ""
  job.report({ count, problems: [...problems], ending })
}

const formNames = [
  ["jsonl", "JSON lines"],
  ["csv", "CSV"],
] as const

function ExportForm(props: ExportProps) {
  const [form, setForm] = useState<Job["form"]>("jsonl")
  const [amount, setAmount] = useState<"found" | "all">("found")
  const [progress, setProgress] = useState<Progress>()
  const [error, setError] = useState<Failure>()
  const [leaving] = useState(() => new AbortController())
  const isStopped = useRef(false)
  useEffect(() => () => leaving.abort(), [leaving])
  const isRunning = progress !== undefined && progress.ending === undefined
  const found = Math.min(props.count, exportRecordsMax)
  const onSubmit = (event: Event) => {
    event.preventDefault()
    isStopped.current = isRunning
    if (isRunning) return
    setError(undefined)
    const count = amount === "all" ? exportRecordsMax : found
    const job = { ...props, count, form, signal: leaving.signal, report: setProgress }
    save({ ...job, isStopped: () => isStopped.current }).catch((thrown) => {
      setProgress(undefined)
      setError(failureOf(thrown))
    })
  }
  const amounts = [
    ["found", `The ${props.cursor === null ? "newest" : "first"} ${plural(found, "record")}`],
    ["all", `All, up to ${countText(exportRecordsMax)} records or ${bytesText(exportLengthMax)}`],
  ] as const
  return (
    <form class="stack" onSubmit={onSubmit}>
      <Select<typeof amount> label="Records" options={amounts} value={amount} onChange={setAmount} />
      <Select<typeof form> label="Format" options={formNames} value={form} onChange={setForm} />
      <p role="status" aria-live={isRunning ? "off" : "polite"}>
        {progress && `${isRunning ? "Read" : "Saved"}: ${plural(progress.count, "record")}.${progress.ending ?? ""}`}
      </p>
      {progress?.problems[0] && <Note tone="warn">{progress.problems.join(" ")}</Note>}
      {error && <Failed error={error} />}
      <button type="submit" class="primary">
        {isRunning ? "Stop and save" : "Save the file"}
      </button>
    </form>
  )
}
