/** Finds the quota that applies to a client, with Kafka's precedence. Each kind of quota is looked up separately. */
import { emptyImage, type MetadataImage } from "../../metadata/image.js"
import { entityOf, type QuotaEntity, type QuotaName } from "../../../core/protocol/quotas.js"
import { hostAddress } from "../../../core/security/ip-address.js"

export interface QuotaRule {
  readonly name: QuotaName
  readonly entity: QuotaEntity
  readonly limit: number
}

/** Null: the default. Undefined: the entity has no such part. */
type Name = string | null | undefined

export class QuotaRules {
  #quotas = emptyImage.quotas
  /** By kind, then by user or address, then by client id. */
  readonly #rules = new Map<string, Map<Name, Map<Name, QuotaRule>>>()

  constructor(private readonly image: () => MetadataImage) {}

  find(name: QuotaName, { user, clientId, ip }: QuotaEntity): QuotaRule | undefined {
    if (this.image().quotas !== this.#quotas) this.#update(this.image().quotas)
    const byOwner = this.#rules.get(name)
    if (byOwner === undefined) return undefined
    for (const owner of [name === "connection_creation_rate" ? ip : user, null, undefined]) {
      const rules = byOwner.get(owner)
      const rule = rules && (rules.get(clientId) ?? rules.get(null) ?? rules.get(undefined))
      if (rule !== undefined) return rule
    }
    return undefined
  }

  /** The time depends on the number of changes, not on the number of quotas. */
  #update(quotas: MetadataImage["quotas"]): void {
    for (const changed of quotas.changedKeys(this.#quotas)) {
      const { key, value, entity: parts } = quotas.get(changed) ?? this.#quotas.get(changed)!
      const entity = entityOf(parts)
      const { user, clientId, ip } = entity
      const owner = ip === undefined ? user : ip && (hostAddress(ip) ?? ip)
      const byOwner = this.#rules.get(key) ?? new Map<Name, Map<Name, QuotaRule>>()
      const rules = byOwner.get(owner) ?? new Map<Name, QuotaRule>()
      this.#rules.set(key, byOwner.set(owner, rules))
      if (quotas.has(changed)) rules.set(clientId, { name: key as QuotaName, entity, limit: value })
      else if (rules.delete(clientId) && rules.size === 0) byOwner.delete(owner)
    }
    this.#quotas = quotas
  }
}
