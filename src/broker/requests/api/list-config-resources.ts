/**
 * ListConfigResources: lists resources with settings.
 *
 * Behaviour: v0 lists client metrics only. v1+ selects by type; none means all supported types (KIP-1142).
 */
import { resourceTypes } from "../../metadata/image.js"
import { Errors } from "../../../core/protocol/errors.js"
import { listConfigResources } from "../../../core/protocol/messages/list-config-resources.js"
import { nodeHandler } from "../services.js"

const supported: readonly number[] = Object.values(resourceTypes)

export const listConfigResourcesHandler = nodeHandler(listConfigResources, (services, request, { version }) => {
  const types =
    version === 0
      ? [resourceTypes.clientMetrics]
      : request.resourceTypes.length === 0
        ? supported
        : [...new Set(request.resourceTypes)]
  if (types.some((type) => !supported.includes(type)))
    return { errorCode: Errors.UNSUPPORTED_VERSION, configResources: [] }
  const image = services.image()
  const brokers = [...image.brokers.keys()].map(String)
  const named = (resourceType: number): string[] => {
    if (resourceType === resourceTypes.topic) return [...image.topics.keys()]
    if (resourceType === resourceTypes.broker) return brokers
    if (resourceType === resourceTypes.brokerLogger) return brokers
    const prefix = `${resourceType}:`
    return [...image.configs.keys()].filter((key) => key.startsWith(prefix)).map((key) => key.slice(prefix.length))
  }
  return {
    errorCode: Errors.NONE,
    configResources: types.flatMap((resourceType) =>
      named(resourceType).map((resourceName) => ({ resourceName, resourceType })),
    ),
  }
})
