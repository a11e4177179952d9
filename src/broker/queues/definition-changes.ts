/**
 * Decides how the settings of a group change when a worker defines its queue, or when topics leave the queue.
 *
 * A worker only adds topics and raises the attempts, so different workers of a group do not undo each other.
 */
import { defaultDeadLetterTopic, letterFunctionSetting, lettersSetting } from "../../core/config/letter-topics.js"
import { queueRulesOf } from "../../core/config/queue-rules.js"
import { resultsTopicOf } from "../../core/config/results-topics.js"
import type { ConfigOverrides, MetadataImage } from "../metadata/image.js"
import {
  attemptsSetting,
  groupOverrides,
  type QueueSource,
  queueSettingPrefix,
  queueSource,
  queueTopics,
  sourceSetting,
  topicsSetting,
} from "../metadata/queues.js"
import type { RequestOf } from "../../core/protocol/message.js"
import type { defineQueue } from "../../core/protocol/messages/queue-definitions.js"
import type { Identity } from "../../core/security/identity.js"
import type { Access } from "../requests/access/access.js"
import type { RequestContext } from "../requests/services.js"

/** Values by the name of the setting. An empty one removes it. */
export type WantedSettings = ReadonlyMap<string, string>

const isolationSetting = "share.isolation.level"
const renewalsPerExtraTime = 7

export const mayStoreLetters = (access: Access, topic: string, deadLetterTopic: string): boolean =>
  access.allows("read", "topic", topic) && access.allows("write", "topic", deadLetterTopic)

/** Topics that the sender may not read are left out. Its fetch reports them. */
export function withWorker(
  image: MetadataImage,
  request: RequestOf<typeof defineQueue>,
  { identity: { principal, address }, nowMs }: Pick<RequestContext, "identity" | "nowMs">,
  accessFor: (identity: Identity) => Access,
): WantedSettings {
  const own = groupOverrides(image, request.groupId)
  const author: Identity = { principal, address }
  const sender = accessFor(author)
  const wanted = new Map<string, string>()
  const topics = request.topics.filter(({ name }) => sender.allows("read", "topic", name))
  if (topics.length === 0) return wanted
  const names = new Set(queueTopics(own))
  const hasResults = queueRulesOf((name) => own.get(name))?.hasResults === true
  for (const { name, fromStart } of topics) {
    const known = names.has(name) ? queueSource(own, name) : undefined
    const named = request.isRepeated && known !== undefined ? "" : request.deadLetterTopic
    const deadLetterTopic = named || known?.deadLetterTopic || defaultDeadLetterTopic(request.groupId)
    const isSame = known?.deadLetterTopic === deadLetterTopic
    const suits = (access: Access): boolean =>
      mayStoreLetters(access, name, deadLetterTopic) &&
      (!hasResults || access.allows("write", "topic", resultsTopicOf(request.groupId)))
    if (isSame && suits(accessFor(known.author))) continue
    if (known !== undefined && !suits(sender)) continue
    const topic = fromStart ? undefined : image.topics.get(name)
    const older = topic === undefined ? null : { topicId: topic.topicId, partitions: topic.partitions.length }
    const source: QueueSource = { version: 1, sinceMs: Math.floor(nowMs), older, ...known, deadLetterTopic, author }
    wanted.set(sourceSetting(name), JSON.stringify(source))
    if (named !== "") wanted.set(lettersSetting, deadLetterTopic)
  }
  for (const { name } of topics) names.add(name)
  wanted.set(topicsSetting, [...names].join())
  if (!request.isRepeated || !own.has(topicsSetting)) {
    if (request.choosesLetterTopics) wanted.set(letterFunctionSetting, "true")
    else if (request.deadLetterTopic !== "" && own.has(letterFunctionSetting)) wanted.set(letterFunctionSetting, "")
  }
  if (request.attempts > Number(own.get(attemptsSetting) ?? 0)) wanted.set(attemptsSetting, String(request.attempts))
  if (!own.has(topicsSetting) && !own.has(isolationSetting) && !request.keepsIsolation)
    wanted.set(isolationSetting, "read_committed")
  return wanted
}

export const withoutQueue = (own: ConfigOverrides): WantedSettings =>
  new Map([...own.keys()].filter((name) => name.startsWith(queueSettingPrefix)).map((name) => [name, ""]))

export function withoutTopics(own: ConfigOverrides, topics: ReadonlySet<string>): WantedSettings {
  const left = queueTopics(own).filter((name) => !topics.has(name))
  if (left.length === 0) return withoutQueue(own)
  return new Map([...topics].map((name) => [sourceSetting(name), ""])).set(topicsSetting, left.join())
}

/** Renews the times of use that are older than a part of `extraMs`, so that the queue does not count as forgotten. */
export function withUse(
  own: ConfigOverrides,
  topics: readonly string[],
  nowMs: number,
  extraMs: number,
): WantedSettings {
  const wanted = new Map<string, string>()
  for (const name of topics) {
    const known = queueSource(own, name)
    if (known !== undefined && nowMs - known.sinceMs > extraMs / renewalsPerExtraTime)
      wanted.set(sourceSetting(name), JSON.stringify({ ...known, sinceMs: Math.floor(nowMs) }))
  }
  return wanted
}
