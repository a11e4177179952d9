/**
 * Refuses changes of settings that would let retention or DeleteRecords remove the state of Ottla's own tools.
 *
 * Both need `delete` in the `cleanup.policy` of a topic. A topic that an exact mirror copies follows its source.
 */
import { configOverrides, type MetadataImage, resourceTypes } from "../../metadata/image.js"
import { activeMirrorOf } from "../../metadata/mirrors.js"

const topicPolicy = "cleanup.policy"
const brokerPolicy = "log.cleanup.policy"

export interface StateTopicRules {
  /** `ottla.registry.topic` of the controller. */
  registryTopic?(): string | undefined
  /** The value of a list setting that the resource itself does not set. APPEND and SUBTRACT start from it. */
  inherited(resourceType: number, name: string): string
}

function contentOf(topic: string, registryTopic: string | undefined): string | undefined {
  if (topic === registryTopic) return "the schemas of the registry (ottla.registry.topic)"
  if (topic === "_ottla_sql") return "the streams and tables of SQL"
  if (topic === "_ottla_queries") return "the running queries of SQL"
  return /^__ottla-mirror(s$|-)/.test(topic) ? "the state of translated mirrors" : undefined
}

const ownPolicy = (image: MetadataImage, topic: string): string | undefined =>
  configOverrides(image, resourceTypes.topic, topic).get(topicPolicy)

const deletes = (policy: string): boolean => policy.toLowerCase().includes("delete")

/** `values`: all settings of the resource after the change. Undefined: it is allowed. Otherwise the reason why not. */
export function stateTopicProblem(
  image: MetadataImage,
  { resourceType, resourceName }: { readonly resourceType: number; readonly resourceName: string },
  values: ReadonlyMap<string, string>,
  rules: StateTopicRules,
): string | undefined {
  const isTopic = resourceType === resourceTypes.topic
  const name = isTopic ? topicPolicy : brokerPolicy
  if (values.get(name) === configOverrides(image, resourceType, resourceName).get(name)) return undefined
  const registryTopic = rules.registryTopic?.()
  const inherited = rules.inherited(resourceTypes.topic, topicPolicy)
  // The files of the brokers are unknown, so without the dynamic value a broker may have Kafka's default.
  if (!deletes(values.get(name) ?? (isTopic ? inherited : "delete"))) return undefined
  for (const topic of isTopic ? [image.topics.get(resourceName)!] : image.topics.values()) {
    const content = contentOf(topic.name, registryTopic)
    if (content === undefined || activeMirrorOf(image, topic.topicId) !== undefined) continue
    const own = ownPolicy(image, topic.name)
    if ((isTopic || own === undefined) && !deletes(own ?? inherited))
      return `The topic ${topic.name} has ${content}, which retention would delete. It needs its own ${topicPolicy}=compact.`
  }
  return undefined
}
