/**
 * Limits the memory of all uploads of a store, and reads a source into it.
 *
 * A caller gets all its pieces at once, in the order of the requests. It must be able to return them without getting
 * more, so callers never wait for each other for ever.
 */
import { crc32c } from "../../../base/crc32c.js"
import { crc32cReseeded } from "../../../base/crc32c-combine.js"
import type { ObjectSource } from "../../objects.js"
import type { Call } from "./running-calls.js"

/** Unused pieces are left to the garbage collector after this time. */
const idleMs = 10_000

interface Waiter {
  readonly count: number
  readonly grant: (pieces: Buffer[]) => void
}

export class UploadMemory {
  readonly #waiters: Waiter[] = []
  #unused: Buffer[] = []
  #takenCount = 0
  #idleTimer: NodeJS.Timeout | undefined

  constructor(
    readonly pieceBytes: number,
    private readonly piecesMax: number,
  ) {}

  take(bytes: number, signal: AbortSignal): Promise<Buffer[]> {
    return new Promise((resolve, reject) => {
      signal.throwIfAborted()
      const leave = (): void => {
        this.#waiters.splice(this.#waiters.indexOf(waiter), 1)
        reject(signal.reason)
        this.#grant()
      }
      const waiter: Waiter = {
        count: Math.ceil(bytes / this.pieceBytes),
        grant: (pieces) => {
          signal.removeEventListener("abort", leave)
          resolve(pieces)
        },
      }
      signal.addEventListener("abort", leave)
      this.#waiters.push(waiter)
      this.#grant()
    })
  }

  giveBack(pieces: readonly Buffer[]): void {
    this.#unused.push(...pieces)
    this.#takenCount -= pieces.length
    this.#grant()
    if (this.#takenCount > 0) return
    clearTimeout(this.#idleTimer)
    this.#idleTimer = setTimeout(() => (this.#unused = []), idleMs).unref()
  }

  #grant(): void {
    while (this.#waiters.length > 0 && this.#takenCount + this.#waiters[0]!.count <= this.piecesMax) {
      const { count, grant } = this.#waiters.shift()!
      this.#takenCount += count
      grant(Array.from({ length: count }, () => this.#unused.pop() ?? Buffer.allocUnsafeSlow(this.pieceBytes)))
    }
  }
}

export class SourceReader {
  /** The source has reported its end. */
  hasEnded = false
  #leftBytes: number

  constructor(
    private readonly source: ObjectSource,
    private readonly call: Call,
  ) {
    this.#leftBytes = source.bytesMax
  }

  /**
   * Returns the filled part of `piece`. It is shorter only at the end of the source. `sum` has the CRC-32C of earlier
   * bytes, and is continued.
   */
  async fill(piece: Buffer, sum?: { checksum: number }): Promise<Buffer> {
    let filled = 0
    // After `bytesMax` bytes, one more read lets the source report its end or an error.
    while (!this.hasEnded && (filled < piece.length || this.#leftBytes === 0)) {
      this.call.signal.throwIfAborted()
      const count = await this.source.read(filled < piece.length ? piece.subarray(filled) : Buffer.alloc(1))
      filled += count
      this.#leftBytes -= count
      if (this.#leftBytes < 0) throw new RangeError(`${this.call.what}: the source has more than bytesMax`)
      this.hasEnded = count === 0
      if (sum === undefined || count === 0) continue
      const known = this.source.lastChecksum?.()
      sum.checksum =
        known === undefined
          ? crc32c(piece, filled - count, filled, sum.checksum)
          : crc32cReseeded(known, count, 0, sum.checksum)
    }
    return piece.subarray(0, filled)
  }
}
