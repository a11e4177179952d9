/**
 * Keeps the use of quotas on a node: one account for each group of clients that share a quota.
 *
 * Clients share an account if they agree in the parts that the quota's entity has. So a quota of a user counts all its
 * client ids together, and a default gives each user its own account.
 */
import type { Clock } from "../../../core/env/env.js"
import type { MetadataImage } from "../../metadata/image.js"
import type { Samples } from "../../../core/observe/exposition.js"
import { type QuotaEntity, type QuotaName, quotaKinds } from "../../../core/protocol/quotas.js"
import { type QuotaRule, QuotaRules } from "./quota-rules.js"
import { TokenBucket } from "./token-bucket.js"

export interface Account {
  rule: QuotaRule
  /** What its clients have in common. Other parts are empty. */
  readonly labels: { readonly user: string; readonly client_id: string; readonly ip: string }
  readonly bucket: TokenBucket
  lastThrottle: { readonly client: QuotaEntity; readonly ms: number; readonly untilMs: number } | undefined
}

/** Above this number, the half that was not used for the longest time is dropped. */
export const accountsMax = 40_000
/** Client ids that differ only after this length share an account. */
const clientIdLengthMax = 256
/** How long a client is listed after its last wait. */
export const listedMs = 10_000
/** Largest number of clients in the list and in metrics. */
const listedMax = 1000

/** Returns a copy, because a slice would keep the long text in memory. */
const shortened = (id: string): string =>
  id.length <= clientIdLengthMax ? id : Buffer.from(id.slice(0, clientIdLengthMax)).toString()

export class ClientQuotas {
  readonly #rules: QuotaRules
  readonly #burstMs: Readonly<Record<QuotaName, number>>
  #recent = new Map<string, Account>()
  #older = new Map<string, Account>()
  #quotas: MetadataImage["quotas"] | undefined
  #version = 0
  readonly #totals = new Map(Object.keys(quotaKinds).map((name) => [name, { count: 0, ms: 0 }]))

  constructor(
    readonly clock: Clock,
    private readonly image: () => MetadataImage,
    mutationBurstMs: number,
  ) {
    this.#rules = new QuotaRules(image)
    this.#burstMs = {
      producer_byte_rate: 250,
      consumer_byte_rate: 250,
      request_percentage: 1000,
      controller_mutation_rate: mutationBurstMs,
      connection_creation_rate: 1000,
    }
  }

  /** The cluster has no quotas. */
  get isEmpty(): boolean {
    return this.image().quotas.size === 0
  }

  /** Changes when `account` may return another result for a client. */
  get version(): number {
    const { quotas } = this.image()
    if (quotas !== this.#quotas) this.#version++
    this.#quotas = quotas
    return this.#version
  }

  /** Undefined: the client has no such quota. */
  account(name: QuotaName, client: QuotaEntity): Account | undefined {
    const rule = this.#rules.find(name, client)
    if (rule === undefined) return undefined
    const shared = (part: keyof QuotaEntity) => (rule.entity[part] === undefined ? "" : (client[part] ?? ""))
    const labels = { user: shared("user"), client_id: shortened(shared("clientId")), ip: shared("ip") }
    const key = `${name} ${labels.user.length} ${labels.user}${labels.client_id}${labels.ip}`
    let account = this.#recent.get(key)
    if (account === undefined) {
      account = this.#older.get(key) ?? {
        rule,
        labels,
        bucket: new TokenBucket(this.clock, rule.limit, this.#burstMs[name]),
        lastThrottle: undefined,
      }
      this.#older.delete(key)
      if (this.#recent.size >= accountsMax / 2) {
        this.#older = this.#recent
        this.#recent = new Map()
        this.#version++
      }
      this.#recent.set(key, account)
    }
    account.rule = rule
    account.bucket.perSecond = rule.limit
    return account
  }

  /** Records that a client of the account must wait. */
  noteThrottle(account: Account, client: QuotaEntity, ms: number): void {
    const kept = client.clientId ? { ...client, clientId: shortened(client.clientId) } : client
    account.lastThrottle = { client: kept, ms, untilMs: this.clock.monotonicMs() + ms }
    const total = this.#totals.get(account.rule.name)!
    total.count++
    total.ms += ms
  }

  /** The accounts whose clients wait or have waited recently, the longest waits first. */
  throttled(): Account[] {
    const sinceMs = this.clock.monotonicMs() - listedMs
    return [...this.#recent.values(), ...this.#older.values()]
      .filter(({ lastThrottle }) => lastThrottle !== undefined && lastThrottle.untilMs > sinceMs)
      .sort((a, b) => b.lastThrottle!.ms - a.lastThrottle!.ms)
      .slice(0, listedMax)
  }

  collect(samples: Samples): void {
    for (const [quota, { count, ms }] of this.#totals) {
      samples.add("ottla_quota_throttles_total", count, { quota })
      samples.add("ottla_quota_throttle_seconds_total", ms / 1000, { quota })
    }
    for (const { rule, labels, lastThrottle } of this.throttled())
      samples.add("ottla_quota_client_throttle_seconds", lastThrottle!.ms / 1000, { quota: rule.name, ...labels })
  }
}
