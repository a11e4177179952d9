/** Reads a whole file or the standard input of a command, and refuses one that is too large before it is in memory. */
import { closeSync, fstatSync, openSync, readSync } from "node:fs"

/** No record or text that a command sends can be larger. */
export const inputBytesMax = 64 << 20
const chunkBytes = 64 << 10

function checkSize(bytes: number): void {
  if (bytes > inputBytesMax) throw new RangeError(`it has more than ${inputBytesMax} bytes`)
}

/** Errors: RangeError, and those of the file system. */
export function readLimited(path: string): Buffer {
  const file = openSync(path, "r")
  try {
    checkSize(fstatSync(file).size)
    // A pipe has no size.
    const chunks: Buffer[] = []
    const chunk = Buffer.allocUnsafe(chunkBytes)
    let bytes = 0
    for (let count = readSync(file, chunk); count > 0; count = readSync(file, chunk)) {
      bytes += count
      checkSize(bytes)
      chunks.push(Buffer.from(chunk.subarray(0, count)))
    }
    return Buffer.concat(chunks)
  } finally {
    closeSync(file)
  }
}

/** Errors: as `readLimited`. */
export async function readLimitedStream(stream: AsyncIterable<Buffer>): Promise<Buffer> {
  const chunks: Buffer[] = []
  let bytes = 0
  for await (const chunk of stream) {
    bytes += chunk.length
    checkSize(bytes)
    chunks.push(chunk)
  }
  return Buffer.concat(chunks)
}
