/** `kafka-console-producer.sh`: sends each line of stdin as a record. */
import { clientProperties } from "./tool-properties.js"
import type { ProducerRecord } from "../../../client/index.js"
import { CommandError, exitCodes, OptionError } from "../../command/errors.js"
import type { Io } from "../../command/io.js"
import { linesOf } from "../records/lines.js"
import { PacedSender, type SendOutcome } from "../records/paced-sender.js"
import type { Session } from "../../command/session.js"
import {
  type ClientProperties,
  producerConfigOf,
  propertiesFile,
  createsTopics,
} from "../../command/connection/client-properties.js"
import { type Options, propertiesOf, readOptions, required } from "./options.js"
import { exceptionText, withCluster } from "./tool.js"

const spec = {
  topic: "value",
  "line-reader": "value",
  property: "values",
  "reader-property": "values",
  "reader-config": "value",
  "producer.config": "value",
  "producer-property": "values",
  "command-property": "values",
  "compression-codec": "optional",
  sync: "flag",
  "request-required-acks": "value",
  "batch-size": "value",
  "max-partition-memory-bytes": "value",
  timeout: "value",
  "max-block-ms": "value",
  "max-memory-bytes": "value",
  "request-timeout-ms": "value",
  "retry-backoff-ms": "value",
  "metadata-expiry-ms": "value",
  "message-send-max-retries": "value",
  "socket-buffer-size": "value",
} as const

/** Options that set a property. They override the same property given in another way. */
const shortForms = {
  "request-required-acks": "acks",
  "max-partition-memory-bytes": "batch.size",
  "batch-size": "batch.size",
  timeout: "linger.ms",
  "max-block-ms": "max.block.ms",
  "max-memory-bytes": "buffer.memory",
  "request-timeout-ms": "request.timeout.ms",
  "retry-backoff-ms": "retry.backoff.ms",
  "metadata-expiry-ms": "metadata.max.age.ms",
  "message-send-max-retries": "retries",
  "socket-buffer-size": "send.buffer.bytes",
} as const

const ownReader = "org.apache.kafka.tools.LineMessageReader"

export async function consoleProducer(args: readonly string[], io: Io): Promise<number> {
  const options = readOptions(spec, args)
  const topic = required(options, "topic")
  const reader = options.value("line-reader") ?? ownReader
  if (reader !== ownReader) throw new OptionError(`--line-reader ${reader}: use ${ownReader}`)
  const readerProperties = [
    ...propertiesFile(options.value("reader-config")),
    ...propertiesOf(options, "property", "reader-property"),
  ]
  const recordOf = lineReader(new Map(readerProperties), topic)
  const properties = producerProperties(io, options)
  const config = producerConfigOf(properties)
  const produce = async ({ client, say, env }: Session) => {
    const producer = client.producer(config)
    let failed = 0
    let number = 0
    const sender = new PacedSender(producer, env)
    const outcome: SendOutcome = {
      stored: () => {},
      failed: (error) => {
        failed++
        say(`Error when sending message to topic ${topic}: ${exceptionText(error)}`)
      },
    }
    try {
      for await (const lines of linesOf(io.stdin))
        for (const line of lines) {
          const room = sender.send(recordOf(line, ++number), outcome)
          if (room !== undefined) await room
          if (options.has("sync")) await sender.finish()
        }
      await sender.finish()
    } finally {
      await producer.close()
    }
    return failed > 0 ? exitCodes.failed : exitCodes.ok
  }
  return withCluster(io, options, produce, properties)
}

function producerProperties(io: Io, options: Options): ClientProperties {
  const given = new Map([
    ["client.id", "console-producer"],
    createsTopics,
    ...clientProperties(io, options, { files: ["producer.config"], properties: ["producer-property"] }),
  ])
  for (const [option, property] of Object.entries(shortForms))
    if (options.has(option)) given.set(property, required(options, option))
  if (options.has("compression-codec")) given.set("compression.type", options.value("compression-codec") ?? "gzip")
  return given
}

/**
 * Returns a function that converts a line to a record, as the properties of Kafka's LineMessageReader specify. Errors
 * of this function: CommandError with the line number.
 */
export function lineReader(
  properties: ReadonlyMap<string, string>,
  topic: string,
): (line: Buffer, number: number) => ProducerRecord {
  const isSet = (name: string) => properties.get(name)?.trim().toLowerCase() === "true"
  const [parsesKey, parsesHeaders, ignoresErrors] = [isSet("parse.key"), isSet("parse.headers"), isSet("ignore.error")]
  const keySeparator = properties.get("key.separator") ?? "\t"
  const headersDelimiter = properties.get("headers.delimiter") ?? "\t"
  const headersSeparator = properties.get("headers.separator") ?? ","
  const headerSeparator = properties.get("headers.key.separator") ?? ":"
  const nullMarker = properties.get("null.marker")
  const bytes = (part: Buffer) => (part.toString() === nullMarker ? null : part)
  const parted = (line: Buffer, separator: string, what: string, number: number): [Buffer | undefined, Buffer] => {
    const at = line.indexOf(separator)
    if (at >= 0) return [line.subarray(0, at), line.subarray(at + Buffer.byteLength(separator))]
    if (ignoresErrors) return [undefined, line]
    throw new CommandError(
      `org.apache.kafka.common.KafkaException: No ${what} found on line number ${number}: '${line.toString()}'`,
    )
  }
  return (line, number) => {
    const [headerBytes, afterHeaders] = parsesHeaders
      ? parted(line, headersDelimiter, "headers delimiter", number)
      : [undefined, line]
    const [key, value] = parsesKey
      ? parted(afterHeaders, keySeparator, "key separator", number)
      : [undefined, afterHeaders]
    const headersText = headerBytes?.toString()
    const hasHeaders = headersText !== undefined && headersText !== nullMarker
    const headers = (hasHeaders ? headersText.split(headersSeparator) : []).map((pair) => {
      const at = pair.indexOf(headerSeparator)
      if (at < 0 && !ignoresErrors)
        throw new CommandError(
          `org.apache.kafka.common.KafkaException: No header key separator found in pair '${pair}' on line number ${number}`,
        )
      if (at < 0) return { key: pair, value: null }
      const [name, text] = [pair.slice(0, at), pair.slice(at + headerSeparator.length)]
      if (name === nullMarker)
        throw new CommandError(
          `org.apache.kafka.common.KafkaException: Header keys should not be equal to the null marker '${nullMarker}' as they can't be null`,
        )
      return { key: name, value: text === nullMarker ? null : text }
    })
    return {
      topic,
      value: bytes(value),
      ...(key === undefined ? {} : { key: bytes(key) }),
      ...(headerBytes === undefined ? {} : { headers }),
    }
  }
}
