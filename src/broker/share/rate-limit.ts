/**
 * Counts the jobs that a partition has handed out, so that no span of `perMs` has more than `jobs`.
 *
 * The times are not stored, so a new leader waits for one span. To keep that short, a long span is divided into equal
 * ones, each with its share of the jobs.
 */
import type { QueueRules } from "../../core/config/queue-rules.js"

const spanMsMax = 60_000
/** Jobs reach their handlers with different delays, so a span is a little longer. */
const margin = { share: 0.02, msMax: 200 } as const

type Rate = Pick<QueueRules, "jobs" | "perMs">

function divided({ jobs, perMs }: Rate): Rate {
  const share = Math.max(1, Math.floor(jobs / Math.ceil(perMs / spanMsMax)))
  const ms = perMs / Math.floor(jobs / share)
  return { jobs: share, perMs: ms + Math.min(margin.msMax, margin.share * ms) }
}

/** The jobs of the responses of one millisecond that still count. */
export interface Starts {
  readonly atMs: number
  count: number
}

export class RateLimit {
  /** Oldest first. */
  readonly #handedOut: Starts[] = []
  /** With those whose response is not sent yet. */
  #count = 0

  /** `unknownUntilMs`: the monotonic time up to which another leader may have handed out jobs. */
  constructor(private readonly unknownUntilMs: number) {}

  /** How much longer the jobs of an earlier leader may count. */
  unknownForMs(nowMs: number, rate: Rate): number {
    return this.unknownUntilMs + divided(rate).perMs - nowMs
  }

  /** `waitMs`: the time until there is room, if there is none. */
  roomAt(nowMs: number, rate: Rate): { readonly room: number; readonly waitMs: number } {
    const { jobs, perMs } = divided(rate)
    const sinceMs = nowMs - perMs
    if (this.unknownUntilMs > sinceMs) return { room: 0, waitMs: this.unknownUntilMs - sinceMs }
    while ((this.#handedOut[0]?.atMs ?? nowMs) <= sinceMs) this.giveBack(this.#handedOut.shift()!, Infinity)
    return { room: jobs - this.#count, waitMs: (this.#handedOut[0]?.atMs ?? nowMs) - sinceMs }
  }

  acquired(count: number): void {
    this.#count += count
  }

  /** The span of these jobs begins with their response, because slow writes would bring responses closer together. */
  sent(count: number, nowMs: number): Starts {
    const [last, atMs] = [this.#handedOut.at(-1), Math.ceil(nowMs)]
    if (last?.atMs === atMs) last.count += count
    else this.#handedOut.push({ atMs, count })
    return this.#handedOut.at(-1)!
  }

  /** So many of these jobs stop counting, unless their span is over. */
  giveBack(starts: Starts, count: number): void {
    const given = Math.min(count, starts.count)
    starts.count -= given
    this.#count -= given
  }
}
