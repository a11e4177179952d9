/** DescribeClientQuotas: returns the quotas that match a filter. Source: KIP-546; Kafka's ClientQuotasImage. */
import { quotaKey } from "../../metadata/image.js"
import { type ErrorCode, Errors } from "../../../core/protocol/errors.js"
import type { RequestOf, ResponseOf } from "../../../core/protocol/message.js"
import { describeClientQuotas } from "../../../core/protocol/messages/describe-client-quotas.js"
import { isEntityType, matchTypes } from "../../../core/protocol/quotas.js"
import { accessOf } from "../access/access.js"
import { handler } from "../services.js"

type Request = RequestOf<typeof describeClientQuotas>
type Entry = NonNullable<ResponseOf<typeof describeClientQuotas>["entries"]>[number]

const refusal = (errorMessage: string | null, errorCode: ErrorCode = Errors.INVALID_REQUEST) => ({
  errorCode,
  errorMessage,
  entries: null,
})

export const describeClientQuotasHandler = handler(describeClientQuotas, (services, request, context) => {
  if (!accessOf(services, context).mayCluster("describeConfigs"))
    return refusal(null, Errors.CLUSTER_AUTHORIZATION_FAILED)
  const refused = checkFilter(request)
  if (refused !== undefined) return refused
  const entries = new Map<string, Entry>()
  for (const { entity, key, value } of services.image().quotas.values()) {
    if (!matches(request, entity)) continue
    const id = quotaKey(entity, "")
    entries.set(id, { entity, values: [...(entries.get(id)?.values ?? []), { key, value }] })
  }
  return { errorCode: Errors.NONE, errorMessage: "", entries: [...entries.values()] }
})

const matches = ({ components, strict }: Request, entity: Entry["entity"]): boolean =>
  (!strict || entity.length === components.length) &&
  components.every(({ entityType, matchType, match }) =>
    entity.some(
      (part) => part.entityType === entityType && (matchType === matchTypes.any || part.entityName === match),
    ),
  )

function checkFilter({ components }: Request): ReturnType<typeof refusal> | undefined {
  const types = new Set<string>()
  for (const { entityType, matchType, match } of components) {
    if (entityType === "") return refusal("Invalid empty entity type.")
    if (types.has(entityType)) return refusal(`Entity type ${entityType} cannot appear more than once in the filter.`)
    if (!isEntityType(entityType)) return refusal(`Unsupported entity type ${entityType}`, Errors.UNSUPPORTED_VERSION)
    types.add(entityType)
    const name = ["EXACT", "DEFAULT", "SPECIFIED"][matchType]
    if (name === undefined) return refusal(`Unknown match type ${matchType}`)
    if ((matchType === matchTypes.exact) === (match === null)) {
      const mistake = match === null ? "set match string to null" : "also specified a match string"
      return refusal(`Request specified MATCH_TYPE_${name}, but ${mistake}.`)
    }
  }
  if (!types.has("ip") || types.size === 1) return undefined
  return refusal(
    "Invalid entity filter component combination. IP filter component should not be used with user or clientId filter component.",
  )
}
