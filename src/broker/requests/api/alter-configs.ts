/**
 * Handles AlterConfigs and IncrementalAlterConfigs on a controller: changes settings of topics, brokers, groups and the
 * cluster. Brokers forward these requests to it.
 *
 * Behaviour: each resource succeeds or fails separately. AlterConfigs replaces all settings of a resource,
 *            IncrementalAlterConfigs changes the given ones (KIP-339). `controller/rules/configs.ts` checks the
 *            changes. After a successful response a change is committed, and effective on the broker that the client
 *            uses (`forwarding.ts`). A change of the controller's own log level needs ClusterAction, as in Kafka.
 */
import type { ConfigResource } from "../../controller/rules/configs.js"
import type { Outcome } from "../../controller/rules/outcome.js"
import { Errors } from "../../../core/protocol/errors.js"
import { alterConfigs } from "../../../core/protocol/messages/alter-configs.js"
import { incrementalAlterConfigs } from "../../../core/protocol/messages/incremental-alter-configs.js"
import { type Access, accessOf } from "../access/access.js"
import { configRefusal, unlessRefused } from "../access/refusals.js"
import { changeLogLevel } from "../log-level-changes.js"
import { controllerHandler } from "../services.js"

const refusalBy = (access: Access) => (resource: ConfigResource) => configRefusal(access, "alterConfigs", resource)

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
    await unlessRefused(request.resources, refusalBy(accessOf(services, context)), (allowed) =>
      services.controller.alterConfigs(allowed, { validateOnly: request.validateOnly }),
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
    const results = await unlessRefused(resources, refusalBy(access), (allowed) =>
      services.controller.incrementalAlterConfigs(allowed, { validateOnly: request.validateOnly }),
    )
    const others = answers(stored, results).responses.values()
    return { responses: request.resources.map((resource) => loggers.get(resource) ?? others.next().value!) }
  },
)
