/**
 * Keeps the records of one log that the journal has accepted, until their segment has them.
 *
 * They are in blocks of the log's memory, from which readers get them. A block belongs to one segment.
 */
import type { HotBuffer } from "./hot-cache.js"
import type { LogMemory } from "./log-memory.js"
import type { Segment } from "../segment/segment.js"

/** Batches that are not in the file of their segment yet. */
export interface Unwritten {
  readonly buffer: HotBuffer
  readonly segment: Segment
}

export class LogBacklog {
  /** In order. */
  readonly blocks: Unwritten[] = []
  /** Memory of the blocks. */
  #bytes = 0
  /** The last block, as long as it may grow. */
  #open: Unwritten | undefined

  constructor(private readonly memory: LogMemory) {}

  get bytes(): number {
    return this.#bytes
  }

  /** Copies the newest appends of the log, and releases their buffers. Returns the additional memory. */
  add(appends: readonly Unwritten[]): number {
    const before = this.#bytes
    for (let index = appends.length - 1; index >= 0; index--) this.memory.takeBack(appends[index]!.buffer)
    for (const { buffer, segment } of appends) {
      const open = this.#open?.segment === segment ? this.#open.buffer : undefined
      const block = this.memory.addCopy(buffer, open)
      buffer.letGo()
      if (block === open) continue
      this.blocks.push((this.#open = { buffer: block, segment }))
      this.#bytes += block.retainedBytes
    }
    return this.#bytes - before
  }

  /** A write of the first blocks begins, so they must not change. */
  writing(count: number): void {
    if (count === this.blocks.length) this.#open = undefined
  }

  /** The first blocks are in their file, so the cache may remove them. Returns their memory. */
  written(count: number): number {
    const before = this.#bytes
    for (const { buffer } of this.blocks.splice(0, count)) {
      this.#bytes -= buffer.retainedBytes
      this.memory.keep(buffer)
    }
    return before - this.#bytes
  }

  /** The log is offline. Returns the memory of all blocks. */
  clear(): number {
    const bytes = this.#bytes
    this.blocks.length = 0
    this.#open = undefined
    this.#bytes = 0
    return bytes
  }
}
