/** Encodes large bodies with few copies, and marks the memory that can move to another thread without a copy. */
import { Buffer } from "node:buffer"

/** Texts are joined up to this length. V8 maps new pages for each text above 128 KiB. */
const pieceLength = 32 << 10

/** The UTF-8 of `start + texts.join(separator) + end`, in memory of its own. */
export function joinedBytes(texts: readonly string[], separator = "", start = "", end = ""): Buffer<ArrayBuffer> {
  const pieces: string[] = []
  let piece = start
  for (let index = 0; index < texts.length; index++) {
    piece += index === 0 ? texts[index] : separator + texts[index]
    if (piece.length < pieceLength) continue
    pieces.push(piece)
    piece = ""
  }
  pieces.push(piece + end)
  const sizes = pieces.map((each) => Buffer.byteLength(each))
  const bytes = Buffer.allocUnsafeSlow(sizes.reduce((sum, size) => sum + size))
  let at = 0
  // ASCII is the same in Latin-1, which is a plain copy.
  for (const [index, each] of pieces.entries())
    at += bytes.write(each, at, sizes[index] === each.length ? "latin1" : "utf8")
  return bytes
}

const movables = new WeakSet<Uint8Array>()

/** Marks bytes that are sent once and never used afterwards. They are empty when they have moved. */
export function movable<Bytes extends Uint8Array>(bytes: Bytes): Bytes {
  movables.add(bytes)
  return bytes
}

export const isMovable = (body: unknown): boolean => movables.has(body as Uint8Array)
