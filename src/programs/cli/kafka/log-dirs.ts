/** `kafka-log-dirs.sh`: prints the log directories of brokers as JSON. */
import { OptionError } from "../../command/errors.js"
import type { Admin, LogDirectory } from "../../../client/index.js"
import type { Io } from "../../command/io.js"
import { jsonText } from "../output.js"
import { type Options, readOptions } from "./options.js"
import { exceptionText, print, withCluster } from "./tool.js"

const spec = { describe: "flag", "topic-list": "value", "broker-list": "value" } as const

export async function logDirs(args: readonly string[], io: Io): Promise<number> {
  const options = readOptions(spec, args)
  if (!options.has("describe")) throw new OptionError('Missing required argument "[describe]"')
  const topics = listOf(options, "topic-list")
  const wanted = listOf(options, "broker-list").map((text) => {
    if (!/^\d{1,9}$/.test(text)) throw new OptionError(`Cannot parse argument '${text}' of option broker-list`)
    return Number(text)
  })
  return withCluster(io, options, async ({ admin }) => {
    const known = (await admin.describeCluster()).brokers.map(({ id }) => id)
    const missing = wanted.filter((id) => !known.includes(id))
    if (missing.length > 0)
      throw new OptionError(
        `ERROR: The given brokers do not exist from --broker-list: ${missing.join(",")}. Current existent brokers: ${known.join(",")}`,
      )
    const brokers = wanted.length > 0 ? wanted : known
    print(io, "Querying brokers for log directories information")
    const results = await admin.describeLogDirs(brokers)
    print(io, `Received log directory information from brokers ${brokers.join(",")}`)
    print(
      io,
      jsonText({
        brokers: results.map((each) => ({
          broker: each.broker,
          logDirs: directoriesOf(each).map((directory) => directoryOf(directory, topics)),
        })),
        version: 1,
      }),
    )
    return undefined
  })
}

type Description = Awaited<ReturnType<Admin["describeLogDirs"]>>[number]

/** Errors: the error that the broker returned. */
function directoriesOf(described: Description): readonly LogDirectory[] {
  if (described.error !== undefined) throw described.error
  return described.directories
}

const listOf = (options: Options, name: string): string[] =>
  (options.value(name) ?? "")
    .split(",")
    .map((part) => part.trim())
    .filter((part) => part !== "")

const directoryOf = ({ path, error, replicas }: LogDirectory, topics: readonly string[]) => ({
  partitions: replicas
    .filter(({ topic }) => topics.length === 0 || topics.includes(topic))
    .map(({ topic, partition, bytes, offsetLag, isFuture }) => ({
      partition: `${topic}-${partition}`,
      size: bytes,
      offsetLag,
      isFuture,
    })),
  error: error === undefined ? null : exceptionText(error),
  logDir: path,
})
