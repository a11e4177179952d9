/** Finds the groups and partitions that the options of the group tools name. */
import type { Admin, TopicPartition } from "../../../client/index.js"
import { parsePartitions } from "../units.js"

/** Share groups have their own tool. */
export const allGroups = async (admin: Admin): Promise<string[]> =>
  (await admin.listGroups()).flatMap(({ groupId, type }) => (type === "share" ? [] : groupId))

/**
 * Parses texts like `t` (all partitions) and `t:0,1`. Errors: OptionError; the broker's error, for example for a
 * missing topic.
 */
export async function topicPartitions(admin: Admin, texts: readonly string[]): Promise<TopicPartition[]> {
  const named = texts.map((text) => {
    const [topic = "", list] = text.split(":")
    return { topic, partitions: list === undefined ? undefined : parsePartitions(list) }
  })
  const described = await admin.describeTopics(named.map(({ topic }) => topic))
  return named.flatMap(({ topic, partitions }, index) => {
    const group = described[index]!
    if (group.error !== undefined) throw group.error
    return (partitions ?? group.partitions.map((each) => each.partition)).map((partition) => ({ topic, partition }))
  })
}
