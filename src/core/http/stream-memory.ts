/**
 * Limits the memory that all event streams of a gateway hold: their waiting records, and the pieces in their sockets.
 *
 * What several streams share counts once. Above the limit, readers wait before their next poll, and streams before they
 * make a piece. Meanwhile the streams whose clients have not read for the longest time are ended. That loses nothing,
 * because a client continues at its last event.
 */
import type { Env } from "../env/env.js"
import { RareWarning } from "../observe/rare-warning.js"

/**
 * Above the limit, a stream is ended if its client has not taken a piece for this time. The room can go to further
 * clients that do not read, and all others wait for them. So the time is shortened for each round of them.
 */
const patienceMsMax = 2_000
const patienceMsMin = 125
const patienceDivisor = 4
/** The patience is back at its maximum when no stream was ended for this time. */
const calmMs = 2_000
/** While the limit is exceeded. */
const checkIntervalMs = 25
/** Pieces may always use this share of the limit. Otherwise waiting records could fill it, and none could be sent. */
const piecesShare = 0.5

interface Use {
  readonly bytes: number
  streams: number
}

interface Offer {
  readonly copy: object
  readonly sinceMs: number
  readonly drop: () => void
}

/** The connection of a stream. */
export interface StreamSocket {
  readonly remoteAddress?: string | undefined
  /** Frees the piece that it has not sent. */
  destroy?(): unknown
}

/** What one stream holds. */
export interface StreamShare {
  readonly memory: Pick<StreamMemory, "roomToRead">
  hold(records: object, bytes: number): void
  release(records: object): void
  /**
   * Counts this size for the next piece until it is offered, instead of that of an earlier call. Undefined: the piece
   * can be made at once. `isMade`: another stream has made it, so it counts only after a wait, when it may be gone.
   */
  reserve(bytes: number, isMade?: boolean): Promise<void> | undefined
  /** Counts this size for a piece that is made, and waits behind the next one. */
  queued(bytes: number): void
  /** The client has a piece to take. `end` is called if the stream must end before `taken`. */
  offered(piece: Uint8Array, end: () => void): void
  taken(): void
  /** Releases everything. Later calls count nothing. */
  close(): void
}

/** Adds up sizes, each thing once. */
class Tally {
  bytes = 0
  readonly #uses = new WeakMap<object, Use>()

  add(thing: object, bytes: number): void {
    const use = this.#uses.getOrInsertComputed(thing, () => ({ bytes, streams: 0 }))
    if (use.streams++ === 0) this.bytes += use.bytes
  }

  remove(thing: object): void {
    const use = this.#uses.get(thing)!
    if (--use.streams === 0) this.bytes -= use.bytes
  }
}

export class StreamMemory {
  /** The streams that were ended at the limit. */
  endedCount = 0
  readonly #records = new Tally()
  readonly #pieces = new Tally()
  readonly #open = new Set<{ offer: Offer | undefined }>()
  /** At most one for each consumer. */
  readonly #waitingReaders: (() => void)[] = []
  /** At most one for each stream. */
  readonly #waitingStreams: (() => void)[] = []
  /** Of the pieces that were offered in this turn of the event loop. */
  #copies: Map<Uint8Array, object> | undefined
  readonly #warning: RareWarning
  #patienceMs = patienceMsMax
  #endedMs = Number.NEGATIVE_INFINITY
  #shortenedMs = Number.NEGATIVE_INFINITY
  #isAdmitting = false
  #isChecking = false

