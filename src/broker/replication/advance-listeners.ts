/**
 * Tells each reader of a partition when its own end has moved, and by how many bytes (F1).
 *
 * The end depends on the reader's isolation: see `readableOffsetOf`. The number of bytes is never too small, because a
 * fetch would then wait for records that are there. If it is not known, the reader must check again.
 */
import { Bag, type BagEntry } from "../../core/base/bag.js"
import type { Offset } from "../../core/base/ids.js"
import { type Isolation, type LogEnds, readableOffsetOf } from "./partition-reads.js"

/** Informed about every change of a partition that may end a wait, for requests that wait for a number of bytes. */
export interface AdvanceListener {
  /** The reader's end has moved. The argument is valid only during the call. */
  advanced(advance: Advance): void
  /** The leadership, the log start offset or an error has changed, so the request must check again. */
  changed(): void
  /** The high watermark has moved. That alone ends no wait: the reader gets it with its next response. */
  noted(): void
}

export interface Advance {
  readonly endOffset: Offset
  /** An append counts in full, also if the end has passed only some of its batches. Undefined: not known. */
  readonly bytes: number | undefined
}

/** The sizes of so many appends above an end are kept. A long transaction can have more. */
export const keptAppendsMax = 1024

const tellAdvanced = (listener: AdvanceListener, advance: Advance): void => listener.advanced(advance)
const tellChanged = (listener: AdvanceListener): void => listener.changed()
const tellNoted = (listener: AdvanceListener): void => listener.noted()

/** One end of a log, its listeners, and the sizes of the appends above it. */
class WatchedEnd implements Advance {
  readonly listeners = new Bag<AdvanceListener>()
  endOffset: Offset = 0
  bytes: number | undefined = undefined
  /** Where the first kept append begins. */
  #keptFrom: Offset = 0
  /** The kept appends are a ring in two arrays, so that an append allocates nothing. */
  readonly #nextOffsets: Offset[] = []
  readonly #sizes: number[] = []
  #first = 0
  #count = 0

  constructor(readonly isolation: Isolation) {}

  /** Forgets all appends, and takes the end from the log, which may have become shorter. */
  reset(log: LogEnds): void {
    this.endOffset = readableOffsetOf(log, this.isolation)
    this.#keptFrom = log.logEndOffset
    this.#first = this.#count = 0
  }

  appended(nextOffset: Offset, bytes: number): void {
    if (this.#count === keptAppendsMax) this.#dropFirst()
    const slot = (this.#first + this.#count++) % keptAppendsMax
    this.#nextOffsets[slot] = nextOffset
    this.#sizes[slot] = bytes
  }

  /** Tells the listeners if the end has moved, and returns whether it has. */
  follow(log: LogEnds): boolean {
    const endOffset = readableOffsetOf(log, this.isolation)
    if (endOffset <= this.endOffset) return false
    const isStartKept = this.endOffset >= this.#keptFrom
    const bytes = this.#takeBytesBelow(endOffset)
    this.bytes = isStartKept ? bytes : undefined
    this.endOffset = endOffset
    this.listeners.each(tellAdvanced, this)
    return true
  }

  #takeBytesBelow(offset: Offset): number | undefined {
    let bytes = 0
    while (this.#keptFrom < offset) {
      if (this.#count === 0) return undefined
      bytes += this.#sizes[this.#first]!
      if (this.#nextOffsets[this.#first]! > offset) break
      this.#dropFirst()
    }
    return bytes
  }

  #dropFirst(): void {
    this.#keptFrom = this.#nextOffsets[this.#first]!
    // An empty ring starts again at 0, so its arrays stay short.
    this.#first = --this.#count === 0 ? 0 : (this.#first + 1) % keptAppendsMax
  }
}

const noEnds: readonly WatchedEnd[] = []

/** All listeners of one partition. They must hear of each change that a read would show, or a fetch skips it. */
export class AdvanceListeners {
  /** Only the ends that have listeners. The array is replaced, because a listener may leave while it is told. */
  #ends = noEnds

  constructor(private readonly replica: { readonly log: LogEnds }) {}

  add(listener: AdvanceListener, isolation: Isolation): BagEntry<AdvanceListener> {
    let end = this.#endFor(isolation)
    if (end === undefined) {
      end = new WatchedEnd(isolation)
      end.reset(this.replica.log)
      this.#ends = this.#ends.concat(end)
    }
    return end.listeners.add(listener)
  }

  remove(entry: BagEntry<AdvanceListener>, isolation: Isolation): void {
    const listeners = this.#endFor(isolation)?.listeners
    listeners?.remove(entry)
    if (listeners?.size === 0) this.#ends = this.#ends.filter((end) => end.listeners.size > 0)
  }

  #endFor(isolation: Isolation): WatchedEnd | undefined {
    for (const end of this.#ends) if (end.isolation === isolation) return end
    return undefined
  }

  get hasConsumers(): boolean {
    return (this.#endFor("read_uncommitted") ?? this.#endFor("read_committed")) !== undefined
  }

  /** To be called for each append, on a leader and on a follower. */
  appended(nextOffset: Offset, bytes: number): void {
    for (const end of this.#ends) end.appended(nextOffset, bytes)
  }

  /** The log may have written more records. */
  written(): void {
    this.#endFor("written")?.follow(this.replica.log)
  }

  /** The high watermark has increased. */
  committed(): void {
    for (const end of this.#ends) if (!end.follow(this.replica.log)) end.listeners.each(tellNoted)
  }

  /** All waiting requests must check again. */
  changed(): void {
    for (const end of this.#ends) {
      end.reset(this.replica.log)
      end.listeners.each(tellChanged)
    }
  }
}
