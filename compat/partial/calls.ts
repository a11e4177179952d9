/**
 * Records when the calls of the applications begin and end, and computes gaps and medians.
 *
 * A lane is a series of calls that should end in their order, such as the writes to one partition. The read of a record
 * begins when the record is sent.
 */
import { median } from "../../verify/harness/statistics.js"

export const callKinds = ["writers", "readers", "jobs", "transactions", "commits", "http"] as const
export type CallKind = (typeof callKinds)[number]

interface Call {
  readonly beganMs: number
  endedMs?: number
}

export class Calls {
  readonly #lanes = new Map<CallKind, Map<string, Call[]>>(callKinds.map((kind) => [kind, new Map()]))

  constructor(private readonly nowMs: () => number) {}

  /** Returns the function that ends the call. Only its first use counts. */
  begin(kind: CallKind, lane: string | number): () => void {
    const lanes = this.#lanes.get(kind)!
    const call: Call = { beganMs: this.nowMs() }
    if (!lanes.has(String(lane))) lanes.set(String(lane), [])
    lanes.get(String(lane))!.push(call)
    return () => {
      call.endedMs ??= this.nowMs()
    }
  }

  /** The kinds with a call that began before this time and has not ended. */
  waitingSince(ms: number): CallKind[] {
    const waits = ({ beganMs, endedMs }: Call): boolean => beganMs < ms && endedMs === undefined
    return callKinds.filter((kind) => this.#of(kind).some((lane) => lane.some(waits)))
  }

  /** The longest time after `fromMs` for which one call was the oldest waiting call of its lane. */
  longestGapMs(kind: CallKind, fromMs: number): number {
    let longestMs = 0
    for (const lane of this.#of(kind)) {
      let lastMs = fromMs
      for (const { beganMs, endedMs = this.nowMs() } of lane) {
        longestMs = Math.max(longestMs, endedMs - Math.max(lastMs, beganMs))
        lastMs = Math.max(lastMs, endedMs)
      }
    }
    return longestMs
  }

  /** The longest time after `fromMs` in which calls of a lane waited and none ended. For calls without an order. */
  longestStandstillMs(kind: CallKind, fromMs: number): number {
    let longestMs = 0
    for (const lane of this.#of(kind)) {
      const calls = lane.map(({ beganMs, endedMs = this.nowMs() }) => ({ beganMs, endedMs }))
      calls.sort((a, b) => b.endedMs - a.endedMs)
      let waitingSinceMs = Number.POSITIVE_INFINITY
      for (const [index, { beganMs, endedMs }] of calls.entries()) {
        waitingSinceMs = Math.min(waitingSinceMs, beganMs)
        longestMs = Math.max(longestMs, endedMs - Math.max(fromMs, waitingSinceMs, calls[index + 1]?.endedMs ?? fromMs))
      }
    }
    return longestMs
  }

  /** The median time of the calls that began in the period, in the slowest lane. Two good lanes hide no bad one. */
  medianMs(kind: CallKind, fromMs: number, untilMs: number): number {
    const medians = this.#of(kind).map((lane) => {
      const inPeriod = lane.filter(({ beganMs }) => beganMs >= fromMs && beganMs < untilMs)
      return median(inPeriod.map(({ beganMs, endedMs = this.nowMs() }) => endedMs - beganMs)) ?? Number.NaN
    })
    return Math.max(...medians)
  }

  #of(kind: CallKind): Call[][] {
    return [...this.#lanes.get(kind)!.values()]
  }
}
