/**
 * Decompresses deflate streams and zstd frames with Node's libraries, synchronously and into reused memory.
 *
 * Node's public synchronous functions create a stream and its output for each call, which costs more than a small batch
 * does, and they cannot return pieces. So this module calls the handle of one stream, as those functions do. In a
 * runtime without such a handle, it uses `inflateRawSync`, and `zstd.ts` its WebAssembly.
 */
import { constants, createInflateRaw, inflateRawSync } from "node:zlib"
import { corrupt, tooLarge } from "./decompress-error.js"
import type { Pooled } from "./pool.js"

interface Handle {
  onerror: (message: string) => void
  reset(): void
  close(): void
  writeSync(flush: number, from: Buffer, at: number, length: number, to: Buffer, toAt: number, room: number): void
}

interface StreamInternals {
  readonly _handle?: Handle
  /** Unused bytes of the output and of the input after a write. */
  readonly _writeState?: Uint32Array
}

export const outputBytesMin = 128 << 10
/** Without a handle, all output of a stream is in memory at once. */
const wholeStreamBytesMax = 256 << 20
const noBytes = Buffer.alloc(0)

export class Inflater implements Pooled {
  output: Buffer = Buffer.allocUnsafeSlow(outputBytesMin)
  /** Position in the input. After the last `read` of a stream, this is its end. */
  at = 0
  readonly #handle: Handle | undefined
  readonly #unused: Uint32Array | undefined
  #problem: string | undefined
  /** Without a handle: the output that has not been read. */
  #rest: Buffer = noBytes

  constructor(
    stream: object = createInflateRaw(),
    private readonly flush: number = constants.Z_FINISH,
  ) {
    const { _handle: handle, _writeState: unused } = stream as StreamInternals
    if (typeof handle?.writeSync !== "function" || typeof handle.reset !== "function" || unused?.length !== 2) return
    this.#handle = handle
    this.#unused = unused
    handle.onerror = (message) => {
      this.#problem = message
    }
  }

  get memoryBytes(): number {
    return this.output.length
  }

  get isBroken(): boolean {
    return this.#problem !== undefined || this.#handle === undefined
  }

  /** Frees the memory of the library at once. */
  close(): void {
    this.#handle?.close()
  }

  /** Enlarges `output` and keeps its content. */
  #grow(length: number): void {
    const grown = Buffer.allocUnsafeSlow(length)
    grown.set(this.output)
    this.output = grown
  }

  /** Returns the length of all output so far, which has at most `maxBytes`. Throws `DecompressError`. */
  readToEnd(input: Buffer, length: number, maxBytes: number): number {
    for (;;) {
      // One more byte than allowed shows whether the stream ends at the limit.
      const end = Math.min(this.output.length, maxBytes + 1)
      length += this.read(input, length, end - length)
      if (length < end) return length
      if (length > maxBytes) throw tooLarge(maxBytes)
      this.#grow(length * 4 > maxBytes ? maxBytes + 1 : length * 2)
    }
  }

  /** Starts the stream at `at`. The caller accepts at most `maxBytes`. Throws `DecompressError`. */
  open(input: Buffer, at: number, maxBytes: number): void {
    this.at = at
    if (this.#handle === undefined) this.#inflateWhole(input, Math.min(maxBytes, wholeStreamBytesMax))
    else this.#handle.reset()
  }

  /** Writes to `output` at `to`. Returns the length, which is below `roomBytes` only at the end of the stream. */
  read(input: Buffer, to: number, roomBytes: number): number {
    if (this.#handle === undefined) {
      const length = this.#rest.copy(this.output, to, 0, roomBytes)
      this.#rest = this.#rest.subarray(length)
      return length
    }
    this.#handle.writeSync(this.flush, input, this.at, input.length - this.at, this.output, to, roomBytes)
    if (this.#problem !== undefined) throw corrupt(`gzip: ${this.#problem}`)
    this.at = input.length - this.#unused![1]!
    return roomBytes - this.#unused![0]!
  }

  #inflateWhole(input: Buffer, maxBytes: number): void {
    try {
      const result: unknown = inflateRawSync(input.subarray(this.at), { info: true, maxOutputLength: maxBytes + 1 })
      const { buffer, engine } = result as { buffer: Buffer; engine: { bytesWritten: number } }
      this.#rest = buffer
      this.at += engine.bytesWritten
    } catch (error) {
      if ((error as { code?: string }).code === "ERR_BUFFER_TOO_LARGE") throw tooLarge(maxBytes)
      throw corrupt(`gzip: ${(error as Error).message}`)
    }
  }
}
