/**
 * Limits the memory that all event streams of a process hold: their waiting records, and the pieces in their sockets.
 *
 * What several streams share counts once. Above the limit, the streams whose clients have not read for the longest time
 * are ended. That loses nothing, because a client continues at its last event.
 */
import type { Env } from "../env/env.js"

/** Only a stream whose client has not taken a piece for this time is ended. */
const stalledMsMin = 5_000
/** While the limit is exceeded. */
const checkIntervalMs = 100

interface Use {
  readonly bytes: number
  streams: number
}

interface Offer {
  readonly piece: Uint8Array
  readonly sinceMs: number
  readonly drop: () => void
}

/** What one stream holds. */
export interface StreamShare {
  hold(thing: object, bytes: number): void
  release(thing: object): void
  /** The client has a piece to take. `end` is called if the stream must end before `taken`. */
  offered(piece: Uint8Array, end: () => void): void
  taken(): void
  /** Releases everything. Later calls of `hold` count nothing. */
  close(): void
}

export class StreamMemory {
  #bytes = 0
  readonly #uses = new WeakMap<object, Use>()
  readonly #open = new Set<{ offer: Offer | undefined }>()
  #isChecking = false

  constructor(
    private readonly env: Pick<Env, "clock" | "timers">,
    private readonly bytesMax: number,
  ) {}

  /** `disconnect` closes the connection of a stream that is ended, which frees the piece in its socket. */
  open(disconnect: () => void): StreamShare {
    const held = new Set<object>()
    const stream: { offer: Offer | undefined } = { offer: undefined }
    this.#open.add(stream)
    const share: StreamShare = {
      hold: (thing, bytes) => {
        if (held.has(thing) || !this.#open.has(stream)) return
        held.add(thing)
        this.#use(thing, bytes)
      },
      release: (thing) => {
        if (held.delete(thing)) this.#endUse(thing)
      },
      offered: (piece, end) => {
        const drop = (): void => {
          end()
          disconnect()
        }
        stream.offer = { piece, sinceMs: this.env.clock.monotonicMs(), drop }
        share.hold(piece, piece.length)
      },
      taken: () => {
        if (stream.offer !== undefined) share.release(stream.offer.piece)
        stream.offer = undefined
      },
      close: () => {
        this.#open.delete(stream)
        for (const thing of held) share.release(thing)
      },
    }
    return share
  }

  #use(thing: object, bytes: number): void {
    const use = this.#uses.getOrInsertComputed(thing, () => ({ bytes, streams: 0 }))
    if (use.streams++ === 0) this.#bytes += use.bytes
    this.#watch()
  }

  #endUse(thing: object): void {
    const use = this.#uses.get(thing)!
    if (--use.streams === 0) this.#bytes -= use.bytes
  }

  #watch(): void {
    if (this.#bytes <= this.bytesMax || this.#isChecking) return
    this.#isChecking = true
    this.env.timers.after(checkIntervalMs, () => {
      this.#isChecking = false
      this.#dropStalled()
      this.#watch()
    })
  }

  #dropStalled(): void {
    const latestMs = this.env.clock.monotonicMs() - stalledMsMin
    const stalled = [...this.#open].flatMap(({ offer }) =>
      offer !== undefined && offer.sinceMs <= latestMs ? offer : [],
    )
    for (const { drop } of stalled.sort((a, b) => a.sinceMs - b.sinceMs)) if (this.#bytes > this.bytesMax) drop()
  }
}
