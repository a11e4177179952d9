/**
 * Makes sure that a run can set a record aside before the broker gives it up: the dead-letter topic exists, and the
 * attempts are below the group's limit of deliveries.
 */
import type { Env, Timer } from "../../env/env.js"
import { Errors } from "../../protocol/errors.js"
import type { Admin } from "../admin/admin.js"
import { BrokerError, ClientError, ConfigError } from "../errors.js"
import { readGroupSettings } from "./group-settings.js"

const limitSetting = "share.delivery.count.limit"
/** Kafka's default. */
const limitDefault = 5
export const attemptsDefault = limitDefault - 1
/** The limit can be changed while a run lasts. */
const limitCheckMs = 60_000
const sizeSetting = "max.message.bytes"
/** For the headers of a dead letter, and for what compression adds to bytes that it cannot shorten. */
const letterExtraBytes = 64 << 10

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
  async start(signal: AbortSignal): Promise<void> {
    const { env, group, wanted } = this
    const limit = await this.#limit(signal).catch((error: unknown) => {
      if (!(error instanceof BrokerError) || error.retriable) throw error
      const line = `${limitSetting} cannot be read. If it is not above retry.attempts, records can be lost`
      env.log.log("warn", line, { groupId: group, attempts: this.count, error: error.message })
      return undefined
    })
    if (limit === undefined || signal.aborted) return
    if (wanted !== undefined && wanted >= limit)
      throw new ConfigError(
        `retry.attempts: ${wanted} is not below ${limitSetting} = ${limit} of the group ${group}, so brokers could give up a record that is not in the dead-letter topic. Use at most ${limit - 1}, or raise the setting`,
      )
    this.count = Math.min(this.count, limit - 1)
    signal.addEventListener("abort", () => this.#timer?.cancel(), { once: true })
    this.#watch(signal)
  }

  async #limit(signal: AbortSignal): Promise<number> {
    return (
      Number((await readGroupSettings(this.admin, this.group, [limitSetting], signal))[limitSetting]) || limitDefault
    )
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

/** Errors: ClientError if the topic is missing and is not created; those of the admin client. */
export async function ensureDeadLetterTopic(
  admin: Admin,
  name: string,
  sources: readonly string[],
  mayCreate: boolean,
  signal: AbortSignal,
): Promise<void> {
  let { error } = (await admin.describeTopics([name], { signal }))[0]!
  const isMissing = error instanceof BrokerError && error.errorCode === Errors.UNKNOWN_TOPIC_OR_PARTITION
  if (isMissing && mayCreate) error = await createFor(admin, name, sources, signal)
  if (error === undefined || error.code === "TOPIC_ALREADY_EXISTS") return
  const what = `the dead-letter topic ${name} cannot be used: ${error.message.replace(/\.$/, "")}`
  if (error.retriable && !(isMissing && !mayCreate)) throw error
  throw new ClientError(error.code, `${what}. Create it, or name another one in deadLetterTopic`, false, error)
}

/** Creates the topic so that the largest record of `sources` fits, if their settings can be read. Returns the error. */
async function createFor(admin: Admin, name: string, sources: readonly string[], signal: AbortSignal) {
  const create = async (configs: Record<string, string>) =>
    (await admin.createTopics([{ name, configs }], { signal }))[0]!.error
  const resources = sources.map((source) => ({ type: "topic", name: source, keys: [sizeSetting] }) as const)
  let bytes = 0
  for (const result of await admin.describeConfigs(resources, { signal }))
    if (result.error === undefined) bytes = Math.max(bytes, Number(result.configs[0]?.value) || 0)
  if (bytes === 0) return create({})
  const error = await create({ [sizeSetting]: String(Math.min(bytes + letterExtraBytes, 2 ** 31 - 1)) })
  return error?.code === "POLICY_VIOLATION" ? create({}) : error
}
