/** Derives the settings of a topic for dead letters or retries, so that it is as durable as the topics of its jobs. */
import { murmur2 } from "../base/murmur2.js"

export interface TopicDurability {
  readonly replicas: number
  /** Effective values. Those that cannot be read are missing. */
  readonly settings: Readonly<Record<string, string>>
}

/** For the headers of a dead letter, and for what compression adds to bytes that it cannot shorten. */
const letterExtraBytes = 64 << 10
const sizeSetting = "max.message.bytes"
/** Somebody must find the letters, also if jobs are kept only for minutes. */
export const letterRetentionMsMin = 7 * 86_400_000

const limit = (value: string): number => (Number(value) < 0 ? Number.POSITIVE_INFINITY : Number(value))

/** The higher number keeps records better. */
const strengths: Readonly<Record<string, (value: string) => number>> = {
  "min.insync.replicas": Number,
  "unclean.leader.election.enable": (value) => Number(value === "false"),
  "ottla.flush.policy": (value) => ["memory", "replicated", "flush"].indexOf(value),
  "retention.ms": limit,
  [sizeSetting]: Number,
}

/** The setting of a group with the topic that its newest worker or consumer has named. */
export const lettersSetting = "ottla.queue.dead.letter.topic"
/** It is "true" if a function of the newest worker chooses the topics. */
export const letterFunctionSetting = "ottla.queue.dead.letter.function"

/** Between the group and the topic in the name of a retry topic. */
export const retryInfix = ".redriven."

/** Behind the name of a group, for the group with the progress of its redrives. */
export const redriveSuffix = ".redrive"

/** For a group without members: the group whose redrives keep their progress in it. Undefined: there is none. */
export const redriveOwnerOf = (group: string): string | undefined =>
  (group.endsWith(redriveSuffix) && group.slice(0, -redriveSuffix.length)) || undefined

export const redriveGroupText = (owner: string): string =>
  `the offsets of this group mark the dead letters of ${owner} that are closed, and no application reads with it. Send back or drop the letters of ${owner} instead of moving the offsets`

export const lettersSuffix = ".dead-letters"
const topicLengthMax = 249
/** The name of a retry topic can have a hash after so many characters. */
const retryPrefixLengthMax = 240

/** A text that is no valid name gets a hash, so that two groups do not share a topic. */
export function topicNameFor(text: string): string {
  const valid = text.replace(/[^\w.-]/g, "_")
  if (valid === text && text.length <= topicLengthMax) return text
  const hash = `-${(murmur2(new TextEncoder().encode(text)) >>> 0).toString(16)}`
  return valid.slice(0, topicLengthMax - hash.length) + hash
}

export const retryTopicOf = (group: string, topic: string): string => topicNameFor(`${group}${retryInfix}${topic}`)

/** Whether the name is `GROUP.redriven.TOPIC` for this group. For any other group, it is an ordinary topic. */
export const isRetryTopic = (group: string, topic: string): boolean =>
  topic.startsWith(`${group.replace(/[^\w.-]/g, "_")}${retryInfix}`.slice(0, retryPrefixLengthMax))

/** Characters that the name of a topic cannot have become "_". */
export const defaultDeadLetterTopic = (group: string): string =>
  group.replace(/[^\w.-]/g, "_").slice(0, topicLengthMax - lettersSuffix.length) + lettersSuffix

/** A topic without the policy `delete` has no retention, whatever the setting says. */
const effective = ({ settings }: TopicDurability): Readonly<Record<string, string>> =>
  settings["cleanup.policy"]?.includes("delete") === false ? { ...settings, "retention.ms": "-1" } : settings

function strongest(topics: readonly TopicDurability[]): TopicDurability {
  const settings: Record<string, string> = {}
  for (const [name, strength] of Object.entries(strengths))
    for (const topic of topics) {
      const value = effective(topic)[name]
      if (value !== undefined && strength(value) >= strength(settings[name] ?? value)) settings[name] = value
    }
  return { replicas: Math.max(-1, ...topics.map(({ replicas }) => replicas)), settings }
}

/** Without sources the result has -1 replicas, which means the default. */
export function letterTopicFor(sources: readonly TopicDurability[]): TopicDurability {
  const { replicas, settings: found } = strongest(sources)
  // The letters of many partitions come together in few, so a limit of bytes would delete them early.
  const settings: Record<string, string> = { ...found, "cleanup.policy": "delete", "retention.bytes": "-1" }
  // Without a value of its own, the topic gets a higher minimum when it gets more replicas.
  if (found["min.insync.replicas"] === "1") delete settings["min.insync.replicas"]
  if (limit(found["retention.ms"] ?? "-1") < letterRetentionMsMin)
    settings["retention.ms"] = String(letterRetentionMsMin)
  if (sizeSetting in found)
    settings[sizeSetting] = String(Math.min(Number(found[sizeSetting]) + letterExtraBytes, 2 ** 31 - 1))
  return { replicas, settings }
}

/** Describes in what `topic` keeps records worse than one of `sources`. */
export function weaknesses(topic: TopicDurability, sources: readonly TopicDurability[]): string[] {
  const { replicas, settings } = strongest(sources)
  const own = effective(topic)
  const found = Object.entries(settings)
    .filter(([name, value]) => strengths[name]!(own[name] ?? value) < strengths[name]!(value))
    .map(([name, value]) => `${name}=${own[name]} instead of ${value}`)
  if (topic.replicas < replicas) found.push(`${topic.replicas} instead of ${replicas} replicas`)
  if (own["cleanup.policy"]?.includes("compact")) found.push("cleanup.policy=compact instead of delete")
  return found
}
