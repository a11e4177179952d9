/** Keeps the attempts of a worker below the group's limit of deliveries, so that it can set a record aside in time. */
import type { Env, Timer } from "../../core/env/env.js"
import { queueAttemptsMax } from "../../core/protocol/messages/queue-definitions.js"
import type { Admin } from "../admin/admin.js"
import { BrokerError, optionError } from "../errors.js"
import type { QueueDefiner } from "./define-queue.js"
import { readGroupSettings } from "./group-settings.js"

const limitSetting = "share.delivery.count.limit"
/** Ottla's brokers allow one more delivery than this, whatever the limit is. */
const attemptsSetting = "ottla.queue.attempts"
/** Kafka's default. */
const limitDefault = 5
export const attemptsDefault = limitDefault - 1
/** The limit can be changed while a run lasts. */
const limitCheckMs = 60_000

export class Attempts {
  /** The number of attempts that a record gets. */
  count: number
  #timer: Timer | undefined

  constructor(
    private readonly env: Env,
    private readonly admin: Admin,
    private readonly group: string,
    /** Undefined: the default. */
    private readonly wanted: number | undefined,
  ) {
    this.count = wanted ?? attemptsDefault
  }

  /** Watches the limit until the signal aborts. Errors: ConfigError; those of the admin client. */
  async start(signal: AbortSignal, definer: QueueDefiner): Promise<void> {
    const { env, group, wanted } = this
    if (wanted !== undefined && wanted > queueAttemptsMax)
      throw optionError("retry.attempts", `${wanted} is more than ${queueAttemptsMax}`)
    if (wanted !== undefined && (await definer.define({ attempts: wanted })) !== undefined) return
    const limit = await this.#limit(signal).catch((error: unknown) => {
      if (!(error instanceof BrokerError) || error.retriable) throw error
      const line = `${limitSetting} cannot be read. If it is not above retry.attempts, records can be lost`
      env.log.log("warn", line, { groupId: group, attempts: this.count, error: error.message })
      return undefined
    })
    if (limit === undefined || signal.aborted) return
    if (wanted !== undefined && wanted >= limit)
      throw optionError(
        "retry.attempts",
        `${wanted} is not below ${limitSetting} = ${limit} of the group ${group}, so brokers could give up a record that is not in the dead-letter topic. Use at most ${limit - 1}, or raise the setting`,
      )
    this.count = Math.min(this.count, limit - 1)
    signal.addEventListener("abort", () => this.#timer?.cancel(), { once: true })
    this.#watch(signal)
  }

  async #limit(signal: AbortSignal): Promise<number> {
    const settings = await readGroupSettings(this.admin, this.group, [limitSetting, attemptsSetting], signal)
    const defined = this.wanted === undefined ? 0 : Number(settings[attemptsSetting] ?? 0)
    return Math.max(Number(settings[limitSetting]) || limitDefault, defined + 1)
  }

  #watch(signal: AbortSignal): void {
    if (signal.aborted) return
    this.#timer = this.env.timers.after(limitCheckMs, async () => {
      const limit = await this.#limit(signal).catch(() => undefined)
      const count = limit === undefined ? this.count : Math.min(this.wanted ?? attemptsDefault, limit - 1)
      if (count < this.count)
        this.env.log.log("warn", `records get fewer attempts, because ${limitSetting} was lowered`, {
          groupId: this.group,
          attempts: count,
        })
      this.count = count
      this.#watch(signal)
    })
  }
}
