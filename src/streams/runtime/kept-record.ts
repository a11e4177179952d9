/**
 * Keeps a fetched record in one object until its results are confirmed.
 *
 * The record itself is five objects. The garbage collector would have to copy them all for each result in flight.
 */
import type { ConsumerRecord } from "../../client/record.js"

const noHeaders: ConsumerRecord["headers"] = []

export class KeptRecord {
  /** Undefined: there is no record. */
  readonly #topic: string | undefined
  readonly #partition: number = 0
  readonly #offset: number = 0
  readonly #timestamp: number = 0
  readonly #timestampType: ConsumerRecord["timestampType"]
  readonly #headers = noHeaders
  readonly #keyMemory: ArrayBufferLike | undefined
  readonly #keyAt: number = 0
  readonly #keyBytes: number = 0
  readonly #valueMemory: ArrayBufferLike | undefined
  readonly #valueAt: number = 0
  readonly #valueBytes: number = 0

  constructor(record: ConsumerRecord | undefined) {
    if (record === undefined) return
    const { key, value } = record
    this.#topic = record.topic
    this.#partition = record.partition
    this.#offset = Number(record.offset)
    this.#timestamp = record.timestamp
    this.#timestampType = record.timestampType
    this.#headers = record.headers
    this.#keyMemory = key?.buffer
    this.#keyAt = key?.byteOffset ?? 0
    this.#keyBytes = key?.length ?? 0
    this.#valueMemory = value?.buffer
    this.#valueAt = value?.byteOffset ?? 0
    this.#valueBytes = value?.length ?? 0
  }

  get record(): ConsumerRecord | undefined {
    if (this.#topic === undefined) return undefined
    return {
      topic: this.#topic,
      partition: this.#partition,
      offset: BigInt(this.#offset),
      timestamp: this.#timestamp,
      key: this.#keyMemory ? Buffer.from(this.#keyMemory, this.#keyAt, this.#keyBytes) : null,
      value: this.#valueMemory ? Buffer.from(this.#valueMemory, this.#valueAt, this.#valueBytes) : null,
      headers: this.#headers,
      ...(this.#timestampType && { timestampType: this.#timestampType }),
    }
  }
}
