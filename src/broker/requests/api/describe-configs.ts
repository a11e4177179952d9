/**
 * DescribeConfigs: returns the settings of resources with their values and sources.
 *
 * Behaviour: a topic has all topic settings, a broker all broker settings, and the broker "" only the cluster-wide
 *            values that are set. Passwords have no value. The loggers of a node are `root` with its level.
 * Versions: v1+ has synonyms on request, v3+ types and documentation on request.
 */
import { describeLogger } from "../../../core/config/describe.js"
import { resourceTypes } from "../../metadata/image.js"
import { Errors } from "../../../core/protocol/errors.js"
import { describeConfigs } from "../../../core/protocol/messages/describe-configs.js"
import { delaySettings } from "../../../core/protocol/not-before.js"
import { accessOf } from "../access/access.js"
import { configRefusal } from "../access/refusals.js"
import { nodeHandler } from "../services.js"

export const describeConfigsHandler = nodeHandler(describeConfigs, (services, request, context) => {
  const access = accessOf(services, context)
  return {
    results: request.resources.map(({ resourceType, resourceName, configurationKeys }) => {
      const isDelayCheck =
        resourceType === resourceTypes.topic &&
        !request.includeSynonyms &&
        configurationKeys?.length === delaySettings.length &&
        delaySettings.every((name) => configurationKeys.includes(name)) &&
        access.allows("write", "topic", resourceName)
      const refused =
        (isDelayCheck ? undefined : configRefusal(access, "describeConfigs", { resourceType, resourceName })) ??
        services.configs.resourceProblem(resourceType, resourceName)
      if (refused !== undefined) return { ...refused, resourceType, resourceName, configs: [] }
      const wanted =
        configurationKeys === null || configurationKeys.length === 0 ? undefined : new Set(configurationKeys)
      const all =
        resourceType === resourceTypes.brokerLogger
          ? [describeLogger(services.env.log.level ?? "DEBUG")]
          : services.configs.describe(resourceType, resourceName)
      const entries = all.filter(({ name }) => wanted === undefined || wanted.has(name))
      return {
        errorCode: Errors.NONE,
        errorMessage: "",
        resourceType,
        resourceName,
        configs: entries.map((entry) => ({
          name: entry.name,
          value: entry.isSensitive ? null : entry.value,
          readOnly: entry.readOnly,
          configSource: entry.source,
          isSensitive: entry.isSensitive,
          synonyms: request.includeSynonyms
            ? entry.synonyms.map(({ name, value, source }) => ({
                name,
                value: entry.isSensitive ? null : value,
                source,
              }))
            : [],
          configType: entry.type,
          documentation: request.includeDocumentation ? entry.documentation : null,
        })),
      }
    }),
  }
})
