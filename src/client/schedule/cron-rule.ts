/** Calculates the ticks of a cron rule in a time zone. */
import { inspect } from "node:util"
import { Cron } from "croner"
import { ConfigError } from "../errors.js"

/** A parsed rule has 84 KB, mostly for a table of years. So only the last ones stay, for all schedules together. */
const parsedRulesMax = 100
const parsedRules = new Map<string, Cron>()

function parsed(cron: string, timezone: string): Cron {
  const id = `${timezone} ${cron}`
  const rule =
    parsedRules.get(id) ??
    new Cron(cron, { timezone, mode: "5-or-6-parts", fixedTimeRule: "no-wildcard", sloppyRanges: true })
  parsedRules.delete(id)
  parsedRules.set(id, rule)
  if (parsedRules.size > parsedRulesMax) parsedRules.delete(parsedRules.keys().next().value!)
  return rule
}

export class CronRule {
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
      parsed(cron, timeZone)
    } catch (error) {
      throw new ConfigError(`${refusal}: ${(error as Error).message.replace("CronPattern: ", "")}`)
    }
    if (!Number.isFinite(this.after(0))) throw new ConfigError(`cron: ${inspect(cron)} matches no date`)
  }

  /** The first tick after this time. */
  after(ms: number): number {
    return parsed(this.cron, this.timeZone).nextRun(new Date(ms))?.getTime() ?? Number.POSITIVE_INFINITY
  }

  /** The last tick up to `nowMs`, and at least `dueMs`. It takes few steps for any number of missed ticks. */
  lastUpTo(nowMs: number, dueMs: number): number {
    let last = dueMs
    for (let high = nowMs; this.after(last) <= nowMs;) {
      const middle = Math.floor((last + high) / 2)
      const next = this.after(middle)
      if (next <= nowMs) last = next
      else high = middle
    }
    return last
  }
}
