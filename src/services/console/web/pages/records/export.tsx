/** Exports the records of a list or a search. It reads them again, because the page has only the start of each. */
import { useEffect, useRef, useState } from "preact/hooks"
import type { Failure } from "../../../shared/calls.js"
import {
  allRecords,
  exportLengthMax,
  exportRecords,
  exportRecordsMax,
  type Selection,
} from "../../../shared/record-export.js"
import type { RecordQuery, Start } from "../../../shared/records.js"
import { Dialog } from "../../kit/action.js"
import { call, failureOf } from "../../kit/api.js"
import { download } from "../../kit/download.js"
import { Select } from "../../kit/fields.js"
import { bytesText, countText, plural } from "../../kit/format.js"
import { Failed, Note } from "../../kit/layout.js"
import { exportForms } from "./export-text.js"

interface ExportProps {
  readonly query: RecordQuery
  readonly start: Start
  /** The records that the page has found. */
  readonly found: Selection & { readonly count: number }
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
  /** Undefined: it is running. */
  readonly lacks?: readonly string[]
}

interface Job extends Pick<ExportProps, "query" | "start"> {
  readonly selection: Selection
  readonly form: keyof typeof exportForms
  readonly signal: AbortSignal
  isStopped(): boolean
  report(progress: Progress): void
}

async function save({ query, start, selection, form, signal, isStopped, report }: Job): Promise<void> {
  const parts = [exportForms[form].startOf(query)]
  let count = 0
  report({ count })
  const lacks = await exportRecords(selection, {
    isStopped,
    read: (part) => call("records.read", { ...query, start, ...part, isComplete: true }, { signal }),
    write(records) {
      parts.push(exportForms[form].textOf(query, records))
      count += records.length
      report({ count })
      return parts.at(-1)!.length
    },
  })
  download(`${query.topic}${lacks.length > 0 ? "-incomplete" : ""}.${form}`, parts)
  report({ count, lacks })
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
  const isRunning = progress !== undefined && progress.lacks === undefined
  const onSubmit = (event: Event) => {
    event.preventDefault()
    if (isRunning) return
    isStopped.current = false
    setError(undefined)
    const selection = amount === "all" ? allRecords : props.found
    const job = { ...props, selection, form, signal: leaving.signal, report: setProgress }
    save({ ...job, isStopped: () => isStopped.current }).catch((thrown) => {
      setProgress(undefined)
      setError(failureOf(thrown))
    })
  }
  const amounts = [
    ["found", `The ${props.found.only ? "shown" : "first"} ${plural(props.found.count, "record")}`],
    ["all", `All, up to ${countText(exportRecordsMax)} records or ${bytesText(exportLengthMax)}`],
  ] as const
  return (
    <form class="stack" onSubmit={onSubmit}>
      <Select<typeof amount> label="Records" options={amounts} value={amount} onChange={setAmount} />
      <Select<typeof form> label="Format" options={formNames} value={form} onChange={setForm} />
      <div class="row">
        <button type="submit" class="primary" aria-disabled={isRunning}>
          Save the file
        </button>
        {isRunning && (
          <button type="button" onClick={() => (isStopped.current = true)}>
            Stop and save
          </button>
        )}
      </div>
      <p role="status" aria-live={isRunning ? "off" : "polite"}>
        {progress && `${isRunning ? "Read" : "Saved"}: ${plural(progress.count, "record")}.`}
      </p>
      {progress?.lacks?.[0] && <Note tone="warn">The file is incomplete. {progress.lacks.join(" ")}</Note>}
      {error && <Failed error={error} />}
    </form>
  )
}
