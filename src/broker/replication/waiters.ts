/**
 * Informs requests that wait for a partition: `OffsetWaiters` when an offset is reached, and `AdvanceListeners` when
 * more bytes can be read or something else has changed.
 *
 * `OffsetWaiters` resumes each request exactly once, unless it is cancelled.
 */
import { Bag, type BagEntry } from "../../core/base/bag.js"
import type { Offset } from "../../core/base/ids.js"
import type { ErrorCode } from "../../core/protocol/errors.js"

/** Called when the offset is reached, or with an error if it never will be. */
type Resume = (error: ErrorCode | undefined) => void

export interface ParkedHandle {
  cancel(): void
}

class Parked implements ParkedHandle {
  constructor(
    private readonly waiters: OffsetWaiters,
    readonly offset: Offset,
    public resume: Resume | undefined,
  ) {}

  cancel(): void {
    this.resume = undefined
    this.waiters.remove(this)
  }
}

export class OffsetWaiters {
  /** Ordered by offset. Appends arrive in this order, so in most cases this is a queue. */
  #parked: Parked[] = []

  get size(): number {
    return this.#parked.length
  }

  /** Waits until `reached` is called with an offset of at least `offset`. */
  park(offset: Offset, resume: Resume): ParkedHandle {
    const parked = new Parked(this, offset, resume)
    let at = this.#parked.length
    while (at > 0 && this.#parked[at - 1]!.offset > offset) at--
    if (at === this.#parked.length) this.#parked.push(parked)
    else this.#parked.splice(at, 0, parked)
    return parked
  }

  remove(parked: Parked): void {
    const at = this.#parked.indexOf(parked)
    if (at >= 0) this.#parked.splice(at, 1)
  }

  reached(offset: Offset): void {
    let count = 0
    while (count < this.#parked.length && this.#parked[count]!.offset <= offset) count++
    if (count > 0) this.#resumeAll(this.#parked.splice(0, count), undefined)
  }

  /** Offsets from `offset` on will not be reached. */
  failed(offset: Offset, error: ErrorCode): void {
    const at = this.#parked.findIndex((parked) => parked.offset >= offset)
    if (at >= 0) this.#resumeAll(this.#parked.splice(at), error)
  }

  #resumeAll(released: Parked[], error: ErrorCode | undefined): void {
    for (const { resume } of released) resume?.(error)
  }
}

/** Informed about every change of a partition that may end a wait, for requests that wait for a number of bytes. */
export interface AdvanceListener {
  /**
   * `bytes` more can be read. 0: something else has changed (leadership, log start offset, an error), so the request
   * must check again.
   */
  advanced(bytes: number): void
  /**
   * There is something to report that does not end a wait: a follower gets the high watermark with its next response.
   */
  noted(): void
}

/**
 * Where the records end for a reader: at the high watermark for consumers, and at the end of the leader's file for
 * followers.
 */
export type ReaderKind = "consumer" | "follower"

const tellAdvanced = (listener: AdvanceListener, bytes: number): void => listener.advanced(bytes)
const tellNoted = (listener: AdvanceListener): void => listener.noted()

/** All listeners of one partition. They must hear of each change that a read would show, or a fetch skips it. */
export class AdvanceListeners {
  readonly #consumers = new Bag<AdvanceListener>()
  /** Created with the first follower, because a broker does not lead most of its partitions. */
  #followers: Bag<AdvanceListener> | undefined
  /** Ends and sizes of appends that consumers may not read yet, for waits for a number of bytes. */
  #invisible: { nextOffset: Offset; bytes: number }[] = []

  add(listener: AdvanceListener, kind: ReaderKind): BagEntry<AdvanceListener> {
    if (kind === "consumer") return this.#consumers.add(listener)
    return (this.#followers ??= new Bag()).add(listener)
  }

  remove(entry: BagEntry<AdvanceListener>, kind: ReaderKind): void {
    if (kind === "follower") {
      this.#followers?.remove(entry)
      return
    }
    this.#consumers.remove(entry)
    if (this.#consumers.size === 0) this.#invisible = []
  }

  get hasConsumers(): boolean {
    return this.#consumers.size > 0
  }

  appended(nextOffset: Offset, bytes: number): void {
    if (this.#consumers.size > 0) this.#invisible.push({ nextOffset, bytes })
  }

  /** Appends from `endOffset` on were undone. */
  lost(endOffset: Offset): void {
    this.#invisible = this.#invisible.filter(({ nextOffset }) => nextOffset <= endOffset)
    this.changed()
  }

  /** Followers may read more records. */
  written(): void {
    this.#followers?.each(tellAdvanced, 1)
  }

  /** The high watermark has increased to `offset`. */
  committed(offset: Offset): void {
    this.#followers?.each(tellNoted)
    if (this.#consumers.size === 0) return
    let bytes = 0
    let count = 0
    while (count < this.#invisible.length && this.#invisible[count]!.nextOffset <= offset)
      bytes += this.#invisible[count++]!.bytes
    this.#invisible.splice(0, count)
    // At least one: the records may have been appended before the first listener was added.
    this.#consumers.each(tellAdvanced, Math.max(1, bytes))
  }

  /** All waiting requests must check again. */
  changed(): void {
    this.#followers?.each(tellAdvanced, 0)
    this.#consumers.each(tellAdvanced, 0)
  }
}
