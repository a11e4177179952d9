/**
 * The clock that decides whether records are old enough to be deleted.
 *
 * A wall clock may jump, because it was wrong or is set some minutes after the start of a machine. If it jumps ahead by
 * more than `clockSkewMsMax`, the new time counts only after the wall clock has shown it for `clockWindows` windows,
 * about half an hour. Jumps are detected with the monotonic clock, and at a start with the times that the last process
 * stored. If the clocks of most brokers are behind this one, their time counts. So a jump that is corrected in time
 * deletes no records, and a machine that was off for ten days deletes expired records within an hour.
 */
import type { Clock, Env } from "../../../core/env/env.js"
import { highWatermarkFile, readSmallFile, recoveryPointFile, replaceFile } from "../files/checkpoint-files.js"

/** A wall clock that is ahead by at most this time is trusted at once. */
export const clockSkewMsMax = 60_000
export const clockWindowMs = 300_000
export const clockWindows = 6
/** Stored beside the checkpoints of a log directory. Apache Kafka ignores it. */
export const clockFile = "ottla-clock-checkpoint"

/** The state of the clock at one moment. */
export interface ClockRecord {
  /** The earliest wall time of each window, oldest first, converted to that moment. */
  readonly wallMs: readonly number[]
  /** Duration of the last window so far. */
  readonly lastedMs: number
}

export class TrustedClock {
  /** The smallest difference between wall time and monotonic time in each window, oldest first. */
  readonly #lowest: number[]
  #windowSinceMs: number
  #aheadMs = 0
  /** Until this time, the controller's report that the clocks agree does not count. */
  #aheadUntilMs = 0

  /** Without a record, the wall clock is trusted at first. */
  constructor(
    private readonly clock: Clock,
    record?: ClockRecord,
  ) {
    const nowMs = clock.monotonicMs()
    this.#lowest = (record?.wallMs ?? [clock.wallMs()]).map((wallMs) => wallMs - nowMs)
    this.#windowSinceMs = nowMs - (record?.lastedMs ?? 0)
    // Starts with a full half hour, however many windows the record has.
    while (this.#lowest.length < clockWindows) this.#lowest.unshift(this.#lowest[0]!)
  }

  /**
   * The controller has compared the clocks: this one is ahead of most brokers' clocks by `ms`, or 0 if they agree. A
   * new controller may not know the other clocks yet.
   */
  isAheadBy(ms: number): void {
    const nowMs = this.clock.monotonicMs()
    if (ms <= 0 && nowMs < this.#aheadUntilMs) return
    this.#aheadMs = Math.max(0, ms)
    if (ms > 0) this.#aheadUntilMs = nowMs + clockWindowMs
  }

  /** Milliseconds since 1970. Never later than the wall clock. */
  wallMs(): number {
    const wallMs = this.clock.wallMs()
    const steadyMs = this.#steadyMs(wallMs)
    return Math.min(wallMs - steadyMs > clockSkewMsMax ? steadyMs : wallMs, wallMs - this.#aheadMs)
  }

  record(): ClockRecord {
    this.#steadyMs(this.clock.wallMs())
    const nowMs = this.clock.monotonicMs()
    return {
      wallMs: this.#lowest.map((lowest) => Math.floor(lowest + nowMs)),
      lastedMs: Math.floor(Math.min(clockWindowMs, nowMs - this.#windowSinceMs)),
    }
  }

  /**
   * The smallest time that the wall clock has shown in all windows. Only one window ends at a time, so that a pause of
   * this process has no effect.
   */
  #steadyMs(wallMs: number): number {
    const nowMs = this.clock.monotonicMs()
    if (nowMs - this.#windowSinceMs >= clockWindowMs) {
      this.#windowSinceMs = nowMs
      this.#lowest.push(wallMs - nowMs)
      this.#lowest.shift()
    } else this.#lowest.push(Math.min(this.#lowest.pop()!, wallMs - nowMs))
    return Math.min(...this.#lowest) + nowMs
  }
}

export const encodeClockRecord = (record: ClockRecord): Buffer =>
  Buffer.from(`${JSON.stringify({ version: 0, ...record })}\n`)

/** Undefined: the text is no clock record. */
export function decodeClockRecord(bytes: Buffer): ClockRecord | undefined {
  const match = /^\{"version":0,"wallMs":\[(\d{1,15}(?:,\d{1,15}){0,9})\],"lastedMs":(\d{1,15})\}\n$/.exec(
    bytes.toString("latin1"),
  )
  if (match === null) return undefined
  return { wallMs: match[1]!.split(",").map(Number).slice(-clockWindows), lastedMs: Number(match[2]) }
}

/**
 * The clock of a process that starts with these log directories. If no process has stored a record, the newest
 * checkpoint file shows when one ran last. Rejects with `DiskError`.
 */
export async function openTrustedClock(env: Env, directories: readonly string[]): Promise<TrustedClock> {
  const records: ClockRecord[] = []
  for (const path of directories) {
    const bytes = await readSmallFile(env.disk, `${path}/${clockFile}`)
    const record = bytes && decodeClockRecord(bytes)
    if (record !== undefined) records.push(record)
  }
  if (records.length === 0)
    for (const path of directories)
      for (const name of [recoveryPointFile, highWatermarkFile]) {
        const stat = await env.disk.stat(`${path}/${name}`)
        if (stat !== undefined) records.push({ wallMs: [Math.floor(stat.modifiedMs)], lastedMs: 0 })
      }
  // A directory that was missing for a time has an older record than the others.
  const latest = records.reduce<ClockRecord | undefined>(
    (best, each) => (best === undefined || Math.min(...each.wallMs) > Math.min(...best.wallMs) ? each : best),
    undefined,
  )
  return new TrustedClock(env.clock, latest)
}

/** Resolves when the clock's record is stored in this log directory, for the next process. */
export const saveTrustedClock = (env: Env, directory: string, clock: TrustedClock): Promise<void> =>
  replaceFile(env.disk, directory, clockFile, encodeClockRecord(clock.record()))
