/**
 * Reads a bounded sample of the keys of source topics, with the partitions that they are in.
 *
 * The first records that the application will read show an earlier number of partitions. The last ones show the present
 * producers. What cannot be read in time is left out: the application reports such a problem when it reads the topic.
 */
import { createHash } from "node:crypto"
import type { ConsumerRecord } from "../../client/consumer/record.js"
import { withoutWaiting } from "../../client/options/options.js"
import { murmur2, partitionOfKey } from "../../core/base/murmur2.js"
import { within } from "../../core/env/waiting.js"
import { windowBytesOf } from "../codecs.js"
import type { TopicUse } from "../plan/graph.js"
import type { Plan } from "../plan/plan.js"
import type { EarlierRun } from "./earlier-run.js"

/** All partitions share this number of records, within the limits for each end of one partition. */
const sharedRecords = 32_768
const [endRecordsMin, endRecordsMax] = [4, 256]
/** For the offsets, and again for the records. */
const stepMsMax = 5_000
/** Small parts, so that one response has many partitions. */
const fetchLimits = { maxPartitionBytes: 64 << 10, maxBytes: 8 << 20, bufferBytes: 16 << 20, maxWait: 10 }
/** Of a longer key only a hash is kept. */
const keptKeyBytesMax = 32

export interface SampledKey {
  /** Equal for equal keys. */
  readonly id: string
  readonly topic: string
  readonly partition: number
  readonly offset: bigint
  /** murmur2 of the key without its window. */
  readonly hash: number
  /** A sink would choose this partition for it. */
  readonly isHashed: boolean
}

interface Range {
  readonly topic: string
  readonly partition: number
  readonly from: bigint
  /** Where the last records begin. */
  readonly tail: bigint
  readonly end: bigint
  /** The number of first records that are still wanted. */
  headRecords: number
}

const nameOf = ({ topic, partition }: Pick<Range, "topic" | "partition">): string => `${topic}-${partition}`

async function rangesOf(run: EarlierRun, plan: Plan, topics: readonly string[]): Promise<Range[]> {
  const { admin, settings } = run
  const partitions = topics.flatMap((topic) =>
    Array.from({ length: run.topics.get(topic)! }, (_, partition) => ({ topic, partition })),
  )
  const options = { timeout: stepMsMax, readCommitted: settings.isolationLevel !== "read_uncommitted" }
  const boundsAt = (at: "earliest" | "latest") =>
    admin.listOffsets(
      partitions.map((each) => ({ ...each, at })),
      options,
    )
  const [starts, ends, offsets] = await Promise.all([boundsAt("earliest"), boundsAt("latest"), run.offsets()])
  const committed = new Map(offsets.map((each) => [nameOf(each), each.offset]))
  const count = Math.max(endRecordsMin, Math.min(endRecordsMax, Math.floor(sharedRecords / 2 / partitions.length)))
  const later = (one: bigint, other: bigint): bigint => (one > other ? one : other)
  return partitions.flatMap((each, index) => {
    const [start, end, offset] = [starts[index]!, ends[index]!, committed.get(nameOf(each))]
    if (start.error !== undefined || end.error !== undefined) return []
    const first = later(start.offset, offset ?? 0n)
    const tail = later(start.offset, end.offset - BigInt(count))
    const readsFirst = offset !== undefined || (plan.starts.get(each.topic) ?? settings.from) === "earliest"
    if (tail >= end.offset) return []
    return { ...each, from: readsFirst && first < tail ? first : tail, tail, end: end.offset, headRecords: count }
  })
}

async function visit(run: EarlierRun, ranges: readonly Range[], take: (record: ConsumerRecord) => void): Promise<void> {
  const byName = new Map(ranges.map((each) => [nameOf(each), each]))
  const partitions = ranges.map(({ topic, partition }) => ({ topic, partition }))
  const isolationLevel = run.settings.isolationLevel ?? "read_committed"
  await using consumer = run.client.consumer(
    withoutWaiting({ partitions, until: "latest", isolationLevel, ...fetchLimits }),
  )
  for (const { topic, partition, from } of ranges) consumer.seek(topic, partition, from)
  const readAll = async (): Promise<void> => {
    while (!consumer.isAtEnd) {
      const records = await consumer.poll()
      for (const record of records) {
        const range = byName.get(nameOf(record))!
        if (record.offset >= range.tail ? record.offset < range.end : range.headRecords-- > 0) take(record)
      }
      // All records of a poll are of one partition.
      const range = records[0] && byName.get(nameOf(records[0]))!
      if (range && range.headRecords <= 0 && records.at(-1)!.offset + 1n < range.tail)
        consumer.seek(range.topic, range.partition, range.tail)
    }
  }
  await within(run.client.cluster.env.timers, stepMsMax, readAll())
}

/** Returns the keys by topic. Errors: those of the client. */
export async function sampleKeys(
  run: EarlierRun,
  plan: Plan,
  sources: readonly TopicUse[],
): Promise<Map<string, SampledKey[]>> {
  const windowBytes = new Map(sources.map(({ name, key }) => [name, windowBytesOf(key)]))
  const samples = new Map(sources.map(({ name }): [string, SampledKey[]] => [name, []]))
  const take = ({ topic, partition, offset, key }: ConsumerRecord): void => {
    // librdkafka spreads empty keys over the partitions, as it does with records without a key.
    if (key === null || key.length === 0) return
    const id = (key.length > keptKeyBytesMax ? createHash("sha256").update(key).digest() : key).toString("latin1")
    const inner = key.subarray(0, key.length - windowBytes.get(topic)!)
    const isHashed = partitionOfKey(inner, run.topics.get(topic)!) === partition
    samples.get(topic)!.push({ id, topic, partition, offset, hash: murmur2(inner), isHashed })
  }
  const ranges = await rangesOf(run, plan, [...samples.keys()])
  if (ranges.length > 0) await visit(run, ranges, take)
  return samples
}
