/**
 * Simulates the clocks and timers of one machine.
 *
 * Fault model: the wall clock may start with any offset, run fast or slow with the machine's oscillator, and jump in
 * either direction at any time. The monotonic clock has the same drift and never goes back; each process starts it
 * again. Timers use the monotonic clock and may be late, never early. Only timestamps and retention may depend on the
 * wall clock.
 */
import type { Clock, Timer, Timers } from "../env/env.js"
import type { Owner, Scheduler } from "./scheduler.js"

/** 2026-01-01T00:00:00Z: the start of virtual time. */
export const wallStartMs = 1_767_225_600_000

export interface ClockOptions {
  /** Offset of the wall clock at the start. */
  wallSkewMs?: number
  /** Parts per million by which the oscillator runs fast (positive) or slow (negative). */
  driftPpm?: number
  /** Maximum delay of a timer after its due time. */
  timerLatenessMsMax?: number
}

/** The machine's oscillator and date. They survive restarts. */
export class MachineClock {
  #offsetMs: number
  #sinceNs = 0
  #baseMs = 0
  #driftPpm: number
  readonly timerLatenessMsMax: number

  constructor(
    readonly scheduler: Scheduler,
    options: ClockOptions = {},
  ) {
    this.#offsetMs = options.wallSkewMs ?? 0
    this.#driftPpm = options.driftPpm ?? 0
    this.timerLatenessMsMax = options.timerLatenessMsMax ?? 1
  }

  /** Milliseconds since the start of the world, as this oscillator counts them. */
  elapsedMs(): number {
    return this.#baseMs + ((this.scheduler.nowNs - this.#sinceNs) / 1e6) * (1 + this.#driftPpm / 1e6)
  }

  wallMs(): number {
    return Math.floor(wallStartMs + this.#offsetMs + this.elapsedMs())
  }

  /** Changes the wall clock, as an administrator or a time server does. */
  jump(ms: number): void {
    this.#offsetMs += ms
    this.scheduler.note("clock", "jump", ms)
  }

  setDrift(ppm: number): void {
    this.#baseMs = this.elapsedMs()
    this.#sinceNs = this.scheduler.nowNs
    this.#driftPpm = ppm
  }

  /** Virtual nanoseconds until this oscillator has counted `ms`. */
  delayNs(ms: number): number {
    return Math.ceil((Math.max(0, ms) * 1e6) / (1 + this.#driftPpm / 1e6))
  }
}

export class SimulatedClock implements Clock {
  readonly #bootMs: number

  constructor(readonly machine: MachineClock) {
    this.#bootMs = machine.elapsedMs()
  }

  wallMs(): number {
    return this.machine.wallMs()
  }

  monotonicMs(): number {
    return this.machine.elapsedMs() - this.#bootMs
  }
}

/** Duration of one turn of a node's event loop. */
const turnNs = 2_000

export class SimulatedTimers implements Timers {
  #soon: (() => void)[] = []

  constructor(
    readonly machine: MachineClock,
    readonly owner: Owner,
  ) {}

  after(delayMs: number, run: () => void): Timer {
    const { scheduler, timerLatenessMsMax } = this.machine
    const lateNs = scheduler.random.int(Math.floor(timerLatenessMsMax * 1e6) + 1)
    return scheduler.after(this.machine.delayNs(delayMs) + lateNs, this.owner, "timer", run)
  }

  soon(run: () => void): void {
    this.#soon.push(run)
    if (this.#soon.length > 1) return
    this.machine.scheduler.after(turnNs, this.owner, "soon", () => {
      const due = this.#soon
      this.#soon = []
      for (const each of due) each()
    })
  }
}
