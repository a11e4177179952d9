/**
 * Keeps recently appended batches in memory, so consumers that keep up rarely read files.
 *
 * The oldest buffers over all logs are removed first. Buffers that are not written yet stay even if the budget is
 * exceeded, because their records exist nowhere else. Callers limit this by limiting the appends in flight.
 *
 * No closure of a cached buffer may keep its request: the cache would need many times its limit.
 */
import { invariant } from "../../../core/base/assert.js"
import { BufferPool } from "../../../core/base/buffer-pool.js"

/**
 * Memory that a buffer needs in addition to its bytes: its objects and list entries. Without it, a cache of small
 * batches would use many times its budget.
 */
export const bufferOverheadBytes = 384

/** The log that a buffer belongs to. It is informed when the cache needs the memory. */
export interface HotBufferOwner {
  /** The buffer is the oldest written one of this log. The log must remove and release it. */
  evicted(buffer: HotBuffer): void
}

/**
 * A buffer with complete batches of one log, shared by writer, cache and readers. `release` runs when the last of them
 * has finished.
 */
export class HotBuffer {
  #holders = 1
  /** Used by the cache only: whether it has the buffer, and the neighbours in its list. */
  cached = false
  older: HotBuffer | undefined = undefined
  newer: HotBuffer | undefined = undefined
  /** Used by `LogMemory` only: base offset and position of some of its batches, in order. */
  marks: number[] | undefined = undefined

  constructor(
    readonly owner: HotBufferOwner,
    /** It only changes when `LogMemory` adds batches at its end. */
    public bytes: Buffer,
    readonly baseOffset: number,
    public nextOffset: number,
    /** Memory that this buffer keeps allocated: the whole frame if `bytes` is a part of it. */
    readonly retainedBytes: number,
    readonly release: (() => void) | undefined,
    /** The buffer is not kept after it is written. */
    readonly isCold = false,
  ) {}

  hold(): void {
    this.#holders++
  }

  letGo(): void {
    invariant(
      this.#holders > 0,
      "a buffer was released more often than it was held: it could be reused while it is read",
    )
    if (--this.#holders === 0) this.release?.()
  }
}

export class HotCache {
  /**
   * Written buffers, the oldest first, in a linked list. A Set would be slow here: to find its first entry it passes
   * over the places of all deleted ones, which took longer than the rest of an append if the cache had many small
   * batches.
   */
  #oldest: HotBuffer | undefined
  #newest: HotBuffer | undefined
  #bytes = 0
  #buffers = 0

  constructor(
    readonly budgetBytes: number,
    readonly blocks: BufferPool = new BufferPool(0),
  ) {}

  get bytes(): number {
    return this.#bytes
  }

  get buffers(): number {
    return this.#buffers
  }

  /** The buffer was written, so the cache may remove it from now on. To be called once per buffer. */
  admit(buffer: HotBuffer): void {
    invariant(!buffer.cached, "a buffer was admitted twice, so it would be counted twice")
    buffer.cached = true
    buffer.older = this.#newest
    if (this.#newest === undefined) this.#oldest = buffer
    else this.#newest.newer = buffer
    this.#newest = buffer
    this.#buffers++
    this.#bytes += buffer.retainedBytes
    while (this.#bytes > this.budgetBytes && this.#oldest !== undefined) {
      const oldest = this.#oldest
      this.remove(oldest)
      oldest.owner.evicted(oldest)
    }
  }

  /** The log no longer needs the buffer in the cache. Does nothing if the cache does not have it. */
  remove(buffer: HotBuffer): void {
    if (!buffer.cached) return
    const { older, newer } = buffer
    buffer.cached = false
    buffer.older = undefined
    buffer.newer = undefined
    if (older === undefined) this.#oldest = newer
    else older.newer = newer
    if (newer === undefined) this.#newest = older
    else newer.older = older
    this.#buffers--
    this.#bytes -= buffer.retainedBytes
  }
}
