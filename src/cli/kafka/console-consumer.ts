/**
 * `kafka-console-consumer.sh`: reads records and prints them.
 *
 * Without a group id, it reads the partitions itself and creates no group. `record-formatter.ts` formats the records.
 */
import { once } from "node:events"
import type { Consumer } from "../../client/consumer/consumer.js"
import type { ConsumerRecord } from "../../client/consumer/record.js"
import type { ConsumerConfig, GroupConsumerConfig } from "../../client/options.js"
import { CommandError, exitCodes } from "../errors.js"
import { locate } from "../../client/admin/positions.js"
import { parsePosition } from "../position.js"
import type { Session } from "../session.js"
import { partitionsOf } from "../topic/change.js"
import {
  type ClientProperties,
  clientOptionsOf,
  clientProperties,
  consumerConfigOf,
  groupConfigOf,
  propertiesFile,
} from "./client-properties.js"
import { matcher, numberOf, OptionError, type Options, propertiesOf, readOptions, required } from "./options.js"
import { defaultFormatter, recordFormatter } from "./record-formatter.js"
import { withCluster } from "./tool.js"
import { whenAskedToStop } from "../run-until-stopped.js"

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

export async function consoleConsumer(args: readonly string[]): Promise<void> {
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
  const properties = consumerProperties(options)
  const groupId = properties.get("group.id")
  if (groupId !== undefined && partition !== undefined)
    throw new OptionError("Options group and partition cannot be specified together.")
  const format = formatterOf(options)
  const most = numberOf(options, "max-messages") ?? Number.POSITIVE_INFINITY
  const timeoutMs = numberOf(options, "timeout-ms") ?? Number.POSITIVE_INFINITY
  const consume = async (session: Session) => {
    const { env } = session
    const stopping = new AbortController()
    whenAskedToStop(() => stopping.abort())
    const topics = await topicsOf(session, options)
    const config = consumerConfigOf(properties)
    const reading =
      groupId === undefined
        ? await readAlone(session, topics, partition, offset, config).then((first) =>
            options.has("include") ? withLaterTopics(first, session, options, { topics, config, properties }) : first,
          )
        : readAsMember(session, { ...config, ...groupConfigOf(properties), groupId, topics })
    const linesOf = (records: readonly ConsumerRecord[]) =>
      Buffer.concat(
        records.map((record) => {
          try {
            return format(record)
          } catch (error) {
            if (!(error instanceof CommandError) || !options.has("skip-message-on-error")) throw error
            process.stderr.write(`Error processing message, skipping this message: ${error.message}\n`)
            return Buffer.alloc(0)
          }
        }),
      )
    let count = 0
    let cameMs = env.clock.monotonicMs()
    while (count < most && !stopping.signal.aborted) {
      const max = Math.min(500, most - count)
      const records = await reading.poll({ max, timeoutMs: lookIntervalMs, signal: stopping.signal })
      if (records.length > 0) {
        count += records.length
        cameMs = env.clock.monotonicMs()
        if (!process.stdout.write(linesOf(records))) await once(process.stdout, "drain")
      } else if (env.clock.monotonicMs() - cameMs > timeoutMs) {
        process.stderr.write(timeoutText)
        break
      }
    }
    await reading.finish()
    process.stderr.write(`Processed a total of ${count} messages\n`)
    if (options.has("enable-systest-events")) process.stdout.write("shutdown_complete\n")
    return exitCodes.ok
  }
  await withCluster(options, consume, properties)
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

function consumerProperties(options: Options): ClientProperties {
  const given = withGroupId(
    clientProperties(options, { files: ["consumer.config"], properties: ["consumer-property"] }),
    options,
  )
  if (options.has("from-beginning")) given.set("auto.offset.reset", "earliest")
  if (options.has("isolation-level")) given.set("isolation.level", required(options, "isolation-level"))
  return new Map([["client.id", "console-consumer"], ...given])
}

export function formatterOf(options: Options): ReturnType<typeof recordFormatter> {
  const given = [
    ...propertiesFile(options.value("formatter-config")),
    ...propertiesOf(options, "property", "formatter-property"),
  ]
  for (const name of ["key-deserializer", "value-deserializer"])
    if (options.has(name)) given.push([name.replace("-", "."), required(options, name)])
  return recordFormatter(options.value("formatter") ?? defaultFormatter, new Map(given))
}

/** Errors: CommandError if no topic matches --include. */
async function topicsOf({ admin }: Session, options: Options): Promise<string[]> {
  const pattern = options.value("include")
  if (pattern === undefined) return [required(options, "topic")]
  const isIncluded = matcher(pattern)
  const names = (await admin.listTopics()).map(({ name }) => name).filter(isIncluded)
  if (names.length === 0) throw new CommandError(`no topic matches ${pattern}`)
  return names
}

interface Reading {
  readonly poll: Consumer["poll"]
  finish(): Promise<void>
}

async function readAlone(
  { client, admin, env }: Session,
  topics: readonly string[],
  partition: number | undefined,
  offset: string | undefined,
  config: Partial<ConsumerConfig>,
): Promise<Reading> {
  const wanted = partition === undefined ? undefined : [partition]
  const partitions = (await Promise.all(topics.map((topic) => partitionsOf({ admin }, topic, wanted)))).flat()
  // With `topics`, the consumer also reads partitions that are added later.
  const growing = partition === undefined ? topics : []
  const position = parsePosition(offset ?? (config.from === "earliest" ? "earliest" : "latest"), env.clock.wallMs())
  const consumer = client.consumer({ from: "earliest", ...config, partitions, topics: growing })
  for (const each of await locate(admin, partitions, position)) consumer.seek(each.topic, each.partition, each.offset)
  return { poll: (options) => consumer.poll(options), finish: () => consumer.close() }
}

/** Time between searches for new topics: the default of `metadata.max.age.ms`. */
const lookAgainMs = 300_000

/** Also reads topics that match --include and are created later, from their beginning. */
function withLaterTopics(
  first: Reading,
  session: Session,
  options: Options,
  begun: {
    readonly topics: readonly string[]
    readonly config: Partial<ConsumerConfig>
    readonly properties: ClientProperties
  },
): Reading {
  const { client, env } = session
  const intervalMs = clientOptionsOf(begun.properties).metadataMaxAgeMs ?? lookAgainMs
  const known = new Set(begun.topics)
  const readings = [first]
  let lookedMs = env.clock.monotonicMs()
  const view = async () => {
    lookedMs = env.clock.monotonicMs()
    const topics = (await topicsOf(session, options)).filter((name) => !known.has(name))
    if (topics.length === 0) return
    for (const name of topics) known.add(name)
    const consumer = client.consumer({ ...begun.config, from: "earliest", topics })
    readings.push({ poll: (polled) => consumer.poll(polled), finish: () => consumer.close() })
  }
  return {
    poll: async (polled = {}) => {
      if (env.clock.monotonicMs() - lookedMs >= intervalMs) await view()
      for (const reading of [...readings]) {
        const records = await reading.poll({ ...polled, timeoutMs: lookIntervalMs / readings.length })
        if (records.length === 0) continue
        // Moves this reading to the end of the list, so that the others are polled first next time.
        readings.push(readings.splice(readings.indexOf(reading), 1)[0]!)
        return records
      }
      return []
    },
    finish: async () => {
      for (const reading of readings) await reading.finish()
    },
  }
}

function readAsMember({ client }: Session, config: GroupConsumerConfig): Reading {
  const consumer = client.consumer(config)
  return {
    poll: (options) => consumer.poll(options),
    finish: async () => {
      if (config.autoCommit !== false) await consumer.commit()
      await consumer.close()
    },
  }
}
