/** Limits the memory for regions of files that are sent without `sendfile`. */
import { BufferPool } from "../../base/buffer-pool.js"

export const regionBufferBytes = 1 << 20
/** While all connections together have this much, each further one gets only a small buffer. */
const takenBytesMax = 16 * regionBufferBytes
const smallBufferBytes = 64 * 1024

export class RegionBuffers {
  #takenBytes = 0

  constructor(private readonly pool: BufferPool = new BufferPool(takenBytesMax)) {}

  /** The buffer can be smaller or larger than `bytes`. */
  take(bytes: number): Buffer {
    const buffer = this.pool.take(this.#takenBytes < takenBytesMax ? bytes : Math.min(bytes, smallBufferBytes))
    this.#takenBytes += buffer.length
    return buffer
  }

  give(buffer: Buffer): void {
    this.#takenBytes -= buffer.length
    this.pool.give(buffer)
  }
}
