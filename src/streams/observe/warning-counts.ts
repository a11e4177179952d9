/** Counts the records of an operator, and warns about those that are skipped or become dead letters. */
import type { Env } from "../../env/env.js"
import { type DropReason, OperatorCounts } from "../engine/counts.js"
import { type Failure, failureText } from "../errors.js"

/** An operator writes at most one warning in this time. */
export const warningIntervalMs = 10_000
/** The message of an error may repeat a whole record. */
const warningCharactersMax = 1_000

export class WarningCounts extends OperatorCounts {
  #warnedMs = Number.NEGATIVE_INFINITY

  constructor(private readonly env: Env) {
    super()
  }

  override drop(reason: DropReason, failure?: Failure): void {
    super.drop(reason)
    if (failure === undefined) return
    const nowMs = this.env.clock.monotonicMs()
    if (nowMs - this.#warnedMs < warningIntervalMs) return
    this.#warnedMs = nowMs
    const outcome = reason === "dead letter" ? "becomes a dead letter" : "is skipped"
    const message = `a record ${outcome}: ${failureText(failure)}`.slice(0, warningCharactersMax)
    this.env.log.log("warn", message, { soFar: this.dropped.get(reason)! })
  }
}
