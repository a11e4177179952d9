/**
 * Encodes a record that an operator holds back, in the format of the buffers of Kafka Streams.
 *
 * In the local store, the key and value of the source record can stand before the time at the end. They are for a dead
 * letter. As in Kafka Streams, the changelog lacks them.
 */
import type { ConsumerRecord } from "../../client/record.js"
import { type Binary, BinaryReader, binaryOf, bytesOf, int32, int64, sized, textOf } from "../binary.js"
import type { Message } from "../engine/step.js"

export interface HeldValues {
  /** The last value that the operator has sent for the key. */
  readonly prior: Binary | null
  readonly old: Binary | null
  readonly value: Binary | null
}

export interface HeldRecord extends HeldValues {
  /** The source record, if the store has its content. Timestamp and headers are those of the held record. */
  readonly origin: ConsumerRecord
  /** Of the content of the source record. */
  readonly sourceBytes: number
}

const sameAsPrior = -2
const timeBytes = 8

export function encodeHeld(
  { timestamp, headers }: Message,
  origin: ConsumerRecord | undefined,
  { prior, old, value }: HeldValues,
  bufferTime: number,
): Binary {
  let held = int64(timestamp) + int64(Number(origin?.offset ?? -1)) + sized(binaryOf(origin?.topic ?? ""))
  held += int32(origin?.partition ?? -1) + int32(headers.length)
  for (const header of headers)
    held += sized(binaryOf(header.key)) + sized(header.value === null ? null : binaryOf(header.value))
  held += sized(prior) + (old !== null && old === prior ? int32(sameAsPrior) : sized(old))
  return held + sized(value) + int64(bufferTime)
}

export function withSource(held: Binary, source: ConsumerRecord | undefined): Binary {
  if (source === undefined) return held
  const [key, value] = [source.key, source.value].map((bytes) => sized(bytes && binaryOf(bytes)))
  return held.slice(0, -timeBytes) + key + value + held.slice(-timeBytes)
}

export const withoutSource = (held: Binary): Binary =>
  held.slice(0, -timeBytes - decodeHeld(held).sourceBytes) + held.slice(-timeBytes)

export function decodeHeld(held: Binary): HeldRecord {
  const reader = new BinaryReader(held)
  const timestamp = reader.int64()
  const offset = BigInt(reader.int64())
  const topic = textOf(reader.sized() ?? "")
  const partition = reader.int32()
  const headers: ConsumerRecord["headers"][number][] = []
  for (let count = reader.int32(); count > 0; count--) {
    const key = textOf(reader.sized() ?? "")
    const value = reader.sized()
    headers.push({ key, value: value === null ? null : bytesOf(value) })
  }
  const prior = reader.sized()
  const oldBytes = reader.int32()
  const old = oldBytes === sameAsPrior ? prior : oldBytes === -1 ? null : reader.take(oldBytes)
  const value = reader.sized()
  const sourceBytes = Math.max(0, reader.remaining - timeBytes)
  const content = (): Buffer | null => {
    const binary = sourceBytes === 0 ? null : reader.sized()
    return binary === null ? null : bytesOf(binary)
  }
  const origin = { topic, partition, offset, timestamp, key: content(), value: content(), headers }
  return { origin, sourceBytes, prior, old, value }
}

/** The held value in a record of a buffer's changelog. */
export function heldValueIn(record: ConsumerRecord): Buffer | null {
  const value = record.value && decodeHeld(binaryOf(record.value)).value
  return value === null ? null : bytesOf(value)
}
