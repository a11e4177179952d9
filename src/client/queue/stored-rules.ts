/**
 * Compares the rules that a worker names with those that its group has stored, which hold for all workers.
 *
 * Only `unique` drops jobs, so only a worker that omits this rule is refused. A running worker is not stopped by a
 * change, because the first worker of a deployment would then end all others.
 */
import { shellWord } from "../../core/base/shell-word.js"
import { hasLimit, type QueueRules, queueRulesOf, ruleSettings, rulesText } from "../../core/config/queue-rules.js"
import type { Env } from "../../core/env/env.js"
import { pause } from "../../core/env/waiting.js"
import type { Admin } from "../admin/admin.js"
import { ClientError, ConfigError } from "../errors.js"
import { type GroupSettings, readGroupSettings } from "./group-settings.js"
import type { CheckedQueueConfig } from "./options.js"

const checkIntervalMs = 60_000
/** A pause is the decision of an operator, and no option of a worker. */
const names = Object.values(ruleSettings).filter((name) => name !== ruleSettings.isPaused)

const rulesOf = (settings: GroupSettings): QueueRules | undefined => queueRulesOf((name) => settings[name])

function textOf(settings: GroupSettings): string {
  const rules = rulesOf(settings)
  return rules === undefined ? "none" : rulesText(rules)
}

export class UnnamedUniqueError extends ConfigError {
  constructor(
    group: string,
    readonly unique: "first" | "last",
  ) {
    super(
      `unique: the queue ${group} has stored unique: "${unique}", which drops jobs with the same key, and this worker omits the option. Give it unique: "${unique}" to keep the rule, or unique: false to end it. This command ends it too: ottla config set ${shellWord(`group/${group}`)} ${ruleSettings.unique}=none`,
    )
  }
}

export class StoredRules {
  /** Before the worker has stored its own. Undefined: it may not read them, so it cannot name any. */
  #atStart: GroupSettings | undefined

  constructor(
    private readonly env: Env,
    private readonly admin: Admin,
    private readonly config: CheckedQueueConfig,
    private readonly signal: AbortSignal,
  ) {}

  /** Call it before the worker changes a setting. Errors: UnnamedUniqueError; retriable ones of the admin client. */
  async check({ canNameRules }: { readonly canNameRules: boolean }): Promise<void> {
    const { group, settings } = this.config
    this.#atStart = await this.#read().catch((error: unknown) =>
      error instanceof ClientError && !error.retriable ? undefined : Promise.reject(error),
    )
    const unique = rulesOf(this.#atStart ?? {})?.unique
    if (unique && canNameRules && !(ruleSettings.unique in settings)) throw new UnnamedUniqueError(group, unique)
  }

  /** Logs the rules that hold although the worker does not name them. Returns the lines. */
  warnOfUnnamed({ reportsResults }: { readonly reportsResults: boolean }): string[] {
    const { group, settings } = this.config
    const unnamed = Object.fromEntries(Object.entries(this.#atStart ?? {}).filter(([name]) => !(name in settings)))
    // Results count only together with `unique`, which the worker may name.
    const withUnique = rulesOf({ [ruleSettings.unique]: settings[ruleSettings.unique] ?? "", ...unnamed })
    if (withUnique === undefined) return []
    const rules = { ...withUnique, unique: rulesOf(unnamed)?.unique ?? null }
    const { unique, hasPriorities, hasResults } = rules
    const named = [
      unique && "unique",
      hasLimit(rules) && "limit",
      hasPriorities && "priorities",
      hasResults && "results",
    ]
    const options = named.flatMap((name) => (name ? `${name}: false` : [])).join(" and ")
    if (options === "") return []
    const what = `the queue ${group} has stored rules that this worker does not name, and they hold for it too: ${rulesText(rules)}`
    const effects = [
      unique && " Jobs with the same key are dropped, and a record without a value is no job.",
      hasResults && !reportsResults && " Waiters get no result for the jobs of this worker.",
    ]
    const line = `${what}.${effects.filter(Boolean).join("")} To end the rules, start a worker of Ottla's client with ${options}`
    this.env.log.log("warn", line, { groupId: group })
    return [line]
  }

  /** Logs each change that another worker or an operator makes, until the signal aborts. */
  async watch(): Promise<void> {
    if (this.#atStart === undefined) return
    const { env, signal } = this
    const { group, settings } = this.config
    const own = textOf({ ...this.#atStart, ...settings })
    for (let known = own; ;) {
      await pause(env.timers, checkIntervalMs, signal)
      if (signal.aborted) return
      const stored = await this.#read().then(textOf, () => known)
      const line = `the stored rules of the queue ${group} have changed to "${stored}", and hold for this worker too. It has started with "${own}"`
      if (stored !== known && stored !== own) env.log.log("warn", line, { groupId: group })
      known = stored
    }
  }

  #read(): Promise<GroupSettings> {
    return readGroupSettings(this.admin, this.config.group, names, this.signal)
  }
}
