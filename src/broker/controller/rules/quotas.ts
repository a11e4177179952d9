/** Decides on requests to set and remove quotas. Source: Kafka's ClientQuotaControlManager, with its messages. */
import { type MetadataImage, quotaKey } from "../../metadata/image.js"
import type { MetadataRecord } from "../../metadata/records.js"
import { Errors } from "../../../core/protocol/errors.js"
import {
  type EntityPart,
  entityOf,
  isEntityType,
  partsOf,
  type QuotaName,
  quotaKinds,
} from "../../../core/protocol/quotas.js"
import { hostAddress } from "../../../core/security/ip-address.js"
import { isTooLong, shortened, tooLongMessage } from "./name-length.js"
import { failure, type Outcome } from "./outcome.js"

export interface QuotaAlteration {
  readonly entity: EntityPart[]
  readonly ops: readonly { readonly key: string; readonly value: number; readonly remove: boolean }[]
}

/** Returns the keys of the entities that a request names more than once. */
export function repeatedEntities(entries: readonly QuotaAlteration[]): Set<string> {
  const seen = new Set<string>()
  const repeated = new Set<string>()
  for (const key of entries.map(({ entity }) => quotaKey(entity, ""))) (seen.has(key) ? repeated : seen).add(key)
  return repeated
}

export function alterQuotas(
  image: MetadataImage,
  entries: readonly QuotaAlteration[],
  repeated: ReadonlySet<string>,
): { records: MetadataRecord[]; results: Outcome<void>[] } {
  const records: MetadataRecord[] = []
  const results = entries.map((entry): Outcome<void> => {
    const problem = problemOf(entry, repeated)
    if (problem !== undefined) return failure(Errors.INVALID_REQUEST, shortened(problem))
    const entity = partsOf(entityOf(entry.entity))
    for (const { key, value, remove } of entry.ops)
      if (image.quotas.get(quotaKey(entity, key))?.value !== (remove ? undefined : value))
        records.push({ type: "ClientQuotaRecord", value: { entity, key, value: remove ? 0 : value, remove } })
    return { ok: undefined }
  })
  return { records, results }
}

function problemOf({ entity, ops }: QuotaAlteration, repeated: ReadonlySet<string>): string | undefined {
  if (repeated.has(quotaKey(entity, "")) || new Set(ops.map(({ key }) => key)).size < ops.length) {
    const parts = entity.map(({ entityType, entityName }) => `${entityType}=${entityName}`)
    return `Ignoring duplicate entity ClientQuotaEntity(entries={${parts.join(", ")}})`
  }
  if (entity.length === 0) return "Invalid empty client quota entity"
  for (const { entityType, entityName } of entity) {
    if (!isEntityType(entityType)) return `Unhandled client quota entity type: ${entityType}`
    if (isTooLong(entityName ?? "")) return tooLongMessage
    if (entityName === "") return `Empty ${entityType} not supported`
  }
  const { user, clientId, ip } = entityOf(entity)
  if (ip !== undefined && (user !== undefined || clientId !== undefined))
    return "Invalid quota entity combination, IP entity should not be combined with User or ClientId"
  // A removal is not checked, so that a host name from Apache Kafka's metadata can be removed.
  for (const { key, value } of ops.filter(({ remove }) => !remove)) {
    if (typeof ip === "string" && hostAddress(ip) === undefined) return `${ip} is not a valid IP address.`
    const { of, integer } = quotaKinds[key as QuotaName] ?? {}
    if (of !== (ip === undefined ? "client" : "ip")) return `Invalid configuration key ${key}`
    if (!(value > 0)) return `Quota ${key} must be greater than 0`
    if (integer === "INT" && value > 2 ** 31 - 1) return `Proposed value for ${key} is too large for an INT.`
    if (integer === "LONG" && value > 2 ** 63) return `Proposed value for ${key} is too large for a LONG.`
    if (integer !== undefined && value % 1 > 1e-6) return `${key} cannot be a fractional value.`
  }
  return undefined
}
