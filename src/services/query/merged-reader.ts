/** Reads all partitions of several topics without a group, and merges their earlier records by time. */
import { type LocatedPartition, locate, type Position } from "../../client/admin/positions.js"
import type { ConsumerRecord } from "../../client/record.js"
import type { Admin } from "../../client/admin/admin.js"
import { inBackground } from "../../client/background.js"
import type { Consumer } from "../../client/consumer/consumer.js"
import { ClientError, TimeoutError, withoutAdvice } from "../../client/errors.js"
import type { QuerySession } from "./contract.js"

export interface Batch {
  readonly records: readonly ConsumerRecord[]
  /** All records that existed at the start were returned. */
  readonly isAtEnd: boolean
  /** Whether all records before these offsets were returned. By topic and partition. */
  hasReached(ends: ReadonlyMap<string, readonly bigint[]>): boolean
}

/**
 * "all" ends after each record that was acknowledged before the start, and so waits for open transactions. "sample"
 * ends before them. The others end only by the signal, and also read partitions that are added. With "followInOrder",
 * a new record waits for the earlier ones of other partitions, also for those behind an open transaction.
 */
export type Extent = "all" | "sample" | "follow" | "followInOrder"

interface Queue extends LocatedPartition {
  offset: bigint
  end: bigint
  /** Of the topic that these offsets belong to. */
  topicId: string
  /** The next one is last. */
  records: ConsumerRecord[]
  /** In the order of `records`. */
  times: number[]
}

const pollRecordsMax = 500
const pollTimeoutMs = 200
/** How often a reader that follows its topics looks for added partitions. */
const partitionCheckMs = 1000
const endsTimeoutMs = 1000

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

/** Returns a queue for each partition of the topic, except for its first `known` ones. */
async function queuesOf(admin: Admin, topic: string, from: Position, extent: Extent, known = 0): Promise<Queue[]> {
  const [described] = await admin.describeTopics([topic])
  if (described!.error !== undefined) throw described!.error
  const partitions = described!.partitions.map((_, partition) => ({ topic, partition })).slice(known)
  if (partitions.length === 0) return []
  const { topicId } = described!
  const isEndStable = extent === "sample" || extent === "follow"
  // The records of an open transaction do not exist yet, so "latest" is before them.
  const isStartStable = isEndStable || from.kind === "latest"
  const located = await locate(admin, partitions, from, isStartStable)
  const ends = isStartStable === isEndStable ? located : await locate(admin, partitions, from)
  return located.map((each, index) => ({ ...each, end: ends[index]!.end, topicId, records: [], times: [] }))
}

/** A partition without a leader keeps its end, so that it delays the others only briefly. */
async function renewEnds(admin: Admin, queues: readonly Queue[]): Promise<void> {
  const partitions = queues.map(({ topic, partition }) => ({ topic, partition, at: "latest" as const }))
  const ends = await admin.listOffsets(partitions, { timeout: endsTimeoutMs })
  for (const [index, end] of ends.entries()) if (end.error === undefined) queues[index]!.end = end.offset
}

/** The consumer reports what lasts, and the next look finds the partitions. */
function withoutPartitions(error: unknown): Queue[] {
  if (error instanceof ClientError) return []
  throw error
}

/** SQL has neither of the options that the client advises for an open transaction. */
function withoutOptions(error: unknown): never {
  throw error instanceof TimeoutError && error.advice !== undefined ? new TimeoutError(withoutAdvice(error)) : error
}

/**
 * Reads committed records. For equal times, the earlier topic is first. Errors: ClientError; for "all" a TimeoutError
 * that names a transaction which stays open.
 */
