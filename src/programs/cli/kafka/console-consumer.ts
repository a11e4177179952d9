/**
 * `kafka-console-consumer.sh`: reads records and prints them.
 *
 * Without a group id, it reads the partitions itself and creates no group. It waits for topics and partitions that do
 * not exist yet. `record-formatter.ts` formats the records.
 */
import { once } from "node:events"
import { setTimeout } from "node:timers/promises"
import { clientProperties } from "./tool-properties.js"
import type { PollOptions } from "../../../client/consumer/record-reader.js"
import type { ConsumerRecord } from "../../../client/record.js"
import type { ConsumerConfig, ConsumerGroupConfig } from "../../../client/options/options.js"
import { CommandError, exitCodes, OptionError } from "../../command/errors.js"
import { locate } from "../../../client/admin/positions.js"
import type { Io } from "../../command/io.js"
import { parsePosition } from "../position.js"
import type { Session } from "../../command/session.js"
import {
  type ClientProperties,
  clientOptionsOf,
  consumerConfigOf,
  createsTopics,
  groupConfigOf,
  propertiesFile,
} from "../../command/connection/client-properties.js"
import { matcher, numberOf, type Options, propertiesOf, readOptions, required } from "./options.js"
import { defaultFormatter, recordFormatter } from "./record-formatter.js"
import { withCluster } from "./tool.js"
import { whenAskedToStop } from "../../command/run-until-stopped.js"
import { optionMs } from "../../../client/options/duration.js"
import { endWithReader } from "../../command/broken-pipe.js"

export const formatterOptions = {
  "key-deserializer": "value",
  "value-deserializer": "value",
  formatter: "value",
  "formatter-config": "value",
  property: "values",
  "formatter-property": "values",
} as const

const spec = {
  topic: "value",
  include: "value",
  group: "value",
  partition: "value",
  offset: "value",
  "from-beginning": "flag",
  "max-messages": "value",
  "timeout-ms": "value",
  "isolation-level": "value",
  "skip-message-on-error": "flag",
  "enable-systest-events": "flag",
  ...formatterOptions,
  "consumer.config": "value",
  "consumer-property": "values",
  "command-property": "values",
} as const

const lookIntervalMs = 200
export const timeoutText =
  "Error processing message, terminating consumer process: \norg.apache.kafka.common.errors.TimeoutException\n"

export async function consoleConsumer(args: readonly string[], io: Io): Promise<number> {
  const options = readOptions(spec, args)
  if (options.has("topic") === options.has("include"))
    throw new OptionError("Exactly one of --include/--topic is required.")
  const partition = numberOf(options, "partition")
  const offset = options.value("offset")
  if (offset !== undefined && partition === undefined)
    throw new OptionError("The partition is required when offset is specified.")
  if (offset !== undefined && options.has("from-beginning"))
    throw new OptionError("Options from-beginning and offset cannot be specified together.")
  if (partition !== undefined && options.has("include"))
    throw new OptionError("The topic is required when partition is specified.")
  const properties = consumerProperties(io, options)
  const groupId = properties.get("group.id")
  if (groupId !== undefined && partition !== undefined)
    throw new OptionError("Options group and partition cannot be specified together.")
  const format = formatterOf(io, options)
  const most = numberOf(options, "max-messages") ?? Number.POSITIVE_INFINITY
  const timeoutMs = numberOf(options, "timeout-ms") ?? Number.POSITIVE_INFINITY
  const consume = async (session: Session) => {
    const { env } = session
    endWithReader(io)
    const stopping = new AbortController()
    whenAskedToStop(io, () => stopping.abort())
    const config = { ...consumerConfigOf(properties), maxBlock: Infinity }
    const begin: Begin = async (topics, previous) => {
      if (groupId !== undefined) {
        await previous?.reading.finish()
        return readAsMember(session, {
          from: "latest",
          ...config,
          ...groupConfigOf(properties),
          group: groupId,
          topics,
        })
      }
      if (previous === undefined) return readAlone(session, topics, partition, offset, config)
      const added = topics.filter((topic) => !previous.topics.has(topic))
      return inTurns(previous.reading, await readAlone(session, added, undefined, "earliest", config))
    }
    const reading = options.has("include")
      ? await readMatching(session, required(options, "include"), properties, begin)
      : await begin([required(options, "topic")])
    const linesOf = (records: readonly ConsumerRecord[]) =>
      Buffer.concat(
        records.map((record) => {
          try {
            return format(record)
          } catch (error) {
            if (!(error instanceof CommandError) || !options.has("skip-message-on-error")) throw error
            io.stderr.write(`Error processing message, skipping this message: ${error.message}\n`)
            return Buffer.alloc(0)
          }
        }),
      )
    let count = 0
    let cameMs = env.clock.monotonicMs()
    while (count < most && !stopping.signal.aborted) {
      const max = Math.min(500, most - count)
      const records = await reading.poll({ max, timeout: lookIntervalMs, signal: stopping.signal })
      if (records.length > 0) {
        count += records.length
        cameMs = env.clock.monotonicMs()
        if (!io.stdout.write(linesOf(records))) await once(io.stdout, "drain")
      } else if (env.clock.monotonicMs() - cameMs > timeoutMs) {
        io.stderr.write(timeoutText)
        break
      }
    }
    await reading.finish()
    io.stderr.write(`Processed a total of ${count} messages\n`)
    if (options.has("enable-systest-events")) io.stdout.write("shutdown_complete\n")
    return exitCodes.ok
  }
  return withCluster(io, options, consume, properties)
}

