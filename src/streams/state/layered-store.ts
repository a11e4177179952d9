/** Shows the write buffers of a store and its file as one sorted map. */
import { type Binary, keyAfter } from "../binary.js"
import type { ByteStore, Entry } from "./byte-store.js"
import { deletedMark, type LmdbFile, presentMark } from "./lmdb-file.js"
import type { MemoryStore } from "./memory-store.js"
import type { UndoableStore } from "./undoable-store.js"

/** A store that is read and deleted from its front would otherwise pass all buffered deletions for each entry. */
interface Gap {
  /** No key from `low` to before `high` exists. */
  readonly low: Binary
  high: Binary
}

const gapsMax = 8
const gapDeletionsMin = 8

const unmarked = (value: Binary): Binary | undefined => (value.charCodeAt(0) === 0 ? undefined : value.slice(1))

class Cursor {
  readonly #entries: Iterator<Entry> | undefined
  entry: Entry | undefined

  constructor(entries: Iterable<Entry> | undefined) {
    this.#entries = entries?.[Symbol.iterator]()
    this.entry = this.#entries?.next().value
  }

  /** Returns the value of this key if the cursor is there, and then moves on. */
  take(key: Binary): Binary | undefined {
    if (this.entry?.[0] !== key) return undefined
    const value = this.entry[1]
    this.entry = this.#entries!.next().value
    return value
  }
}

export class LayeredStore implements ByteStore {
  /** The buffer that is being written to the file. */
  #older: MemoryStore | undefined
  #file: LmdbFile | undefined
  #layersVersion = 0
  #writesVersion = 0
  #gaps: Gap[] = []

  constructor(private readonly writes: UndoableStore) {}

  /** Also needed after the entries of `writes` were changed directly. */
  setLayers(older: MemoryStore | undefined, file: LmdbFile | undefined): void {
    this.#older = older
    this.#file = file
    this.#layersVersion++
    this.#gaps = []
  }

  get(key: Binary): Binary | undefined {
    const buffered = this.writes.get(key) ?? this.#older?.get(key)
    return buffered === undefined ? this.#file?.get(key) : unmarked(buffered)
  }

  put(key: Binary, value: Binary): void {
    for (const gap of this.#gaps) if (key >= gap.low && key < gap.high) gap.high = key
    this.#writesVersion++
    this.writes.put(key, presentMark + value)
  }

  delete(key: Binary): void {
    this.#writesVersion++
    this.writes.put(key, deletedMark)
  }

  *range(from: Binary, to: Binary | undefined, isReversed = false): Generator<Entry> {
    const gap = isReversed ? undefined : this.#gaps.find(({ low, high }) => from >= low && from <= high)
    let low = gap?.high ?? from
    let high = to
    let last: Binary | undefined
    let layersVersion = -1
    let writesVersion = -1
    let newer!: Cursor
    let older!: Cursor
    let file!: Cursor
    for (let deletions = 0; ;) {
      if (layersVersion !== this.#layersVersion || writesVersion !== this.#writesVersion) {
        if (last !== undefined && isReversed) high = last
        else if (last !== undefined) low = keyAfter(last)
        newer = new Cursor(this.writes.range(low, high, isReversed))
        if (layersVersion !== this.#layersVersion) {
          older = new Cursor(this.#older?.range(low, high, isReversed))
          file = new Cursor(this.#file?.range(low, high, isReversed))
        }
        layersVersion = this.#layersVersion
        writesVersion = this.#writesVersion
      }
      const key = first(first(newer.entry?.[0], older.entry?.[0], isReversed), file.entry?.[0], isReversed)
      let value: Binary | undefined
      if (key !== undefined) {
        const inFile = file.take(key)
        const inOlder = older.take(key)
        const buffered = newer.take(key) ?? inOlder
        value = buffered === undefined ? inFile : unmarked(buffered)
        last = key
        if (value === undefined) {
          deletions++
          continue
        }
      }
      if (!isReversed && deletions >= gapDeletionsMin) this.#addGap(gap, from, last!)
      // Only the deletions before the first entry are a gap.
      deletions = Number.NEGATIVE_INFINITY
      if (key === undefined) return
      yield [key, value!]
    }
  }

  #addGap(known: Gap | undefined, low: Binary, high: Binary): void {
    if (known !== undefined) known.high = high
    else if (this.#gaps.push({ low, high }) > gapsMax) this.#gaps.shift()
  }
}

const first = (a: Binary | undefined, b: Binary | undefined, isReversed: boolean): Binary | undefined =>
  a === undefined || (b !== undefined && b < a !== isReversed) ? b : a
