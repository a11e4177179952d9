/**
 * The formatters of `kafka-console-consumer.sh`: convert a record to the printed text.
 *
 * Users choose formatters and deserializers by the names of Kafka's Java classes.
 */
import { doubleText } from "../../../core/base/java-double.js"
import { ownValue } from "../../../core/base/own-value.js"
import type { ConsumerRecord } from "../../../client/record.js"
import { CommandError, OptionError } from "../../command/errors.js"
import type { Io } from "../../command/io.js"

export const defaultFormatter = "org.apache.kafka.tools.consumer.DefaultMessageFormatter"

type Format = (record: ConsumerRecord & { readonly deliveryCount?: number }) => Buffer
type Properties = ReadonlyMap<string, string>

const formatters: Readonly<Record<string, (properties: Properties, stderr: Io["stderr"]) => Format>> = {
  DefaultMessageFormatter: lineFormatter,
  NoOpMessageFormatter: () => () => Buffer.alloc(0),
  LoggingMessageFormatter: (properties, stderr) => {
    const line = lineFormatter(properties)
    return (record) => {
      const time = record.timestamp < 0 ? "" : `CreateTime:${record.timestamp}, `
      const text = (bytes: Buffer | null) => bytes?.toString() ?? "null"
      stderr.write(`${time}key:${text(record.key)}, value:${text(record.value)}\n`)
      return line(record)
    }
  },
}

/**
 * Returns the formatter with this class name. Errors: OptionError. The formatter throws a CommandError if data does not
 * match its deserializer.
 */
export function recordFormatter(io: Io, formatter: string, properties: Properties): Format {
  const make = ownValue(formatters, simpleName(formatter))
  if (make === undefined)
    throw new OptionError(
      `--formatter ${formatter}: use one of ${Object.keys(formatters).join(", ")} of org.apache.kafka.tools.consumer`,
    )
  return make(properties, io.stderr)
}

const simpleName = (className: string): string => className.trim().replace(/^.*\./, "")

function lineFormatter(properties: Properties): Format {
  const isSet = (name: string, otherwise = false) =>
    properties.has(name) ? properties.get(name)!.trim().toLowerCase() === "true" : otherwise
  const separator = Buffer.from(properties.get("key.separator") ?? "\t")
  const end = Buffer.from(properties.get("line.separator") ?? "\n")
  const headersSeparator = Buffer.from(properties.get("headers.separator") ?? ",")
  const nullLiteral = Buffer.from(properties.get("null.literal") ?? "null")
  const read = (name: string) => deserializerOf(name, properties.get(name))
  const [keyText, valueText, headerText] = [
    read("key.deserializer"),
    read("value.deserializer"),
    read("headers.deserializer"),
  ]
  const parts: Format[] = []
  if (isSet("print.timestamp"))
    parts.push(({ timestamp, timestampType = "CreateTime" }) =>
      Buffer.from(timestamp < 0 ? "NO_TIMESTAMP" : `${timestampType}:${timestamp}`),
    )
  if (isSet("print.partition")) parts.push(({ partition }) => Buffer.from(`Partition:${partition}`))
  if (isSet("print.offset")) parts.push(({ offset }) => Buffer.from(`Offset:${offset}`))
  if (isSet("print.delivery"))
    parts.push(({ deliveryCount }) => Buffer.from(`Delivery:${deliveryCount ?? "NOT_PRESENT"}`))
  // The epoch is not available, as in Kafka's own console consumer.
  if (isSet("print.epoch")) parts.push(() => Buffer.from("Epoch:NOT_PRESENT"))
  if (isSet("print.headers"))
    parts.push(({ headers }) =>
      headers.length === 0
        ? Buffer.from("NO_HEADERS")
        : joined(
            headers.map(({ key, value }) =>
              Buffer.concat([Buffer.from(`${key}:`), value === null ? nullLiteral : headerText(value)]),
            ),
            headersSeparator,
          ),
    )
  if (isSet("print.key")) parts.push(({ key }) => (key === null ? nullLiteral : keyText(key)))
  if (isSet("print.value", true)) parts.push(({ value }) => (value === null ? nullLiteral : valueText(value)))
  return (record) =>
    Buffer.concat([
      joined(
        parts.map((part) => part(record)),
        separator,
      ),
      end,
    ])
}

const joined = (parts: readonly Buffer[], separator: Buffer): Buffer =>
  Buffer.concat(parts.flatMap((part, index) => (index === 0 ? [part] : [separator, part])))

interface Deserializer {
  /** Required size of the data. Undefined: any size. */
  readonly bytes?: number
  text(bytes: Buffer): string
}

/** The deserializers of org.apache.kafka.common.serialization. Numbers are big-endian. */
const deserializers: Readonly<Record<string, Deserializer | "bytes">> = {
  ByteArrayDeserializer: "bytes",
  ByteBufferDeserializer: "bytes",
  BytesDeserializer: "bytes",
  StringDeserializer: "bytes",
  ShortDeserializer: { bytes: 2, text: (bytes) => String(bytes.readInt16BE()) },
  IntegerDeserializer: { bytes: 4, text: (bytes) => String(bytes.readInt32BE()) },
  LongDeserializer: { bytes: 8, text: (bytes) => String(bytes.readBigInt64BE()) },
  FloatDeserializer: { bytes: 4, text: (bytes) => floatText(bytes.readFloatBE()) },
  DoubleDeserializer: { bytes: 8, text: (bytes) => doubleText(bytes.readDoubleBE()) },
  BooleanDeserializer: { bytes: 1, text: (bytes) => String(bytes[0] !== 0) },
  UUIDDeserializer: { text: (bytes) => bytes.toString() },
}

/** Uses the fewest digits that distinguish the 32-bit number from its neighbours. */
function floatText(value: number): string {
  let digits = 1
  while (digits < 9 && Math.fround(Number(value.toPrecision(digits))) !== value) digits++
  return doubleText(Number(value.toPrecision(digits)))
}

/** Errors: OptionError. The returned function throws a CommandError with Kafka's message. */
function deserializerOf(option: string, className: string | undefined): (bytes: Buffer) => Buffer {
  const found = ownValue(deserializers, simpleName(className ?? "StringDeserializer"))
  if (found === undefined)
    throw new OptionError(
      `${option} ${className}: use one of ${Object.keys(deserializers).join(", ")} of org.apache.kafka.common.serialization`,
    )
  if (found === "bytes") return (bytes) => bytes
  return (bytes) => {
    if (found.bytes !== undefined && bytes.length !== found.bytes)
      throw new CommandError(
        `org.apache.kafka.common.errors.SerializationException: Size of data received by ${simpleName(className!)} is not ${found.bytes}`,
      )
    return Buffer.from(found.text(bytes))
  }
}
