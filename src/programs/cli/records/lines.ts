/** Splits standard input into lines of UTF-8, without a byte-order mark and a carriage return before the line end. */
import { problemOfText } from "../../../core/base/text-encoding.js"
import { CommandError } from "../../command/errors.js"

/** A longer line is refused, because no record can hold it. */
export const lineBytesMax = 64 << 20

const lineFeed = 10
const carriageReturn = 13

/**
 * Yields the lines of each read together, because a promise for each would cost more than its record. The last line
 * needs no line end. Errors: CommandError for a line that is too long or not UTF-8, after the lines before it.
 */
export async function* linesOf(stream: AsyncIterable<Buffer>): AsyncGenerator<Iterable<Buffer>> {
  let number = 0
  function* linesIn(block: Buffer): Generator<Buffer> {
    const isText = problemOfText(block) === undefined
    for (let from = 0; from < block.length;) {
      const at = block.indexOf(lineFeed, from)
      const end = at < 0 ? block.length : at
      const line = block.subarray(
        hasMarkAt(block, from) ? from + 3 : from,
        block[end - 1] === carriageReturn ? end - 1 : end,
      )
      const problem = isText ? undefined : problemOfText(line)
      number++
      if (problem) throw new CommandError(`line ${number} of standard input cannot be read: ${problem.message}`)
      yield line
      from = end + 1
    }
  }
  let parts: Buffer[] = []
  let length = 0
  for await (const chunk of stream) {
    const end = chunk.lastIndexOf(lineFeed) + 1
    if (end > 0) {
      yield linesIn(Buffer.concat([...parts, chunk.subarray(0, end)]))
      parts = []
      length = 0
    }
    parts.push(chunk.subarray(end))
    length += chunk.length - end
    if (length > lineBytesMax) throw new CommandError(`line ${number + 1} has more than ${lineBytesMax} bytes`)
  }
  const last = Buffer.concat(parts)
  // An empty file can have a mark.
  if (last.length > 3 || !hasMarkAt(last, 0)) yield linesIn(last)
}

/** Any line can begin with one, because `cat` joins files with their marks. */
const hasMarkAt = (bytes: Buffer, at: number): boolean =>
  bytes[at] === 0xef && bytes[at + 1] === 0xbb && bytes[at + 2] === 0xbf

/** Returns a function that splits a line at the first delimiter, or returns undefined if there is none. */
export function keySplitter(delimiter: string): (line: Buffer) => { key: Buffer; value: Buffer } | undefined {
  const bytes = Buffer.from(delimiter)
  // The search for a number is several times as fast.
  const sought = bytes.length === 1 ? bytes[0]! : bytes
  return (line) => {
    const at = line.indexOf(sought)
    return at < 0 ? undefined : { key: line.subarray(0, at), value: line.subarray(at + bytes.length) }
  }
}
