/** The typed reader of `app.query`: the reads of a store, for all processes of the application. */
import { advising } from "../../client/errors.js"
import { durationOption, limitOption } from "../../client/options/options.js"
import type { Windowed } from "../codecs.js"
import { TopologyError } from "../errors.js"
import type { StorePlan } from "../plan/plan.js"
import { checkedKeyRange, type KeyRange, type KeyValueReader } from "../stores/key-value-store.js"
import type { ReaderOf } from "../stores/queries.js"
import { checkedTimeRange, type TimeRange, type WindowReader } from "../stores/window-store.js"
import { type FoundStore, hasWindows } from "./local-stores.js"
import { pageCodec, pageEntriesMax, type Read } from "./pages.js"
import type { QueryOptions, Router } from "./router.js"
import { refuseUnknownOptions } from "../../client/options/unknown-options.js"

type Asynchronous<Reader> = {
  [Call in keyof Reader]: Reader[Call] extends (...args: infer Args) => infer Result
    ? (
        ...args: Args
      ) => Call extends "get" | "entry"
        ? Promise<Result>
        : Result extends Iterable<infer Entry>
          ? AsyncIterable<Entry>
          : never
    : never
}

/** Like the reader of `app.store`, but with promises and asynchronous iterators. */
export type QueryOf<T> = T extends string
  ? Asynchronous<KeyValueReader<unknown, unknown>> & Asynchronous<WindowReader<unknown, unknown>>
  : Asynchronous<ReaderOf<T>>

/** Errors: TopologyError if this kind of store does not have the read. */
export function checkRead(store: StorePlan, read: Read): void {
  const isWindowed = hasWindows(store)
  if (isWindowed !== read.kind.startsWith("window")) {
    const advice = isWindowed ? "Use fetch or fetchAll" : "Use get or range"
    throw advising(
      advice,
      new TopologyError(`the store ${store.name} has ${isWindowed ? "" : "no "}windows. ${advice}`),
    )
  }
  if (read.kind === "entry" && read.asOf !== undefined && store.spec.kind !== "versioned")
    throw new TopologyError(`asOf needs a store with the option \`versioned\`, and ${store.name} is not one`)
}

/** Errors: ConfigError. */
export function appReader(router: Router, found: FoundStore, options: QueryOptions): QueryOf<string> {
  refuseUnknownOptions("query", options, { timeout: true, standby: true, maxLag: true })
  durationOption("timeout", options.timeout, 0)
  limitOption("maxLag", options.maxLag, 0)
  const { keys, decode } = pageCodec(found.store)
  const encoded = (key: unknown) => (key === undefined ? undefined : keys.encode(key))
  async function* entries(readOf: () => Read, reverse?: boolean) {
    await router.started(found, options)
    const read = readOf()
    checkRead(found.store, read)
    for (let after: string | undefined; ;) {
      const page = await router.read(found, read, { limit: pageEntriesMax, reverse, after }, options)
      for (const entry of page.entries) yield decode(entry)
      if (!page.hasMore) return
      after = page.entries.at(-1)![0]
    }
  }
  const first = async (readOf: () => Read) => (await entries(readOf).next()).value
  const entry = async (key: unknown, asOf?: number) => first(() => ({ kind: "entry", key: keys.encode(key), asOf }))
  const window = ({ key, start, end }: Windowed<unknown>) =>
    first(() => ({ kind: "window", key: keys.encode(key), start, end }))
  const windows = (key: () => string | undefined, range?: TimeRange) => {
    const { from, to, reverse } = checkedTimeRange(range)
    return entries(() => ({ kind: "windows", key: key(), from: finite(from), to: finite(to) }), reverse)
  }
  const reader = {
    get: async (key: unknown) =>
      (await (hasWindows(found.store) ? window(key as Windowed<unknown>) : entry(key)))?.value,
    entry,
    range(range?: KeyRange<unknown>) {
      const { from, to, prefix, reverse } = checkedKeyRange(range)
      return entries(() => ({ kind: "range", from: encoded(from), to: encoded(to), prefix: encoded(prefix) }), reverse)
    },
    fetch: (key: unknown, range?: TimeRange) => windows(() => keys.encode(key), range),
    fetchAll: (range?: TimeRange) => windows(() => undefined, range),
  }
  return reader as QueryOf<string>
}

/** JSON has no infinite numbers. */
const finite = (time: number | undefined): number | undefined =>
  time === undefined ? undefined : Math.max(-1, Math.min(time, Number.MAX_SAFE_INTEGER))
