/**
 * A batch of records for one partition, encoded while records are added.
 *
 * Invariant: space for the batch header is reserved, and the header is written when the batch is sealed. Afterwards
 * only `number` changes the batch.
 */
import { shortTextLength, utf8Bytes, varintBytes } from "../../core/base/writer.js"
import { batchHeaderBytes, type CompressionType } from "../../core/protocol/batch-header.js"
import { compress } from "../../core/protocol/compression/compression.js"
import { recordsOf, sealBatch, setHeader } from "../../core/protocol/record-batch.js"
import { sequencePlus } from "../../core/protocol/sequences.js"
import { Base64Value } from "./base64-value.js"
import { type Bytes, type Header, type Headers, listOf } from "../record.js"

/**
 * Called once per record: with the offset of the first record of the batch and the index of this one, or with the
 * error.
 */
export interface Delivery {
  delivered(baseOffset: number, index: number, timestamp: number): void
  failed(error: Error): void
  /** Called when the record is added to a batch, and when it moves to another one. */
  addedTo?(batch: ProducerBatch): void
  /** The caller no longer waits for the record. */
  readonly isGivenUp?: boolean
}

const byteLength = (bytes: string | Uint8Array): number => (typeof bytes === "string" ? utf8Bytes(bytes) : bytes.length)
/** The attributes of a record. */
const fixedBytes = 1
const timestampBytesMax = 10

export class ProducerBatch {
  readonly deliveries: Delivery[] = []
  readonly timestamps: number[] = []
  /** How often the batch was sent. */
  attempts = 0
  /** Position among all batches that were sent to this partition. */
  place = -1
  /** An attempt may have been stored although no response confirmed it. */
  isInDoubt = false
  /** An attempt had no response. A broker may still read it later, and stores it if no batch before it is missing. */
  isUnanswered = false
  /**
   * The records may be stored as part of a larger batch. A broker does not recognise the parts as a repetition, so an
   * error about the sequence number does not tell whether they are stored.
   */
  isPartInDoubt = false
  /** An attempt with an earlier number may have been stored, by a broker that had forgotten the producer. */
  #wasInDoubt = false
  /** Number of its records for which no caller waits any more. */
  givenUpCount = 0
  /** The records that were given up must be removed before the batch is sent. */
  hasWithdrawn = false
  /** All its records have failed or were given up. It is not sent again, but may still be in flight. */
  isExpired = false
  /** When `deliveryTimeoutMs` has started for its oldest record. */
  sinceMs: number
  /** Error of the last attempt. */
  problem: string | undefined
  producerId = -1
  producerEpoch = -1
  baseSequence = -1
  #length = batchHeaderBytes
  #sealed: Buffer | undefined

  constructor(
    public memory: Buffer,
    readonly createdMs: number,
    /** Age of the batch among all batches of its producer. */
    readonly order: number,
    /** Distance to the `order` of the next batch. When a batch is split, its halves share it. */
    readonly orderSpan = 1,
  ) {
    this.sinceMs = createdMs
  }

  /** For a batch that is not in flight: the topic may contain its records, now or later. */
  get mayBeStored(): boolean {
    return this.isInDoubt || this.#wasInDoubt
  }

  get count(): number {
    return this.deliveries.length
  }

  get bytes(): number {
    return this.#sealed?.length ?? this.#length
  }

  /** Size of a batch that contains only this record, including the header. */
  static bytesFor(key: Bytes, value: Bytes, headers: Headers | undefined): number {
    const list = headers === undefined ? undefined : listOf(headers)
    const body = fixedBytes + timestampBytesMax + 1 + dataBytes(key) + dataBytes(value) + headersBytes(list)
    return batchHeaderBytes + varintBytes(body) + body
  }

