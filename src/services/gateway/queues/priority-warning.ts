/** Tells HTTP workers that their queue ignores the priorities and tenants of its jobs. */
import type { Admin } from "../../../client/admin/admin.js"
import { answerMsMax, withoutResult } from "../../../client/admin/diagnosis/inquirer.js"
import type { LockedRecord } from "../../../client/queue/delivery.js"
import { shellWord } from "../../../core/base/shell-word.js"
import { isOn } from "../../../core/config/kafka-letters.js"
import { ruleSettings } from "../../../core/config/queue-rules.js"
import type { Clock } from "../../../core/env/env.js"
import { priorityHeader, tenantHeader } from "../../../core/protocol/job-headers.js"

/** How long the setting of the group is cached. */
const settingMsMax = 60_000

const hasRank = ({ record }: LockedRecord): boolean =>
  record.headers.some(({ key }) => key === priorityHeader || key === tenantHeader)

export class PriorityWarning {
  #known: { readonly sinceMs: number; readonly lines: Promise<string[]> } | undefined

  constructor(
    private readonly clock: Clock,
    private readonly admin: Admin,
    private readonly group: string,
  ) {}

  /** Each response with such a job has the warning, because many workers share a member. */
  async linesFor(deliveries: readonly LockedRecord[]): Promise<string[]> {
    if (!deliveries.some(hasRank)) return []
    const nowMs = this.clock.monotonicMs()
    if (this.#known === undefined || nowMs - this.#known.sinceMs > settingMsMax)
      this.#known = { sinceMs: nowMs, lines: this.#read() }
    return this.#known.lines
  }

  /** Says nothing if the setting cannot be read. */
  async #read(): Promise<string[]> {
    const { admin, group } = this
    const resource = { type: "group", name: group, keys: [ruleSettings.hasPriorities] } as const
    const [own] = (await admin.describeConfigs([resource], { timeout: answerMsMax }).catch(withoutResult)) ?? []
    if (own === undefined || own.error !== undefined) return []
    if (own.configs.some(({ name, value }) => name === ruleSettings.hasPriorities && isOn(value))) return []
    const command = `ottla config set ${shellWord(`group/${group}`)} ${ruleSettings.hasPriorities}=true`
    return [`the queue ${group} ignores the priority and the tenant of its jobs. With Ottla's brokers, run: ${command}`]
  }
}
