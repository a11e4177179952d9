/**
 * Names the settings and texts of Kafka's dead letters, and decides whether a topic may get them.
 *
 * Brokers write such a letter for each record that a share group rejects or gives up. Source: KIP-1191.
 */

export const kafkaLetterSettings = {
  /** Of a group. */
  topic: "errors.deadletterqueue.topic.name",
  copiesRecord: "errors.deadletterqueue.copy.record.enable",
  /** Of a topic. */
  isEnabled: "errors.deadletterqueue.group.enable",
  /** Of a broker. */
  prefix: "errors.deadletterqueue.topic.name.prefix",
  createsTopics: "errors.deadletterqueue.auto.create.topics.enable",
} as const

/** The values of the header `__dlq.errors.message`. */
export const kafkaLetterReasons = {
  rejected: "Offset rejected by client.",
  exhausted: "Offset delivery count exceeded the threshold.",
} as const

/** The level of `share.version` from which Apache Kafka writes them. A broker that supports it knows the settings. */
export const kafkaLettersLevel = 2

export const isOn = (value: string | null | undefined): boolean => value?.trim().toLowerCase() === "true"

/** `own`: the settings of a group. Undefined: it has no such letters. */
export const kafkaLetterTopic = (own: ReadonlyMap<string, string>): string | undefined =>
  own.get(kafkaLetterSettings.topic)?.trim() || undefined

/** Why a group cannot have this value. Undefined if it can. */
export const kafkaLetterNameProblem = (name: string, value: string): string | undefined =>
  name === kafkaLetterSettings.topic && value.trim().startsWith("__")
    ? `${name}: DLQ topic name must not start with '__'`
    : undefined

type SettingOf = (name: string) => string | null | undefined

/** Why a broker writes no letters to the topic. `ofTopic` is undefined if the topic does not exist. */
export function kafkaLetterTopicProblem(
  topic: string,
  ofTopic: SettingOf | undefined,
  ofBroker: SettingOf,
): string | undefined {
  const { prefix, isEnabled, createsTopics } = kafkaLetterSettings
  const start = ofBroker(prefix)?.trim() ?? ""
  if (!topic.startsWith(start)) return `the name ${topic} does not begin with "${start}" (${prefix})`
  if (ofTopic !== undefined) return isOn(ofTopic(isEnabled)) ? undefined : `the topic ${topic} needs ${isEnabled}=true`
  return isOn(ofBroker(createsTopics)) ? undefined : `the topic ${topic} is missing. Create it with ${isEnabled}=true`
}
