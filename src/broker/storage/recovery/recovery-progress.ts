/** Logs the start, the progress and the end of the recovery of a log directory. */
import type { Env, Timer } from "../../../core/env/env.js"

const intervalMs = 5000

export class RecoveryProgress {
  openedLogs = 0
  checkedBytes = 0
  #timer: Timer | undefined
  #hasLogged = false

  constructor(
    private readonly env: Env,
    private readonly path: string,
    private readonly logs: number,
  ) {}

  /** After a clean stop, it logs only if `work` takes long. */
  async during(wasClean: boolean, work: () => Promise<void>): Promise<void> {
    const { clock } = this.env
    const beganMs = clock.monotonicMs()
    if (!wasClean && this.logs > 0) this.#log("the last stop was not clean: recovering the logs")
    this.#logLater()
    try {
      await work()
    } finally {
      this.#timer?.cancel()
    }
    if (this.#hasLogged) this.#log(`the recovery has ended after ${Math.round(clock.monotonicMs() - beganMs)} ms`)
  }

  #logLater(): void {
    this.#timer = this.env.timers.after(intervalMs, () => {
      this.#log("still recovering the logs: the broker stays fenced until this ends")
      this.#logLater()
    })
  }

  #log(message: string): void {
    const { path, logs, openedLogs, checkedBytes } = this
    this.#hasLogged = true
    this.env.log.log("info", message, { path, logs, openedLogs, checkedBytes })
  }
}
