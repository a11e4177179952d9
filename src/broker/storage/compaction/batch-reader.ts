/**
 * Reads a segment file in chunks of complete batches, and verifies every checksum.
 *
 * Compaction writes new checksums, which would otherwise hide damaged records for ever.
 */
import type { BufferSource } from "../../../core/base/buffer-pool.js"
import type { File } from "../../../core/env/env.js"
import { batchBytes, batchHeaderBytes, batchLastOffset, magicEndBytes } from "../../../core/protocol/batch-header.js"
import { hasValidChecksum } from "../../../core/protocol/record-batch.js"
import { headerProblem } from "../segment/batch-scan.js"

/** Records of the log are damaged, or cannot be read. */
export class UnreadableBatch extends Error {}

export class BatchReader {
  #chunk: Buffer
  #nextOffset: number
  /** Position in the file of the next batch. */
  position: number
  /** Exclusive. */
  readonly end: number
  readonly #endOffset: number

  constructor(
    readonly file: File,
    range: {
      readonly from: number
      readonly end: number
      readonly fromOffset: number
      readonly endOffset?: number | undefined
    },
    chunkBytes: number,
    private readonly memory: BufferSource,
  ) {
    this.position = range.from
    this.end = range.end
    this.#endOffset = range.endOffset ?? Number.POSITIVE_INFINITY
    this.#nextOffset = range.fromOffset
    const bytes = Math.max(batchHeaderBytes, Math.min(chunkBytes, range.end - range.from))
    this.#chunk = memory.take(bytes).subarray(0, bytes)
  }

  /**
   * Returns the next bytes, which begin and usually end with a batch; `next` finds the batches in them. Undefined: the
   * segment has no more. The bytes are valid until the next call. Rejects with DiskError.
   */
  async chunk(): Promise<Buffer | undefined> {
    if (this.position >= this.end) return undefined
    let count = await this.#fill()
    const first = count < magicEndBytes ? 0 : batchBytes(this.#chunk)
    if (first > count && first <= this.end - this.position) {
      this.#chunk = this.memory.take(first)
      count = await this.#fill()
    }
    return this.#chunk.subarray(0, count)
  }

  #fill(): Promise<number> {
    return this.file.read(this.#chunk, 0, Math.min(this.#chunk.length, this.end - this.position), this.position)
  }

  /**
   * Returns the end of the batch at `at` in the chunk, and moves behind it. -1: the chunk has no further complete
   * batch.
   * Errors: UnreadableBatch.
   */
  next(chunk: Buffer, at: number): number {
    const room = this.end - this.position
    const isCut = chunk.length - at < Math.max(magicEndBytes, Math.min(batchHeaderBytes, room))
    if (isCut && at > 0) return -1
    if (isCut) throw this.#unreadable(`the file ends inside a batch, with ${chunk.length - at} bytes left`)
    const problem = headerProblem(chunk, at, room, this.#nextOffset, false)
    if (problem !== undefined) throw this.#unreadable(problem)
    const end = at + batchBytes(chunk, at)
    if (end > chunk.length) {
      if (at > 0) return -1
      throw this.#unreadable("the file ends inside a batch")
    }
    if (!hasValidChecksum(chunk, at, end)) throw this.#unreadable("its checksum does not match")
    this.#nextOffset = batchLastOffset(chunk, at) + 1
    if (this.#nextOffset > this.#endOffset)
      throw this.#unreadable(`offset ${this.#nextOffset - 1} does not belong to it`)
    this.position += end - at
    return end
  }

  #unreadable(problem: string): UnreadableBatch {
    return new UnreadableBatch(`${this.file.path} is damaged at byte ${this.position}: ${problem}`)
  }
}
