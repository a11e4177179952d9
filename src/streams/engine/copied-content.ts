/** Copies the content of a source record for a later dead letter. Strings keep no larger buffer in memory. */
import type { ConsumerRecord } from "../../client/record.js"
import { type Binary, binaryOfBytes, bytesOf } from "../binary.js"

/** Memory of a key and a value beside their bytes. */
const pairBytes = 100

const copied = (bytes: Buffer | null): Binary | null => bytes && binaryOfBytes(bytes)
const restored = (binary: Binary | null): Buffer | null => (binary === null ? null : bytesOf(binary))

export class CopiedContent {
  /** Estimated memory. */
  readonly bytes: number
  readonly #timestamp: number
  readonly #key: Binary | null
  readonly #value: Binary | null
  readonly #headers: readonly (readonly [string, Binary | null])[]

  constructor({ timestamp, key, value, headers }: ConsumerRecord) {
    this.#timestamp = timestamp
    this.#key = copied(key)
    this.#value = copied(value)
    this.#headers = headers.map((header) => [header.key, copied(header.value)])
    this.bytes = pairBytes + (key?.length ?? 0) + (value?.length ?? 0)
    for (const header of headers) this.bytes += pairBytes + header.key.length + (header.value?.length ?? 0)
  }

  get content(): Pick<ConsumerRecord, "timestamp" | "key" | "value" | "headers"> {
    const headers = this.#headers.map(([key, value]) => ({ key, value: restored(value) }))
    return { timestamp: this.#timestamp, key: restored(this.#key), value: restored(this.#value), headers }
  }
}
