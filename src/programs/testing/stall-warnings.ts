/**
 * Warns when a test may wait for a clock that does not move: the manual clock, or fake timers of the test runner. It
 * also warns of a job whose dead letter comes too late for a test.
 *
 * The broker cannot know what a test waits for, so these warnings never fail it. Each is printed once for a broker.
 */
import { declinedLine } from "../../client/queue/undecodable-jobs.js"
import { undecodableMinutes } from "../../core/config/queue-rules.js"
import type { Timer } from "../../core/env/env.js"
import type { LogLine } from "../../core/sim/world.js"
import type { RealWorld } from "./real-world.js"

/** Real time until a warning. */
export const stallMs = 1_000

export class StallWarnings {
  #clockTimer: Timer | undefined
  #fakeTimersCheck: Timer | undefined
  #hasWarnedOfClock = false
  #hasWarnedOfJob = false

  constructor(private readonly real: RealWorld) {}

  /**
   * Nothing happens until the manual clock moves. `waitingMs` returns the time until the next timer that a test may
   * wait for, or undefined. The process does not end before the warning.
   */
  clockStands(waitingMs: () => number | undefined): void {
    this.clockMoves()
    if (this.#hasWarnedOfClock) return
    const warn = (): void => {
      const ms = waitingMs()
      if (ms === undefined) return
      this.#hasWarnedOfClock = true
      this.real.warn(
        `nothing has happened for ${stallMs} ms, and timers wait for the manual clock; the next is due in ${Math.ceil(ms)} ms. If the test waits for a client now, it cannot continue. Start the call, then await broker.clock.advance(...) or broker.until, and then await the call. Or leave out clock: "manual".`,
      )
    }
    this.#clockTimer = this.real.after(stallMs, warn, true)
  }

  clockMoves(): void {
    this.#clockTimer?.cancel()
    this.#clockTimer = undefined
  }

  /** For a broker with a port, whose clients use the global timers. */
  watchFakeTimers(): void {
    const check = (): void => {
      if (!this.real.hasFakeTimers()) this.watchFakeTimers()
      else
        this.real.warn(
          "the test has installed fake timers. A client that connects to a port of the broker uses them, and stops until the test advances them. Use broker.client(), which has the clock of the broker, or real timers.",
        )
    }
    this.#fakeTimersCheck = this.real.after(stallMs, check, false)
  }

  /** Call it for each log line. A client without a `logger` prints none of them. */
  logged({ message, fields }: LogLine): void {
    if (message !== declinedLine || this.#hasWarnedOfJob) return
    this.#hasWarnedOfJob = true
    this.real.warn(
      `a job of the queue ${fields?.groupId} waits ${undecodableMinutes} minutes for a worker that can decode it. For its dead letter, await broker.clock.advance("${undecodableMinutes + 1}m"). ${fields?.error}`,
    )
  }

  close(): void {
    this.clockMoves()
    this.#fakeTimersCheck?.cancel()
  }
}
