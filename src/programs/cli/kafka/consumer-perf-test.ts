/** `kafka-consumer-perf-test.sh`: measures how fast records are read. */
import { clientProperties } from "./tool-properties.js"
import { CommandError, OptionError } from "../../command/errors.js"
import type { Io } from "../../command/io.js"
import type { Session } from "../../command/session.js"
import { consumerConfigOf, groupConfigOf, createsTopics } from "../../command/connection/client-properties.js"
import { matcher, numberOf, readOptions } from "./options.js"
import { print, withCluster } from "./tool.js"

const spec = {
  topic: "value",
  include: "value",
  "num-records": "value",
  messages: "value",
  group: "value",
  "fetch-size": "value",
  "from-latest": "flag",
  timeout: "optional",
  "show-detailed-stats": "flag",
  "hide-header": "flag",
  "reporting-interval": "value",
  "date-format": "value",
  "print-metrics": "flag",
  "socket-buffer-size": "value",
  "consumer.config": "value",
  "command-property": "values",
} as const

const columns =
  "data.consumed.in.MB, MB.sec, data.consumed.in.nMsg, nMsg.sec, rebalance.time.ms, fetch.time.ms, fetch.MB.sec, fetch.nMsg.sec"

export async function consumerPerfTest(args: readonly string[], io: Io): Promise<number> {
  const options = readOptions(spec, args)
  if (options.has("topic") === options.has("include"))
    throw new OptionError("Exactly one of --include/--topic is required.")
  const wanted = numberOf(options, "num-records") ?? numberOf(options, "messages")
  if (wanted === undefined) throw new OptionError("Exactly one of --num-records/--messages is required.")
  const isDetailed = options.has("show-detailed-stats")
  const reportMs = numberOf(options, "reporting-interval") ?? 5000
  const timeoutMs = numberOf(options, "timeout") ?? 10_000
  const properties = new Map([createsTopics, ...clientProperties(io, options, { files: ["consumer.config"] })])
  const consume = async ({ client, admin, env }: Session) => {
    const isMeant = matcher(options.value("topic") ?? options.value("include")!)
    const topics = options.has("topic")
      ? [options.value("topic")!]
      : (await admin.listTopics()).map(({ name }) => name).filter(isMeant)
    if (topics.length === 0) throw new CommandError(`no topic matches ${options.value("include")}`)
    const consumer = client.consumer({
      from: options.has("from-latest") ? "latest" : "earliest",
      maxPartitionBytes: numberOf(options, "fetch-size") ?? 1024 * 1024,
      ...consumerConfigOf(properties),
      ...groupConfigOf(properties),
      group: options.value("group") ?? properties.get("group.id") ?? `perf-consumer-${env.random.int(100_000)}`,
      topics,
    })
    const nowMs = () => env.clock.monotonicMs()
    if (!options.has("hide-header"))
      print(io, isDetailed ? `time, threadId, ${columns}` : `start.time, end.time, ${columns}`)
    const startedMs = env.clock.wallMs()
    const beganMs = nowMs()
    let joinMs = 0
    const total = { records: 0, bytes: 0 }
    let last = { records: 0, bytes: 0, atMs: beganMs, joinMs: 0 }
    let cameMs = beganMs
    /**
     * Figures for the time since `sinceMs`. The fetch rates exclude `joined`, the milliseconds spent joining the group.
     */
    const figures = (since: { records: number; bytes: number }, sinceMs: number, joined: number) => {
      const ms = Math.max(1, nowMs() - sinceMs)
      const fetchMs = Math.max(1, ms - joined)
      const megabytes = (total.bytes - since.bytes) / (1024 * 1024)
      const records = total.records - since.records
      return [
        (total.bytes / (1024 * 1024)).toFixed(4),
        ((megabytes * 1000) / ms).toFixed(4),
        total.records,
        ((records * 1000) / ms).toFixed(4),
        Math.round(joined),
        Math.round(fetchMs),
        ((megabytes * 1000) / fetchMs).toFixed(4),
        ((records * 1000) / fetchMs).toFixed(4),
      ].join(", ")
    }
    while (total.records < wanted && nowMs() - cameMs < timeoutMs) {
      const records = await consumer.poll({ max: Math.min(10_000, wanted - total.records), timeout: 100 })
      if (joinMs === 0 && consumer.assignment.length > 0) joinMs = nowMs() - beganMs
      for (const { key, value } of records) total.bytes += (key?.length ?? 0) + (value?.length ?? 0)
      total.records += records.length
      if (records.length > 0) cameMs = nowMs()
      if (!isDetailed || nowMs() - last.atMs < reportMs) continue
      print(io, `${timeText(env.clock.wallMs())}, 0, ${figures(last, last.atMs, joinMs - last.joinMs)}`)
      last = { ...total, atMs: nowMs(), joinMs }
    }
    if (total.records < wanted)
      print(
        io,
        `WARNING: Exiting before consuming the expected number of records: timeout (${timeoutMs} ms) exceeded. You can use the --timeout option to increase the timeout.`,
      )
    await consumer.close()
    if (!isDetailed)
      print(
        io,
        `${timeText(startedMs)}, ${timeText(env.clock.wallMs())}, ${figures({ records: 0, bytes: 0 }, beganMs, joinMs)}`,
      )
    return undefined
  }
  return withCluster(io, options, consume, properties)
}

/** `2026-01-31 10:00:00:000`, in UTC. */
const timeText = (ms: number): string => new Date(ms).toISOString().replace("T", " ").replace(".", ":").slice(0, -1)
