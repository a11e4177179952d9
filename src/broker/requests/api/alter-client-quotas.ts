/**
 * Handles AlterClientQuotas on a controller: sets and removes quotas. Brokers forward the request to it.
 *
 * Behaviour: each entity succeeds or fails separately (`controller/rules/quotas.ts`). Source: KIP-546.
 */
import { failure } from "../../controller/rules/outcome.js"
import { alterQuotas, repeatedEntities } from "../../controller/rules/quotas.js"
import { quotaKey } from "../../metadata/image.js"
import { shortened } from "../../controller/rules/name-length.js"
import { Errors } from "../../../core/protocol/errors.js"
import { alterClientQuotas } from "../../../core/protocol/messages/alter-client-quotas.js"
import { accessOf } from "../access/access.js"
import { controllerHandler } from "../services.js"

/** An entity has up to four records. */
const entitiesPerStep = 50

export const alterClientQuotasHandler = controllerHandler(alterClientQuotas, async (services, request, context) => {
  const { entries, validateOnly } = request
  const repeated = repeatedEntities(entries)
  const results = accessOf(services, context).mayCluster("alterConfigs")
    ? await services.controller.submitSteps(
        entries.length,
        (image, from) => alterQuotas(image, entries.slice(from, from + entitiesPerStep), repeated),
        validateOnly,
      )
    : entries.map(() => failure(Errors.CLUSTER_AUTHORIZATION_FAILED, "Cluster authorization failed."))
  const answers = entries.map(({ entity }, index) => {
    const result = results[index]!
    if ("failure" in result)
      return {
        entity: entity.map(({ entityType, entityName }) => ({
          entityType: shortened(entityType),
          entityName: entityName && shortened(entityName),
        })),
        ...result.failure,
      }
    return { entity, errorCode: Errors.NONE, errorMessage: null }
  })
  // A repeated entity has one result.
  return { entries: [...new Map(answers.map((each) => [quotaKey(each.entity, ""), each])).values()] }
})
