/**
 * Holds results of lines until the client reads them, in order and in little memory.
 *
 * Many programs send their whole body before they read, so all results must fit into memory. Therefore only three
 * numbers are kept for a stored line without an id: partition, offset and timestamp.
 */
import type { Place } from "./produce-results.js"

/** The result of a line. */
export interface LineResult {
  readonly id: string | undefined
  readonly stored: Place | undefined
  readonly error: unknown
}

/** Lines that are converted to text together. */
const linesTakenMax = 1_000

export class LineAnswers {
  hasFailure = false
  #partitions: number[] = []
  #offsets: number[] = []
  #timestamps: number[] = []
  /** Results that do not fit into numbers, by index. */
  readonly #others = new Map<number, LineResult>()
  /** Index of the first stored result. */
  #firstIndex = 0
  #taken = 0
  #isOver = false
  #isDropped = false
  #wake: (() => void) | undefined
  #onTaken: (() => void) | undefined

  /** `held` receives the number of added lines, or a negative number of removed ones. */
  constructor(private readonly held: (lines: number) => void) {}

  /** Number of results that the client has not read. */
  get length(): number {
    return this.#partitions.length - this.#taken
  }

  add(result: LineResult): void {
    const { id, stored } = result
    if (this.#isDropped) return
    this.hasFailure ||= stored === undefined
    if (id !== undefined || stored === undefined) this.#others.set(this.#firstIndex + this.#partitions.length, result)
    this.#partitions.push(stored?.partition ?? -1)
    this.#offsets.push(Number(stored?.offset ?? -1))
    this.#timestamps.push(stored?.timestamp ?? -1)
    this.held(1)
    this.#wake?.()
  }

  /** Resolves when some results are taken, or when the client has disconnected. */
  taken(): Promise<void> {
    if (this.#isDropped) return Promise.resolve()
    return new Promise((resolve) => {
      this.#onTaken = resolve
    })
  }

  /** The client has disconnected, so no result is kept. */
  drop(): void {
    this.#isDropped = true
    this.held(-this.length)
    this.#taken = this.#partitions.length
    this.#onTaken?.()
  }

  /** No more results follow. */
  end(): void {
    this.#isOver = true
    this.#wake?.()
  }

  /** Returns the next results as text, each converted by `textOf`. Undefined at the end. */
  async take(textOf: (index: number, result: LineResult) => string): Promise<string | undefined> {
    while (this.length === 0) {
      if (this.#isOver) return undefined
      await new Promise<void>((resolve) => {
        this.#wake = resolve
      })
      this.#wake = undefined
    }
    let text = ""
    const count = Math.min(this.length, linesTakenMax)
    for (let left = count; left > 0; left--) {
      const at = this.#taken++
      const index = this.#firstIndex + at
      const [partition, offset, timestamp] = [this.#partitions[at]!, this.#offsets[at]!, this.#timestamps[at]!]
      const other = this.#others.get(index)
      this.#others.delete(index)
      const stored = { partition, offset: BigInt(offset), timestamp }
      text += textOf(index, other ?? { id: undefined, stored, error: undefined })
    }
    this.#forgetTaken()
    this.held(-count)
    this.#onTaken?.()
    return text
  }

  /** Removes them in large steps, so that each result is moved only a few times. */
  #forgetTaken(): void {
    if (this.#taken * 2 < this.#partitions.length) return
    this.#partitions = this.#partitions.slice(this.#taken)
    this.#offsets = this.#offsets.slice(this.#taken)
    this.#timestamps = this.#timestamps.slice(this.#taken)
    this.#firstIndex += this.#taken
    this.#taken = 0
  }
}
