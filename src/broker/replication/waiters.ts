/** Resumes requests that wait until a partition reaches an offset: each exactly once, unless it is cancelled. */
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
