/** Checks the results that members report for their records, and applies them to a window. `nowMs` is monotonic. */
import type { Offset } from "../../core/base/ids.js"
import { Errors } from "../../core/protocol/errors.js"
import { jobActions, jobOutcomes } from "../../core/protocol/messages/queue-jobs.js"
import { Decoding, nextWaitMs } from "./declined-jobs.js"
import { type AcknowledgedRange, acknowledgeTypes, type DeliveryWindow, type Refusal } from "./delivery-window.js"
import { isFinished, type Lock, type Run, sizeOf } from "./runs.js"

/** A job of SettleJobs. */
export interface SettledJob {
  readonly offset: Offset
  readonly deliveryCount: number
  readonly action: number
  readonly delayMs: number
  readonly isReported: boolean
  readonly report: Uint8Array | null
}

/** The worker has given the job to its handler. */
const typesOfDecoded: readonly number[] = [acknowledgeTypes.accept, acknowledgeTypes.release, acknowledgeTypes.renew]

/**
 * Applies all ranges or none. As in Kafka, records before the start are ignored. `renewed` is the lock of renewed
 * records, or undefined if the group does not allow renewals.
 */
export function acknowledgeRanges(
  window: DeliveryWindow,
  memberId: string,
  ranges: readonly AcknowledgedRange[],
  renewed: Lock | undefined,
  nowMs: number,
): Refusal | undefined {
  for (const range of ranges) {
    const refusal = check(window, memberId, range, renewed)
    if (refusal !== undefined) return refusal
  }
  for (const { firstOffset, lastOffset, acknowledgeTypes: types } of ranges) {
    for (let first = Math.max(firstOffset, window.runs.start); first <= lastOffset;) {
      const type = types[types.length === 1 ? 0 : first - firstOffset]!
      let last = types.length === 1 ? lastOffset : first
      while (last < lastOffset && types[last + 1 - firstOffset] === type) last++
      window.runs.change(first, last, (run) => apply(window, run, type, renewed, nowMs))
      first = last + 1
    }
  }
  window.settle()
  return undefined
}

/** One of `jobOutcomes`: `done` if the delivery has the lock of its job, and the action may follow. */
export function checkJob(window: DeliveryWindow, { offset, deliveryCount, action }: SettledJob, nowMs: number): number {
  if (offset < window.runs.start) return jobOutcomes.finished
  const found = window.runs.at(offset)
  if (found === undefined) return jobOutcomes.lost
  const open = isFinished(found) ? window.waiting.at(offset) : found
  if (open === undefined || found.state === "archiving") return jobOutcomes.finished
  if (open.deliveryCount !== deliveryCount) return jobOutcomes.lost
  if (found.lock === undefined) return jobOutcomes.released
  if (found.lock.deadlineMs === Number.POSITIVE_INFINITY) return jobOutcomes.lost
  const isOverdue = action === jobActions.decline && waitAfterDecline(window, offset, nowMs) === 0
  return isOverdue ? jobOutcomes.overdue : jobOutcomes.done
}

/** For a job that `checkJob` has passed. */
export function settleJob(window: DeliveryWindow, job: SettledJob, renewed: Lock, nowMs: number, wallMs: number): void {
  const { offset, action } = job
  const delayMs = action === jobActions.decline ? waitAfterDecline(window, offset, nowMs) : job.delayMs
  const notBeforeMs = delayMs > 0 ? Math.min(Math.ceil(wallMs + delayMs), Number.MAX_SAFE_INTEGER) : undefined
  window.runs.change(offset, offset, (run) => apply(window, run, action, renewed, nowMs, notBeforeMs))
  window.settle()
}

const waitAfterDecline = ({ runs, counts }: DeliveryWindow, offset: Offset, nowMs: number): number =>
  nextWaitMs(offset, runs.at(offset)!.declines, Decoding.of(counts).goesOn(nowMs))

function check(
  { runs }: DeliveryWindow,
  memberId: string,
  range: AcknowledgedRange,
  renewed: Lock | undefined,
): Refusal | undefined {
  const { firstOffset, lastOffset } = range
  if (lastOffset < runs.start) return undefined
  if (lastOffset >= runs.end) {
    const errorCode = runs.all.length === 0 ? Errors.INVALID_RECORD_STATE : Errors.INVALID_REQUEST
    return { errorCode, errorMessage: `Offset ${lastOffset} was not acquired.` }
  }
  const refusal = (errorMessage: string): Refusal => ({ errorCode: Errors.INVALID_RECORD_STATE, errorMessage })
  for (let index = runs.indexAt(firstOffset); (runs.all[index]?.first ?? runs.end) <= lastOffset; index++) {
    const { lock, first } = runs.all[index]!
    if (lock?.memberId !== memberId || lock.deadlineMs === Number.POSITIVE_INFINITY)
      return refusal(`The member does not have the lock of offset ${Math.max(first, firstOffset)}.`)
  }
  if (renewed === undefined && range.acknowledgeTypes.includes(acknowledgeTypes.renew))
    return refusal("Renewing acquisition locks is not enabled for the group.")
  return undefined
}

/** The actions of jobs have the numbers of Kafka's types. */
function apply(
  window: DeliveryWindow,
  run: Run,
  type: number,
  renewed: Lock | undefined,
  nowMs: number,
  notBeforeMs?: number,
): void {
  // Two ranges may have one offset in common.
  if (run.state !== "acquired") return
  if (run.declines > 0 && typesOfDecoded.includes(type)) Decoding.of(window.counts).note(nowMs)
  if (type === acknowledgeTypes.renew) run.lock = renewed
  else if (type === acknowledgeTypes.release || type === jobActions.giveBack || type === jobActions.decline) {
    if (type === jobActions.decline) run.declines++
    window.counts.released += sizeOf(run)
    window.release(run, type === acknowledgeTypes.release ? "released" : "uncounted", notBeforeMs)
  } else if (type === acknowledgeTypes.accept) {
    window.counts.accepted += sizeOf(run)
    window.finish(run, "accepted")
  } else if (type === acknowledgeTypes.reject) {
    window.counts.rejected += sizeOf(run)
    window.giveUp(run, "rejected")
  } else window.finish(run, "archived")
}