/** Errors: OptionError if the options and the properties contain different group ids. */
export function withGroupId(given: Map<string, string>, options: Options): Map<string, string> {
  const group = options.value("group")
  const named = given.get("group.id")
  if (group !== undefined && named !== undefined && group !== named)
    throw new OptionError(
      "The group ids provided in different places (directly using '--group', via '--command-property', or via '--command-config') do not match.",
    )
  return group === undefined ? given : given.set("group.id", group)
}

function consumerProperties(io: Io, options: Options): ClientProperties {
  const given = withGroupId(
    clientProperties(io, options, { files: ["consumer.config"], properties: ["consumer-property"] }),
    options,
  )
  if (options.has("from-beginning")) given.set("auto.offset.reset", "earliest")
  if (options.has("isolation-level")) given.set("isolation.level", required(options, "isolation-level"))
  return new Map([["client.id", "console-consumer"], ...(options.has("topic") ? [createsTopics] : []), ...given])
}

export function formatterOf(io: Io, options: Options): ReturnType<typeof recordFormatter> {
  const given = [
    ...propertiesFile(options.value("formatter-config")),
    ...propertiesOf(options, "property", "formatter-property"),
  ]
  for (const name of ["key-deserializer", "value-deserializer"])
    if (options.has(name)) given.push([name.replace("-", "."), required(options, name)])
  return recordFormatter(io, options.value("formatter") ?? defaultFormatter, new Map(given))
}

interface Reading {
  poll(options: PollOptions & { readonly timeout: number }): Promise<ConsumerRecord[]>
  finish(): Promise<void>
}

async function readAlone(
  { client, admin, env }: Session,
  topics: readonly string[],
  partition: number | undefined,
  offset: string | undefined,
  config: Partial<ConsumerConfig>,
): Promise<Reading> {
  const existing = (await admin.describeTopics(topics)).flatMap((topic) => {
    if (topic.error?.code === "UNKNOWN_TOPIC_OR_PARTITION") return []
    if (topic.error !== undefined) throw topic.error
    return topic.partitions.map((each) => ({ topic: topic.name, partition: each.partition }))
  })
  const partitions = existing.filter((each) => partition === undefined || each.partition === partition)
  // For Kafka's tool, +5 is the offset 5.
  const position = parsePosition(
    offset?.replace(/^\+/, "") ?? (config.from === "earliest" ? "earliest" : "latest"),
    env.clock.wallMs(),
  )
  // With `topics`, the consumer also reads partitions that are added later.
  const source = partition === undefined ? { partitions, topics } : { partitions: [{ topic: topics[0]!, partition }] }
  // All records of a partition that does not exist yet are newer than the start of this command.
  const from = partitions.length === 0 ? "earliest" : (config.from ?? "earliest")
  const consumer = client.consumer({ ...config, ...source, from })
  const located = await locate(admin, partitions, position, false, config.isolationLevel !== "read_committed")
  for (const each of located) consumer.seek(each.topic, each.partition, each.offset)
  if (partitions.length === 0 && position.kind === "offset") consumer.seek(topics[0]!, partition!, position.count)
  return { poll: (options) => consumer.poll(options), finish: () => consumer.close() }
}

/** Begins to read `topics`. The result replaces `previous`, which reads some of them. */
type Begin = (
  topics: readonly string[],
  previous?: { readonly reading: Reading; readonly topics: ReadonlySet<string> },
) => Promise<Reading>

/** Time between searches for new topics: the default of `metadata.max.age.ms`. */
const lookAgainMs = 300_000

/** Reads the topics that match --include, also those that are created later. */
async function readMatching(
  { admin, env }: Session,
  pattern: string,
  properties: ClientProperties,
  begin: Begin,
): Promise<Reading> {
  const intervalMs = optionMs("metadataMaxAge", clientOptionsOf(properties).metadataMaxAge ?? lookAgainMs)
  const isIncluded = matcher(pattern)
  const includeInternal = properties.get("exclude.internal.topics")?.toLowerCase() === "false"
  const matching = async (): Promise<string[]> =>
    (await admin.listTopics({ includeInternal })).map(({ name }) => name).filter(isIncluded)
  let topics = new Set(await matching())
  let reading = topics.size === 0 ? noReading : await begin([...topics])
  let lookedMs = env.clock.monotonicMs()
  return {
    poll: async (options) => {
      if (env.clock.monotonicMs() - lookedMs >= intervalMs) {
        lookedMs = env.clock.monotonicMs()
        const all = new Set([...topics, ...(await matching())])
        if (all.size > topics.size) reading = await begin([...all], { reading, topics })
        topics = all
      }
      return reading.poll(options)
    },
    finish: () => reading.finish(),
  }
}

const noReading: Reading = { poll: (options) => setTimeout(options.timeout, []), finish: async () => {} }

/** Polls two readings, and begins with the other one each time. */
function inTurns(one: Reading, other: Reading): Reading {
  if (one === noReading) return other
  const both = [one, other]
  return {
    poll: async (options) => {
      both.reverse()
      // An idle reading must not delay the records of the other one.
      for (const reading of both) {
        const records = await reading.poll({ ...options, timeout: 0 })
        if (records.length > 0) return records
      }
      return options.timeout === 0 ? [] : both[0]!.poll(options)
    },
    finish: async () => {
      for (const reading of both) await reading.finish()
    },
  }
}

function readAsMember({ client }: Session, config: ConsumerGroupConfig): Reading {
  const consumer = client.consumer(config)
  return {
    poll: (options) => consumer.poll(options),
    finish: async () => {
      if (config.autoCommit !== false) await consumer.commit()
      await consumer.close()
    },
  }
}
