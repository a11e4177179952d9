/** Holds consecutive state batches as numbers, or packed into about ten bytes each while they are not changed. */
import type { Offset } from "../../../core/base/ids.js"
import { Reader } from "../../../core/base/reader.js"
import { Writer } from "../../../core/base/writer.js"

/** A batch is four numbers: first offset, last offset, rank and time. */
export const width = 4

const writer = new Writer()

export class StatePage {
  /** Packed: each number as the difference to that of the previous batch. A string needs less memory than a buffer. */
  #content: number[] | string
  #first: Offset = 0
  #earliestMs = 0

  constructor(numbers: number[]) {
    this.#content = numbers
  }

  get first(): Offset {
    return typeof this.#content === "string" ? this.#first : this.#content[0]!
  }

  get earliestMs(): number {
    const content = this.#content
    if (typeof content === "string") return this.#earliestMs
    let earliest = Number.POSITIVE_INFINITY
    for (let at = 3; at < content.length; at += width) earliest = Math.min(earliest, content[at]!)
    return earliest
  }

  read(): readonly number[] {
    return this.#numbers()
  }

  /** The caller may change the numbers until `pack`. */
  open(): number[] {
    this.#content = this.#numbers()
    return this.#content
  }

  pack(): void {
    const numbers = this.#numbers()
    this.#first = this.first
    this.#earliestMs = this.earliestMs
    writer.clear()
    for (let at = 0; at < numbers.length; at++) writer.varlong(numbers[at]! - (at < width ? 0 : numbers[at - width]!))
    this.#content = writer.finishBuffer().toString("latin1")
  }

  #numbers(): number[] {
    if (typeof this.#content !== "string") return this.#content
    const numbers: number[] = []
    const reader = new Reader(Buffer.from(this.#content, "latin1"))
    for (let at = 0; reader.remaining > 0; at++)
      numbers.push(reader.varlong() + (at < width ? 0 : numbers[at - width]!))
    return numbers
  }
}
