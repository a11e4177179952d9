/**
 * Translates the offsets of one partition by runs: ranges of records with consecutive offsets in both clusters.
 *
 * A run ends at a gap of compaction, at a transaction marker and at aborted records, on either side. Runs are packed
 * into pages, which are stored as records. Invariant: the runs ascend on both sides and do not overlap.
 */
import { Reader } from "../../../core/base/reader.js"
import { Writer } from "../../../core/base/writer.js"

export interface Run {
  /** First offset in the source. */
  readonly source: number
  readonly destination: number
  /** 0: only says where copying begins. */
  readonly count: number
}

export const runsPerPage = 128

function pack(runs: readonly Run[]): string {
  const writer = new Writer()
  let [sourceEnd, destinationEnd] = [0, 0]
  for (const { source, destination, count } of runs) {
    for (const value of [source - sourceEnd, destination - destinationEnd, count]) writer.varlong(value)
    ;[sourceEnd, destinationEnd] = [source + count, destination + count]
  }
  return writer.finishBuffer().toString("latin1")
}

function unpack(page: string, countMax = runsPerPage): Run[] {
  const reader = new Reader(Buffer.from(page, "latin1"))
  const runs: Run[] = []
  for (let [sourceEnd, destinationEnd] = [0, 0]; reader.remaining > 0 && runs.length < countMax;) {
    const [source, destination] = [sourceEnd + reader.varlong(), destinationEnd + reader.varlong()]
    const count = reader.varlong()
    runs.push({ source, destination, count })
    ;[sourceEnd, destinationEnd] = [source + count, destination + count]
  }
  return runs
}

const firstOf = (page: string): Run => unpack(page, 1)[0]!

export class Runs {
  /** Full pages. The first has the number `#firstNumber`. */
  #full: string[] = []
  #open: Run[] = []
  #firstNumber = 0
  readonly #changed = new Set<number>()

  /** `stored`: pages by number. */
  constructor(stored: ReadonlyMap<number, string> = new Map()) {
    const numbers = [...stored.keys()].sort((a, b) => a - b)
    this.#firstNumber = numbers[0] ?? 0
    this.#full = numbers.map((number) => stored.get(number)!)
    this.#open = unpack(this.#full.pop() ?? "")
  }

  get pages(): number {
    return this.#full.length + 1
  }

  get last(): Run | undefined {
    return this.#open.at(-1)
  }

  /** The offset after the last copied record, in the destination. */
  get destinationEnd(): number {
    return this.last === undefined ? 0 : this.last.destination + this.last.count
  }

  /** Appends a run. It replaces what is known about its source offsets and all later ones. */
  add(run: Run): void {
    this.truncate(run.source)
    const { last } = this
    if (last !== undefined && last.source + last.count === run.source && this.destinationEnd === run.destination)
      this.#open[this.#open.length - 1] = { ...last, count: last.count + run.count }
    else if (this.#open.length < runsPerPage) this.#open.push(run)
    else {
      this.#full.push(pack(this.#open))
      this.#open = [run]
    }
    this.#changed.add(this.#firstNumber + this.#full.length)
  }

  /** Forgets the source offsets from `end` on. */
  truncate(end: number): void {
    for (let last = this.last; last !== undefined && last.source + last.count > end; last = this.last) {
      this.#changed.add(this.#firstNumber + this.#full.length)
      this.#open.pop()
      if (last.source < end) this.#open.push({ ...last, count: end - last.source })
      if (this.#open.length === 0) this.#open = unpack(this.#full.pop() ?? "")
    }
  }

  /**
   * Returns the offset from which a consumer of the destination gets the records that it would get from `offset` in the
   * source. An offset after the copied records becomes their end. Undefined: its run was dropped.
   *
   * An offset between two runs becomes the end of the first. The start of the second would skip records that
   * MirrorMaker 2 has copied without a sync.
   */
  translate(offset: number, destinationStart: number): number | undefined {
    const runs = this.#runsAround(offset)
    const run = runs.findLast(({ source }) => source <= offset)
    if (run === undefined) return (runs[0]?.destination ?? Infinity) <= destinationStart ? destinationStart : undefined
    return Math.max(destinationStart, run.destination + Math.min(offset - run.source, run.count))
  }

  /** Returns the offset of the copy of a record. Undefined: no run has it. */
  locate(offset: number): number | undefined {
    const run = this.#runsAround(offset).findLast(({ source }) => source <= offset)
    return run !== undefined && offset < run.source + run.count ? run.destination + offset - run.source : undefined
  }

  #runsAround(offset: number): Run[] {
    const isInOpen = this.#full.length === 0 || this.#open[0]!.source <= offset
    return isInOpen ? this.#open : unpack(this.#full[this.#fullPageOf(offset)]!)
  }

  #fullPageOf(offset: number): number {
    let low = 0
    for (let high = this.#full.length - 1; low < high;) {
      const middle = (low + high + 1) >> 1
      if (firstOf(this.#full[middle]!).source <= offset) low = middle
      else high = middle - 1
    }
    return low
  }

  /** Drops the pages whose records the destination has deleted. */
  dropBelow(destinationStart: number): void {
    const second = () => (this.#full.length > 1 ? firstOf(this.#full[1]!) : this.#open[0]!)
    while (this.#full.length > 0 && second().destination <= destinationStart) this.dropOldest()
  }

  dropOldest(): void {
    if (this.#full.shift() !== undefined) this.#changed.add(this.#firstNumber++)
  }

  get hasChanges(): boolean {
    return this.#changed.size > 0
  }

  /** Returns the pages that have changed since the last call, by number. Null: the page is removed. */
  takeChanges(): [number, string | null][] {
    const changes = [...this.#changed].map((number): [number, string | null] => {
      const index = number - this.#firstNumber
      return [number, (index === this.#full.length ? pack(this.#open) : this.#full[index]) || null]
    })
    this.#changed.clear()
    return changes
  }
}
