/** Lists the kinds of quotas, and converts the entities that they apply to (KIP-546). */

/** `integer`: Java's type of a value that cannot have a fraction. */
export const quotaKinds = {
  producer_byte_rate: { of: "client", integer: "LONG" },
  consumer_byte_rate: { of: "client", integer: "LONG" },
  request_percentage: { of: "client", integer: undefined },
  controller_mutation_rate: { of: "client", integer: undefined },
  connection_creation_rate: { of: "ip", integer: "INT" },
} as const

export type QuotaName = keyof typeof quotaKinds

/** A user, a client id, both, or an IP address. Null is the default: it applies to each one without its own quota. */
export interface QuotaEntity {
  readonly user?: string | null
  readonly clientId?: string | null
  readonly ip?: string | null
}

/** A part of an entity in messages and records. */
export interface EntityPart {
  readonly entityType: string
  readonly entityName: string | null
}

export const entityTypes = { user: "user", clientId: "client-id", ip: "ip" } as const
const fields = Object.keys(entityTypes) as (keyof QuotaEntity)[]

/** Of the filter of DescribeClientQuotas. */
export const matchTypes = { exact: 0, default: 1, any: 2 } as const

export const isEntityType = (type: string): boolean => fields.some((field) => entityTypes[field] === type)

export const partsOf = (entity: QuotaEntity): EntityPart[] =>
  fields.flatMap((field) =>
    entity[field] === undefined ? [] : [{ entityType: entityTypes[field], entityName: entity[field] }],
  )

export const entityOf = (parts: readonly EntityPart[]): QuotaEntity =>
  Object.fromEntries(
    fields.flatMap((field) =>
      parts.filter(({ entityType }) => entityType === entityTypes[field]).map(({ entityName }) => [field, entityName]),
    ),
  )

/** Such as `user alice, default client-id`. */
export const entityText = (entity: QuotaEntity): string =>
  partsOf(entity)
    .map(({ entityType, entityName }) =>
      entityName === null ? `default ${entityType}` : `${entityType} ${entityName}`,
    )
    .join(", ")
