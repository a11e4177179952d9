/** `kafka-console-share-consumer.sh`: receives records as a member of a share group, prints and acknowledges them. */
import { once } from "node:events"
import { clientProperties } from "./tool-properties.js"
import type { Delivery } from "../../../client/index.js"
import { CommandError, exitCodes, OptionError } from "../../command/errors.js"
import type { Io } from "../../command/io.js"
import { whenAskedToStop } from "../../command/run-until-stopped.js"
import type { Session } from "../../command/session.js"
import { createsTopics } from "../../command/connection/client-properties.js"
import { formatterOf, formatterOptions, timeoutText, withGroupId } from "./console-consumer.js"
import { numberOf, readOptions } from "./options.js"
import { withCluster } from "./tool.js"
import { endWithReader } from "../../command/broken-pipe.js"

const spec = {
  topic: "value",
  group: "value",
  "max-messages": "value",
  "timeout-ms": "value",
  reject: "flag",
  release: "flag",
  "reject-message-on-error": "flag",
  "enable-systest-events": "flag",
  ...formatterOptions,
  "consumer-config": "value",
  "consumer-property": "values",
  "command-property": "values",
} as const

const name = "console-share-consumer"
/** Kafka's default of `max.poll.records`. */
const recordsPerCallMax = 500

export async function consoleShareConsumer(args: readonly string[], io: Io): Promise<number> {
  const options = readOptions(spec, args)
  const topic = options.value("topic")
  if (topic === undefined) throw new OptionError("--topic is a required argument")
  if (options.has("reject") && options.has("release"))
    throw new OptionError("At most one of --reject and --release may be specified.")
  const given = clientProperties(io, options, { files: ["consumer-config"], properties: ["consumer-property"] })
  const properties = new Map([["client.id", name], ["group.id", name], createsTopics, ...withGroupId(given, options)])
  const format = formatterOf(io, options)
  const limit = (option: string): number => {
    const value = numberOf(options, option) ?? -1
    return value < 0 ? Number.POSITIVE_INFINITY : value
  }
  const [most, wait] = [limit("max-messages"), limit("timeout-ms")]

  /** Resolves when the record is printed. Errors: CommandError. */
  const printed = async ({ record, deliveryCount, error }: Delivery): Promise<"accept" | "release" | "reject"> => {
    try {
      if (error !== undefined) throw new CommandError(error.message)
      if (!io.stdout.write(format({ ...record, deliveryCount }))) await once(io.stdout, "drain")
      return options.has("reject") ? "reject" : options.has("release") ? "release" : "accept"
    } catch (thrown) {
      if (!(thrown instanceof CommandError) || !options.has("reject-message-on-error")) throw thrown
      io.stderr.write(`Error processing message, rejecting this message: ${thrown.message}\n`)
      return "reject"
    }
  }

  const consume = async ({ client }: Session) => {
    endWithReader(io)
    const stopping = new AbortController()
    whenAskedToStop(io, () => stopping.abort())
    const { signal } = stopping
    const queue = client.queue({ group: properties.get("group.id")!, topics: [topic], maxBlock: Infinity })
    queue.isPlainMember = true
    const warn = (error: Error) => io.stderr.write(`WARN ${error.message}\n`)
    let count = 0
    try {
      while (count < most && !signal.aborted) {
        const deliveries = await queue.receive({ max: Math.min(recordsPerCallMax, most - count), wait, signal })
        if (deliveries.length === 0) {
          if (!signal.aborted) io.stderr.write(timeoutText)
          break
        }
        const acknowledged: Promise<unknown>[] = []
        for (const delivery of deliveries) {
          count++
          acknowledged.push(delivery[await printed(delivery)]().catch(warn))
        }
        await Promise.all(acknowledged)
      }
    } finally {
      await queue.close()
      io.stderr.write(`Processed a total of ${count} messages\n`)
    }
    if (options.has("enable-systest-events")) io.stdout.write("shutdown_complete\n")
    return exitCodes.ok
  }
  return withCluster(io, options, consume, properties)
}
