/**
 * Splits a byte stream into lines.
 *
 * A byte-order mark, and a carriage return before the line end, are removed. UTF-16 with a byte-order mark is converted
 * to UTF-8. All other bytes stay unchanged.
 */
import { TextDecoder } from "node:util"
import { byteOrderMark } from "../../../core/base/text-encoding.js"
import { CommandError } from "../../command/errors.js"

/** A longer line is refused, because no record can hold it. */
export const lineBytesMax = 64 << 20

const lineFeed = 10
const carriageReturn = 13

/** The last line needs no line end. Errors: CommandError for a line that is too long. */
export async function* linesOf(stream: AsyncIterable<Buffer>): AsyncGenerator<Buffer> {
  let parts: Buffer[] = []
  let length = 0
  for await (const chunk of asUtf8(stream)) {
    let from = 0
    for (let at = chunk.indexOf(lineFeed); at >= 0; at = chunk.indexOf(lineFeed, from)) {
      yield withoutReturn(
        parts.length === 0 ? chunk.subarray(from, at) : Buffer.concat([...parts, chunk.subarray(from, at)]),
      )
      parts = []
      length = 0
      from = at + 1
    }
    if (from === chunk.length) continue
    parts.push(chunk.subarray(from))
    length += chunk.length - from
    if (length > lineBytesMax) throw new CommandError(`a line has more than ${lineBytesMax} bytes`)
  }
  if (parts.length > 0) yield withoutReturn(Buffer.concat(parts))
}

/**
 * Windows shells and editors write UTF-16, and a byte-order mark before UTF-8, which would become part of the first key
 * or value.
 */
async function* asUtf8(stream: AsyncIterable<Buffer>): AsyncGenerator<Buffer> {
  let start: Buffer | undefined
  let decoder: TextDecoder | undefined
  let isStarted = false
  for await (const chunk of stream) {
    if (isStarted) {
      yield decoder === undefined ? chunk : Buffer.from(decoder.decode(chunk, { stream: true }))
      continue
    }
    start = start === undefined ? chunk : Buffer.concat([start, chunk])
    const mark = byteOrderMark(start)
    if (mark === "incomplete") continue
    isStarted = true
    if (mark !== undefined && mark.encoding !== "utf-8") decoder = new TextDecoder(mark.encoding)
    if (decoder !== undefined) yield Buffer.from(decoder.decode(start, { stream: true }))
    else yield start.subarray(mark?.bytes.length ?? 0)
  }
  if (!isStarted && start !== undefined) yield start
  if (decoder !== undefined) yield Buffer.from(decoder.decode())
}

const withoutReturn = (line: Buffer): Buffer => (line.at(-1) === carriageReturn ? line.subarray(0, -1) : line)

/** Splits at the first delimiter. Undefined if there is none. */
export function splitKey(line: Buffer, delimiter: string): { key: Buffer; value: Buffer } | undefined {
  const at = line.indexOf(delimiter)
  return at < 0 ? undefined : { key: line.subarray(0, at), value: line.subarray(at + Buffer.byteLength(delimiter)) }
}
