/**
 * Notes when a connection last made progress, and ends the time of requests.
 *
 * Records can need any time on a slow link. So the time limit of a transfer counts from the last progress: bytes have
 * arrived, or an upload has advanced. All other requests have their limit as a whole.
 */
import type { Env, Timer, Timers } from "../env/env.js"
import type { Api } from "../protocol/message.js"

const transfers: ReadonlySet<string> = new Set(["Produce", "Fetch", "ShareFetch", "FetchSnapshot"])
export const isTransfer = ({ name }: Api): boolean => transfers.has(name)

/** Progress after this time no longer extends a limit. */
export const transferMsMax = 3_600_000
/** No event reports the progress of an upload, so it is measured this number of times within a limit. */
const measurementsPerLimit = 4
/**
 * A proxy can accept a whole upload and pass it on slowly, which hides its progress. So after an upload has timed
 * out, those of the next connection get twice the time, up to this multiple of the limit.
 */
const uploadFactorMax = 4

/** All times are monotonic. */
export class LinkProgress {
  /** The peer reads nothing before this time, because it throttles the connection. */
  quietUntilMs = 0
  heardMs = 0
  sentMs = 0
  sentBytes = 0
  /** See `uploadFactorMax`. */
  uploadFactor = 1
  nextUploadFactor = 1
  /** At the last measurement. */
  hasUpload = false
  #uploadedMs = 0
  /** At the last measurement. Undefined: there was no upload. */
  #deliveredBytes: number | undefined

  constructor(
    private readonly env: Env,
    /** Undefined: no large request is in flight. */
    private readonly undeliveredBytes: () => number | undefined,
  ) {}

  /** The time of the last progress. That of an upload is found by comparing with the previous call. */
  measure(): number {
    const before = this.#deliveredBytes
    const measured = this.undeliveredBytes()
    const undelivered = measured ?? 0
    this.hasUpload = measured !== undefined
    this.#deliveredBytes = undelivered === 0 ? undefined : this.sentBytes - undelivered
    if (before !== undefined && undelivered > 0 && before !== this.#deliveredBytes)
      this.#uploadedMs = this.env.clock.monotonicMs()
    return Math.max(this.heardMs, this.#uploadedMs)
  }

  uploadFailed(): void {
    this.nextUploadFactor = Math.min(uploadFactorMax, 2 * this.uploadFactor)
  }

  /** Calls `late` when the time of a request that is sent now is over. It starts again after a throttle time. */
  deadline(timeoutMs: number, countsProgress: boolean, late: (limitMs: number) => void): Timer {
    this.sentMs = this.env.clock.monotonicMs()
    return new Deadline(this, this.env, timeoutMs, countsProgress, late)
  }
}

class Deadline implements Timer {
  readonly #sentMs: number
  /** Undefined: it was cancelled. */
  #timer: Timer | undefined

  constructor(
    private readonly link: LinkProgress,
    private readonly env: Env,
    private readonly timeoutMs: number,
    private readonly countsProgress: boolean,
    private readonly late: (limitMs: number) => void,
  ) {
    this.#sentMs = link.sentMs
    this.#checkAfter(timeoutMs)
  }

  cancel(): void {
    this.#timer?.cancel()
    this.#timer = undefined
  }

  #checkAfter(leftMs: number): void {
    const stepMs = this.countsProgress ? this.timeoutMs / measurementsPerLimit : this.timeoutMs
    // As in `afterInput`, received data is read first.
    this.#timer = this.env.timers.after(Math.min(leftMs, stepMs), () => this.env.timers.soon(() => this.#check()))
  }

  #check(): void {
    if (this.#timer === undefined) return
    const { link, timeoutMs, countsProgress } = this
    const sentMs = this.#sentMs
    const progressMs = countsProgress ? Math.min(link.measure(), sentMs + transferMsMax) : sentMs
    const isUpload = countsProgress && link.hasUpload
    const limitMs = isUpload ? timeoutMs * link.uploadFactor : timeoutMs
    const leftMs = Math.max(sentMs, progressMs, link.quietUntilMs) + limitMs - this.env.clock.monotonicMs()
    if (leftMs >= 1) this.#checkAfter(leftMs)
    else {
      if (isUpload) link.uploadFailed()
      this.late(limitMs)
    }
  }
}

/**
 * A timer that reads received data before it runs. After this process was suspended, timers run before sockets are
 * read, and the response may already be there.
 */
export function afterInput(timers: Timers, delayMs: number, run: () => void): Timer {
  let isCancelled = false
  const timer = timers.after(delayMs, () =>
    timers.soon(() => {
      if (!isCancelled) run()
    }),
  )
  return {
    cancel() {
      isCancelled = true
      timer.cancel()
    },
  }
}
