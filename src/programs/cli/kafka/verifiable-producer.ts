/**
 * `kafka-verifiable-producer.sh`: sends increasing integers, and prints a line of JSON with the result of each.
 *
 * Test harnesses parse these lines, so their format must not change.
 */
import { clientProperties } from "./tool-properties.js"
import { BrokerError } from "../../../client/index.js"
import type { Io } from "../../command/io.js"
import { PacedSender } from "../records/paced-sender.js"
import type { Session } from "../../command/session.js"
import { producerConfigOf, createsTopics } from "../../command/connection/client-properties.js"
import { numberOf, readOptions, required } from "./options.js"
import { exceptionText, print, withCluster } from "./tool.js"
import { stopSignals } from "../../command/run-until-stopped.js"
import { anyTime } from "../../../client/producer-record.js"
import { endWithReader } from "../../command/broken-pipe.js"
import { CommandError } from "../../command/errors.js"

const spec = {
  topic: "value",
  "max-messages": "value",
  throughput: "value",
  acks: "value",
  "message-create-time": "value",
  "value-prefix": "value",
  "repeating-keys": "value",
  "producer.config": "value",
} as const

export async function verifiableProducer(args: readonly string[], io: Io): Promise<number> {
  const options = readOptions(spec, args)
  const topic = required(options, "topic")
  const max = numberOf(options, "max-messages") ?? -1
  const perSecond = numberOf(options, "throughput") ?? -1
  const createMs = numberOf(options, "message-create-time") ?? -1
  const keys = numberOf(options, "repeating-keys")
  const prefix = options.has("value-prefix") ? `${required(options, "value-prefix")}.` : ""
  const properties = new Map([createsTopics, ...clientProperties(io, options, { files: ["producer.config"] })])
  properties.set("acks", options.value("acks") ?? properties.get("acks") ?? "-1")
  const config = producerConfigOf(properties)
  const produce = async ({ client, env }: Session) => {
    if (max < 0) endWithReader(io, new CommandError("standard output was closed, so no more records are sent"))
    let isStopped = false
    for (const signal of stopSignals)
      io.once(signal, () => {
        isStopped = true
      })
    const event = (name: string, more: object = {}) =>
      print(io, JSON.stringify({ timestamp: env.clock.wallMs(), name, ...more }))
    const producer = client.producer(config)
    const sender = new PacedSender(producer, env, perSecond > 0 ? perSecond : undefined, { catchesUp: true })
    let sent = 0
    let acked = 0
    const beganMs = env.clock.monotonicMs()
    event("startup_complete")
    for (; (max < 0 || sent < max) && !isStopped; sent++) {
      const key = keys === undefined ? null : String(sent % keys)
      const value = `${prefix}${sent}`
      await sender.send(
        {
          topic,
          value,
          ...(key === null ? {} : { key }),
          ...(createMs < 0
            ? {}
            : { timestamp: createMs + Math.floor(env.clock.monotonicMs() - beganMs), [anyTime]: true }),
        },
        {
          stored: ({ partition, offset }) => {
            acked++
            event("producer_send_success", { key, value, offset: Number(offset), topic, partition })
          },
          failed: (error) =>
            event("producer_send_error", {
              exception: error instanceof BrokerError ? exceptionText(error).split(":")[0] : error.name,
              message: error.message,
              topic,
              key,
              value,
            }),
        },
      )
    }
    await sender.finish()
    await producer.close()
    event("shutdown_complete")
    const seconds = (env.clock.monotonicMs() - beganMs) / 1000
    event("tool_data", { sent, acked, target_throughput: perSecond, avg_throughput: acked / seconds })
    return undefined
  }
  return withCluster(io, options, produce, properties)
}
