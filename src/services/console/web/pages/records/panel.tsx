/** The panel beside the list for one record, with buttons and keys for the records around it. */
import type { ComponentChildren } from "preact"
import { useEffect, useLayoutEffect, useRef } from "preact/hooks"
import type { ShownRecord } from "../../../shared/records.js"
import { setParams } from "../../kit/router.js"
import { useIsNarrow } from "../../kit/table.js"
import { recordId } from "./view.js"

const stepOfKey: Readonly<Record<string, number>> = { j: 1, ArrowDown: 1, k: -1, ArrowUp: -1 }
const openLink = (): HTMLElement | null => document.querySelector(".record-list [aria-current]")

function close(): void {
  openLink()?.focus()
  setParams({ record: undefined })
}

interface PanelProps {
  readonly title: string
  readonly id: string
  readonly records: readonly ShownRecord[]
  readonly children: ComponentChildren
}

export function Panel({ title, id, records, children }: PanelProps) {
  const own = useRef<HTMLElement>(null)
  const at = records.findIndex((each) => recordId(each) === id)
  const isLast = at + 1 === records.length
  const move = (step: number) => {
    const record = records[at + step]
    if (record !== undefined) setParams({ record: recordId(record) })
  }
  useLayoutEffect(() => {
    const onKey = (event: KeyboardEvent) => {
      const { key, ctrlKey, metaKey, altKey } = event
      // The arrow keys scroll a value that has the focus.
      const others = `dialog, input:not([type=checkbox]), textarea, select${key.startsWith("Arrow") ? ", pre" : ""}`
      if (ctrlKey || metaKey || altKey || (event.target as Element).closest(others)) return
      if (key === "Escape") close()
      else if (stepOfKey[key] === undefined) return
      else move(stepOfKey[key])
      event.preventDefault()
    }
    addEventListener("keydown", onKey)
    return () => removeEventListener("keydown", onKey)
  })
  useEffect(() => own.current!.focus({ preventScroll: true }), [])
  const isNarrow = useIsNarrow()
  useEffect(() => {
    // The controls above the panel fill most of a narrow screen.
    if (isNarrow) own.current!.scrollIntoView()
  }, [isNarrow])
  useEffect(() => openLink()?.scrollIntoView({ block: "nearest" }), [id])
  return (
    <section ref={own} class="card stack tight record-panel" aria-label="Record" tabIndex={-1}>
      <div class="row">
        <h2 aria-live="polite">{title}</h2>
        <div class="row end">
          <button
            type="button"
            title={at <= 0 ? "The list has no record before this one." : "Key: k or ↑"}
            aria-disabled={at <= 0}
            onClick={() => move(-1)}
          >
            Previous
          </button>
          <button
            type="button"
            title={isLast ? "The list has no record after this one." : "Key: j or ↓"}
            aria-disabled={isLast}
            onClick={() => move(1)}
          >
            Next
          </button>
          <button type="button" title="Key: Escape" onClick={close}>
            Close
          </button>
        </div>
      </div>
      {children}
    </section>
  )
}
