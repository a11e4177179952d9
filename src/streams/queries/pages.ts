/** Reads a page of a store as plain data, which threads and processes can send to each other, and joins such pages. */
import { type Binary, int64At, keyAfter } from "../binary.js"
import type { StorePlan } from "../plan/plan.js"
import type { StreamThread } from "../runtime/thread.js"
import type { ByteStore } from "../state/byte-store.js"
import type { KeyValues } from "../stores/key-value-store.js"
import { accessWithoutTask, type StoreEntry } from "../stores/logged-store.js"
import { merged } from "../stores/queries.js"
import { binaryCodec } from "../stores/store-codec.js"
import type { WindowedValues } from "../stores/window-store.js"
import { type FoundStore, hasWindows, readablePartitions, readOnly } from "./local-stores.js"

type Maybe<T> = T | undefined

/** Keys are encoded with the codec of the store. */
export type Read =
  | { readonly kind: "entry"; readonly key: Binary; readonly asOf?: Maybe<number> }
  | { readonly kind: "window"; readonly key: Binary; readonly start: number; readonly end: number }
  | {
      readonly kind: "range"
      readonly from?: Maybe<Binary>
      readonly to?: Maybe<Binary>
      readonly prefix?: Maybe<Binary>
    }
  | {
      readonly kind: "windows"
      readonly key?: Maybe<Binary>
      readonly from?: Maybe<number>
      readonly to?: Maybe<number>
    }

export interface Paging {
  readonly limit: number
  readonly reverse?: Maybe<boolean>
  /** The id of the last entry of the previous page. */
  readonly after?: Maybe<Binary>
}

export interface PageRequest extends Paging {
  readonly store: string
  readonly read: Read
  readonly partitions: readonly number[]
  /** If set, copies that lack at most this number of changelog records may answer. */
  readonly lagMax?: Maybe<number>
}

export type PageEntry = readonly [id: Binary, value: Binary, timestamp: number]

export interface Page {
  /** The requested partitions that were read. */
  readonly partitions: readonly number[]
  readonly entries: readonly PageEntry[]
  readonly hasMore: boolean
}

export const pageEntriesMax = 1_000
/** A page ends with the entry that passes this size. */
const pageBytes = 1 << 20

type Opened = KeyValues | WindowedValues
type Entry = StoreEntry<unknown, unknown>

/** Converts between the entries of a store and those of pages. */
export function pageCodec(store: StorePlan) {
  const keys = binaryCodec(store.spec.codecs!.key, store.name)
  const empty = store.spec.open(accessWithoutTask(readOnly)) as WindowedValues
  return {
    keys,
    encode: ({ key, value, timestamp }: Entry): PageEntry => [empty.idOf(key), empty.values.encode(value), timestamp],
    decode: ([id, value, timestamp]: PageEntry): Entry => ({
      key: hasWindows(store) ? empty.keyOf(id) : keys.decode(id.slice(1)),
      value: empty.values.decode(value),
      timestamp,
    }),
  }
}

/** Ranges of this store start behind the previous page, so that a page takes the same time wherever it is. */
function openAfter({ spec }: StorePlan, bytes: ByteStore, { after, reverse }: Paging): Opened {
  let isOpen = false
  const range: ByteStore["range"] = (from, to, isReversed) => {
    // When it is opened, a store with windows looks for its newest entry.
    if (!isOpen || after === undefined || from[0] !== after[0] || to === undefined)
      return bytes.range(from, to, isReversed)
    const start = !reverse && after >= from ? keyAfter(after) : from
    const end = reverse && after < to ? after : to
    return start < end ? bytes.range(start, end, isReversed) : []
  }
  const opened = spec.open(accessWithoutTask({ ...bytes, range })) as Opened
  isOpen = true
  return opened
}

function entriesOf(store: Opened, request: PageRequest, keyOf: (key?: Binary) => unknown) {
  const { read, after, reverse } = request
  if (read.kind === "range")
    return (store as KeyValues).range({
      from: keyOf(read.from),
      to: keyOf(read.to),
      prefix: keyOf(read.prefix),
      reverse,
    })
  if (read.kind === "windows") {
    const range = { from: read.from, to: read.to, reverse }
    const time = after === undefined ? undefined : int64At(after, 1)
    if (time !== undefined && reverse) range.to = Math.min(time, range.to ?? time)
    else if (time !== undefined) range.from = Math.max(time, range.from ?? time)
    const windows = store as WindowedValues
    return read.key === undefined ? windows.fetchAll(range) : windows.fetch(keyOf(read.key), range)
  }
  const key = read.kind === "entry" ? keyOf(read.key) : { key: keyOf(read.key), start: read.start, end: read.end }
  const row = store.row(key, read.kind === "entry" ? read.asOf : undefined)
  return row === undefined ? [] : [{ key, ...row }]
}

const isBefore = (a: Binary, b: Binary, { reverse }: Paging): boolean => (reverse ? a > b : a < b)

/** Reads those of the requested partitions that the thread has. */
export function readPage(thread: StreamThread, found: FoundStore, request: PageRequest): Page {
  const readable = readablePartitions(thread, found, request.lagMax)
  const partitions = [...new Set(request.partitions)].filter((partition) => readable.has(partition))
  const { keys, encode } = pageCodec(found.store)
  const keyOf = (key?: Binary) => (key === undefined ? undefined : keys.decode(key))
  const stores = partitions.map((partition) => openAfter(found.store, readable.get(partition)!, request))
  function* encoded(): Iterable<PageEntry> {
    for (const entry of merged(stores, (store: KeyValues) => entriesOf(store, request, keyOf), request.reverse)) {
      const each = encode(entry)
      if (request.after === undefined || isBefore(request.after, each[0], request)) yield each
    }
  }
  return { partitions, ...firstPage(encoded(), request) }
}

/** Several tasks can have the same key in the store of a processor. A page has all of these entries or none. */
function firstPage(sorted: Iterable<PageEntry>, { limit }: Paging): Omit<Page, "partitions"> {
  const entries: PageEntry[] = []
  let bytes = 0
  for (const entry of sorted) {
    const isFull = entries.length >= limit || bytes >= pageBytes
    if (isFull && entry[0] !== entries.at(-1)?.[0]) return { entries, hasMore: true }
    entries.push(entry)
    bytes += entry[0].length + entry[1].length
  }
  return { entries, hasMore: false }
}

/** The pages have different partitions. The result ends where the first incomplete one ends. */
export function joinPages(pages: readonly Page[], paging: Paging): Page {
  const ends = pages.flatMap(({ entries, hasMore }) => (hasMore ? entries.at(-1)![0] : []))
  const sorted = pages
    .flatMap(({ entries }) => entries)
    .filter(([id]) => !ends.some((end) => isBefore(end, id, paging)))
    .sort(([a], [b]) => (a === b ? 0 : isBefore(a, b, paging) ? -1 : 1))
  const { entries, hasMore } = firstPage(sorted, paging)
  return { partitions: pages.flatMap(({ partitions }) => partitions), entries, hasMore: hasMore || ends.length > 0 }
}
