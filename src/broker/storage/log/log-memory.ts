/**
 * The end of one log in memory: batches that are not written yet, and recently written ones.
 *
 * Buffers are added and removed in the order of their offsets, so they are always one run up to the log's end. The
 * cache decides how long written buffers stay. Small appends are copied into shared blocks when they are written: an
 * object for each would be the largest cost of garbage collection, and a separate piece of every response.
 *
 * Because of the shared blocks, a buffer can contain batches of several segments.
 */
import { invariant } from "../../../core/base/assert.js"
import { batchBytes, batchLastOffset } from "../../../core/protocol/batch-header.js"
import { bufferOverheadBytes, HotBuffer, type HotBufferOwner, type HotCache } from "./hot-cache.js"
import type { ReadResult } from "./log-contract.js"

/** Larger appends keep their own memory. */
export const smallAppendBytesMax = 4096
/**
 * An append of this size is released when it is written. `sendfile` sends it with less work than a copy from memory,
 * and the next request arrives in memory that is still in the processor's cache.
 */
export const largeAppendBytesMin = 512 * 1024
/** A block has twice the size of the one before it, so a log with few records uses little memory. */
const blockBytesMin = 512
const blockBytesMax = 32 * 1024
/** Blocks of a backlog take larger appends. */
const backlogBlockBytesMax = 128 * 1024
/** Distance of the marks in a block. A read searches its first batch from the mark before it. */
const markEveryBytes = 2048

const isSmall = ({ isCold, bytes }: HotBuffer): boolean => !isCold && bytes.length <= smallAppendBytesMax

interface Block {
  readonly buffer: HotBuffer
  readonly memory: Buffer
  /** Used bytes of `memory`. Until `showBlock`, the view in `buffer` can be shorter. */
  used: number
}

const noBytes = Buffer.alloc(0)

function copyInto(block: Block, { bytes, baseOffset, nextOffset }: HotBuffer): void {
  const { buffer, memory, used: at } = block
  const { marks } = buffer
  if (at - (marks === undefined ? 0 : marks[marks.length - 1]!) >= markEveryBytes)
    (buffer.marks ??= []).push(baseOffset, at)
  memory.set(bytes, at)
  block.used += bytes.length
  buffer.nextOffset = nextOffset
}

/** The position of a batch that begins at or before `offset`. */
function markBefore({ marks }: HotBuffer, offset: number): number {
  if (marks !== undefined)
    for (let at = marks.length - 2; at >= 0; at -= 2) if (marks[at]! <= offset) return marks[at + 1]!
  return 0
}

export class LogMemory implements HotBufferOwner {
  readonly #cache: HotCache
  /** Ordered by offset. The oldest is at `#head`. */
  #buffers: HotBuffer[] = []
  #head = 0
  /** The newest block. */
  #block: Block | undefined
  /** Used bytes of the newest block of a backlog. The next backlog will probably be as large. */
  #backlogBlockBytes = 0

  constructor(cache: HotCache) {
    this.#cache = cache
  }

  /** Adds the newest append at the log's end. */
  add(buffer: HotBuffer): void {
    this.#buffers.push(buffer)
  }

  /**
   * Adds a copy of an append at the log's end, and returns its block: `open` if it has room. The block stays at least
   * until `keep`.
   */
  addCopy(append: HotBuffer, open: HotBuffer | undefined): HotBuffer {
    const { length } = append.bytes
    let block = open === undefined ? undefined : this.#block
    if (block === undefined || block.used + length > block.memory.length) {
      const expected = block === undefined ? this.#backlogBlockBytes : 2 * block.memory.length
      const bytes = Math.max(blockBytesMin, length, Math.min(backlogBlockBytesMax, expected))
      block = this.#newBlock(append, bytes)
      this.#buffers.push(block.buffer)
    }
    copyInto(block, append)
    this.#backlogBlockBytes = block.used
    return block.buffer
  }

