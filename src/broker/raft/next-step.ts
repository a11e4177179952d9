/**
 * Decides what a follower does with its log after the leader has compared its position.
 *
 * Committed metadata is never removed, so a leader that lacks it is not followed.
 */
import type { Offset } from "../../core/base/ids.js"
import { type LogView, type PositionComparison, truncationOffset } from "./log-view.js"
import type { SnapshotId } from "./snapshot-file.js"

export type NextStep =
  /** Append the received records. */
  | { readonly kind: "append" }
  | { readonly kind: "cut"; readonly offset: Offset }
  | { readonly kind: "read snapshot"; readonly id: SnapshotId }
  /** The leader lacks records that are committed here. The logs agree at most below `agreed`. */
  | { readonly kind: "refuse"; readonly agreed: Offset }
  /** Do nothing. */
  | { readonly kind: "wait" }

/** `committed`: all records of this log below it are committed. */
export function nextStep(log: LogView, committed: Offset, comparison: PositionComparison): NextStep {
  if (comparison.kind === "valid") return { kind: "append" }
  if (comparison.kind === "snapshot") {
    const { id } = comparison
    // A snapshot that is ahead of this whole log replaces it.
    return id.endOffset < committed ? { kind: "refuse", agreed: id.endOffset } : { kind: "read snapshot", id }
  }
  const offset = truncationOffset(log, comparison)
  if (offset < committed || committed === log.logEndOffset) return { kind: "refuse", agreed: offset }
  return offset < log.logEndOffset ? { kind: "cut", offset } : { kind: "wait" }
}