  /** Returns false if the record does not fit. */
  append(key: Bytes, value: Bytes, headers: Headers | undefined, timestamp: number, delivery: Delivery): boolean {
    const { memory } = this
    const list = headers === undefined ? undefined : listOf(headers)
    const offsetDelta = this.deliveries.length
    const timestampDelta = offsetDelta === 0 ? 0 : timestamp - this.timestamps[0]!
    const keyBytes = key === null || key === undefined ? -1 : byteLength(key)
    const valueBytes = value === null || value === undefined ? -1 : byteLength(value)
    const body =
      fixedBytes +
      varlongBytes(timestampDelta) +
      varintBytes(offsetDelta) +
      varintBytes(keyBytes) +
      Math.max(0, keyBytes) +
      varintBytes(valueBytes) +
      Math.max(0, valueBytes) +
      headersBytes(list)
    if (this.#length + varintBytes(body) + body > memory.length) return false
    let at = putVarint(memory, this.#length, body)
    memory[at++] = 0
    at = putVarlong(memory, at, timestampDelta)
    at = putVarint(memory, at, offsetDelta)
    at = putData(memory, at, key, keyBytes)
    at = putData(memory, at, value, valueBytes)
    at = putHeaders(memory, at, list)
    this.#length = at
    this.deliveries.push(delivery)
    this.timestamps.push(timestamp)
    delivery.addedTo?.(this)
    return true
  }

  /** Continues in other memory, which has room for the records so far. */
  moveTo(memory: Buffer): void {
    this.memory.copy(memory, 0, 0, this.#length)
    this.memory = memory
  }

  /** Returns a batch without a number that has the records at these indexes. */
  #part(order: number, orderSpan: number, contains: (index: number) => boolean): ProducerBatch {
    // Timestamps are relative to the first record, so they may need more bytes in the part.
    const memory = Buffer.allocUnsafeSlow(this.#length + timestampBytesMax * this.count)
    const part = new ProducerBatch(memory, this.createdMs, order, orderSpan)
    part.sinceMs = this.sinceMs
    part.#wasInDoubt = this.#wasInDoubt
    const plain = Buffer.from(this.memory.subarray(0, this.#length))
    setHeader(plain, {}, "none", this.count, this.count - 1, this.timestamps[0]!, -1)
    let index = 0
    for (const { key, value, headers } of recordsOf(plain)) {
      const list = headers.length === 0 ? undefined : headers
      if (contains(index)) part.append(key, value, list, this.timestamps[index]!, this.deliveries[index]!)
      index++
    }
    part.memory = Buffer.allocUnsafeSlow(part.#length)
    memory.copy(part.memory, 0, 0, part.#length)
    return part
  }

  /** Returns a full batch with the records that were not given up, if there are any. It has no number. */
  withoutWithdrawn(): ProducerBatch[] {
    if (this.deliveries.every(({ isGivenUp }) => isGivenUp === true)) return []
    const rest = this.#part(this.order, this.orderSpan, (index) => this.deliveries[index]!.isGivenUp !== true)
    rest.problem = this.problem
    return [rest]
  }

  /**
   * Returns two full batches with the records of this one. The halves keep the sequence numbers of their records. If
   * the original batch is already stored, the broker refuses both halves, because their numbers are neither the next
   * ones nor those of a repetition.
   */
  halves(): ProducerBatch[] {
    const middle = this.count >> 1
    const span = this.orderSpan / 2
    const halves = [
      this.#part(this.order, span, (index) => index < middle),
      this.#part(this.order + span, span, (index) => index >= middle),
    ]
    const { producerId, producerEpoch, baseSequence, isInDoubt } = this
    for (const half of halves) half.isInDoubt = half.isPartInDoubt = isInDoubt
    if (baseSequence < 0) return halves
    halves[0]!.number(producerId, producerEpoch, baseSequence)
    halves[1]!.number(producerId, producerEpoch, sequencePlus(baseSequence, middle))
    return halves
  }

  /** Returns the batch as it is sent. Further calls return the same bytes. */
  seal(compression: CompressionType, level: number | undefined, isTransactional = false): Buffer {
    if (this.#sealed !== undefined) return this.#sealed
    const { memory, timestamps, count } = this
    let maxTimestamp = -1
    for (const timestamp of timestamps) if (timestamp > maxTimestamp) maxTimestamp = timestamp
    let batch = memory.subarray(0, this.#length)
    if (compression !== "none") batch = compress(compression, batch.subarray(batchHeaderBytes), level, batchHeaderBytes)
    const { producerId, producerEpoch, baseSequence } = this
    setHeader(
      batch,
      { producerId, producerEpoch, baseSequence, isTransactional },
      compression,
      count,
      count - 1,
      timestamps[0]!,
      maxTimestamp,
    )
    sealBatch(batch, 0, batch.length)
    this.#sealed = batch
    return batch
  }

  /**
   * Assigns a producer id, an epoch and a sequence number. If the batch had others, it must not be stored with them.
   */
  number(producerId: number, producerEpoch: number, baseSequence: number): void {
    this.producerId = producerId
    this.producerEpoch = producerEpoch
    this.baseSequence = baseSequence
    const sealed = this.#sealed
    if (sealed === undefined) return
    sealed.writeBigInt64BE(BigInt(producerId), 43)
    sealed.writeInt16BE(producerEpoch, 51)
    sealed.writeInt32BE(baseSequence, 53)
    sealBatch(sealed, 0, sealed.length)
  }

  /**
   * The batch is not stored with its current number and cannot be stored later. Must not be called while the batch is
   * in flight.
   */
  forgetNumber(): void {
    this.baseSequence = -1
    this.#wasInDoubt ||= this.isInDoubt
    this.isInDoubt = this.isUnanswered = this.isPartInDoubt = false
  }

  delivered(baseOffset: number, logAppendTimeMs: number): void {
    const { deliveries, timestamps } = this
    for (let index = 0; index < deliveries.length; index++)
      deliveries[index]!.delivered(baseOffset, index, logAppendTimeMs >= 0 ? logAppendTimeMs : timestamps[index]!)
  }

  failed(error: Error): void {
    for (const delivery of this.deliveries) delivery.failed(error)
  }
}

function dataBytes(data: Bytes): number {
  if (data === null || data === undefined) return 1
  const bytes = byteLength(data)
  return varintBytes(bytes) + bytes
}

function headersBytes(headers: readonly Header[] | undefined): number {
  if (headers === undefined) return 1
  let bytes = varintBytes(headers.length)
  for (const { key, value } of headers) bytes += dataBytes(key) + dataBytes(value)
  return bytes
}

function varlongBytes(value: number): number {
  if (value >= -0x40000000 && value < 0x40000000) return varintBytes(value)
  let rest = value < 0 ? -2 * value - 1 : 2 * value
  let count = 1
  while (rest > 0x7f) {
    rest = Math.floor(rest / 128)
    count++
  }
  return count
}

function putVarint(memory: Buffer, at: number, value: number): number {
  let rest = ((value << 1) ^ (value >> 31)) >>> 0
  while (rest > 0x7f) {
    memory[at++] = (rest & 0x7f) | 0x80
    rest >>>= 7
  }
  memory[at++] = rest
  return at
}

function putVarlong(memory: Buffer, at: number, value: number): number {
  if (value >= -0x40000000 && value < 0x40000000) return putVarint(memory, at, value)
  let rest = value < 0 ? -2 * value - 1 : 2 * value
  while (rest > 0x7f) {
    memory[at++] = (rest % 128) | 0x80
    rest = Math.floor(rest / 128)
  }
  memory[at++] = rest
  return at
}

function putData(memory: Buffer, at: number, data: Bytes, bytes: number): number {
  at = putVarint(memory, at, bytes)
  if (bytes <= 0) return at
  if (data instanceof Base64Value) memory.write(data.text, at, bytes, "base64")
  else if (typeof data !== "string") memory.set(data!, at)
  else if (bytes > shortTextLength || bytes !== data.length) memory.write(data, at, bytes, "utf8")
  else for (let index = 0; index < bytes; index++) memory[at + index] = data.charCodeAt(index)
  return at + bytes
}

function putHeaders(memory: Buffer, at: number, headers: readonly Header[] | undefined): number {
  if (headers === undefined) return putVarint(memory, at, 0)
  at = putVarint(memory, at, headers.length)
  for (const { key, value } of headers) {
    at = putData(memory, at, key, byteLength(key))
    at = putData(memory, at, value, value === null || value === undefined ? -1 : byteLength(value))
  }
  return at
}
