/**
 * Stores rows of numbers by key for a sequence of samples.
 *
 * A frame has only the rows that are not all 0. Each key has the spans of frames in which its values are known, so an
 * idle series needs no memory for its values, and a gap needs two numbers.
 */
import type { Rows } from "./rates.js"

interface Series {
  /** All frames refer to this one string. */
  readonly key: string
  /** Pairs of a first and a last frame number. */
  readonly spans: number[]
}

interface Frame {
  /** Sorted. */
  readonly keys: readonly string[]
  /** 7 digits are exact. */
  readonly values: Float32Array
}

const emptyFrame: Frame = { keys: [], values: new Float32Array() }

/** Limit for the keys of a table, including idle ones and those that were deleted in the stored time. */
export const keysMax = 20_000

export interface TableState {
  readonly series: Map<string, Series>
  readonly frames: Frame[]
  readonly first: number
}

export class SeriesTable {
  readonly #series: Map<string, Series>
  readonly #frames: Frame[]
  /** The number of `#frames[0]`. */
  #first: number

  /** A frame keeps the `busyRowsMax` rows with the largest sums. The other rows that are not idle get a gap. */
  constructor(
    private readonly width: number,
    private readonly busyRowsMax: number,
    earlier?: TableState,
  ) {
    this.#series = earlier?.series ?? new Map()
    this.#frames = earlier?.frames ?? []
    this.#first = earlier?.first ?? 0
  }

  state(): TableState {
    return { series: this.#series, frames: this.#frames, first: this.#first }
  }

  add(rows: Rows): void {
    const number = this.#first + this.#frames.length
    const busy: [Series, readonly number[]][] = []
    for (const [key, row] of rows) {
      if (row.every(Number.isNaN)) continue
      if (!this.#series.has(key) && this.#series.size < keysMax) this.#series.set(key, { key, spans: [] })
      const series = this.#series.get(key)
      if (series === undefined) continue
      if (row.every((value) => value === 0)) extend(series, number)
      else busy.push([series, row])
    }
    if (busy.length > this.busyRowsMax) busy.sort(([, a], [, b]) => sumOf(b) - sumOf(a)).length = this.busyRowsMax
    busy.sort(([a], [b]) => (a.key < b.key ? -1 : 1))
    for (const [series] of busy) extend(series, number)
    this.#frames.push(this.#frameOf(busy))
  }

  #frameOf(busy: readonly [Series, readonly number[]][]): Frame {
    if (busy.length === 0) return emptyFrame
    const values = new Float32Array(busy.length * this.width)
    for (const [index, [, row]] of busy.entries()) values.set(row, index * this.width)
    const { keys } = this.#frames.at(-1) ?? emptyFrame
    const isSame = keys.length === busy.length && busy.every(([{ key }], index) => key === keys[index])
    return { keys: isSame ? keys : busy.map(([{ key }]) => key), values }
  }

  dropOldest(count: number): void {
    if (count === 0) return
    this.#frames.splice(0, count)
    this.#first += count
    for (const { key, spans } of this.#series.values()) {
      while (spans.length > 0 && spans[1]! < this.#first) spans.splice(0, 2)
      if (spans.length === 0) this.#series.delete(key)
    }
  }

  keys(): string[] {
    return [...this.#series.keys()]
  }

  /** One value for each frame. NaN: unknown. */
  read(key: string, column: number): number[] {
    const found = new Array<number>(this.#frames.length).fill(Number.NaN)
    const spans = this.#series.get(key)?.spans ?? []
    for (let span = 0; span < spans.length; span += 2)
      for (let at = Math.max(0, spans[span]! - this.#first); at <= spans[span + 1]! - this.#first; at++) {
        const { keys, values } = this.#frames[at]!
        const row = indexIn(keys, key)
        found[at] = row < 0 ? 0 : values[row * this.width + column]!
      }
    return found
  }
}

function extend({ spans }: Series, number: number): void {
  if (spans.at(-1) === number - 1) spans[spans.length - 1] = number
  else spans.push(number, number)
}

const sumOf = (row: readonly number[]): number => row.reduce((sum, value) => sum + (value || 0), 0)

function indexIn(sorted: readonly string[], key: string): number {
  let [low, high] = [0, sorted.length]
  while (low < high) {
    const middle = (low + high) >> 1
    if (sorted[middle]! < key) low = middle + 1
    else high = middle
  }
  return sorted[low] === key ? low : -1
}
