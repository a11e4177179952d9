/**
 * Keeps the released buffers of network frames, so that later frames can use them again.
 *
 * New memory costs one page fault per 4 KiB. At high produce rates this takes more time than copying the data.
 * `frame-reader.ts` decides which frames use the pool.
 */
export class FramePool {
  readonly #free = new Map<number, Buffer[]>()
  #freeBytes = 0

  /** `freeBytesMax` limits the unused memory that is kept. */
  constructor(readonly freeBytesMax: number) {}

  /** Returns a buffer of at least `bytes` with old contents. */
  take(bytes: number): Buffer {
    const size = sizeClass(bytes)
    const buffer = this.#free.get(size)?.pop()
    if (buffer === undefined) return Buffer.allocUnsafeSlow(size)
    this.#freeBytes -= size
    return buffer
  }

  /** Returns a buffer of `take` to the pool. It must not be in use any more. */
  give(buffer: Buffer): void {
    const size = buffer.length
    if (this.#freeBytes + size > this.freeBytesMax && !this.#makeRoomFor(size)) return
    let list = this.#free.get(size)
    if (list === undefined) this.#free.set(size, (list = []))
    list.push(buffer)
    this.#freeBytes += size
  }

  /** Drops buffers of other sizes. Those of an earlier load must not fill the pool for ever. */
  #makeRoomFor(size: number): boolean {
    if (size > this.freeBytesMax) return false
    for (const [other, list] of this.#free)
      while (other !== size && list.pop() !== undefined) {
        this.#freeBytes -= other
        if (this.#freeBytes + size <= this.freeBytesMax) return true
      }
    return false
  }

  get freeBytes(): number {
    return this.#freeBytes
  }
}

/**
 * Rounds up to one of four steps between powers of two. This wastes at most a quarter and keeps the number of sizes
 * small.
 */
export function sizeClass(bytes: number): number {
  const power = (1 << (31 - Math.clz32(Math.max(bytes, 1)))) >>> 0
  const step = Math.max(1, power / 4)
  return Math.ceil(bytes / step) * step
}
