/** Reads from a delivery window how far a job is: its state, its attempts and its next time. */
import type { Offset } from "../../core/base/ids.js"
import type { DeliveryWindow } from "./delivery-window.js"
import { attemptsOf, awaitsLetter, isFinished } from "./runs.js"
import { heldMs } from "./waiting-records.js"

export interface JobProgress {
  readonly state: "delayed" | "ready" | "running"
  /** Those that have begun. */
  readonly attempts: number
  /** The wall time until which it is delayed. 0: it is not delayed, or waits for another job of its key. */
  readonly notBeforeMs: number
  /** It waits for a worker that can decode it. */
  readonly isDeclined?: boolean
}

/** Undefined: the job is finished. A record that no fetch or scan has read counts as ready. */
export function progressAt({ runs, waiting }: DeliveryWindow, offset: Offset, wallMs: number): JobProgress | undefined {
  if (offset < runs.start) return undefined
  const run = runs.at(offset)
  if (run === undefined) return { state: "ready", attempts: 0, notBeforeMs: 0 }
  if (!isFinished(run)) {
    const state = run.state === "acquired" || awaitsLetter(run) ? "running" : "ready"
    return { state, attempts: attemptsOf(run), notBeforeMs: 0 }
  }
  const batch = waiting.at(offset)
  if (batch === undefined) return undefined
  const attempts = attemptsOf(batch)
  const isDeclined = attempts === 0 && (batch.declines ?? 0) > 0
  if (batch.notBeforeMs <= wallMs) return { state: "ready", attempts, notBeforeMs: 0, isDeclined }
  return { state: "delayed", attempts, notBeforeMs: batch.notBeforeMs === heldMs ? 0 : batch.notBeforeMs, isDeclined }
}
