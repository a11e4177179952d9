/** Calculates the ticks of a cron rule in a time zone. */
import { inspect } from "node:util"
import { Cron } from "croner"
import { ConfigError } from "../errors.js"

export class CronRule {
  readonly #cron: Cron

  /** Errors: ConfigError. */
  constructor(
    readonly cron: string,
    readonly timeZone: string,
  ) {
    try {
      Intl.DateTimeFormat("en", { timeZone })
    } catch {
      throw new ConfigError(`timeZone: ${inspect(timeZone)} is not the name of a time zone, such as "Europe/Oslo"`)
    }
    const refusal = `cron: ${inspect(cron)} is not a rule such as "0 8 * * MON"`
    // The library would take a text with a colon for a single date.
    if (typeof cron !== "string" || cron.includes(":")) throw new ConfigError(refusal)
    try {
      this.#cron = new Cron(cron, {
        timezone: timeZone,
        mode: "5-or-6-parts",
        fixedTimeRule: "no-wildcard",
        sloppyRanges: true,
      })
    } catch (error) {
      throw new ConfigError(`${refusal}: ${(error as Error).message.replace("CronPattern: ", "")}`)
    }
    if (!Number.isFinite(this.after(0))) throw new ConfigError(`cron: ${inspect(cron)} matches no date`)
  }

  /** The first tick after this time. */
  after(ms: number): number {
    return this.#cron.nextRun(new Date(ms))?.getTime() ?? Number.POSITIVE_INFINITY
  }

  /** The last tick up to `nowMs`, and at least `dueMs`. It takes few steps for any number of missed ticks. */
  lastUpTo(nowMs: number, dueMs: number): number {
    let last = dueMs
    for (let high = nowMs; this.after(last) <= nowMs; ) {
      const middle = Math.floor((last + high) / 2)
      const next = this.after(middle)
      if (next <= nowMs) last = next
      else high = middle
    }
    return last
  }
}
