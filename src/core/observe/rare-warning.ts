/** Logs a warning that clients can cause, at a limited rate. Each line has the number of all cases so far. */
import type { Env, Logger } from "../env/env.js"

const intervalMs = 10_000

export class RareWarning {
  #count = 0
  #loggedMs = -Infinity

  constructor(
    private readonly env: Pick<Env, "clock" | "log">,
    private readonly message: string,
    private readonly level: "warn" | "error" = "warn",
  ) {}

  log(fields: Parameters<Logger["log"]>[2]): void {
    const nowMs = this.env.clock.monotonicMs()
    this.#count++
    if (nowMs - this.#loggedMs < intervalMs) return
    this.#loggedMs = nowMs
    this.env.log.log(this.level, this.message, { ...fields, count: this.#count })
  }
}
