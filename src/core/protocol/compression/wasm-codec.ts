/**
 * Runs a compression library that is compiled to WebAssembly, and manages its input and output memory.
 *
 * A module has no imports, so damaged data can affect nothing but its own memory, and its results are the same on every
 * machine. `scripts/build-codecs.mjs` builds the modules.
 */
import { brotliDecompressSync } from "node:zlib"
import { DecompressError } from "./decompress-error.js"
import { Pool, type Pooled } from "./pool.js"

/** `to` and `from` are addresses. A result is the number of written bytes, or negative for an error. */
interface Exports {
  readonly memory: { readonly buffer: ArrayBuffer }
  _initialize(): void
  malloc(length: number): number
  free(address: number): void
  compress(to: number, room: number, from: number, length: number, level: number): number
  /** Not for gzip. */
  decompress(to: number, room: number, from: number, length: number): number
  /** Only for lz4. */
  checksum(from: number, length: number): number
  /** Only for zstd. `readStream` returns 0 at the end. */
  openStream(from: number, length: number): void
  readStream(to: number, room: number): number
}

/** Missing in Node's types. */
declare const WebAssembly: {
  readonly Module: new (code: Uint8Array) => object
  readonly Instance: new (module: object) => { readonly exports: Exports }
}

const areaBytesMax = 2 ** 31 - 1

export class WasmCodec implements Pooled {
  readonly exports: Exports
  isBroken = false
  /** Addresses of the input and the output of the last `load`. */
  inputAt = 0
  outputAt = 0
  #areaBytes = 0
  #memory: Buffer = Buffer.alloc(0)

  constructor(module: object) {
    this.exports = new WebAssembly.Instance(module).exports
    this.exports._initialize()
  }

  /** All memory of the library. Any call of the library can grow it, which empties the earlier views. */
  get memory(): Buffer {
    if (this.#memory.length === 0) this.#memory = Buffer.from(this.exports.memory.buffer)
    return this.#memory
  }

  get memoryBytes(): number {
    return this.memory.length
  }

  /** Copies `input` to the library and reserves `roomBytes` for the output. Errors: DecompressError, `too-large`. */
  load(input: Buffer, roomBytes: number): void {
    const areaBytes = input.length + roomBytes
    if (areaBytes >= this.#areaBytes) {
      this.exports.free(this.inputAt)
      this.inputAt = areaBytes < areaBytesMax ? this.exports.malloc(areaBytes + 1) : 0
      this.#areaBytes = this.inputAt === 0 ? 0 : areaBytes + 1
      if (this.inputAt === 0) throw new DecompressError("too-large", `needs ${areaBytes} bytes of memory in the codec`)
    }
    this.outputAt = this.inputAt + input.length
    this.memory.set(input, this.inputAt)
  }

  /** A view of the first bytes of the output. */
  output(length: number): Buffer {
    return this.memory.subarray(this.outputAt, this.outputAt + length)
  }

  /** Compresses `[start, end)` of the input to the position `to` of the output. Returns the length. */
  compress(start: number, end: number, to: number, roomBytes: number, level = 0): number {
    this.isBroken = true
    const length = this.exports.compress(this.outputAt + to, roomBytes, this.inputAt + start, end - start, level)
    if (length <= 0) throw new RangeError(`${end - start} bytes cannot be compressed at level ${level}`)
    this.isBroken = false
    return length
  }

  /** Like `compress`. The result is negative if the data is damaged or needs more room. */
  decompress(start: number, end: number, to: number, roomBytes: number): number {
    try {
      return this.exports.decompress(this.outputAt + to, roomBytes, this.inputAt + start, end - start)
    } catch {
      return this.#trapped()
    }
  }

  /** Decompresses the next piece of the open stream to the start of the output. Returns the same as `decompress`. */
  readStream(roomBytes: number): number {
    try {
      return this.exports.readStream(this.outputAt, roomBytes)
    } catch {
      return this.#trapped()
    }
  }

  /** A bug in a library fails one batch, and the next one gets a new instance. */
  #trapped(): number {
    this.isBroken = true
    return -1
  }
}

/** `code` returns the module, compressed with Brotli and encoded in base64. It is called on first use. */
export function wasmCodecs(code: () => string): Pool<WasmCodec> {
  let module: object | undefined
  const compile = (): object => new WebAssembly.Module(brotliDecompressSync(Buffer.from(code(), "base64")))
  return new Pool(() => new WasmCodec((module ??= compile())))
}
