/** Tells in a fixed memory which keys it has surely not got (a Bloom filter). A full one knows nothing. */
import { murmur2 } from "../../core/base/murmur2.js"
import { nameOf, plainKeyBytesMax } from "./unique-jobs.js"

const bitsPerKey = 4
const filterBytes = { min: 64, max: 16 << 20 } as const

export type KeyHash = number

const nameBytes = Buffer.alloc(2 * plainKeyBytesMax)

export const hashOfName = (name: string): KeyHash => murmur2(nameBytes, nameBytes.write(name, "latin1"))

/** The hash of the key's name. A usual key needs no text for it. */
export const hashOfKey = (key: Uint8Array): KeyHash =>
  key.length > plainKeyBytesMax ? hashOfName(nameOf(key)) : murmur2(key)

export class KeyFilter {
  readonly #bytes: Uint8Array

  /** It has at most about so many bytes, outside the heap. */
  constructor(bytes: number) {
    this.#bytes = new Uint8Array(
      2 ** Math.floor(Math.log2(Math.min(filterBytes.max, Math.max(filterBytes.min, bytes)))),
    )
  }

  add(hash: KeyHash): void {
    this.#visit(hash, true)
  }

  mayHave(hash: KeyHash): boolean {
    return this.#visit(hash, false)
  }

  /** False: one of the key's bits is not set. */
  #visit(hash: KeyHash, sets: boolean): boolean {
    const bytes = this.#bytes
    // The keys of one partition agree in the low bits of their hashes.
    let place = Math.imul(hash ^ (hash >>> 16), 0x85ebca6b)
    place ^= place >>> 13
    const step = (Math.imul(hash, 0x9e3779b9) >>> 7) | 1
    for (let left = bitsPerKey; left > 0; left--, place = (place + step) | 0) {
      const at = (place >>> 3) & (bytes.length - 1)
      const bit = 1 << (place & 7)
      if (sets) bytes[at]! |= bit
      else if ((bytes[at]! & bit) === 0) return false
    }
    return true
  }
}
