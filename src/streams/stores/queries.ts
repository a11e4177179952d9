/** Finds the store that a query names, and reads it across the partitions that are here. */
import type { Windowed } from "../codecs.js"
import { GlobalTable, Table, type TableOf } from "../dsl/table.js"
import { TopologyError } from "../errors.js"
import type { StoreSpec } from "../plan/graph.js"
import type { Plan, StorePlan, Subtopology } from "../plan/plan.js"
import type { ByteStore } from "../state/byte-store.js"
import type { KeyValueReader, KeyValues } from "./key-value-store.js"
import { accessWithoutTask, type StoreEntry } from "./logged-store.js"
import type { WindowedValues, WindowReader } from "./window-store.js"

/** A table, a global table, the store of a processor, or the name of a store. */
export type Queryable = TableOf<unknown, unknown> | GlobalTable<unknown, unknown> | StoreSpec | string

/** The type of the reader. For a name it is not known. */
export type ReaderOf<T> = T extends { readonly types?: { readonly key: infer K; readonly value: infer V } }
  ? [K] extends [Windowed<infer Inner>]
    ? WindowReader<Inner, V>
    : KeyValueReader<K, V>
  : T extends StoreSpec<infer Store>
    ? Omit<Store, "put" | "delete">
    : KeyValueReader<unknown, unknown> & WindowReader<unknown, unknown>

/** `subtopology` is undefined for a global table. */
export const queryableStores = (plan: Plan) =>
  [
    ...plan.subtopologies.flatMap((subtopology) => subtopology.stores.map((store) => ({ store, subtopology }))),
    ...plan.globalTables.map(({ store }) => ({ store, subtopology: undefined })),
  ].filter(({ store }) => store.spec.kind !== "internal")

/** Errors: TopologyError. */
export function findStore(
  plan: Plan,
  what: Queryable,
): { readonly store: StorePlan; readonly subtopology: Subtopology | undefined } {
  const all = queryableStores(plan)
  const spec =
    what instanceof Table ? what.table.store : what instanceof GlobalTable ? what.store : (what as StoreSpec | string)
  if (spec === undefined)
    throw new TopologyError(
      `the table ${(what as TableOf<unknown, unknown>).table.node.name} cannot be queried. Give it the option \`store\``,
    )
  const name = typeof spec === "string" ? spec : spec.name
  const found = all.find(({ store }) => store.name === name)
  if (found !== undefined) return found
  throw new TopologyError(
    `there is no store ${name}. The stores are: ${all.map(({ store }) => store.name).join(", ") || "none"}`,
  )
}

type Entry = StoreEntry<unknown, unknown>

/** Merges the sorted entries of several stores. */
export function* merged(
  stores: readonly (KeyValues | WindowedValues)[],
  entriesOf: (store: never) => Iterable<Entry>,
  isReversed: boolean | undefined,
): Iterable<Entry> {
  const heads = stores.map((store) => {
    const entries = entriesOf(store as never)[Symbol.iterator]()
    const next = (): { readonly entry: Entry; readonly id: string } | undefined => {
      const { done, value } = entries.next()
      return done ? undefined : { entry: value, id: stores.length > 1 ? store.idOf(value.key) : "" }
    }
    return { next, head: next() }
  })
  for (;;) {
    let first: (typeof heads)[number] | undefined
    for (const each of heads)
      if (each.head && (first === undefined || each.head.id < first.head!.id !== (isReversed === true))) first = each
    if (first === undefined) return
    yield first.head!.entry
    first.head = first.next()
  }
}

/** `partitions` returns the bytes of the store in each task. A key is in only one of them. */
export function storeReader({ name, spec }: StorePlan, partitions: () => readonly ByteStore[]): ReaderOf<string> {
  const isWindowed = spec.kind === "window" || spec.kind === "session"
  const open = <Store>(call: string, needsWindows = isWindowed): Store[] => {
    if (needsWindows !== isWindowed)
      throw new TopologyError(
        `the store ${name} has ${isWindowed ? "" : "no "}windows. Use ${isWindowed ? "fetch or fetchAll" : "get or range"} instead of ${call}`,
      )
    return partitions().map((bytes) => spec.open(accessWithoutTask(bytes)) as Store)
  }
  const firstOf = <T>(found: readonly (T | undefined)[]): T | undefined => found.find((each) => each !== undefined)
  type Entries = Iterable<StoreEntry<Windowed<unknown>, unknown>>
  return {
    get: (key: unknown) => firstOf(open<KeyValues>("get").map((store) => store.get(key))),
    entry: (key, asOf) => firstOf(open<KeyValues>("entry", false).map((store) => store.entry(key, asOf))),
    range: (range) => merged(open("range", false), (store: KeyValues) => store.range(range), range?.reverse),
    fetch: (key, range) =>
      merged(open("fetch", true), (store: WindowedValues) => store.fetch(key, range), range?.reverse) as Entries,
    fetchAll: (range) =>
      merged(open("fetchAll", true), (store: WindowedValues) => store.fetchAll(range), range?.reverse) as Entries,
  }
}
