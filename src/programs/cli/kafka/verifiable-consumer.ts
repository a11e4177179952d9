/**
 * `kafka-verifiable-consumer.sh`: reads as a member of a group, and prints lines of JSON about assignments, reads and
 * commits.
 *
 * Test harnesses parse these lines, so their format must not change.
 */
import { OptionError } from "../../command/errors.js"
import { clientProperties } from "./tool-properties.js"
import type { ConsumerRecord } from "../../../client/record.js"
import type { Io } from "../../command/io.js"
import type { Session } from "../../command/session.js"
import { consumerConfigOf, groupConfigOf, createsTopics } from "../../command/connection/client-properties.js"
import { numberOf, readOptions, required } from "./options.js"
import { exceptionText, print, withCluster } from "./tool.js"
import { stopSignals } from "../../command/run-until-stopped.js"
import { endWithReader } from "../../command/broken-pipe.js"

const spec = {
  topic: "value",
  "group-protocol": "value",
  "group-remote-assignor": "value",
  "group-id": "value",
  "group-instance-id": "value",
  "max-messages": "value",
  "session-timeout": "value",
  verbose: "flag",
  "enable-autocommit": "flag",
  "reset-policy": "value",
  "assignment-strategy": "value",
  "consumer.config": "value",
} as const

/** Options that set a property. They override the same property given in another way. */
const shortForms = {
  "group-protocol": "group.protocol",
  "group-remote-assignor": "group.remote.assignor",
  "group-id": "group.id",
  "group-instance-id": "group.instance.id",
  "session-timeout": "session.timeout.ms",
  "reset-policy": "auto.offset.reset",
  "assignment-strategy": "partition.assignment.strategy",
} as const

const pollMs = 100
const recordsMax = 500

export async function verifiableConsumer(args: readonly string[], io: Io): Promise<number> {
  const options = readOptions(spec, args)
  const topic = required(options, "topic")
  const groupId = required(options, "group-id")
  const max = numberOf(options, "max-messages") ?? -1
  const properties = new Map([createsTopics, ...clientProperties(io, options, { files: ["consumer.config"] })])
  if (options.value("group-instance-id") === "None") throw new OptionError("--group-instance-id None: omit this option")
  for (const [option, property] of Object.entries(shortForms))
    if (options.has(option)) properties.set(property, required(options, option))
  if (!properties.has("partition.assignment.strategy")) properties.set("partition.assignment.strategy", "RangeAssignor")
  const isAutomatic = options.has("enable-autocommit")
  const { assignors, ...group } = groupConfigOf(properties)
  const isClassic = group.groupProtocol !== "consumer"
  const config = {
    from: "earliest" as const,
    ...consumerConfigOf(properties),
    ...group,
    ...(isClassic && assignors !== undefined ? { assignors } : {}),
    autoCommit: isAutomatic,
    group: groupId,
    topics: [topic],
    maxBlock: Infinity,
  }
  const consume = async ({ client, env }: Session) => {
    endWithReader(io)
    const stopping = new AbortController()
    const event = (name: string, more: object = {}) =>
      print(io, JSON.stringify({ timestamp: env.clock.wallMs(), name, ...more }))
    for (const signal of stopSignals)
      io.once(signal, () => {
        event("shutdown_requested")
        stopping.abort()
      })
    const consumer = client.consumer(config)
    const names = (partitions: readonly { topic: string; partition: number }[]) =>
      partitions.map((each) => ({ topic: each.topic, partition: each.partition }))
    consumer.onRebalance(({ type, partitions }) =>
      event(type === "assigned" ? "partitions_assigned" : "partitions_revoked", { partitions: names(partitions) }),
    )
    event("startup_complete")
    let count = 0
    while ((max < 0 || count < max) && !stopping.signal.aborted) {
      const room = max < 0 ? recordsMax : Math.min(recordsMax, max - count)
      const records = await consumer.poll({ max: room, timeout: pollMs, signal: stopping.signal })
      if (records.length === 0) continue
      count += records.length
      const read = summaries(records)
      event("records_consumed", { count: records.length, partitions: read })
      if (options.has("verbose"))
        for (const record of records)
          event("record_data", {
            key: record.key?.toString() ?? null,
            value: record.value?.toString() ?? null,
            topic: record.topic,
            partition: record.partition,
            offset: Number(record.offset),
          })
      if (isAutomatic) continue
      const offsets = read.map((each) => ({ topic: each.topic, partition: each.partition, offset: each.maxOffset + 1 }))
      try {
        await consumer.commit(offsets.map((each) => ({ ...each, offset: BigInt(each.offset) })))
        event("offsets_committed", { offsets, success: true })
      } catch (error) {
        event("offsets_committed", { offsets, success: false, error: exceptionText(error as Error) })
      }
    }
    await consumer.close()
    event("shutdown_complete")
    return undefined
  }
  return withCluster(io, options, consume, properties)
}

/** Summarizes the records of each partition, in the order in which the partitions first occur. */
export function summaries(
  records: readonly ConsumerRecord[],
): { topic: string; partition: number; count: number; minOffset: number; maxOffset: number }[] {
  const found = new Map<
    string,
    { topic: string; partition: number; count: number; minOffset: number; maxOffset: number }
  >()
  for (const { topic, partition, offset } of records) {
    const own = found.get(`${topic}-${partition}`)
    if (own === undefined)
      found.set(`${topic}-${partition}`, {
        topic,
        partition,
        count: 1,
        minOffset: Number(offset),
        maxOffset: Number(offset),
      })
    else {
      own.count++
      own.maxOffset = Number(offset)
    }
  }
  return [...found.values()]
}
