/**
 * Builds a record batch record by record, for the records of coordinators.
 *
 * Records have no headers and all have the same timestamp, and the batch is not compressed. Invariant: the result is
 * the same as that of `buildBatch` for the same records.
 */
import { varintBytes, Writer } from "../base/writer.js"
import type { FileRegion } from "../env/env.js"
import { batchHeaderBytes } from "./batch-header.js"
import { type BatchInput, sealPlainBatch } from "./record-batch.js"

const attributes = 0
const timestampDelta = 0
const headerCount = 0
/** Attributes, timestamp delta and number of headers. */
const plainBytes = 3
const initialBytes = 1024
/** Larger memory is not kept for later batches. */
const keptBytesMax = 64 << 10

export class BatchBuilder {
  #writer = new Writer<FileRegion>(initialBytes)
  #count = 0

  constructor() {
    this.clear()
  }

  clear(): void {
    if (this.#writer.length > keptBytesMax) this.#writer = new Writer<FileRegion>(initialBytes)
    this.#writer.clear()
    this.#writer.skip(batchHeaderBytes)
    this.#count = 0
  }

  get count(): number {
    return this.#count
  }

  /** Size of the batch with the current records. */
  get bytes(): number {
    return this.#writer.length
  }

  /**
   * Adds a record from `source`: its key at `at`, directly followed by its value. `valueBytes` -1: no value, which is a
   * tombstone. `keyBytes` -1: no key.
   */
  add(source: Writer<FileRegion>, at: number, keyBytes: number, valueBytes: number): void {
    const offsetDelta = this.#count++
    const writer = this.#writer
    writer.varint(recordBodyBytes(offsetDelta, keyBytes, valueBytes))
    writer.int8(attributes)
    writer.varint(timestampDelta)
    writer.varint(offsetDelta)
    writer.varint(keyBytes)
    if (keyBytes > 0) writer.copy(source, at, keyBytes)
    writer.varint(valueBytes)
    if (valueBytes > 0) writer.copy(source, at + Math.max(0, keyBytes), valueBytes)
    writer.varint(headerCount)
  }

  /**
   * Returns the batch with its checksum in its own memory. The builder is then empty. `header`: the producer of a
   * transactional batch.
   */
  build(timestamp: number, header?: Omit<BatchInput, "records">): Buffer {
    const batch = Buffer.from(this.#writer.finishBuffer())
    sealPlainBatch(batch, this.#count, timestamp, header)
    this.clear()
    return batch
  }
}

function recordBodyBytes(offsetDelta: number, keyBytes: number, valueBytes: number): number {
  return (
    plainBytes +
    varintBytes(offsetDelta) +
    varintBytes(keyBytes) +
    Math.max(0, keyBytes) +
    varintBytes(valueBytes) +
    Math.max(0, valueBytes)
  )
}

/** Upper limit for the size of a record in any batch. */
export function recordBytesMax(keyBytes: number, valueBytes: number): number {
  const bodyBytes = recordBodyBytes(0x3fffffff, keyBytes, valueBytes)
  return varintBytes(bodyBytes) + bodyBytes
}