  constructor(
    private readonly env: Pick<Env, "clock" | "timers" | "log">,
    readonly bytesMax: number,
  ) {
    this.#warning = new RareWarning(
      env,
      "an event stream that is not read was ended, because all streams hold too much",
    )
  }

  get bytes(): number {
    return this.#records.bytes + this.#pieces.bytes
  }

  /** Resolves when a reader may poll once. Undefined: at once. */
  roomToRead(): Promise<void> | undefined {
    if (!this.#isFull && this.#waitingReaders.length === 0) return undefined
    return new Promise((resolve) => this.#waitingReaders.push(resolve))
  }

  open(socket: StreamSocket | undefined): StreamShare {
    const held = new Set<object>()
    const stream: { offer: Offer | undefined } = { offer: undefined }
    const own = { reserved: 0, queued: 0 }
    const count = (what: keyof typeof own, bytes: number): void => {
      if (!this.#open.has(stream)) return
      this.#pieces.bytes += bytes - own[what]
      own[what] = bytes
      this.#changed()
    }
    this.#open.add(stream)
    const share: StreamShare = {
      memory: this,
      hold: (records, bytes) => {
        if (held.has(records) || !this.#open.has(stream)) return
        held.add(records)
        this.#records.add(records, bytes)
        this.#changed()
      },
      release: (records) => {
        if (!held.delete(records)) return
        this.#records.remove(records)
        this.#changed()
      },
      reserve: (bytes, isMade) => {
        count("reserved", 0)
        if (this.#hasRoomForPiece && this.#waitingStreams.length === 0)
          return void count("reserved", isMade ? 0 : bytes)
        return new Promise((resolve) => this.#waitingStreams.push(() => resolve(count("reserved", bytes))))
      },
      queued: (bytes) => count("queued", bytes),
      offered: (piece, end) => {
        const drop = (): void => {
          this.endedCount++
          this.#warning.log({ address: socket?.remoteAddress, limitBytes: this.bytesMax })
          end()
          socket?.destroy?.()
        }
        stream.offer = { copy: this.#copyOf(piece), sinceMs: this.env.clock.monotonicMs(), drop }
        this.#pieces.add(stream.offer.copy, piece.length)
        count("reserved", 0)
      },
      taken: () => {
        if (stream.offer !== undefined) this.#pieces.remove(stream.offer.copy)
        stream.offer = undefined
        count("reserved", 0)
      },
      close: () => {
        share.taken()
        share.queued(0)
        this.#open.delete(stream)
        for (const records of held) share.release(records)
      },
    }
    return share
  }

  /** The thread of the sockets gets one copy of a piece for each turn of the event loop in which it is written. */
  #copyOf(piece: Uint8Array): object {
    if (this.#copies === undefined) this.env.timers.soon(() => (this.#copies = undefined))
    this.#copies ??= new Map()
    return this.#copies.getOrInsertComputed(piece, () => ({}))
  }

  get #isFull(): boolean {
    return this.bytes > this.bytesMax
  }

  get #hasRoomForPiece(): boolean {
    return !this.#isFull || this.#pieces.bytes <= piecesShare * this.bytesMax
  }

  get #canAdmit(): boolean {
    return this.#waitingStreams.length > 0 ? this.#hasRoomForPiece : this.#waitingReaders.length > 0 && !this.#isFull
  }

  #changed(): void {
    if (!this.#isAdmitting && this.#canAdmit) {
      this.#isAdmitting = true
      this.env.timers.soon(this.#admit)
    }
    if (!this.#isChecking && this.#isFull) {
      this.#isChecking = true
      this.env.timers.after(checkIntervalMs, this.#check)
    }
  }

  /** Readers go one by one, because their records count only after their poll. */
  readonly #admit = (): void => {
    while (this.#waitingStreams.length > 0 && this.#hasRoomForPiece) this.#waitingStreams.shift()!()
    if (!this.#isFull) this.#waitingReaders.shift()?.()
    this.#isAdmitting = false
    this.#changed()
  }

  readonly #check = (): void => {
    const nowMs = this.env.clock.monotonicMs()
    if (nowMs - this.#endedMs >= calmMs) this.#patienceMs = patienceMsMax
    const stalled = [...this.#open].flatMap(({ offer }) =>
      offer !== undefined && nowMs - offer.sinceMs >= this.#patienceMs ? offer : [],
    )
    for (const { sinceMs, drop } of stalled.sort((a, b) => a.sinceMs - b.sinceMs)) {
      if (!this.#isFull) break
      drop()
      this.#endedMs = nowMs
      if (sinceMs < this.#shortenedMs) continue
      this.#shortenedMs = nowMs
      this.#patienceMs = Math.max(patienceMsMin, this.#patienceMs / patienceDivisor)
    }
    this.#isChecking = false
    this.#changed()
  }
}
