/**
 * Stores the start of a queue with "latest" at brokers that have not stored its definition.
 *
 * Apache Kafka stores a start only with the first acknowledgement in a partition, and looks for the end again after the
 * last member has left. It takes offsets only for a group without members, so this is done before the worker joins.
 *
 * Invariant: an end is written only if it was read before the partition was seen without a start. So it is not later
 * than the moment at which another worker has become ready, however slow this one is.
 */
import type { Admin } from "../admin/admin.js"
import type { Cluster } from "../cluster/cluster.js"
import type { TopicPartition } from "../cluster/routing.js"
import { partitionKey } from "../consumer/group/membership.js"
import { ClientError } from "../errors.js"
import { readGroupSettings } from "./group-settings.js"
import { resetSetting } from "./new-queue.js"
import type { CheckedQueueConfig } from "./options.js"

/**
 * Changes only partitions without a start. Beside members that have stored none it cannot, and works as they do.
 * Errors: those of the admin client.
 */
export async function storeStartAtEnd(
  { env }: Cluster,
  admin: Admin,
  config: CheckedQueueConfig,
  signal: AbortSignal,
): Promise<void> {
  if (!(await startsAtEnd(admin, config, signal))) return
  try {
    await store(admin, config, signal)
  } catch (error) {
    // The member reports a group of another kind.
    if (error instanceof ClientError && error.code === "GROUP_ID_NOT_FOUND") return
    if (!(error instanceof ClientError) || error.code !== "NON_EMPTY_GROUP") throw error
    const what = "the start of a queue is not stored"
    const harm = "A partition without a finished job skips the jobs that are sent while no worker runs"
    env.log.log("warn", `${what}. ${harm}`, { groupId: config.group, error: error.message })
  }
}

/** False also if the setting may not be read. */
async function startsAtEnd(
  admin: Admin,
  { group, settings }: CheckedQueueConfig,
  signal: AbortSignal,
): Promise<boolean> {
  try {
    const known = resetSetting in settings ? settings : await readGroupSettings(admin, group, [resetSetting], signal)
    return known[resetSetting] === "latest"
  } catch (error) {
    if (error instanceof ClientError && !error.retriable) return false
    throw error
  }
}

async function store(admin: Admin, { group, topics }: CheckedQueueConfig, signal: AbortSignal): Promise<void> {
  // The member reports a topic that is missing or may not be read.
  const all = (await admin.describeTopics(topics, { signal })).flatMap((each): TopicPartition[] => {
    if (each.error?.retriable === true && each.error.code !== "UNKNOWN_TOPIC_OR_PARTITION") throw each.error
    return each.error === undefined ? each.partitions.map((_, partition) => ({ topic: each.name, partition })) : []
  })
  const lacking = await withoutStart(admin, group, all, signal)
  if (lacking.length === 0) return
  // As with Ottla's broker, the queue gets the jobs of a transaction that is still open.
  const ends = (await admin.listOffsets(lacking, { readCommitted: true, signal })).map((each) => {
    if (each.error !== undefined) throw each.error
    return { topic: each.topic, partition: each.partition, offset: each.offset }
  })
  const toStore = await withoutStart(admin, group, ends, signal)
  if (toStore.length === 0) return
  const results = await admin.alterShareGroupOffsets(group, toStore, { signal })
  const error = results.find((each) => each.error !== undefined)?.error
  // Another worker may have been faster.
  if (error !== undefined && (await withoutStart(admin, group, toStore, signal)).length > 0) throw error
}

/** Leaves out the partitions that were added to a topic of the group. Their records are newer than the queue. */
async function withoutStart<T extends TopicPartition>(
  admin: Admin,
  group: string,
  partitions: readonly T[],
  signal: AbortSignal,
): Promise<T[]> {
  const listed = await admin.listShareGroupOffsets(group, { signal })
  const topics = new Set(listed.map(({ topic }) => topic))
  const starts = new Map(listed.map(({ topic, partition, offset }) => [partitionKey(topic, partition), offset]))
  return partitions.filter(
    ({ topic, partition }) => !topics.has(topic) || starts.get(partitionKey(topic, partition)) === -1n,
  )
}
