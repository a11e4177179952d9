/**
 * Ends the short pauses of clients and brokers while a manual clock stands still.
 *
 * Ordinary work has pauses: before a repeated request, or in a fetch for some of the partitions. Such a pause ends as
 * soon as nothing else can happen. Only the monotonic clock of its process moves, by the length of the pause. The date
 * and all longer timers keep their time.
 */
import type { ClientOptions, ProducerConfig } from "../../client/options/options.js"
import type { Env, Timer } from "../../core/env/env.js"
import type { Owner } from "../../core/sim/scheduler.js"

/** A timer of up to this length is a pause. */
export const pauseMsMax = 5
/** The clients of the gateway have fixed pauses. */
export const gatewayPauseMsMax = 120
const retryBackoffMs = 2
/** With these defaults, the pauses of ordinary work are shorter than `pauseMsMax`. */
export const manualClientDefaults: ClientOptions = { retryBackoff: retryBackoffMs }
export const manualProducerDefaults: ProducerConfig = { linger: 0 }
/** A process that retries without end waits for the clock after this number of pauses. */
const pausesInRowMax = 100
/** Its retries then have the usual interval, because more of them would make `advance` slow. */
const usualRetryBackoffMs = 100
/** Added to a pause, so that rounding does not leave a rest of it. */
const roundingMs = 0.001

/** The pauses of one client or broker. */
interface Process {
  readonly owner: Owner
  /** The functions that end the pauses, oldest first. */
  readonly waiting: Set<() => void>
  endedInRow: number
}

export class ShortPauses {
  /** Those that have paused since they were last idle. */
  readonly #processes = new Set<Process>()

  /** Returns the environment for one client or broker. Its timers of up to `msMax` are pauses. */
  envFor(env: Env, owner: Owner, msMax: number): Env {
    const { clock, timers } = env
    const own: Process = { owner, waiting: new Set(), endedInRow: 0 }
    let skippedMs = 0
    const monotonicMs = (): number => clock.monotonicMs() + skippedMs
    const pause = (delayMs: number, run: () => void): Timer => {
      const dueMs = monotonicMs() + delayMs
      const cancel = (): void => {
        own.waiting.delete(end)
        timer.cancel()
      }
      const end = (): void => {
        cancel()
        own.endedInRow += 1
        if (dueMs > monotonicMs()) skippedMs += dueMs - monotonicMs() + roundingMs
        run()
      }
      const isEndlessRetry = own.endedInRow >= pausesInRowMax && Math.round(delayMs) === retryBackoffMs
      this.#processes.add(own)
      own.waiting.add(end)
      const timer = timers.after(isEndlessRetry ? usualRetryBackoffMs : delayMs, end)
      return { cancel }
    }
    return {
      ...env,
      clock: { wallMs: () => clock.wallMs(), monotonicMs },
      timers: {
        ...timers,
        after: (delayMs, run, options) =>
          delayMs <= msMax ? pause(delayMs, run) : timers.after(delayMs, run, options),
      },
    }
  }

  /** Returns the function that ends the next pause, if there is one. Call it only when nothing else can happen. */
  next(): (() => void) | undefined {
    let next: Process | undefined
    for (const each of this.#processes) {
      if (each.waiting.size === 0 || !each.owner.alive) {
        each.endedInRow = 0
        this.#processes.delete(each)
      } else if (each.endedInRow < (next?.endedInRow ?? pausesInRowMax)) next = each
    }
    return next?.waiting.values().next().value
  }
}
