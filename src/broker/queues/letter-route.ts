/** Decides where the broker stores the dead letters of a group, and with whose permissions. */
import {
  isOn,
  kafkaLetterSettings,
  kafkaLetterTopic,
  kafkaLetterTopicProblem,
} from "../../core/config/kafka-letters.js"
import { defaultDeadLetterTopic, lettersSetting } from "../../core/config/letter-topics.js"
import { groupOverrides, type QueueSource, queueSource, queueTopics } from "../metadata/queues.js"
import { storeLetters } from "../../core/protocol/messages/queue-definitions.js"
import { anonymous, brokerItself } from "../../core/security/identity.js"
import { accessOf } from "../requests/access/access.js"
import { isInternalTopic } from "../requests/internal-topics.js"
import type { NodeServices } from "../requests/services.js"
import { mayStoreLetters } from "./definition-changes.js"
import type { LetterForm } from "./letter-batches.js"

export interface LetterRoute extends Pick<QueueSource, "deadLetterTopic" | "author"> {
  readonly form: LetterForm
}

/** What the queue's definition says about this topic. */
export function sourceFor(services: NodeServices, groupId: string, topic: string): Omit<LetterRoute, "form"> | Error {
  const own = groupOverrides(services.image(), groupId)
  const source = queueSource(own, topic)
  if (source !== undefined) return source
  const { isEnforced, isConfigured } = services.authorizer.policy
  if (isEnforced && isConfigured) return new Error(`no worker has added the topic ${topic} to the queue`)
  const deadLetterTopic = own.get(lettersSetting) || defaultDeadLetterTopic(groupId)
  return { deadLetterTopic, author: { principal: anonymous, address: "0.0.0.0" } }
}

/** The error lasts until somebody changes the permissions or the queue. */
export function letterRoute(services: NodeServices, groupId: string, topic: string): LetterRoute | Error {
  const image = services.image()
  const own = groupOverrides(image, groupId)
  const source = sourceFor(services, groupId, topic)
  if (source instanceof Error) return source
  const { deadLetterTopic, author } = source
  if (deadLetterTopic === topic || queueTopics(own).includes(deadLetterTopic) || isInternalTopic(deadLetterTopic))
    return new Error(`the dead-letter topic ${deadLetterTopic} is internal, or the queue reads it`)
  const access = accessOf(services, { identity: author, api: storeLetters, clientId: null })
  if (!mayStoreLetters(access, topic, deadLetterTopic))
    return new Error(`${author.principal} needs Read on ${topic} and Write on ${deadLetterTopic}`)
  const mayCreate = access.allowsCluster("create") || access.allows("create", "topic", deadLetterTopic)
  if (!mayCreate && !image.topics.has(deadLetterTopic))
    return new Error(`the topic ${deadLetterTopic} is missing, and ${author.principal} may not create it`)
  return { deadLetterTopic, author, form: "whole" }
}

/**
 * No user needs a permission for Kafka's letters: the topic itself must allow them. The error lasts until a user
 * changes the settings or creates the topic.
 */
export function kafkaLetterRoute({ image, configs }: NodeServices, groupId: string): LetterRoute | Error {
  const own = groupOverrides(image(), groupId)
  const topic = kafkaLetterTopic(own)
  if (topic === undefined) return new Error(`the group has no ${kafkaLetterSettings.topic}`)
  const ofTopic = image().topics.has(topic) ? (name: string) => configs.topicValue(topic, name) : undefined
  const problem = kafkaLetterTopicProblem(topic, ofTopic, (name) => configs.brokerText(name))
  if (problem !== undefined) return new Error(problem)
  const form = isOn(own.get(kafkaLetterSettings.copiesRecord)) ? "key-and-value" : "nothing"
  return { deadLetterTopic: topic, author: brokerItself, form }
}
