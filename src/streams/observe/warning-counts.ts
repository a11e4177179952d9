/** Counts the records of an operator, and warns about those that it drops. */
import type { Env } from "../../core/env/env.js"
import { type DropCause, type DropReason, OperatorCounts } from "../engine/counts.js"
import { failureText, lateText, recordText } from "../errors.js"

/** An operator writes at most one warning per reason in this time. */
export const warningIntervalMs = 10_000
/** The message of an error may repeat a whole record. */
const warningCharactersMax = 1_000

/** Other records without an error are dropped on purpose. */
const remedies: Partial<Record<DropReason, string>> = {
  "null key": "it has no key. Produce it with one, or use selectKey or groupBy",
  late: lateText,
  "negative timestamp": "the option `timestamp` has returned a negative time",
}

export class WarningCounts extends OperatorCounts {
  readonly #warnedMs = new Map<DropReason, number>()

  constructor(private readonly env: Env) {
    super()
  }

  override drop(reason: DropReason, cause?: DropCause): void {
    super.drop(reason)
    if (cause === undefined || !("error" in cause || reason in remedies)) return
    const nowMs = this.env.clock.monotonicMs()
    if (nowMs - (this.#warnedMs.get(reason) ?? Number.NEGATIVE_INFINITY) < warningIntervalMs) return
    this.#warnedMs.set(reason, nowMs)
    const outcome = reason === "skipped after an error" ? "is skipped" : "becomes a dead letter"
    const message =
      "error" in cause
        ? `a record ${outcome}: ${failureText(cause)}`
        : `the operator ${cause.operator} drops ${recordText(cause.record)}: ${remedies[reason]}`
    this.env.log.log("warn", message.slice(0, warningCharactersMax), { soFar: this.dropped.get(reason)! })
  }
}
