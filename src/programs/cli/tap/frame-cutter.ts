/**
 * Splits a stream into frames. Each frame keeps its size field, so that it can be passed on unchanged.
 *
 * Memory for an incomplete frame grows only with the bytes that have arrived. A stream without frames (TLS, HTTP) is
 * recognized by an impossible size, and is passed on as it arrives.
 */

/**
 * Maximum size of a frame. By default, brokers accept up to 100 MiB. The first bytes of TLS, read as a size, would be
 * 352 MiB.
 */
export const frameBytesMax = 256 << 20

export interface FrameTaker {
  /** `bytes` includes the size field. */
  frame(bytes: Buffer): void
  /** Called with bytes that are not a frame, and from then on with all further bytes. */
  unframed(bytes: Buffer): void
}

const sizeBytes = 4

export class FrameCutter {
  #parts: Buffer[] = []
  #have = 0
  /** Size of the current frame in bytes, including its size field. 0: not known yet. */
  #need = 0
  #isFramed = true

  constructor(private readonly taker: FrameTaker) {}

  /** The cutter keeps `chunk`, so the caller must not change it afterwards. */
  push(chunk: Buffer): void {
    let rest = chunk
    while (rest.length > 0) {
      if (!this.#isFramed) {
        this.taker.unframed(rest)
        return
      }
      if (this.#have < sizeBytes) {
        const head = this.#have === 0 ? rest : Buffer.concat([...this.#parts, rest])
        if (head.length < sizeBytes) {
          this.#parts = [head]
          this.#have = head.length
          return
        }
        this.#parts = []
        this.#have = 0
        rest = head
        const length = head.readInt32BE(0)
        this.#isFramed = length >= 0 && length <= frameBytesMax
        if (!this.#isFramed) continue
        this.#need = sizeBytes + length
      }
      const count = Math.min(this.#need - this.#have, rest.length)
      this.#parts.push(rest.subarray(0, count))
      this.#have += count
      rest = rest.subarray(count)
      if (this.#have === this.#need) this.#complete()
    }
  }

  #complete(): void {
    const frame = this.#parts.length === 1 ? this.#parts[0]! : Buffer.concat(this.#parts, this.#need)
    this.#parts = []
    this.#have = 0
    this.taker.frame(frame)
  }
}
