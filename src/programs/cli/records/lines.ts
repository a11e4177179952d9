/** Splits a byte stream into lines, and removes a carriage return before the line end. */
import { decodeText } from "../../../core/base/text-encoding.js"
import { CommandError } from "../../command/errors.js"

/** A longer line is refused, because no record can hold it. */
export const lineBytesMax = 64 << 20

const lineFeed = 10
const carriageReturn = 13

/** The last line needs no line end. Errors: CommandError for a line that is too long. */
export async function* linesOf(stream: AsyncIterable<Buffer>): AsyncGenerator<Buffer> {
  let parts: Buffer[] = []
  let length = 0
  for await (const chunk of stream) {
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

/** Returns a line of standard input without a byte-order mark. Errors: CommandError if it is not UTF-8. */
export function textLine(line: Buffer, number: number): Buffer {
  try {
    return Buffer.from(decodeText(line))
  } catch (error) {
    throw new CommandError(`line ${number} of standard input cannot be read: ${(error as Error).message}`)
  }
}

const withoutReturn = (line: Buffer): Buffer => (line.at(-1) === carriageReturn ? line.subarray(0, -1) : line)

/** Splits at the first delimiter. Undefined if there is none. */
export function splitKey(line: Buffer, delimiter: string): { key: Buffer; value: Buffer } | undefined {
  const at = line.indexOf(delimiter)
  return at < 0 ? undefined : { key: line.subarray(0, at), value: line.subarray(at + Buffer.byteLength(delimiter)) }
}
