/**
 * Reads what a budget allows of a record that is beyond it.
 *
 * Compression lets a batch of a few kilobytes have a record of gigabytes, or millions of headers. So a reader that
 * shares its process with others has a budget for one record.
 */
import { MalformedError } from "../base/reader.js"
import type { PieceReader } from "./piece-reader.js"
import type { RecordHeader, RecordView } from "./record-batch.js"

/** The budget of readers inside a node. A record that is stored without compression may have more bytes. */
export const nodeRecordBytesMax = 16 << 20

/** What the objects of a header need, however short it is. */
export const headerOverheadBytes = 128

type Content = Pick<RecordView, "key" | "value" | "headers">

/** About the memory of a decoded record. */
export function contentBytesOf({ key, value, headers }: Content): number {
  let bytes = (key?.length ?? 0) + (value?.length ?? 0)
  for (const header of headers) bytes += headerOverheadBytes + header.key.length + (header.value?.length ?? 0)
  return bytes
}

export const beyondBudgetText = (bytesMax: number): string =>
  `the record is beyond the ${bytesMax} bytes that a node decodes for one record, with ${headerOverheadBytes} for each header; a consumer or \`ottla cat\` can read it`

/**
 * Reads a record from its key up to the position `end`. The value is skipped, and is empty unless it is null. The key
 * and the headers are kept as far as they fit into `bytesMax`.
 *
 * Errors: MalformedError, and those of the pieces.
 */
export function outlineOf(reader: PieceReader, end: number, bytesMax: number): Content {
  let leftBytes = bytesMax
  /** Undefined: the field is skipped. */
  const field = (roomBytes: number): Buffer | null | undefined => {
    const length = reader.varint()
    if (reader.position + Math.max(0, length) > end) throw new MalformedError("a record is not as long as it says")
    if (length < 0) return null
    if (length > roomBytes) {
      for (const _ of reader.skip(length));
      return undefined
    }
    leftBytes -= length
    // A view would keep its whole piece in memory.
    return Buffer.from(reader.take(length))
  }
  const key = field(leftBytes) ?? null
  const value = field(-1) === null ? null : Buffer.alloc(0)
  const headers: RecordHeader[] = []
  for (let left = reader.varint(); left > 0 && leftBytes > 0; left--) {
    leftBytes -= headerOverheadBytes
    const [name, content] = [field(leftBytes), field(leftBytes)]
    if (name && content !== undefined) headers.push({ key: name.toString(), value: content })
  }
  for (const _ of reader.skip(end - reader.position));
  return { key, value, headers }
}
