/**
 * Converts between messages of kafkajs and records of Ottla's client. In kafkajs, offsets and timestamps are strings
 * and headers are an object.
 */
import { Buffer } from "node:buffer"
import type { ConsumerRecord } from "../record.js"
import { anyTime, type ProducerRecord } from "../producer-record.js"
import { CompressionTypes } from "./constants.js"
import { isId } from "./arguments.js"
import { KafkaJSNonRetriableError } from "./errors.js"
import { isUnicode } from "../../core/schema/typed/inputs.js"

export interface IHeaders {
  [key: string]: Buffer | string | (Buffer | string)[] | undefined
}

export interface Message {
  key?: Buffer | string | null
  value: Buffer | string | null
  partition?: number
  headers?: IHeaders
  timestamp?: string
}

export interface KafkaMessage {
  key: Buffer | null
  value: Buffer | null
  timestamp: string
  attributes: number
  offset: string
  headers: IHeaders
  /**
   * Never set: kafkajs has it only in the message formats before Kafka 0.11. Programs assign numbers to it, and pass
   * messages to functions with the types of kafkajs, which forbid it beside `headers`. Only `any` allows both.
   */
  // biome-ignore lint/suspicious/noExplicitAny: see above
  size?: any
  /** kafkajs has these two fields, although its types do not say so. */
  magicByte?: number
  isControlRecord?: boolean
}

/** kafkajs stores U+FFFD for half of a surrogate pair, which Ottla's producer refuses. */
const storable = (data: Message["value"]): Message["value"] =>
  typeof data === "string" && !isUnicode(data) ? Buffer.from(data) : data

/** Errors: KafkaJSNonRetriableError for an invalid message. */
export function recordOf(topic: string, message: Message, partition = message.partition ?? null): ProducerRecord {
  const { key = null, value, headers, timestamp } = message
  if (value === undefined)
    throw new KafkaJSNonRetriableError(`Invalid message without value for topic "${topic}": ${JSON.stringify(message)}`)
  const time = timestamp === undefined ? undefined : Number(timestamp)
  if (time !== undefined && !Number.isInteger(time))
    throw new KafkaJSNonRetriableError(`timestamp: "${timestamp}" is not a number of milliseconds since 1970`)
  return {
    ...{ topic, key: storable(key), value: storable(value) },
    ...(partition !== null && { partition: numberOf(partition) }),
    ...(time !== undefined && { timestamp: time, [anyTime]: true }),
    ...(headers !== undefined && {
      headers: Object.fromEntries(Object.entries(headers).map(([name, each]) => [name, each ?? null])),
    }),
  }
}

export function messageOf({ key, value, timestamp, offset, headers }: ConsumerRecord): KafkaMessage {
  // A header may have a name that objects inherit, such as `constructor`.
  const named = new Map<string, IHeaders[string]>()
  for (const { key: name, value: its } of headers) {
    const before = named.get(name)
    if (before === undefined) named.set(name, its ?? undefined)
    else if (its !== null) named.set(name, Array.isArray(before) ? [...before, its] : [before, its])
  }
  return {
    key,
    value,
    timestamp: String(timestamp),
    magicByte: 2,
    isControlRecord: false,
    attributes: 0,
    offset: String(offset),
    headers: Object.fromEntries(named),
  }
}

const compressionNames = ["none", "gzip", "snappy", "lz4", "zstd"] as const

export function compressionOf(type: CompressionTypes = CompressionTypes.None): (typeof compressionNames)[number] {
  const name = compressionNames[type]
  if (name === undefined) throw new KafkaJSNonRetriableError(`compression: ${type} is not one of CompressionTypes`)
  return name
}

/** kafkajs also accepts a partition as a string of digits. Other values are refused later. */
export const numberOf = (partition: number): number => (isId(partition) ? Number(partition) : partition)
