/**
 * Assembles length-prefixed frames from reads of any size.
 *
 * Frames are copied from a receive buffer that all connections share. The rest of a pooled frame is read directly into
 * the frame's own memory. Frames above 64 KiB are pooled when `directAfterBytes` have arrived, and smaller ones if the
 * consumer wants it. Invariant: an announced length alone reserves no memory. The own memory has at most 4 MiB at
 * first, or twice the size of an earlier frame of the connection, and later at most 8 times the received bytes.
 */
import type { BufferPool } from "../base/buffer-pool.js"

/** Size of the shared receive buffer, and so the largest read of small frames. */
export const receiveBufferBytes = 65536
const directAfterBytes = 16384
/** First size of a larger frame's own memory. Usual produce requests fit, so their bytes are not moved again. */
const ownBufferBytes = 4 * 1024 * 1024
const firstBytes = 256
const growthFactor = 8
export const headerBytesMin = 8

export interface FrameConsumer {
  /**
   * Called with a complete frame. `frame` is the part of `memory` after the length field. If `pooled`, `memory` must be
   * returned to the pool.
   */
  frame(memory: Buffer, frame: Buffer, pooled: boolean): void
  /** Whether a small frame is pooled too. Its first `headerBytesMin` bytes are at `at`. */
  wantsPooled?(bytes: Buffer, at: number): boolean
  /** Whether a large frame may have its own memory now. If not, the consumer must pause the reading. */
  reserve?(bytes: number): boolean
  /** The length field has an invalid value. No more frames are delivered. */
  invalid(length: number): void
}

/** The receive buffer that all connections of an event loop share. Each read is processed before the next one. */
export class SharedReceiveBuffer {
  /** Reading `bytes.buffer` calls the runtime, which takes as long as copying a small frame. */
  readonly memory = new ArrayBuffer(receiveBufferBytes)
  readonly bytes = Buffer.from(this.memory)
}

export class FrameReader {
  frameBytesMin = headerBytesMin
  #partial: Buffer | undefined
  /**
   * Number of received bytes of the incomplete frame in `#partial`, and its total size (0: not known). Both include the
   * length field.
   */
  #have = 0
  #need = 0
  #hasOwn = false
  #stopped = false
  /** Grows with the frames, so that those of a follower or consumer of many partitions are not moved either. */
  #firstBytesMax = ownBufferBytes

  constructor(
    private readonly shared: SharedReceiveBuffer,
    private readonly pool: BufferPool,
    public frameBytesMax: number,
    private readonly consumer: FrameConsumer,
  ) {}

  /** Whether a frame is incomplete. */
  get isPartial(): boolean {
    return this.#have > 0
  }

  /** Of the incomplete frame. */
  get receivedBytes(): number {
    return this.#have
  }

  /** Memory of the incomplete frame. */
  get heldBytes(): number {
    return this.#partial?.length ?? 0
  }

  get #isDirect(): boolean {
    return this.#hasOwn && this.#have < this.#need
  }

  buffer(): Uint8Array {
    if (!this.#isDirect) return this.shared.bytes
    if (this.#have === this.#partial!.length) this.#own(Math.min(this.#need, this.#have * growthFactor))
    return this.#partial!.subarray(this.#have, Math.min(this.#need, this.#partial!.length))
  }

  received(count: number): void {
    if (this.#isDirect) {
      this.#have += count
      if (this.#have === this.#need) this.#complete()
      return
    }
    const bytes = this.shared.bytes
    let at = 0
    while (at < count && !this.#stopped) {
      if (this.#have > 0 || count - at < 4) {
        at += this.#append(bytes, at, count)
        continue
      }
      const length = bytes.readInt32BE(at)
      if (!this.#isAcceptable(length)) return
      const end = at + 4 + length
      if (end > count) {
        at += this.#append(bytes, at, count)
        continue
      }
      // The bytes are copied because the next read of any connection overwrites the shared buffer.
      const pooled = this.#isWanted(bytes, at + 4, length)
      const memory = pooled ? this.pool.take(length) : Buffer.allocUnsafe(length)
      memory.set(new Uint8Array(this.shared.memory, at + 4, length))
      at = end
      this.consumer.frame(memory, pooled ? memory.subarray(0, length) : memory, pooled)
    }
  }

  /** Discards the incomplete frame and all later bytes. A socket that is half closed still delivers some. */
  stop(): void {
    this.#stopped = true
    this.#hasOwn = false
    this.#partial = undefined
  }

  #isAcceptable(length: number): boolean {
    if (length >= this.frameBytesMin && length <= this.frameBytesMax) return true
    this.stop()
    this.consumer.invalid(length)
    return false
  }

  /** Adds bytes to the incomplete frame. Returns the number of bytes that were used. */
  #append(bytes: Buffer, from: number, to: number): number {
    let at = from
    this.#partial ??= this.pool.take(firstBytes)
    if (this.#need === 0) {
      while (this.#have < 4 && at < to) this.#partial[this.#have++] = bytes[at++]!
      if (this.#have < 4) return at - from
      const length = this.#partial.readInt32BE(0)
      if (!this.#isAcceptable(length)) return to - from
      this.#need = 4 + length
    }
    const count = Math.min(this.#need - this.#have, to - at)
    const wanted = this.#have + count
    const hasStart = this.#have === 4 && count >= headerBytesMin && wanted * growthFactor >= this.#need
    const getsOwn =
      this.#need > receiveBufferBytes
        ? wanted >= directAfterBytes && this.consumer.reserve?.(this.#need) !== false
        : hasStart && this.consumer.wantsPooled?.(bytes, at)
    if (getsOwn) this.#own(Math.min(this.#need, this.#firstBytesMax))
    else if (wanted > this.#partial.length) this.#grow(Math.min(this.#need, Math.max(wanted, this.#partial.length * 2)))
    bytes.copy(this.#partial, this.#have, at, at + count)
    this.#have += count
    at += count
    if (this.#have === this.#need) this.#complete()
    return at - from
  }

  #grow(size: number): void {
    const previous = this.#partial!
    this.#partial = this.pool.take(size)
    previous.copy(this.#partial, 0, 0, this.#have)
    this.pool.give(previous)
  }

  #own(size: number): void {
    this.#grow(size)
    this.#hasOwn = true
  }

  #isWanted(bytes: Buffer, at: number, length: number): boolean {
    return length >= headerBytesMin && this.consumer.wantsPooled?.(bytes, at) === true
  }

  #complete(): void {
    const memory = this.#partial!
    const frame = memory.subarray(4, this.#need)
    const pooled = this.#hasOwn || this.#isWanted(memory, 4, frame.length)
    this.#firstBytesMax = Math.max(this.#firstBytesMax, 2 * this.#need)
    this.#partial = undefined
    this.#have = 0
    this.#need = 0
    this.#hasOwn = false
    this.consumer.frame(memory, frame, pooled)
  }
}
