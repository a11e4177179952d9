/**
 * Ends a function at a time limit, with the timer thread that V8 keeps for the whole process.
 *
 * The inspector's `Runtime.evaluate` gives access to that thread. Its session stays in the process and opens no port.
 */
import type * as Inspector from "node:inspector"
import { runInThisContext } from "node:vm"
import { isNode } from "./internals.js"
import { isMainThread } from "node:worker_threads"

/** V8 keeps the timer of a finished call until its limit has passed. Each takes about 300 bytes. */
export const timersMax = 50_000
const slotName = "ottla.watched"
const slot = Symbol.for(slotName)
const expression = `globalThis[Symbol.for("${slotName}")]()`

export class Watchdog {
  /** Test runners give their modules another global object. */
  readonly #global = runInThisContext("globalThis") as { [slot]?: (() => void) | undefined }
  readonly #session: Inspector.Session
  /** When each of the last timers ends, as a ring. */
  readonly #endsMs = new Float64Array(timersMax)
  #next = 0

  private constructor(private readonly inspector: typeof Inspector) {
    this.#session = new inspector.Session()
    this.#session.connect()
  }

  /** Undefined: this runtime has no such inspector, or the process may not use it. */
  static open(): Watchdog | undefined {
    // The inspector would also cancel the end of a worker thread by `terminate` or `process.exit`.
    if (!isMainThread) return undefined
    if (!isNode || !process.features.inspector || process.permission !== undefined) return undefined
    return new Watchdog(process.getBuiltinModule("node:inspector"))
  }

  /** Does not call `run` if too many timers are left, or if a debugger would list each call as a script. */
  tryRun(limitMs: number, run: () => void): void {
    const nowMs = performance.now()
    if (this.#endsMs[this.#next]! > nowMs || this.inspector.url() !== undefined) return
    this.#endsMs[this.#next] = nowMs + limitMs
    this.#next = (this.#next + 1) % timersMax
    this.#global[slot] = run
    this.#session.post("Runtime.evaluate", { expression, timeout: limitMs, allowUnsafeEvalBlockedByCSP: false })
    this.#global[slot] = undefined
  }
}
