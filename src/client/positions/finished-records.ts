/**
 * Encodes the records that are finished after the committed offset as the metadata of a commit, and decodes them.
 *
 * The text is `ottla-finished:1:` and base64 of a CRC-32C and zigzag varints: the committed offset, the leader epoch,
 * and for each range the number of offsets before it and in it. Invariant: a text that is damaged or belongs to another
 * offset can only cause records to be processed again.
 */
import { MalformedError, Reader } from "../../core/base/reader.js"
import { Writer } from "../../core/base/writer.js"
import { crc32c } from "../../core/base/crc32c.js"
import type { FinishedRecords, OffsetRange } from "./position.js"

const prefix = "ottla-finished:1:"
/** The text stays below 4,096 characters, the default of `offset.metadata.max.bytes`. Later ranges are left out. */
const bytesMax = 2_950
const checksumBytes = 4

export const isFinishedText = (metadata: string): boolean => metadata.startsWith(prefix)

/** No range may start before `offset`. Returns an empty text if there are none. */
export function finishedText(offset: number, { ranges, leaderEpoch }: FinishedRecords): string {
  if (ranges.length === 0) return ""
  const writer = new Writer(64)
  writer.varlong(offset)
  writer.varlong(leaderEpoch)
  let at = offset
  for (const { start, end } of ranges) {
    if (writer.length >= bytesMax) break
    writer.varlong(start - at)
    writer.varlong(end - start)
    at = end
  }
  const body = writer.finishBuffer()
  const checksum = Buffer.alloc(checksumBytes)
  checksum.writeUInt32BE(crc32c(body) >>> 0)
  return prefix + Buffer.concat([checksum, body]).toString("base64")
}

/** Undefined: the metadata has another format, or it was written for another offset. */
export function finishedIn(metadata: string, offset: number): FinishedRecords | undefined {
  if (!isFinishedText(metadata)) return undefined
  const bytes = Buffer.from(metadata.slice(prefix.length), "base64")
  const body = bytes.subarray(checksumBytes)
  if (body.length === 0 || bytes.readUInt32BE() !== crc32c(body) >>> 0) return undefined
  const reader = new Reader(body)
  try {
    if (reader.varlong() !== offset) return undefined
    const leaderEpoch = reader.varlong()
    const ranges: OffsetRange[] = []
    for (let at = offset; reader.position < reader.end;) {
      const start = at + reader.varlong()
      const end = start + reader.varlong()
      if (start < at || end <= start) return undefined
      ranges.push({ start, end })
      at = end
    }
    return { ranges, leaderEpoch }
  } catch (error) {
    if (error instanceof MalformedError) return undefined
    throw error
  }
}
