/** Measures how far a mirrored partition is behind its source. */

/** The fields of DescribeMirrors that only a leader knows. -1: unknown. */
export interface MirrorProgress {
  readonly sourceOffset: number
  readonly sourceAgeMs: number
  readonly mirroredOffset: number
  readonly lagRecords: number
  readonly lagMs: number
  readonly problem: string | null
}

/** High watermarks of the source that are not committed here yet. With more, the lag in time is less exact. */
const marksMax = 32

export class Lag {
  /** The source's high watermark. -1: unknown. */
  sourceOffset = -1
  /** Monotonic time at which the source last confirmed `sourceOffset`. */
  #heardMs = Number.NEGATIVE_INFINITY
  /** The source had no records beyond `offset` at `atMs`. Oldest first. */
  readonly #marks: { readonly offset: number; atMs: number }[] = []
  #completeAtMs = Number.NEGATIVE_INFINITY

  heard(sourceOffset: number, atMs: number): void {
    if (sourceOffset < 0 || atMs < this.#heardMs) return
    this.sourceOffset = sourceOffset
    this.#heardMs = atMs
    const last = this.#marks.at(-1)
    if (last?.offset === sourceOffset) {
      last.atMs = atMs
      return
    }
    if (this.#marks.length === marksMax) this.#marks.pop()
    this.#marks.push({ offset: sourceOffset, atMs })
  }

  get heardMs(): number {
    return this.#heardMs
  }

  /** The last monotonic time at which the source had no records beyond `mirroredOffset`. -Infinity: unknown. */
  completeAtMs(mirroredOffset: number): number {
    while (this.#marks.length > 0 && this.#marks[0]!.offset <= mirroredOffset)
      this.#completeAtMs = this.#marks.shift()!.atMs
    return this.#completeAtMs
  }
}
