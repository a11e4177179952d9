/** Joins the events that a stream writes together. Streams at the same position get the same piece. */
import { Buffer } from "node:buffer"

/** The pieces that a client keeps for its other streams. */
const recentPiecesMax = 16

export class RecentPieces {
  readonly #recent: { readonly parts: readonly Buffer[]; readonly piece: Buffer }[] = []

  join(parts: readonly Buffer[]): Buffer {
    const isSame = (known: readonly Buffer[]): boolean =>
      known.length === parts.length && known.every((part, at) => part === parts[at])
    const found = this.#recent.find((each) => isSame(each.parts))
    if (found !== undefined) return found.piece
    const piece = Buffer.concat(parts)
    if (this.#recent.push({ parts, piece }) > recentPiecesMax) this.#recent.shift()
    return piece
  }
}

/** The next piece of one stream. */
export class Piece {
  bytes = 0
  #parts: Buffer[] = []

  constructor(private readonly recent: RecentPieces) {}

  add(part: Buffer): void {
    this.#parts.push(part)
    this.bytes += part.length
  }

  take(): Buffer {
    const parts = this.#parts
    this.#parts = []
    this.bytes = 0
    return parts.length === 1 ? parts[0]! : this.recent.join(parts)
  }
}
