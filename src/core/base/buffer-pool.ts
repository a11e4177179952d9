/**
 * Keeps returned buffers, so that later work can use them again.
 *
 * New memory costs one page fault per 4 KiB, and makes V8 collect the whole heap. A buffer has one owner from `take` to
 * `give`. It has old contents, so the owner passes on only the part that it has written. A buffer that is not returned
 * is left to the garbage collector.
 */
import { invariant } from "./assert.js"

/** Until a node sets its own limit. */
export const freeBytesDefault = 16 << 20
/** The objects of a smaller buffer would need more memory than its bytes. */
const bufferBytesMin = 512
export const overwrittenByte = 0xdb

/** Provides buffers of at least `bytes`. */
export interface BufferSource {
  take(bytes: number): Buffer
}

export const newBuffers: BufferSource = { take: (bytes) => Buffer.allocUnsafe(bytes) }

export class BufferPool implements BufferSource {
  readonly #free = new Map<number, Buffer[]>()
  #freeBytes = 0

  constructor(
    /** Limits the unused memory that is kept. */
    public freeBytesMax: number,
    /** For tests: a returned buffer is overwritten at once, so that a late use fails. */
    readonly overwrites = false,
  ) {}

  /** Returns a buffer of at least `bytes` with old contents. */
  take(bytes: number): Buffer {
    const size = sizeClass(Math.max(bytes, bufferBytesMin))
    const buffer = this.#free.get(size)?.pop()
    if (buffer === undefined) return Buffer.allocUnsafeSlow(size)
    this.#freeBytes -= size
    return buffer
  }

  /** Returns a buffer of `take` to the pool. It must not be in use any more. */
  give(buffer: Buffer): void {
    const size = buffer.length
    if (this.overwrites) {
      invariant(this.#free.get(size)?.includes(buffer) !== true, "a buffer was returned twice")
      buffer.fill(overwrittenByte)
    }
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

/** Owns the buffers of one piece of work, such as a response, and returns them together. */
export class BufferLease implements BufferSource {
  /** Most leases have only one buffer, and need no array. */
  #first: Buffer | undefined
  #others: Buffer[] | undefined

  constructor(private readonly pool: BufferPool) {}

  take(bytes: number): Buffer {
    const buffer = this.pool.take(bytes)
    if (this.#first === undefined) this.#first = buffer
    else (this.#others ??= []).push(buffer)
    return buffer
  }

  /** The lease can be used again afterwards. */
  release(): void {
    if (this.#first !== undefined) this.pool.give(this.#first)
    if (this.#others !== undefined) for (const buffer of this.#others) this.pool.give(buffer)
    this.#first = undefined
    this.#others = undefined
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
