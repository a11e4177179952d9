/** Counts the records of one operator. */
import type { Failure } from "../errors.js"

export type DropReason =
  | "null key"
  | "null value"
  | "late"
  | "duplicate"
  | "negative timestamp"
  | "older version"
  | "outdated answer"
  | "skipped after an error"
  | "dead letter"

export type DropCause = Failure | Pick<Failure, "operator" | "record">

export class OperatorCounts {
  received = 0
  sent = 0
  readonly dropped = new Map<DropReason, number>()
  /** Time of the last received record. -1: none. */
  lastTimestamp = -1
  /** For windows: the largest distance by which a record was older than an earlier one. */
  latenessMsMax = 0

  /** With `_cause`, an application may write a warning. */
  drop(reason: DropReason, _cause?: DropCause): void {
    this.dropped.set(reason, (this.dropped.get(reason) ?? 0) + 1)
  }
}
