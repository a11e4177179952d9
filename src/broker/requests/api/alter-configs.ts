/**
 * Handles AlterConfigs and IncrementalAlterConfigs on a controller: changes settings of topics, brokers, groups and the
 * cluster. Brokers forward these requests to it.
 *
 * Behaviour: each resource succeeds or fails separately. AlterConfigs replaces all settings of a resource,
 *            IncrementalAlterConfigs changes the given ones (KIP-339). `controller/rules/configs.ts` checks the
 *            changes. After a successful response a change is committed, and effective on the broker that the client
 *            uses (`forwarding.ts`). A change of the controller's own log level needs ClusterAction, as in Kafka.
 */
import { alterOperations, type ConfigResource } from "../../controller/rules/configs.js"
import type { Failure, Outcome } from "../../controller/rules/outcome.js"
import { storedCordon } from "../../metadata/cordons.js"
import { type MetadataImage, resourceTypes } from "../../metadata/image.js"
import { cordonSetting, cordonsMore } from "../../../core/config/cordoned-directories.js"
import { Errors } from "../../../core/protocol/errors.js"
import { alterConfigs } from "../../../core/protocol/messages/alter-configs.js"
import { incrementalAlterConfigs } from "../../../core/protocol/messages/incremental-alter-configs.js"
import { type Access, accessOf } from "../access/access.js"
import { configRefusal, unlessRefused } from "../access/refusals.js"
import { changeLogLevel } from "../log-level-changes.js"
import { controllerHandler, type RequestContext } from "../services.js"

interface ChangedResource extends ConfigResource {
  readonly configs: readonly { readonly name: string; readonly value: string | null; readonly operation?: number }[]
}

const refusalBy =
  (access: Access, image: MetadataImage, { requestId }: Pick<RequestContext, "requestId">) =>
  (resource: ChangedResource): Failure | undefined =>
    configRefusal(access, "alterConfigs", resource) ??
    (requestId === undefined ? uncheckedCordon(image, resource) : undefined)

/** Only a broker knows its paths, so a request that it has not forwarded can only remove some. */
function uncheckedCordon(
  image: MetadataImage,
  { resourceType, resourceName, configs }: ChangedResource,
): Failure | undefined {
  const change = configs.find(({ name }) => name === cordonSetting)
  if (resourceType !== resourceTypes.broker || change === undefined) return undefined
  if (change.operation === alterOperations.delete || change.operation === alterOperations.subtract) return undefined
  if (!cordonsMore(change.value ?? "", storedCordon(image, Number(resourceName)) ?? "")) return undefined
  const errorMessage = `When updating ${cordonSetting} via controllers, the new value must be a subset of the current configuration value.`
  return { errorCode: Errors.INVALID_CONFIG, errorMessage }
}

const answers = (
  resources: readonly { resourceType: number; resourceName: string }[],
  results: readonly Outcome<void>[],
) => ({
  responses: resources.map(({ resourceType, resourceName }, index) => {
    const result = results[index]!
    const failure = "failure" in result ? result.failure : undefined
    return {
      errorCode: failure?.errorCode ?? Errors.NONE,
      errorMessage: failure?.errorMessage ?? null,
      resourceType,
      resourceName,
    }
  }),
})

export const alterConfigsHandler = controllerHandler(alterConfigs, async (services, request, context) =>
  answers(
    request.resources,
    await unlessRefused(
      request.resources,
      refusalBy(accessOf(services, context), services.image(), context),
      (allowed) => services.controller.alterConfigs(allowed, { validateOnly: request.validateOnly }),
    ),
  ),
)

export const incrementalAlterConfigsHandler = controllerHandler(
  incrementalAlterConfigs,
  async (services, request, context) => {
    const access = accessOf(services, context)
    const loggers = changeLogLevel(services, request, () => access.mayCluster("clusterAction"))
    const stored = request.resources.filter((resource) => !loggers.has(resource))
    const resources = stored.map(({ resourceType, resourceName, configs }) => ({
      resourceType,
      resourceName,
      configs: configs.map(({ name, configOperation, value }) => ({ name, operation: configOperation, value })),
    }))
    const results = await unlessRefused(resources, refusalBy(access, services.image(), context), (allowed) =>
      services.controller.incrementalAlterConfigs(allowed, { validateOnly: request.validateOnly }),
    )
    const others = answers(stored, results).responses.values()
    return { responses: request.resources.map((resource) => loggers.get(resource) ?? others.next().value!) }
  },
)
