/**
 * Buffers for regions of files that are sent without `sendfile`.
 *
 * Their number is limited, and they are reused: new memory costs a page fault per 4 KiB, which is more than copying the
 * data.
 */
export const regionBufferBytes = 1 << 20
/** Number of buffers for all connections together. */
export const regionBuffersMax = 16

export class RegionBuffers {
  readonly #free: Buffer[] = []
  #made = 0

  /** Undefined: all buffers are in use. */
  take(): Buffer | undefined {
    const buffer = this.#free.pop()
    if (buffer !== undefined) return buffer
    if (this.#made === regionBuffersMax) return undefined
    this.#made += 1
    return Buffer.allocUnsafeSlow(regionBufferBytes)
  }

  give(buffer: Buffer): void {
    this.#free.push(buffer)
  }
}
