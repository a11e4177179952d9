/** Tells in a fixed memory which keys it has surely not got (a Bloom filter). A full one knows nothing. */

const bitsPerKey = 4
const filterBytes = { min: 64, max: 16 << 20 } as const

export class KeyFilter {
  readonly #bytes: Uint8Array

  /** It has at most about so many bytes, outside the heap. */
  constructor(bytes: number) {
    this.#bytes = new Uint8Array(
      2 ** Math.floor(Math.log2(Math.min(filterBytes.max, Math.max(filterBytes.min, bytes)))),
    )
  }

  add(name: string): void {
    this.#visit(name, true)
  }

  mayHave(name: string): boolean {
    return this.#visit(name, false)
  }

  /** False: one of the key's bits is not set. */
  #visit(name: string, sets: boolean): boolean {
    const bytes = this.#bytes
    let place = 0x811c9dc5 | 0
    let step = 0x9e3779b9 | 0
    for (let at = 0; at < name.length; at++) {
      place = Math.imul(place ^ name.charCodeAt(at), 0x01000193)
      step = Math.imul(step ^ (step >>> 15) ^ name.charCodeAt(at), 0x85ebca6b)
    }
    place ^= place >>> 16
    step = (step ^ (step >>> 13)) | 1
    for (let left = bitsPerKey; left > 0; left--, place = (place + step) | 0) {
      const at = (place >>> 3) & (bytes.length - 1)
      const bit = 1 << (place & 7)
      if (sets) bytes[at]! |= bit
      else if ((bytes[at]! & bit) === 0) return false
    }
    return true
  }
}
