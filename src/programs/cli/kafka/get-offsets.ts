/** `kafka-get-offsets.sh`: prints offsets of partitions. */
import type { Io } from "../../command/io.js"
import { parsePartitions } from "../units.js"
import type { OffsetAt } from "../../../client/index.js"
import { exitCodes, OptionError } from "../../command/errors.js"
import { matcher, type Options, readOptions } from "./options.js"
import { print, withCluster } from "./tool.js"

const spec = {
  topic: "value",
  partitions: "value",
  "topic-partitions": "value",
  time: "value",
  "exclude-internal-topics": "flag",
} as const

export async function getOffsets(args: readonly string[], io: Io): Promise<number> {
  const options = readOptions(spec, args)
  const at = timeOf(options.value("time") ?? "latest")
  const isMeant = filterOf(options)
  return withCluster(io, options, async ({ admin }) => {
    const topics = await admin.listTopics({ includeInternal: !options.has("exclude-internal-topics") })
    const queries = topics.flatMap(({ name, partitions }) =>
      Array.from({ length: partitions }, (_, partition) => ({ topic: name, partition, at })).filter(isMeant),
    )
    if (queries.length === 0) {
      io.stderr.write("Error occurred: Could not match any topic-partitions with the specified filters\n")
      return exitCodes.failed
    }
    for (const each of await admin.listOffsetsWithMarkers(queries)) {
      if (each.error !== undefined)
        io.stderr.write(
          `Skip getting offsets for topic-partition ${each.topic}:${each.partition} due to: ${each.error.message}\n`,
        )
      else if (each.offset >= 0n) print(io, `${each.topic}:${each.partition}:${each.offset}`)
    }
    return exitCodes.ok
  })
}

/** Parses the value of --time. Errors: OptionError. */
export function timeOf(text: string): OffsetAt {
  if (text === "latest" || text === "-1") return "latest"
  if (text === "earliest" || text === "-2") return "earliest"
  if (text === "max-timestamp" || text === "-3") return "maxTimestamp"
  if (text === "earliest-local" || text === "-4") return "earliestLocal"
  if (text === "latest-tiered" || text === "-5") return "latestTiered"
  if (/^\d{1,15}$/.test(text)) return { timestamp: Number(text) }
  throw new OptionError(
    `Malformed time argument ${text}. Please use -1 or latest / -2 or earliest / -3 or max-timestamp / -4 or earliest-local / -5 or latest-tiered, or a specified long format timestamp`,
  )
}

/**
 * Returns a filter for the chosen partitions. --topic-partitions has rules separated by commas: `t`, `t:0`, `t:0-2`
 * (partitions 0 and 1: the end is excluded), `:3` (partition 3 of all topics). Errors: OptionError.
 */
export function filterOf(options: Options): (partition: { topic: string; partition: number }) => boolean {
  const rules = options.value("topic-partitions")
  if (rules !== undefined) {
    if (options.has("topic") || options.has("partitions"))
      throw new OptionError("--topic-partitions cannot be used with --topic or --partitions")
    const filters = rules.split(",").map((rule) => {
      const match = /^([^:]*)(?::(?:(\d+)(?:-(\d*))?|-(\d+))?)?$/.exec(rule.trim())
      if (match === null) throw new OptionError(`Invalid rule specification: ${rule}`)
      const [, topic = "", from, to, before] = match
      const isTopic = topic === "" ? () => true : matcher(topic)
      const first = Number(from ?? 0)
      const isRange = rule.includes("-", rule.indexOf(":"))
      const end =
        before !== undefined ? Number(before) : to ? Number(to) : from !== undefined && !isRange ? first + 1 : Infinity
      return (each: { topic: string; partition: number }) =>
        isTopic(each.topic) && each.partition >= first && each.partition < end
    })
    return (each) => filters.some((filter) => filter(each))
  }
  const pattern = options.value("topic")
  const isTopic = pattern === undefined ? () => true : matcher(pattern)
  const list = options.value("partitions")
  const wanted = list === undefined ? undefined : new Set(parsePartitions(list))
  return ({ topic, partition }) => isTopic(topic) && (wanted?.has(partition) ?? true)
}
