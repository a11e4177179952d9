/**
 * Checks all logs of one directory again and again, at a limited rate, so that damage is found while a copy is intact.
 *
 * It reads past the page cache, and continues after a restart. The logs report and remember what it finds.
 */
import { DiskError, type Env, type Timer } from "../../../core/env/env.js"
import type { LogDirectory } from "../directory/log-directory.js"
import { isFailedSync } from "../files/resource-errors.js"
import type { Log } from "../log/log.js"
import { type CheckProgress, noProgress, readProgress, writeProgress } from "./check-progress.js"
import type { CheckCursor } from "./log-damage.js"

/** A check counts as at least this many bytes, so that little data is not read all the time. */
export const checkBytesMin = 18e9
/** A piece counts as at least this many bytes, because it opens files. */
const pieceBytesMin = 64 * 1024
/** A broker that has just started needs its disk for other work. */
export const startDelayMsMax = 60_000
export const progressEveryMs = 60_000
/** A piece that cannot be read is tried this often. Then the rest of its log is left out. */
export const readAttemptsMax = 3
const readRetryMs = 1000
/** Timers are not exact, so short waits are added up. */
const waitMsMin = 5
/** The wall clock may be changed during a wait. */
const waitMsMax = 600_000

export class BackgroundCheck {
  /** Why the present or the last check has left something out. */
  unreadable: string | undefined
  checkedBytes = 0
  readonly #env: Env
  #progress = noProgress
  #isIncomplete = false
  #savedMs = 0
  /** Monotonic time at which the bytes so far are within the rate. */
  #paidMs = 0
  #isStopped = false
  #wait: { readonly timer: Timer; readonly end: () => void } | undefined
  #running: Promise<void> | undefined

  /** `bytesPerSecond`: for the whole disk. 0 pauses the check. */
  constructor(
    readonly directory: LogDirectory,
    private readonly bytesPerSecond: () => number,
  ) {
    this.#env = directory.env
  }

  /** See `CheckProgress.completeMs`. */
  get completeMs(): number {
    return this.#progress.completeMs
  }

  start(onBroken: (error: unknown) => void): void {
    this.#running ??= this.#run().catch(onBroken)
  }

  rateChanged(): void {
    this.#paidMs = 0
    this.#endWait()
  }

  /** Resolves when the progress is stored, and no file is in use. */
  async stop(): Promise<void> {
    this.#isStopped = true
    this.#endWait()
    await this.#running
  }

  get #isOver(): boolean {
    return this.#isStopped || this.directory.failureReason !== undefined
  }

  async #run(): Promise<void> {
    const { clock, disk } = this.#env
    const startMs = (this.#savedMs = clock.monotonicMs())
    this.#progress = await readProgress(disk, this.directory.path).catch((error) => this.#ignore(error) ?? noProgress)
    const intervalMs = (): number => (checkBytesMin / this.bytesPerSecond()) * 1000
    await this.#waitFor(() => startMs + Math.min(startDelayMsMax, intervalMs()) - clock.monotonicMs())
    let lastMs = this.#progress.completeMs
    while (!this.#isOver) {
      if (this.#progress.beganMs < 0) {
        // A time in the future comes from a wrong clock.
        await this.#waitFor(() => (lastMs < 0 || lastMs > clock.wallMs() ? 0 : lastMs + intervalMs() - clock.wallMs()))
        if (this.#isOver) return
        this.#progress = { ...noProgress, completeMs: this.completeMs, beganMs: Math.floor(clock.wallMs()) }
      }
      lastMs = this.#progress.beganMs
      await this.#checkAll()
      await this.#save()
    }
  }

  async #checkAll(): Promise<void> {
    const { log: first, offset } = this.#progress
    const logs = [...this.directory.logs].filter(({ name }) => name >= first).sort((a, b) => (a.name < b.name ? -1 : 1))
    this.#isIncomplete = false
    for (const log of logs) {
      if (this.#env.longWork.mustPause()) await this.#env.longWork.pause()
      if (!this.#isOver) await this.#checkLog(log, log.name === first ? offset : 0)
    }
    if (this.#isOver) return
    if (!this.#isIncomplete) this.unreadable = undefined
    this.#progress = { ...noProgress, completeMs: this.#isIncomplete ? this.completeMs : this.#progress.beganMs }
  }

  async #checkLog(log: Log, offset: number): Promise<void> {
    const { clock } = this.#env
    // Later records were written after the check began, and may arrive faster than it advances.
    const endOffset = log.segmentOffset
    let failures = 0
    for (let cursor: CheckCursor | undefined = { offset }; cursor !== undefined && cursor.offset < endOffset;) {
      this.#progress = { ...this.#progress, log: log.name, offset: cursor.offset }
      if (clock.monotonicMs() - this.#savedMs >= progressEveryMs) await this.#save()
      await this.#waitFor(() => this.#paidMs - clock.monotonicMs())
      if (this.#isOver) return
      const beganMs = Math.max(this.#paidMs, clock.monotonicMs() - waitMsMin)
      try {
        const { bytes, next }: { bytes: number; next?: CheckCursor } = await log.damage.checkFrom(cursor, true)
        this.checkedBytes += bytes
        const costBytes = Math.max(bytes, pieceBytesMin) / this.directory.budgets.checkShare
        this.#paidMs = beganMs + (costBytes / Math.max(1, this.bytesPerSecond())) * 1000
        cursor = next
        failures = 0
      } catch (error) {
        if (!(error instanceof DiskError)) throw error
        this.#paidMs = beganMs + readRetryMs
        if (++failures < readAttemptsMax) continue
        this.#isIncomplete = true
        this.unreadable = `${log.name} cannot be checked from offset ${cursor!.offset} on: ${error.message}`
        this.#env.log.log("error", this.unreadable)
        return
      }
    }
  }

  async #save(): Promise<void> {
    if (this.directory.failureReason !== undefined) return
    this.#savedMs = this.#env.clock.monotonicMs()
    // After a restart, a check that has left something out begins again.
    const progress: CheckProgress = this.#isIncomplete ? { ...noProgress, completeMs: this.completeMs } : this.#progress
    if (this.directory.full) return
    await writeProgress(this.#env.disk, this.directory.path, progress).catch((error: unknown) => {
      if (isFailedSync(error)) this.directory.fail(error)
      else this.#ignore(error)
    })
  }

  #ignore(error: unknown): undefined {
    if (!(error instanceof DiskError)) throw error
    this.#env.log.log("warn", "the progress of the background check cannot be read or stored", { error: error.message })
  }

  /** Resolves when no time is left and the rate is above 0, or at the stop. */
  async #waitFor(leftMs: () => number): Promise<void> {
    while (!this.#isOver) {
      const ms = this.bytesPerSecond() === 0 ? waitMsMax : Math.min(leftMs(), waitMsMax)
      if (ms < waitMsMin) return
      await new Promise<void>((end) => {
        this.#wait = { timer: this.#env.timers.after(ms, end), end }
      })
    }
  }

  #endWait(): void {
    this.#wait?.timer.cancel()
    this.#wait?.end()
  }
}
