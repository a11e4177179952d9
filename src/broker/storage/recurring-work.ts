/**
 * Runs recurring and background work until it is closed.
 *
 * The regular runs of a task never overlap.
 */
import type { Env, Timer } from "../../core/env/env.js"

export class RecurringWork {
  readonly #timers = new Set<Timer>()
  readonly #running = new Set<Promise<void>>()
  #closed = false

  constructor(private readonly env: Env) {}

  get isClosed(): boolean {
    return this.#closed
  }

  /** Runs `task` again and again, each time `intervalMs` after it ended. The interval may change. */
  every(intervalMs: number | (() => number), task: () => Promise<unknown>): void {
    this.after(typeof intervalMs === "number" ? intervalMs : intervalMs(), () =>
      task().then(
        () => this.every(intervalMs, task),
        (error: unknown) => {
          this.#failed(error)
          this.every(intervalMs, task)
        },
      ),
    )
  }

  /** Makes up for a run of a recurring task. */
  soon(task: () => Promise<unknown>): void {
    this.after(0, async () => void (await task().catch((error: unknown) => this.#failed(error))))
  }

  #failed(error: unknown): void {
    this.env.log.log("error", "recurring work on the logs failed", { error: String(error) })
  }

  /** Runs `task` once, unless this is closed before. */
  after(delayMs: number, task: () => Promise<void>): void {
    if (this.#closed) return
    const timer = this.env.timers.after(delayMs, () => {
      this.#timers.delete(timer)
      if (this.#closed) return
      const work = task()
      this.#running.add(work)
      void work.finally(() => this.#running.delete(work))
    })
    this.#timers.add(timer)
  }

  /** Resolves when no work is running. None will start. */
  async close(): Promise<void> {
    this.#closed = true
    for (const timer of this.#timers) timer.cancel()
    this.#timers.clear()
    await Promise.all(this.#running)
  }
}
