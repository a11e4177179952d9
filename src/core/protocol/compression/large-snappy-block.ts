/**
 * Decodes a raw Snappy block of any size in pieces.
 *
 * librdkafka and Go write a whole batch as one block, and the Snappy library needs memory for all of its output.
 * Source: google/snappy format_description.txt.
 */
import { corrupt } from "./decompress-error.js"

/** Largest distance of a copy if a block is decoded in pieces. Compressors use at most 64 KiB. */
const windowBytes = 1 << 20
const pieceBytes = 1 << 20

interface Element {
  count: number
  /** 0: literal bytes. */
  distance: number
}

/** Reads the tag at `from`. Returns its lengths and the position after it. */
function readElement(bytes: Buffer, from: number, end: number, element: Element): number {
  const tag = bytes[from++]!
  const kind = tag & 3
  const lengthBytes = kind === 0 ? Math.max(0, (tag >>> 2) - 59) : kind === 3 ? 4 : kind
  if (lengthBytes > end - from) throw corrupt("snappy: truncated inside a length")
  let number = 0
  for (let i = 0; i < lengthBytes; i++) number += bytes[from + i]! * 2 ** (8 * i)
  element.distance = kind === 1 ? ((tag & 0xe0) << 3) | number : number
  element.count = kind === 1 ? ((tag >>> 2) & 7) + 4 : (tag >>> 2) + 1
  if (kind === 0) {
    element.distance = 0
    if (lengthBytes > 0) element.count = number + 1
  } else if (element.distance === 0) throw corrupt("snappy: copy from before the start of the output")
  return from + lengthBytes
}

/**
 * Repeats the `distance` bytes before `to` until `count` bytes are written. This is the meaning of a copy that overlaps
 * itself. The copied length doubles, so a long run of zeros needs few calls.
 */
function repeat(out: Buffer, to: number, distance: number, count: number): void {
  if (distance === 1) {
    out.fill(out[to - 1]!, to, to + count)
    return
  }
  let done = Math.min(distance, count)
  out.copyWithin(to, to - distance, to - distance + done)
  while (done < count) {
    const next = Math.min(done, count - done)
    out.copyWithin(to + done, to, to + next)
    done += next
  }
}

/** Decodes the elements at `[start, end)` to `length` bytes. A piece is valid until the next one is requested. */
export function* largeBlockPieces(bytes: Buffer, start: number, end: number, length: number): Generator<Buffer> {
  const out = Buffer.allocUnsafe(Math.min(length, windowBytes + pieceBytes))
  const element: Element = { count: 0, distance: 0 }
  let to = 0
  let givenTo = 0
  let total = 0
  for (let from = start; from < end;) {
    from = readElement(bytes, from, end, element)
    const { distance } = element
    if (element.count > length - total) throw corrupt("snappy: more than the declared length")
    if (distance === 0 && element.count > end - from) throw corrupt("snappy: truncated inside a literal")
    if (distance > total) throw corrupt("snappy: copy from before the start of the output")
    if (distance > windowBytes) throw corrupt(`snappy: copy from more than ${windowBytes} bytes back`)
    total += element.count
    for (let left = element.count; left > 0;) {
      if (to === out.length) {
        yield out.subarray(givenTo, to)
        out.copyWithin(0, to - windowBytes, to)
        to = givenTo = windowBytes
      }
      const count = Math.min(left, out.length - to)
      if (distance === 0) {
        bytes.copy(out, to, from, from + count)
        from += count
        to += count
      } else {
        repeat(out, to, distance, count)
        to += count
      }
      left -= count
    }
  }
  if (total !== length) throw corrupt(`snappy: ${total} bytes instead of the declared ${length}`)
  if (to > givenTo) yield out.subarray(givenTo, to)
}
