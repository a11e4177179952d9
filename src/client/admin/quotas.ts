/** Admin requests that read and change quotas, and list the clients that are throttled. */
import { alterClientQuotas } from "../../core/protocol/messages/alter-client-quotas.js"
import { describeClientQuotas } from "../../core/protocol/messages/describe-client-quotas.js"
import { listThrottledClients as listThrottledClientsApi } from "../../core/protocol/messages/list-throttled-clients.js"
import {
  entityOf,
  entityText,
  entityTypes,
  matchTypes,
  partsOf,
  type QuotaEntity,
  type QuotaName,
} from "../../core/protocol/quotas.js"
import { type CallOptions, matched, outcome, type Result, results, type Routing } from "../cluster/routing.js"
import type { ValidateOptions } from "./topics.js"
import { refuseUnknownOptions } from "../options/unknown-options.js"

export type { QuotaEntity, QuotaName }

export interface Quotas {
  readonly entity: QuotaEntity
  readonly values: Readonly<Partial<Record<QuotaName, number>>>
}

export interface QuotaChange {
  readonly entity: QuotaEntity
  /** Null removes a quota. Quotas that are not named stay. */
  readonly values: Readonly<Partial<Record<QuotaName, number | null>>>
}

/** Selects the entities that have all given parts. */
export interface QuotaFilter extends QuotaEntity {
  /** Parts that must be present, with any name or as the default. */
  readonly any?: readonly (keyof QuotaEntity)[]
  /** Omits entities that have further parts. */
  readonly strict?: boolean
}

export interface ThrottledClient {
  /** The last one that was throttled, of those that share the quota. */
  readonly client: QuotaEntity
  /** The entity that the quota is set for. */
  readonly entity: QuotaEntity
  readonly quota: QuotaName
  readonly limit: number
  /** The average of the last seconds, in the unit of the limit. */
  readonly rate: number
  readonly lastThrottleMs: number
}

const keyOf = (entity: QuotaEntity): string => JSON.stringify(partsOf(entity))

export async function describeQuotas(
  routing: Routing,
  filter: QuotaFilter = {},
  options: CallOptions = {},
): Promise<Quotas[]> {
  refuseUnknownOptions("a filter of quotas", filter, { user: true, clientId: true, ip: true, any: true, strict: true })
  const components = [
    ...partsOf(filter).map(({ entityType, entityName: match }) => ({
      entityType,
      matchType: match === null ? matchTypes.default : matchTypes.exact,
      match,
    })),
    ...(filter.any ?? []).map((part) => ({ entityType: entityTypes[part], matchType: matchTypes.any, match: null })),
  ]
  const entries = await routing.one(routing.begin(options), async (call) => {
    const answer = await routing.any(describeClientQuotas, { components, strict: filter.strict ?? false }, call)
    return outcome(answer.errorCode, "the list of quotas", answer.entries ?? [], answer.errorMessage)
  })
  return entries
    .map(({ entity, values }) => ({
      entity: entityOf(entity),
      values: Object.fromEntries(values.map(({ key, value }) => [key, value])),
    }))
    .sort((a, b) => (keyOf(a.entity) < keyOf(b.entity) ? -1 : 1))
}

export async function alterQuotas(
  routing: Routing,
  changes: readonly QuotaChange[],
  { validateOnly = false, ...options }: ValidateOptions = {},
): Promise<Result<{ readonly entity: QuotaEntity }>[]> {
  for (const { entity } of changes)
    refuseUnknownOptions("the entity of a quota", entity, { user: true, clientId: true, ip: true })
  const outcomes = await routing.each(changes, routing.begin(options, "validateOnly"), async (items, call) => {
    const entries = items.map(({ entity, values }) => ({
      entity: partsOf(entity),
      ops: Object.entries(values)
        .filter(([, value]) => value !== undefined)
        .map(([key, value]) => ({ key, value: value ?? 0, remove: value === null })),
    }))
    const answer = await routing.any(alterClientQuotas, { entries, validateOnly }, call)
    return matched(
      items,
      ({ entity }) => keyOf(entity),
      answer.entries.map((each) => [keyOf(entityOf(each.entity)), each] as const),
      ({ errorCode, errorMessage }, { entity }) =>
        outcome(errorCode, `the quotas of ${entityText(entity)}`, {}, errorMessage),
    )
  })
  return results(
    changes.map(({ entity }) => ({ entity })),
    outcomes,
  )
}

export async function listThrottledClients(
  routing: Routing,
  options: CallOptions = {},
): Promise<Result<{ readonly broker: number }, { readonly clients: ThrottledClient[] }>[]> {
  const call = routing.begin(options)
  const brokers = (await routing.runningBrokers(call)).map((broker) => ({ broker }))
  const outcomes = await routing.byBroker(brokers, call, async (nodeId) => {
    const answer = await routing.node(nodeId, listThrottledClientsApi, {}, call)
    const clients = answer.clients.map((each) => ({
      ...each,
      client: entityOf(each.client),
      entity: entityOf(each.entity),
      quota: each.quota as QuotaName,
    }))
    return [outcome(answer.errorCode, `the throttled clients of broker ${nodeId}`, { clients })]
  })
  return results(brokers, outcomes)
}
