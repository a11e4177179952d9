/**
 * Implements `Timers` (`env.ts`) with the timers of the event loop.
 *
 * All calls of `soon` in a turn share one `setImmediate`, so each costs only an array push. Timers of a server do not
 * keep the process alive, because its sockets and files do. Timers of a client keep it alive, because a program that
 * waits for the client may have nothing else.
 *
 * Most long timers of a server are time limits of requests, and are cancelled within milliseconds. Such a timer gets a
 * timer of the runtime only if it still exists after `armAfterMs`. So timers that are due in the same turn of the event
 * loop can run in any order, also if they have the same delay.
 */
import { Bag, type BagEntry } from "../../base/bag.js"
import type { Timer, Timers } from "../env.js"

/** The longest delay of the runtime. A longer one would run immediately. */
const delayMsMax = 2 ** 31 - 1

/** A timer is long if its delay is at least this multiple of `armAfterMs`. */
const longFactorMin = 4

class NodeTimer implements Timer {
  #timeout: ReturnType<typeof setTimeout> | undefined

  constructor(delayMs: number, run: () => void, keepAlive: boolean) {
    this.#wait(delayMs, run, keepAlive)
  }

  #wait(leftMs: number, run: () => void, keepAlive: boolean): void {
    const next = leftMs > delayMsMax ? this.#wait.bind(this, leftMs - delayMsMax, run, keepAlive) : run
    this.#timeout = setTimeout(next, Math.min(leftMs, delayMsMax))
    if (!keepAlive) this.#timeout.unref()
  }

  cancel(): void {
    clearTimeout(this.#timeout)
  }
}

class LongTimer implements Timer {
  readonly #entry: BagEntry<LongTimer>
  #armed: NodeTimer | undefined

  constructor(
    private readonly unarmed: Bag<LongTimer>,
    readonly dueMs: number,
    private readonly run: () => void,
  ) {
    this.#entry = unarmed.add(this)
  }

  arm(nowMs: number): void {
    this.unarmed.remove(this.#entry)
    this.#armed = new NodeTimer(Math.max(0, Math.ceil(this.dueMs - nowMs)), this.run, false)
  }

  cancel(): void {
    this.unarmed.remove(this.#entry)
    this.#armed?.cancel()
  }
}

export class NodeTimers implements Timers {
  #due: (() => void)[] = []
  readonly #unarmed = new Bag<LongTimer>()
  /** When `#arm` is due. A flag would stay set if the fake timers of a test discard the call. */
  #armingAtMs = 0

  constructor(
    private readonly keepAlive = false,
    /** Arming wakes an idle process, so it must be rare. */
    private readonly armAfterMs = 500,
  ) {}

  after(delayMs: number, run: () => void, options?: { readonly keepsAlive: false }): Timer {
    const { armAfterMs } = this
    if (this.keepAlive || !(delayMs >= longFactorMin * armAfterMs))
      return new NodeTimer(Math.max(0, delayMs), run, options?.keepsAlive ?? this.keepAlive)
    const nowMs = performance.now()
    if (nowMs >= this.#armingAtMs) {
      this.#armingAtMs = nowMs + armAfterMs
      setTimeout(this.#arm, armAfterMs).unref()
    }
    return new LongTimer(this.#unarmed, nowMs + delayMs, run)
  }

  readonly #arm = (): void => {
    this.#armingAtMs = 0
    const timers: LongTimer[] = []
    this.#unarmed.each((timer) => timers.push(timer))
    const nowMs = performance.now()
    // Timers with the same remaining time run in the order in which they are armed.
    for (const timer of timers.sort((a, b) => a.dueMs - b.dueMs)) timer.arm(nowMs)
  }

  soon(run: () => void): void {
    this.#due.push(run)
    if (this.#due.length === 1) setImmediate(this.#run)
  }

  readonly #run = () => {
    const due = this.#due
    this.#due = []
    let done = 0
    try {
      for (; done < due.length; done++) due[done]!()
    } finally {
      // One function has thrown an error. The functions after it still run, in order, before those that were added in
      // the meantime.
      if (done + 1 < due.length) {
        this.#due = [...due.slice(done + 1), ...this.#due]
        setImmediate(this.#run)
      }
    }
  }
}
