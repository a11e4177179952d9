/**
 * Reads values from bytes that arrive in pieces, such as the decompressed records of a very large batch.
 *
 * A value may span pieces. Only `take` joins pieces in memory. Errors: MalformedError if the bytes end too early, and
 * the errors of the pieces.
 */
import { MalformedError } from "../base/reader.js"

export class PieceReader {
  /** Number of pieces that were started. */
  pieces = 0
  #piece: Buffer = Buffer.alloc(0)
  #at = 0
  /** Number of bytes in earlier pieces. */
  #passed = 0

  constructor(private readonly source: Iterator<Buffer>) {}

  /** Number of bytes that were read or skipped. */
  get position(): number {
    return this.#passed + this.#at
  }

  /** Whether there are no more bytes. This may decode the next piece. */
  get isAtEnd(): boolean {
    return !this.#hasMore()
  }

  #hasMore(): boolean {
    while (this.#at === this.#piece.length) {
      const next = this.source.next()
      if (next.done === true) return false
      this.pieces++
      this.#passed += this.#piece.length
      this.#piece = next.value
      this.#at = 0
    }
    return true
  }

  byte(): number {
    if (this.#at === this.#piece.length && !this.#hasMore()) throw new MalformedError("the records end too early")
    return this.#piece[this.#at++]!
  }

  /** A zigzag varint with at most 32 bits. */
  varint(): number {
    let value = 0
    for (let shift = 0; shift < 35; shift += 7) {
      const byte = this.byte()
      value |= (byte & 0x7f) << shift
      if (byte >= 0x80) continue
      if (shift === 28 && byte > 0x0f) break
      return (value >>> 1) ^ -(value & 1)
    }
    throw new MalformedError("a varint of more than 32 bits")
  }

  /** A zigzag varint with at most 64 bits, exact up to 2^53. */
  varlong(): number {
    let value = 0
    let unit = 1
    for (let index = 0; index < 10; index++) {
      const byte = this.byte()
      value += (byte & 0x7f) * unit
      unit *= 128
      if (byte >= 0x80) continue
      if (index === 9 && byte > 1) break
      return value % 2 === 0 ? value / 2 : -(value + 1) / 2
    }
    throw new MalformedError("a varint of more than 64 bits")
  }

  /** Returns the next bytes as one buffer: a view if they are in one piece. */
  take(count: number): Buffer {
    if (count < 0) throw new MalformedError(`a length of ${count}`)
    if (count <= this.#piece.length - this.#at) {
      this.#at += count
      return this.#piece.subarray(this.#at - count, this.#at)
    }
    // The parts are joined when all have arrived, so a wrong length does not allocate memory.
    const parts: Buffer[] = []
    for (let left = count; left > 0;) {
      if (!this.#hasMore()) throw new MalformedError("the records end too early")
      const part = this.#piece.subarray(this.#at, this.#at + left)
      parts.push(part)
      this.#at += part.length
      left -= part.length
    }
    return Buffer.concat(parts, count)
  }

  /** Skips bytes. Yields for each decoded piece, so that long work can be divided into steps. */
  *skip(count: number): Generator<undefined> {
    for (let left = count; left > 0;) {
      if (!this.#hasMore()) throw new MalformedError("the records end too early")
      const passed = Math.min(left, this.#piece.length - this.#at)
      this.#at += passed
      left -= passed
      if (left > 0) yield
    }
  }
}
