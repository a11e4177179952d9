/**
 * Reads the jobs that `job-order.ts` has chosen, and keeps the pieces of the log that contain them.
 *
 * Tenants that take turns can lie far apart, so each needs a piece in memory. The more they are, the smaller their
 * pieces. `ChunkReader` has the bound for all pieces of a broker, and can drop any of them.
 */
import type { Offset } from "../../core/base/ids.js"
import type { ErrorCode } from "../../core/protocol/errors.js"
import { Chunk } from "./chunk.js"
import { type ChunkReader, keptChunkBytesMax } from "./chunk-reader.js"
import type { LoadedPartition } from "./loaded-partition.js"

interface Piece {
  readonly first: Offset
  readonly last: Offset
}

/** For the pieces of the tenants of one priority, and for the reads of one fetch. */
const roundBytesMax = keptChunkBytesMax / 4
const pieceBytes = { min: 2 << 10, max: 128 << 10 } as const
const prunedPiecesMin = 64

export class JobReads {
  /** Sorted, and without overlaps. */
  #pieces: Piece[] = []
  #pruneAt = prunedPiecesMin

  constructor(
    private readonly loaded: Pick<LoadedPartition, "read">,
    private readonly chunks: ChunkReader,
  ) {}

  has(offset: Offset): boolean {
    return this.#pieceOf(offset) !== undefined
  }

  /** Reads the first ones of these jobs. `turns`: see `JobOrder`. A read that gets no records ends it with a code. */
  async read(offsets: readonly Offset[], turns: number): Promise<ErrorCode | undefined> {
    const bytes = Math.floor(Math.min(pieceBytes.max, Math.max(pieceBytes.min, roundBytesMax / turns)))
    let leftBytes = roundBytesMax
    // A large batch has many pieces, and is read and checked once for all of them.
    let last: Chunk | undefined
    for (const offset of offsets) {
      if (leftBytes <= 0) break
      if (this.has(offset)) continue
      const chunk: Chunk | ErrorCode = last?.has(offset) ? last : await this.loaded.read(offset, bytes)
      if (!(chunk instanceof Chunk)) return offset === offsets[0] ? chunk : undefined
      last = chunk
      leftBytes -= this.#keep(offset, chunk, bytes)
    }
    return undefined
  }

  /** A batch with this job. Undefined: it is not in memory. */
  batchOf(offset: Offset): Buffer | undefined {
    const piece = this.#pieceOf(offset)
    if (piece === undefined) return undefined
    const chunk = this.chunks.kept(piece)!
    const batch = chunk.only([{ firstOffset: offset, lastOffset: offset }])
    this.chunks.keep(piece, chunk)
    return batch
  }

  clear(): void {
    for (const piece of this.#pieces.splice(0)) this.chunks.forget(piece)
  }

  /** Keeps about so many bytes from the offset on. Returns their real number. */
  #keep(offset: Offset, read: Chunk, bytes: number): number {
    if (this.#pieces.length >= this.#pruneAt) {
      this.#pieces = this.#pieces.filter((piece) => this.chunks.kept(piece) !== undefined)
      this.#pruneAt = 2 * this.#pieces.length + prunedPiecesMin
    }
    const pieces = this.#pieces
    const at = this.#indexAt(offset)
    // The reader has dropped the chunk of that piece.
    if (pieces[at] !== undefined && pieces[at].first <= offset) pieces.splice(at, 1)
    const last = Math.min(read.lastOfPiece(offset, bytes), (pieces[at]?.first ?? Number.POSITIVE_INFINITY) - 1)
    const [piece, chunk] = [{ first: offset, last }, read.piece(offset, last)]
    pieces.splice(at, 0, piece)
    this.chunks.keep(piece, chunk)
    return chunk.heldBytes
  }

  #pieceOf(offset: Offset): Piece | undefined {
    const piece = this.#pieces[this.#indexAt(offset)]
    return piece !== undefined && piece.first <= offset && this.chunks.kept(piece) !== undefined ? piece : undefined
  }

  /** Of the first piece that ends at or after the offset. */
  #indexAt(offset: Offset): number {
    let low = 0
    for (let high = this.#pieces.length; low < high;) {
      const middle = (low + high) >>> 1
      if (this.#pieces[middle]!.last < offset) low = middle + 1
      else high = middle
    }
    return low
  }
}