export async function* mergedRecords(
  { env, client, admin }: Pick<QuerySession, "env" | "client" | "admin">,
  topics: ReadonlyMap<string, Position>,
  extent: Extent,
  signal: AbortSignal,
  timeOf: (record: ConsumerRecord) => number | Promise<number> = ({ timestamp }) => timestamp,
): AsyncGenerator<Batch> {
  const follows = extent === "follow" || extent === "followInOrder"
  const byTopic = new Map(
    await Promise.all(
      [...topics].map(async ([topic, from]) => [topic, await queuesOf(admin, topic, from, extent)] as const),
    ),
  )
  let queues = [...byTopic.values()].flat()
  const paused = new Set<Queue>()
  const open = (offsets: readonly bigint[]): Consumer => {
    const partitions = queues.map(({ topic, partition }) => ({ topic, partition }))
    const options = { partitions, from: "earliest", isolationLevel: "read_committed" } as const
    const opened = client.consumer(extent === "all" ? { ...options, until: "latest" } : options)
    // The topic can be created again before the consumer has seen it.
    const { clusterId } = client.cluster
    for (const [topic, [first]] of byTopic) opened.lives.continues(topic, { topicId: first?.topicId, clusterId })
    for (const [index, { topic, partition }] of queues.entries()) opened.seek(topic, partition, offsets[index]!)
    for (const { topic, partition } of paused) opened.pause(topic, partition)
    return opened
  }
  let consumer = open(queues.map(({ offset }) => offset))
  const positionOf = ({ topic, partition, offset }: Queue): bigint => consumer.position(topic, partition) ?? offset
  /** The consumer is at its own end. That is before the end of a queue if the log has lost records. */
  let isExhausted = false
  const hasMore = (queue: Queue): boolean => positionOf(queue) < queue.end && !isExhausted
  const hasReached: Batch["hasReached"] = (ends) =>
    [...ends].every(([topic, offsets]) =>
      offsets.every((end, partition) => {
        const queue = byTopic.get(topic)![partition]
        return (queue === undefined ? 0n : (queue.records.at(-1)?.offset ?? positionOf(queue))) >= end
      }),
    )

  // The look for partitions runs beside the polls, so that it delays no record.
  let added: Queue[] = []
  let looksAtMs = follows ? env.clock.monotonicMs() + partitionCheckMs : Number.POSITIVE_INFINITY
  const look = async (): Promise<void> => {
    looksAtMs = Number.POSITIVE_INFINITY
    const found = [...byTopic].map(([topic, { length }]) =>
      queuesOf(admin, topic, { kind: "earliest" }, extent, length),
    )
    added = (await Promise.all(found.map((each) => each.catch(withoutPartitions)))).flat()
    looksAtMs = env.clock.monotonicMs() + partitionCheckMs
  }
  try {
    while (!signal.aborted) {
      for (const [topic, own] of byTopic) {
        const { topicId } = consumer.lives.of(topic)
        // The consumer continues at the start of a topic that was created again.
        if (topicId !== undefined && topicId !== own[0]?.topicId)
          for (const queue of own) Object.assign(queue, { topicId, offset: 0n, end: 0n })
      }
      if (added.length > 0) {
        const positions = new Map(queues.map((queue) => [queue, positionOf(queue)]))
        for (const queue of added.splice(0)) byTopic.get(queue.topic)!.push(queue)
        queues = [...byTopic.values()].flat()
        await consumer.close()
        consumer = open(queues.map((queue) => positions.get(queue) ?? queue.offset))
      }
      if (env.clock.monotonicMs() >= looksAtMs) inBackground(env, "looking for added partitions", look())
      isExhausted = consumer.isAtEnd
      const records = takeOldest(queues, hasMore)
      const isAtEnd = !queues.some((queue) => queue.records.length > 0 || hasMore(queue))
      yield { records, isAtEnd, hasReached }
      if (isAtEnd && !follows) return
      for (const queue of paused)
        if (queue.records.length === 0 && (follows || hasMore(queue)) && paused.delete(queue))
          consumer.resume(queue.topic, queue.partition)
      // All records of a poll are of one partition.
      const polled = await consumer.poll({ max: pollRecordsMax, timeout: pollTimeoutMs, signal }).catch(withoutOptions)
      if (polled[0] === undefined) continue
      const queue = byTopic.get(polled[0].topic)![polled[0].partition]!
      queue.records = polled.filter(({ offset }) => follows || offset < queue.end).reverse()
      queue.times = await Promise.all(queue.records.map(timeOf))
      paused.add(queue)
      consumer.pause(queue.topic, queue.partition)
      if (extent === "followInOrder" && queues.length > 1 && polled.at(-1)!.offset >= queue.end)
        await renewEnds(admin, queues)
    }
  } finally {
    await consumer.close()
  }
}

/** Resolves when the transactions that are open in the topic have ended. Errors: as `mergedRecords`. */
export async function passTransactions(session: QuerySession, topic: string, signal: AbortSignal): Promise<void> {
  for await (const _ of mergedRecords(session, new Map([[topic, { kind: "latest" }]]), "all", signal));
}