  /** Undoes the newest append. The caller releases the buffer. */
  takeBack(buffer: HotBuffer): void {
    invariant(this.#buffers.pop() === buffer, "appends must be added to memory in order")
  }

  /** The first offset in memory. */
  get startOffset(): number | undefined {
    return this.#buffers[this.#head]?.baseOffset
  }

  /** Index of the last buffer that begins at or before `offset`. Less than `#head`: there is none. */
  #slotOf(offset: number): number {
    let low = this.#head
    let high = this.#buffers.length
    while (low < high) {
      const middle = (low + high) >>> 1
      if (this.#buffers[middle]!.baseOffset <= offset) low = middle + 1
      else high = middle
    }
    return low - 1
  }

  /** Complete batches from the one that contains `offset` on. Undefined: this one is not in memory. */
  read(offset: number, limit: number, maxBytes: number, minOne: boolean): ReadResult | undefined {
    let slot = this.#slotOf(offset)
    if (slot < this.#head) return undefined
    this.showBlock()
    const payloads: Buffer[] = []
    const held: HotBuffer[] = []
    let bytes = 0
    let nextOffset = offset
    for (; slot < this.#buffers.length; slot++) {
      const buffer = this.#buffers[slot]!
      let at = markBefore(buffer, nextOffset)
      if (nextOffset > buffer.baseOffset)
        while (at < buffer.bytes.length && batchLastOffset(buffer.bytes, at) < nextOffset)
          at += batchBytes(buffer.bytes, at)
      const from = at
      while (at < buffer.bytes.length) {
        const size = batchBytes(buffer.bytes, at)
        const fits = bytes + size <= maxBytes || (minOne && bytes === 0)
        const lastOffset = batchLastOffset(buffer.bytes, at)
        if (!fits || lastOffset >= limit) break
        bytes += size
        at += size
        nextOffset = lastOffset + 1
      }
      if (at > from) {
        payloads.push(from === 0 && at === buffer.bytes.length ? buffer.bytes : buffer.bytes.subarray(from, at))
        buffer.hold()
        held.push(buffer)
      }
      if (at < buffer.bytes.length) break
    }
    let released = false
    return {
      ok: true,
      payloads,
      bytes,
      nextOffset,
      fromMemory: true,
      release() {
        invariant(!released, "the result of a read was released twice")
        released = true
        for (const buffer of held) buffer.letGo()
      },
    }
  }

  /** The `count` buffers from `offset` on are in their file now. */
  written(offset: number, count: number): void {
    const first = this.#slotOf(offset)
    const kept: HotBuffer[] = []
    let previous = first > this.#head ? this.#buffers[first - 1] : undefined
    for (let slot = first; slot < first + count; slot++) {
      const buffer = this.#buffers[slot]!
      const holder = isSmall(buffer) ? this.#copyToBlock(buffer, previous) : buffer
      if (holder !== previous) kept.push(holder)
      previous = holder
    }
    for (const buffer of this.#buffers.splice(first, count, ...kept)) if (isSmall(buffer)) buffer.letGo()
    for (const buffer of kept) this.keep(buffer)
  }

  /** Returns the block that has the bytes now: `previous` if it is one with enough space, otherwise a new one. */
  #copyToBlock(append: HotBuffer, previous: HotBuffer | undefined): HotBuffer {
    const { length } = append.bytes
    let block = this.#block?.buffer === previous ? this.#block : undefined
    if (block === undefined || block.used + length > block.memory.length) {
      const doubled = Math.min(blockBytesMax, 2 * (block?.memory.length ?? 0))
      block = this.#newBlock(append, Math.max(blockBytesMin, doubled, length))
    }
    copyInto(block, append)
    return block.buffer
  }

  #newBlock({ baseOffset, isCold }: HotBuffer, bytes: number): Block {
    this.showBlock()
    const { blocks } = this.#cache
    const memory = blocks.take(2 ** Math.ceil(Math.log2(bytes)))
    const release = (): void => blocks.give(memory)
    const retainedBytes = memory.length + bufferOverheadBytes
    const buffer = new HotBuffer(this, noBytes, baseOffset, baseOffset, retainedBytes, release, isCold)
    return (this.#block = { buffer, memory, used: 0 })
  }

  /** Extends the `bytes` of the newest block to all its batches. */
  showBlock(): void {
    const block = this.#block
    if (block !== undefined && block.buffer.bytes.length < block.used)
      block.buffer.bytes = block.memory.subarray(0, block.used)
  }

  /**
   * The cache decides how long a written buffer stays, unless it is cold or large. Then older buffers are removed too,
   * so that the rest remains one run.
   */
  keep(buffer: HotBuffer): void {
    if (!buffer.isCold && buffer.bytes.length < largeAppendBytesMin) {
      this.#cache.admit(buffer)
      return
    }
    for (let oldest = this.#buffers[this.#head]!; ; oldest = this.#buffers[this.#head]!) {
      this.#cache.remove(oldest)
      this.evicted(oldest)
      if (oldest === buffer) return
    }
  }

  /** Removes all buffers with records before `offset`. All of them are written. */
  dropBefore(offset: number): void {
    for (let oldest = this.#buffers[this.#head]; oldest !== undefined; oldest = this.#buffers[this.#head]) {
      if (oldest.baseOffset >= offset) return
      this.#cache.remove(oldest)
      this.evicted(oldest)
    }
  }

  /** Removes the written buffers that end at or before `offset`. */
  uncacheBefore(offset: number): void {
    for (let oldest = this.#buffers[this.#head]; oldest?.cached === true; oldest = this.#buffers[this.#head]) {
      if (oldest.nextOffset > offset) return
      this.#cache.remove(oldest)
      this.evicted(oldest)
    }
  }

  evicted(buffer: HotBuffer): void {
    invariant(
      this.#buffers[this.#head] === buffer,
      "buffers of a log must be removed in the order in which they were written",
    )
    this.#buffers[this.#head++] = undefined as unknown as HotBuffer
    if (this.#block?.buffer === buffer) this.#block = undefined
    if (this.#head > 64 && this.#head * 2 > this.#buffers.length) {
      this.#buffers.splice(0, this.#head)
      this.#head = 0
    }
    buffer.letGo()
  }

  /**
   * Removes all buffers that reach beyond `offset`. A buffer with several batches may also contain earlier records.
   * These are then only in the file, and the rest would not be one run any more, so all older buffers are removed too.
   */
  dropFrom(offset: number): void {
    while (this.#buffers.length > this.#head && this.#buffers.at(-1)!.nextOffset > offset) {
      const buffer = this.#buffers.pop()!
      this.#cache.remove(buffer)
      this.showBlock()
      this.#block = undefined
      buffer.letGo()
      if (buffer.baseOffset < offset) offset = -1
    }
  }
}
