/**
 * Reads a bounded sample of the records of source topics: the first that the application will read, and the last.
 *
 * What cannot be read in time is left out: the application reports such a problem when it reads the topic.
 */
import type { ConsumerRecord } from "../../client/record.js"
import { withoutWaiting } from "../../client/options/options.js"
import { within } from "../../core/env/waiting.js"
import type { Plan } from "../plan/plan.js"
import type { EarlierRun } from "./earlier-run.js"

/** All partitions share this number of records, within the limits for each end of one partition. */
const sharedRecords = 32_768
const [endRecordsMin, endRecordsMax] = [4, 256]
/** For the offsets, and again for the records. */
const stepMsMax = 5_000
/** Small parts, so that one response has many partitions. */
const fetchLimits = { maxPartitionBytes: 64 << 10, maxBytes: 8 << 20, bufferBytes: 16 << 20, maxWait: 10 }

type Take = (record: ConsumerRecord, willBeRead: boolean) => Promise<void>

interface Range {
  readonly topic: string
  readonly partition: number
  readonly from: bigint
  /** Where the application begins. */
  readonly readFrom: bigint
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
    const readFrom = readsFirst ? first : end.offset
    return { ...each, from: readFrom < tail ? readFrom : tail, readFrom, tail, end: end.offset, headRecords: count }
  })
}

/** Errors: those of the admin client and of `take`. */
export async function sampleSources(run: EarlierRun, plan: Plan, topics: readonly string[], take: Take): Promise<void> {
  const ranges = topics.length === 0 ? [] : await rangesOf(run, plan, topics)
  if (ranges.length === 0) return
  const byName = new Map(ranges.map((each) => [nameOf(each), each]))
  const partitions = ranges.map(({ topic, partition }) => ({ topic, partition }))
  const isolationLevel = run.settings.isolationLevel ?? "read_committed"
  await using consumer = run.client.consumer(
    withoutWaiting({ partitions, until: "latest", isolationLevel, ...fetchLimits }),
  )
  for (const { topic, partition, from } of ranges) consumer.seek(topic, partition, from)
  const errors: unknown[] = []
  const readAll = async (): Promise<void> => {
    while (!consumer.isAtEnd) {
      const records = await consumer.poll()
      for (const record of records) {
        const range = byName.get(nameOf(record))!
        if (record.offset >= range.tail ? record.offset < range.end : range.headRecords-- > 0)
          await take(record, record.offset >= range.readFrom).catch((error: unknown) => errors.push(error))
        if (errors.length > 0) return
      }
      // All records of a poll are of one partition.
      const range = records[0] && byName.get(nameOf(records[0]))!
      if (range && range.headRecords <= 0 && records.at(-1)!.offset + 1n < range.tail)
        consumer.seek(range.topic, range.partition, range.tail)
    }
  }
  await within(run.client.cluster.env.timers, stepMsMax, readAll())
  if (errors.length > 0) throw errors[0]
}
