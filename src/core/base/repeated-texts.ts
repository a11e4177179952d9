/**
 * A `Reader` that reuses repeated strings and uuids.
 *
 * A table with a limited size maps their bytes to strings. It is used for reading logs with a million records and few
 * different names: comparing bytes is faster than creating a string, and the decoded records share the strings.
 * Invariant: the result is always the string of the bytes, whether it is in the table or not.
 */
import type { Uuid } from "./ids.js"
import { Reader } from "./reader.js"

/** A power of two. A text replaces the previous one in its slot. */
const slots = 1024
const slotMask = slots - 1
const textBytesMax = 64
const uuidBytes = 16
/**
 * After this number of new texts more than repeated ones, only one of `sampledEvery` texts is looked up: a log with a
 * million transactional ids repeats none of them.
 */
const newTextsMax = 1024
const sampledEvery = 16

interface Entry<T> {
  readonly bytes: Uint8Array
  readonly text: T
}

class Table<T> {
  readonly #entries = new Array<Entry<T> | undefined>(slots).fill(undefined)

  #newTexts = 0
  #calls = 0

  get(bytes: Uint8Array, at: number, count: number, make: () => T): T {
    if (this.#newTexts >= newTextsMax && ++this.#calls % sampledEvery !== 0) return make()
    let hash = count
    for (let i = at; i < at + count; i++) hash = (Math.imul(hash, 31) + bytes[i]!) | 0
    const slot = (hash ^ (hash >>> 15)) & slotMask
    const entry = this.#entries[slot]
    if (entry !== undefined && isSame(entry.bytes, bytes, at, count)) {
      this.#newTexts = Math.max(0, this.#newTexts - sampledEvery)
      return entry.text
    }
    this.#newTexts = Math.min(newTextsMax, this.#newTexts + 1)
    const text = make()
    // This must be a copy, because `slice` of a Buffer is a view and the memory is reused.
    this.#entries[slot] = { bytes: new Uint8Array(bytes.subarray(at, at + count)), text }
    return text
  }
}

function isSame(known: Uint8Array, bytes: Uint8Array, at: number, count: number): boolean {
  if (known.length !== count) return false
  for (let i = 0; i < count; i++) if (known[i] !== bytes[at + i]) return false
  return true
}

export class RepeatedTexts {
  readonly texts = new Table<string>()
  readonly uuids = new Table<Uuid>()
}

/** A reader that takes texts and uuids from a table. */
export class RepeatingReader extends Reader {
  constructor(
    bytes: Buffer,
    private readonly repeated: RepeatedTexts,
  ) {
    super(bytes)
  }

  override utf8(count: number): string {
    if (count > textBytesMax || count > this.remaining) return super.utf8(count)
    const at = this.position
    const text = this.repeated.texts.get(this.bytes, at, count, () => super.utf8(count))
    this.position = at + count
    return text
  }

  override uuid(): Uuid {
    if (this.remaining < uuidBytes) return super.uuid()
    const at = this.position
    const text = this.repeated.uuids.get(this.bytes, at, uuidBytes, () => super.uuid())
    this.position = at + uuidBytes
    return text
  }
}
