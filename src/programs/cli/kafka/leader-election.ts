/** `kafka-leader-election.sh`: elects leaders of partitions. */
import { clientProperties } from "./tool-properties.js"
import type { TopicPartition } from "../../../client/index.js"
import { exitCodes, OptionError } from "../../command/errors.js"
import type { Io } from "../../command/io.js"
import { readText } from "../../command/connection/client-properties.js"
import { readPartitions } from "./json-files.js"
import { numberOf, type Options, readOptions, required } from "./options.js"
import { exceptionText, print, withCluster } from "./tool.js"

const spec = {
  "election-type": "value",
  topic: "value",
  partition: "value",
  "path-to-json-file": "value",
  "all-topic-partitions": "flag",
  "admin.config": "value",
} as const

export async function leaderElection(args: readonly string[], io: Io): Promise<number> {
  const options = readOptions(spec, args)
  const type = required(options, "election-type").toLowerCase()
  if (type !== "preferred" && type !== "unclean")
    throw new OptionError(`Cannot parse argument '${type}' of option election-type: it is preferred or unclean`)
  const wanted = partitionsOf(options)
  const label = type.toUpperCase()
  return withCluster(
    io,
    options,
    async ({ admin }) => {
      const results = await admin.electLeaders(wanted, { type })
      const names = (of: readonly TopicPartition[]) => of.map(nameOf).join(", ")
      const elected = results.filter((each) => each.error === undefined && each.elected)
      const needless = results.filter((each) => each.error === undefined && !each.elected)
      if (elected.length > 0)
        print(io, `Successfully completed leader election (${label}) for partitions ${names(elected)}`)
      if (needless.length > 0) print(io, `Valid replica already elected for partitions ${names(needless)}`)
      const failed = results.filter(({ error }) => error !== undefined)
      for (const each of failed)
        print(
          io,
          `Error completing leader election (${label}) for partition: ${nameOf(each)}: ${exceptionText(each.error!)}`,
        )
      if (failed.length === 0) return undefined
      io.stderr.write(`${failed.length} replica(s) could not be elected\n`)
      for (const { error } of failed) io.stderr.write(`${exceptionText(error!)}\n`)
      return exitCodes.failed
    },
    clientProperties(io, options, { files: ["admin.config"] }),
  )
}

const nameOf = ({ topic, partition }: TopicPartition): string => `${topic}-${partition}`

/** Undefined: all partitions. Errors: OptionError; CommandError for a wrong file. */
function partitionsOf(options: Options): TopicPartition[] | undefined {
  const ways = ["topic", "path-to-json-file", "all-topic-partitions"] as const
  if (ways.filter((way) => options.has(way)).length !== 1)
    throw new OptionError(
      "One and only one of the following options is required: topic, all-topic-partitions, or path-to-json-file",
    )
  if (options.has("all-topic-partitions")) return undefined
  const path = options.value("path-to-json-file")
  if (path !== undefined)
    return readPartitions(readText(path), '{"partitions":[{"topic":"t","partition":0}]}').map(
      ({ topic, partition }) => ({ topic, partition }),
    )
  const partition = numberOf(options, "partition")
  if (partition === undefined) throw new OptionError("Missing required option(s): partition")
  return [{ topic: required(options, "topic"), partition }]
}
