/**
 * Finds the queues whose jobs a topic keeps: those that are defined here, and those of an exact mirror's source.
 *
 * Format: a mirror has the value `queue:TOPIC GROUP` for each queue that reads the topic in the source. The group
 * shows these topics as a setting, so that a copy of the copy keeps its jobs too.
 */
import { groupBy } from "../../core/base/group-by.js"
import type { MetadataImage } from "./image.js"
import { topicMirror } from "./mirrors.js"
import { queuesByTopic } from "./queues.js"

const prefix = "queue:"
export const copiedTopicsSetting = "ottla.queue.copied.topics"

export interface CopiedQueue {
  readonly topic: string
  readonly groupId: string
}

export const copiedQueueKey = ({ topic, groupId }: CopiedQueue): string => `${prefix}${topic} ${groupId}`

/** `keys`: of the values of a mirror. */
export function* copiedQueues(keys: Iterable<string>): Iterable<CopiedQueue> {
  for (const key of keys) {
    const space = key.indexOf(" ")
    if (key.startsWith(prefix)) yield { topic: key.slice(prefix.length, space), groupId: key.slice(space + 1) }
  }
}

type Index = ReadonlyMap<string, readonly string[]>

const indexes = new WeakMap<Index, { readonly mirrors: MetadataImage["mirrors"]; readonly index: Index }>()

/** The ids of the queues by topic. It is computed once after a change of any setting or mirror. */
export function keepingQueues(image: MetadataImage): Index {
  const { mirrors } = image
  const defined = queuesByTopic(image)
  if (mirrors.definitions.size === 0) return defined
  const known = indexes.get(defined)
  if (known?.mirrors.definitions === mirrors.definitions && known.mirrors.topics === mirrors.topics) return known.index
  const index = new Map(defined)
  for (const { name, values } of mirrors.definitions.values())
    for (const { topic, groupId } of copiedQueues(values.keys())) {
      const topicId = image.topics.get(topic)?.topicId
      const queues = index.get(topic) ?? []
      if (topicId !== undefined && topicMirror(image, topicId)?.mirror === name && !queues.includes(groupId))
        index.set(topic, [...queues, groupId])
    }
  indexes.set(defined, { mirrors, index })
  return index
}

const topicsByGroup = new WeakMap<MetadataImage["mirrors"]["definitions"], ReadonlyMap<string, CopiedQueue[]>>()

/** The value of `copiedTopicsSetting`. Undefined: no mirror has copied the queue. */
export function copiedTopicsOf({ mirrors: { definitions } }: MetadataImage, groupId: string): string | undefined {
  let index = topicsByGroup.get(definitions)
  if (index === undefined) {
    const all = [...definitions.values()].flatMap(({ values }) => [...copiedQueues(values.keys())])
    index = groupBy(all, (each) => each.groupId)
    topicsByGroup.set(definitions, index)
  }
  return index
    .get(groupId)
    ?.map(({ topic }) => topic)
    .join()
}
