/** Encodes large bodies with few copies, and marks the memory that can move to another thread without a copy. */
import { Buffer } from "node:buffer"

/** Up to this length, a loop is faster than a call of Node. */
const shortLength = 64
/** Size of the memory in which bodies are written. A larger body gets further memory, which is not kept. */
const spareBytes = 1 << 20
let spare: Buffer | undefined

/** ASCII that JSON writes without an escape. */
const isPlain = (code: number): boolean => code >= 0x20 && code < 0x7f && code !== 0x22 && code !== 0x5c

export function isShortAndPlain(bytes: Uint8Array): boolean {
  if (bytes.length > shortLength) return false
  for (let at = 0; at < bytes.length; at++) if (!isPlain(bytes[at]!)) return false
  return true
}

export class BodyWriter {
  #memory: Buffer
  #length = 0

  private constructor(memory: Buffer) {
    this.#memory = memory
  }

  /** Returns what `write` has written, in memory of its own. */
  static bytesOf(write: (body: BodyWriter) => void): Buffer<ArrayBuffer> {
    const memory = spare ?? Buffer.allocUnsafeSlow(spareBytes)
    spare = undefined
    const body = new BodyWriter(memory)
    write(body)
    spare = memory
    return body.#copy(body.#length)
  }

  #copy(size: number): Buffer<ArrayBuffer> {
    const copy = Buffer.allocUnsafeSlow(size)
    // `copy` into a small new buffer allocates within V8's fast call, and Node 26 can abort if that collects garbage.
    copy.set(this.#memory.subarray(0, this.#length))
    return copy
  }

  /** Makes room for this many bytes, and returns their position. */
  #take(bytes: number): number {
    const at = this.#length
    if (at + bytes > this.#memory.length) this.#memory = this.#copy(2 * at + bytes)
    this.#length = at + bytes
    return at
  }

  ascii(text: string): this {
    const { length } = text
    const at = this.#take(length)
    const memory = this.#memory
    if (length > shortLength) memory.write(text, at, "latin1")
    else for (let index = 0; index < length; index++) memory[at + index] = text.charCodeAt(index)
    return this
  }

  /** Writes UTF-8. */
  text(text: string): this {
    const at = this.#take(Buffer.byteLength(text))
    this.#memory.write(text, at)
    return this
  }

  bytes(bytes: Uint8Array): this {
    const at = this.#take(bytes.length)
    this.#memory.set(bytes, at)
    return this
  }

  /** Writes a JSON string. */
  quoted(text: string): this {
    let isSimple = text.length <= shortLength
    for (let at = 0; isSimple && at < text.length; at++) isSimple = isPlain(text.charCodeAt(at))
    return isSimple ? this.ascii('"').ascii(text).ascii('"') : this.text(JSON.stringify(text))
  }

  quotedBase64(bytes: Buffer): this {
    return this.ascii('"').ascii(bytes.toString("base64")).ascii('"')
  }
}

const movables = new WeakSet<Uint8Array>()

/** Marks bytes that are sent once and never used afterwards. They are empty when they have moved. */
export function movable<Bytes extends Uint8Array>(bytes: Bytes): Bytes {
  movables.add(bytes)
  return bytes
}

export const isMovable = (body: unknown): boolean => movables.has(body as Uint8Array)
