/** Limits the work on one record. It runs without a pause on the thread of the broker. */
import type { ConsumerRecord } from "../../../client/record.js"
import { bytesOf } from "./chunk.js"

/**
 * Of a key, a value or all headers that are parsed or decoded. It is above Kafka's default size of a batch, which does
 * not limit the size of compressed records.
 */
export const decodedBytesMax = 1_200_000
/** Of the JSON text for a value with a schema, which repeats the names of the fields. */
export const decodedLengthMax = 8_000_000
/** Of a record that is opened or exported. */
const completeBytesMax = 16 << 20
export const headersMax = 10_000

export const tooLargeReason = `it has more than ${decodedBytesMax} bytes, the limit for decoding`

/** Undefined: the record can be opened and exported. */
export function whyNotComplete(record: ConsumerRecord): string | undefined {
  const reason = (what: string) => `it has more than ${what}; read it with ottla cat`
  if (record.headers.length > headersMax) return reason(`${headersMax} headers`)
  return bytesOf(record) > completeBytesMax ? reason(`${completeBytesMax} bytes`) : undefined
}
