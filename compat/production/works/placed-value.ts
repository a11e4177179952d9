/** Defines values that name their own partition and offset, for topics with one writer. */
import type { ConsumerRecord } from "../../../src/client/index.js"

export const placedValue = (partition: number, offset: number, bytes: number): Buffer =>
  Buffer.alloc(bytes, `${partition}/${offset} `)

export const isInPlace = ({ partition, offset, value }: ConsumerRecord, bytes: number): boolean =>
  value !== null && placedValue(partition, Number(offset), bytes).equals(value)
