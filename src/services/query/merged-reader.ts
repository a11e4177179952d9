/** Reads all partitions of several topics without a group, and merges their earlier records by time. */
import { type LocatedPartition, locate, type Position } from "../../client/admin/positions.js"
import type { ConsumerRecord } from "../../client/consumer/record.js"
import type { QuerySession } from "./contract.js"

export interface Batch {
  readonly records: readonly ConsumerRecord[]
  /** All records that existed at the start were returned. */
  readonly isAtEnd: boolean
}

interface Queue extends LocatedPartition {
  /** The next one is last. */
  records: ConsumerRecord[]
  /** In the order of `records`. */
  times: number[]
}

const pollRecordsMax = 500
const pollTimeoutMs = 200

/**
 * Removes records in the order of their times, until a partition that has more of them is empty. Otherwise one
 * partition would close the windows of the others.
 */
function takeOldest(queues: readonly Queue[], hasMore: (queue: Queue) => boolean): ConsumerRecord[] {
  const records: ConsumerRecord[] = []
  if (queues.some((queue) => queue.records.length === 0 && hasMore(queue))) return records
  const filled = queues.filter((queue) => queue.records.length > 0)
  const timeOf = (queue: Queue): number => queue.times[queue.records.length - 1]!
  while (filled.length > 0) {
    const oldest = filled.reduce((best, queue) => (timeOf(queue) < timeOf(best) ? queue : best))
    records.push(oldest.records.pop()!)
    if (oldest.records.length > 0) continue
    if (hasMore(oldest)) break
    filled.splice(filled.indexOf(oldest), 1)
  }
  return records
}

/** Reads committed records. For equal times, the earlier topic is first. With `follows` it ends only by the signal. */
export async function* mergedRecords(
  { client, admin }: Pick<QuerySession, "client" | "admin">,
  topics: ReadonlyMap<string, Position>,
  follows: boolean,
  signal: AbortSignal,
  timeOf: (record: ConsumerRecord) => number | Promise<number> = ({ timestamp }) => timestamp,
): AsyncGenerator<Batch> {
  const located = await Promise.all(
    [...topics].map(async ([topic, from]) => {
      const [described] = await admin.describeTopics([topic])
      if (described!.error !== undefined) throw described!.error
      const all = described!.partitions.map(({ partition }) => ({ topic, partition }))
      return locate(admin, all, from, true)
    }),
  )
  const byTopic = new Map(
    located.map((all) => [all[0]!.topic, all.map((each): Queue => ({ ...each, records: [], times: [] }))]),
  )
  const queues = [...byTopic.values()].flat()
  const partitions = queues.map(({ topic, partition }) => ({ topic, partition }))
  const consumer = client.consumer({ partitions, from: "earliest", isolationLevel: "read_committed" })
  const hasMore = ({ topic, partition, offset, end }: Queue): boolean =>
    (consumer.position(topic, partition) ?? offset) < end
  try {
    for (const { topic, partition, offset } of queues) consumer.seek(topic, partition, offset)
    const paused = new Set<Queue>()
    while (!signal.aborted) {
      const records = takeOldest(queues, hasMore)
      const isAtEnd = !queues.some((queue) => queue.records.length > 0 || hasMore(queue))
      yield { records, isAtEnd }
      if (isAtEnd && !follows) return
      for (const queue of paused)
        if (queue.records.length === 0 && (follows || hasMore(queue)) && paused.delete(queue))
          consumer.resume(queue.topic, queue.partition)
      // All records of a poll are of one partition.
      const polled = await consumer.poll({ max: pollRecordsMax, timeout: pollTimeoutMs, signal })
      if (polled[0] === undefined) continue
      const queue = byTopic.get(polled[0].topic)!.find(({ partition }) => partition === polled[0]!.partition)!
      queue.records = polled.filter(({ offset }) => follows || offset < queue.end).reverse()
      queue.times = await Promise.all(queue.records.map(timeOf))
      paused.add(queue)
      consumer.pause(queue.topic, queue.partition)
    }
  } finally {
    await consumer.close()
  }
}
