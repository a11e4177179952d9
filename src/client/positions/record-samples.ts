/** Remembers a record in a few numbers, by which a reader recognises it in a copy of its topic. */
import { crc32c } from "../../core/base/crc32c.js"
import type { ConsumerRecord } from "../record.js"

export interface RecordSample {
  readonly offset: number
  readonly timestamp: number
  readonly checksum: number
}

const summedBytesMax = 1024

const summed = (bytes: Buffer | null, seed: number): number =>
  bytes === null ? seed : crc32c(bytes, 0, Math.min(bytes.length, summedBytesMax), seed)

export const sampleOf = ({ offset, timestamp, key, value }: ConsumerRecord): RecordSample => ({
  offset: Number(offset),
  timestamp,
  checksum: summed(value, summed(key, 0)),
})
