/**
 * Handles CreateTopics on a controller: creates the topics, and returns their ids and effective settings. Brokers
 * forward the request to it.
 *
 * Behaviour: each topic succeeds or fails separately (`controller/rules/topics.ts`). The response comes when the topics
 *            are committed and the broker that the client uses serves its part of them. `validateOnly` changes nothing.
 *            A retry by the client gets the first result. Versions: v4+ uses defaults for -1 (KIP-464), v5+ returns the
 *            effective settings (KIP-525), v7+ the topic id.
 */
import { withoutHiddenTopic } from "../../controller/rules/collision-texts.js"
import { zeroUuid } from "../../../core/base/ids.js"
import { isOn, kafkaLetterSettings } from "../../../core/config/kafka-letters.js"
import type { Outcome } from "../../controller/rules/outcome.js"
import type { CreatedTopic } from "../../controller/rules/topics.js"
import { resourceTypes } from "../../metadata/image.js"
import { Errors } from "../../../core/protocol/errors.js"
import type { ResponseInputOf } from "../../../core/protocol/message.js"
import { createTopics } from "../../../core/protocol/messages/create-topics.js"
import { type Access, accessOf } from "../access/access.js"
import { refusals, unlessRefused } from "../access/refusals.js"
import { isInternalTopic } from "../internal-topics.js"
import { controllerHandler, type ControllerServices } from "../services.js"

type TopicAnswer = ResponseInputOf<typeof createTopics>["topics"][number]

/** Brokers create such a topic for Kafka's dead letters. */
const allowsLetters = ({ name, value }: RequestedConfig): boolean =>
  name === kafkaLetterSettings.isEnabled && isOn(value)

export const createTopicsHandler = controllerHandler(createTopics, async (services, request, context) => {
  // The client's id is the same if it repeats the request at another broker.
  const requestId = request.requestId === zeroUuid ? (context.requestId ?? zeroUuid) : request.requestId
  const access = accessOf(services, context)
  const mayCreate = ({ name, configs }: (typeof request.topics)[number]) =>
    access.allowsCluster("create") ||
    (context.identity.isNode && (isInternalTopic(name) || configs.some(allowsLetters))) ||
    access.may("create", "topic", name)
  const results = await unlessRefused(
    request.topics,
    (topic) => (mayCreate(topic) ? undefined : { ...refusals.topic, errorMessage: "Authorization failed." }),
    (allowed) =>
      services.controller.createTopics(
        allowed,
        {
          validateOnly: request.validateOnly,
          ...(requestId !== zeroUuid && { requestId }),
        },
        context.admitPartitions,
      ),
  )
  // Topics of a request often have the same settings, and describing them takes longer than the rest of the response.
  const described = new Map<string, TopicAnswer["configs"]>()
  const configsOf = (requested: readonly RequestedConfig[], replicas: number) => {
    const key = JSON.stringify([replicas, ...requested.map(({ name, value }) => [name, value])])
    let configs = described.get(key)
    if (configs === undefined) described.set(key, (configs = describe(services, requested, replicas)))
    return configs
  }
  // A repeated name has one result, because the name is the key of the response.
  const answers = new Map(
    request.topics.map(({ name, configs }, index) => [
      name,
      answer(access, name, (replicas) => configsOf(configs, replicas), results[index]!),
    ]),
  )
  return { topics: [...answers.values()] }
})

interface RequestedConfig {
  readonly name: string
  readonly value: string | null
}

function answer(
  access: Access,
  name: string,
  configs: (replicas: number) => TopicAnswer["configs"],
  result: Outcome<CreatedTopic>,
): TopicAnswer {
  if ("failure" in result) {
    return {
      name,
      topicId: zeroUuid,
      errorCode: result.failure.errorCode,
      errorMessage: visibleMessage(access, result.failure.errorMessage),
      configs: [],
    }
  }
  const created = { name, topicId: result.ok.topicId, errorCode: Errors.NONE, errorMessage: null }
  if (!access.allows("describeConfigs", "topic", name))
    return { ...created, topicConfigErrorCode: Errors.TOPIC_AUTHORIZATION_FAILED, configs: [] }
  return {
    ...created,
    numPartitions: result.ok.numPartitions,
    replicationFactor: result.ok.replicationFactor,
    configs: configs(result.ok.replicationFactor),
  }
}

const visibleMessage = (access: Access, message: string | null): string | null =>
  message && withoutHiddenTopic(message, (name) => access.allows("describe", "topic", name))

/** The effective settings of the new topic. */
function describe(
  services: ControllerServices,
  requested: readonly RequestedConfig[],
  replicas: number,
): TopicAnswer["configs"] {
  const topicOverrides = new Map(requested.flatMap(({ name, value }) => (value === null ? [] : [[name, value]])))
  return services.configs.describe(resourceTypes.topic, "", { topicOverrides, replicas }).map((entry) => ({
    name: entry.name,
    value: entry.isSensitive ? null : entry.value,
    readOnly: entry.readOnly,
    configSource: entry.source,
    isSensitive: entry.isSensitive,
  }))
}
