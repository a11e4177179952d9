/**
 * Marks the cursor of an event stream with its topic, so that a reader that returns can tell a topic that was created
 * again.
 *
 * The mark is one more entry, for a partition that cannot exist. Its key is a checksum of the cluster's id, and its
 * value is a part of the topic's id.
 */
import { Buffer } from "node:buffer"
import type { TopicIds } from "../../../client/positions/topic-life.js"
import { crc32c } from "../../../core/base/crc32c.js"
import { zeroUuid } from "../../../core/base/ids.js"

const firstKey = 2 ** 32
/** They are random, and their number is exact in JavaScript. */
const topicIdBytes = 6

export const isPartition = (key: number): boolean => key < firstKey

/** Undefined: the brokers have no topic ids. */
function markOf({ topicId = zeroUuid, clusterId }: TopicIds): readonly [key: number, value: number] | undefined {
  if (topicId === zeroUuid) return undefined
  return [
    firstKey + crc32c(Buffer.from(clusterId ?? "")),
    Buffer.from(topicId, "base64url").readUIntBE(0, topicIdBytes),
  ]
}

export function addMark(cursor: Map<number, number>, topic: TopicIds): void {
  const mark = markOf(topic)
  if (mark !== undefined) cursor.set(...mark)
}

/** Replaces the mark, if the cursor has one. */
export function renewMark(cursor: Map<number, number>, topic: TopicIds): void {
  const key = [...cursor.keys()].find((each) => !isPartition(each))
  if (key !== undefined && cursor.delete(key)) addMark(cursor, topic)
}

/** An exact mirror keeps the topic's id. With another one, the cluster may as well have lost its data. */
export function isOfEarlierTopic(cursor: ReadonlyMap<number, number>, topic: TopicIds): boolean {
  const mark = markOf(topic)
  return mark !== undefined && [...cursor].some(([key, value]) => !isPartition(key) && value !== mark[1])
}
