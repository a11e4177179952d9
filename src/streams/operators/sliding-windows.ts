/**
 * Aggregates streams in sliding windows.
 *
 * A record at t has the window [t - size, t], and the window [t + 1, t + 1 + size] if a later record is in it. A new
 * window starts as a copy of its neighbour, so the records themselves are not stored. No window starts before 0.
 */
import type { Binary } from "../binary.js"
import type { Message, Processor, Step } from "../engine/step.js"
import { rowTime, rowValue } from "../stores/logged-store.js"
import type { TimeEntry } from "../stores/time-store.js"
import type { Windows } from "../stores/window-store.js"
import { type Aggregation, added } from "./functions.js"
import type { TableWriter } from "./table-writer.js"
import { type WindowClosing, windowedProcessors } from "./window-time.js"

/** The changes that one record makes. */
class SlidingUpdate {
  /** The windows that have refused the record. */
  closed = 0
  readonly #store: Windows
  readonly #key: Binary
  readonly #starts = new Set<number>()

  constructor(
    private readonly writer: TableWriter<Windows>,
    private readonly sizeMs: number,
    private readonly record: Message,
    private readonly closeTime: number,
    private readonly add: (aggregate: unknown) => unknown,
  ) {
    this.#store = writer.store
    this.#key = writer.store.keys.encode(record.key)
  }

  #windows(from: number, isReversed: boolean): Iterable<TimeEntry> {
    return this.#store.ofKey(this.#key, Math.max(from, this.#store.keptFrom), this.record.timestamp + 1, isReversed)
  }

  #write(start: number, before: Binary | undefined, value: unknown, timestamp: number): void {
    const window = { key: this.record.key, start, end: start + this.sizeMs }
    this.#starts.add(start)
    this.writer.update(this.record, window, this.#store.idIn(this.#key, start), before, value, timestamp)
  }

  /** `base`: the row with the other records of the window. It is that of a neighbour if the window is new. */
  #addTo(start: number, base: Binary | undefined, isNew: boolean): void {
    if (start + this.sizeMs < this.closeTime || start < this.#store.keptFrom) return void this.closed++
    const { timestamp } = this.record
    const value = this.add(base === undefined ? null : this.#store.values.decode(rowValue(base)))
    this.#write(start, isNew ? undefined : base, value, isNew ? timestamp : Math.max(timestamp, rowTime(base!)))
  }

  /** `later`: the row of the last window that contains the record. */
  #createWindowAfter(later: Binary | undefined): void {
    const { timestamp } = this.record
    if (this.#starts.has(timestamp + 1) || later === undefined || rowTime(later) <= timestamp) return
    this.#write(timestamp + 1, undefined, this.#store.values.decode(rowValue(later)), rowTime(later))
  }

  apply(): void {
    const { sizeMs } = this
    const { timestamp } = this.record
    let earlier: Binary | undefined
    let later: Binary | undefined
    let previousTime: number | undefined
    for (const { time: start, row } of this.#windows(timestamp - 2 * sizeMs, true)) {
      this.#starts.add(start)
      if (start === timestamp + 1) continue
      if (start + sizeMs < timestamp) {
        earlier = row
        previousTime = rowTime(row)
        break
      }
      this.#addTo(start, row, false)
      if (start + sizeMs > timestamp) later ??= row
      // A record with the same time has created all windows.
      else if (rowTime(row) >= timestamp) return
      else previousTime = rowTime(row)
    }
    if (previousTime !== undefined && !this.#starts.has(previousTime + 1) && previousTime + 1 + sizeMs >= timestamp)
      this.#addTo(previousTime + 1, undefined, true)
    if (!this.#starts.has(timestamp - sizeMs))
      this.#addTo(timestamp - sizeMs, (previousTime ?? -1) >= timestamp - sizeMs ? earlier : undefined, true)
    this.#createWindowAfter(later)
  }

  /** For a record before the end of the window [0, size], which all such records share. */
  applyEarly(): void {
    const { timestamp } = this.record
    let first: Binary | undefined
    let later: Binary | undefined
    for (const { time: start, row } of this.#windows(0, false)) {
      this.#starts.add(start)
      if (start === 0) first = row
      else if (start <= timestamp) {
        later = row
        this.#addTo(start, row, false)
      }
    }
    this.#createWindowAfter(later ?? first)
    if (first !== undefined && rowTime(first) < timestamp && !this.#starts.has(rowTime(first) + 1))
      this.#addTo(rowTime(first) + 1, undefined, true)
    this.#addTo(0, first, first === undefined)
  }
}

export function aggregateSlidingWindows(
  step: Step,
  writer: TableWriter<Windows>,
  sizeMs: number,
  closing: WindowClosing,
  aggregation: Aggregation,
): Processor[] {
  return windowedProcessors(step, writer.store, closing, aggregation, (record, add, closeTime) => {
    if (record.timestamp + sizeMs < closeTime) return step.late()
    const addRecord = (aggregate: unknown): unknown => added(aggregation, add, aggregate, record.value, record.key)
    const update = new SlidingUpdate(writer, sizeMs, record, closeTime, addRecord)
    if (record.timestamp < sizeMs) update.applyEarly()
    else update.apply()
    if (update.closed > 0) step.late(update.closed)
  })
}
