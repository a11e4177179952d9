/** The routes that list the stores of an application, and read keys, ranges and windows from all its processes. */
import { types } from "node:util"
import { withoutAdvice } from "../../client/errors.js"
import { storedCodecOf } from "../formats/stored-codec.js"
import * as v from "valibot"
import { bytes, string } from "../../client/typed/codecs.js"
import { thrownText } from "../../client/thrown-text.js"
import { badField, Problem } from "../../core/http/problem.js"
import { integerText, jsonAnswer, type Route, route, textAnswer } from "../../core/http/route.js"
import type { Binary } from "../binary.js"
import { defaultCodec } from "../default-codec.js"
import { StreamsError, TopologyError } from "../errors.js"
import type { Plan } from "../plan/plan.js"
import { checkRead } from "../queries/app-reader.js"
import { type FoundStore, hasWindows, QueryError } from "../queries/local-stores.js"
import { pageCodec, pageEntriesMax, type Read } from "../queries/pages.js"
import { queryTimeoutMsDefault, type Router } from "../queries/router.js"
import { findStore, queryableStores } from "../stores/queries.js"

const limitDefault = 100
const timeoutMsMax = 60_000

/** Errors: Problem 404. */
export function storeNamed(plan: Plan, name: string): FoundStore {
  try {
    return findStore(plan, name)
  } catch (error) {
    const problem = { status: 404, slug: "unknown-store", title: "The store does not exist", field: "store" }
    throw new Problem({ ...problem, detail: (error as Error).message, remedy: "GET /stores lists all stores" })
  }
}

/** Converts the errors of queries to problems. */
export async function answering(work: () => Promise<Response>): Promise<Response> {
  try {
    return await work()
  } catch (error) {
    if (error instanceof TopologyError)
      throw badField("store", withoutAdvice(error), "GET /stores shows the kind and the paths of each store")
    if (!(error instanceof QueryError || error instanceof StreamsError)) throw error
    const { retriable, message: detail } = error
    if (!retriable)
      throw new Problem({
        status: 500,
        slug: "query-failed",
        title: "The query has failed",
        detail,
        kafka: "UNKNOWN_SERVER_ERROR",
      })
    const remedy = "try again later, or add standby=true"
    throw new Problem({
      status: 503,
      slug: "store-not-ready",
      title: "The store is not ready",
      detail,
      remedy,
      kafka: "REBALANCE_IN_PROGRESS",
      retriable,
    })
  }
}

const keyFormats = ["text", "json", "base64"] as const

function keyFormatOf({ store }: FoundStore): (typeof keyFormats)[number] {
  const key = storedCodecOf(store.spec, "key").unrecorded
  return key === string || key === defaultCodec ? "text" : key === bytes ? "base64" : "json"
}

/** JSON for the values that it lacks. `this[name]` is the value before its `toJSON`. */
function plain(this: Record<string, unknown>, name: string, value: unknown): unknown {
  const original = this[name]
  if (types.isUint8Array(original)) return Buffer.from(original).toString("base64")
  if (types.isMap(value) || types.isSet(value)) return [...value]
  return typeof value === "bigint" ? String(value) : value
}

const described = <Schema extends v.GenericSchema>(schema: Schema, text: string) =>
  v.pipe(v.optional(schema), v.description(text))
const flag = (text: string) => described(v.picklist(["true", "false"]), text)
const time = (name: string, text: string) => described(integerText(name, 0, Number.MAX_SAFE_INTEGER), text)

const common = {
  keyFormat: described(v.picklist(keyFormats), "How keys are written in the request. GET /stores has the default."),
  standby: flag("A standby task may answer if the active one cannot. Its entries may be old."),
  timeoutMs: described(
    integerText("timeoutMs", 0, timeoutMsMax),
    `How long to wait for partitions that are moving or being restored. Default: ${queryTimeoutMsDefault}.`,
  ),
}
const paging = {
  limit: described(integerText("limit", 1, pageEntriesMax), `Entries of a page. Default: ${limitDefault}.`),
  after: described(
    v.pipe(v.string(), v.regex(/^[\w-]{2,}$/, "write the value of `next` from the previous page")),
    "`next` of the previous page.",
  ),
  reverse: flag("The last entry comes first."),
}
type Query = v.InferOutput<v.StrictObjectSchema<typeof common & typeof paging, undefined>>

const entrySchema = v.strictObject({ key: v.unknown(), value: v.unknown(), timestamp: v.number() })
const pageSchema = v.strictObject({ entries: v.array(entrySchema), next: v.nullable(v.string()) })
const shared = {
  method: "GET",
  tag: "Stores",
  params: v.strictObject({ store: v.string() }),
  answers: { 200: { description: "A page. `next` is null on the last one.", schema: pageSchema } },
  problems: { 404: "there is no such store", 503: "a partition has not answered in time" },
} as const

export function storeRoutes(plan: Plan, router: Router): Route[] {
  type KeyOf = (field: string, text: string | undefined) => Binary | undefined
  async function read(name: string, query: Query, readOf: (keyOf: KeyOf) => Read) {
    const found = storeNamed(plan, name)
    const { keys, decode } = pageCodec(found.store)
    const { keyFormat = keyFormatOf(found), limit = limitDefault, timeoutMs } = query
    await router.started(found, { timeout: timeoutMs })
    const wanted = readOf((field, text) => {
      if (text === undefined) return undefined
      try {
        const key = keys.encode(
          keyFormat === "text" ? text : keyFormat === "json" ? JSON.parse(text) : Buffer.from(text, "base64"),
        )
        keys.decode(key)
        return key
      } catch (error) {
        const detail = `${field} is not a key of this store as ${keyFormat}: ${thrownText(error)}`
        throw badField(field, detail, "correct it, or set keyFormat to text, json or base64")
      }
    })
    checkRead(found.store, wanted)
    const after = query.after && Buffer.from(query.after, "base64url").toString("latin1")
    if (after !== undefined && !(hasWindows(found.store) ? /^D.{12}/s : /^K/).test(after))
      throw badField(
        "after",
        "after is not a position in this store",
        "write the value of `next` from the previous page",
      )
    const options = { timeout: timeoutMs, standby: query.standby === "true" }
    const { entries, hasMore } = await router.read(
      found,
      wanted,
      { limit, after, reverse: query.reverse === "true" },
      options,
    )
    const next = hasMore ? Buffer.from(entries.at(-1)![0], "latin1").toString("base64url") : null
    return { entries: entries.map(decode), next }
  }
  const page = (name: string, query: Query, readOf: (keyOf: KeyOf) => Read) =>
    answering(async () => textAnswer(JSON.stringify(await read(name, query, readOf), plain)))

  const stores = queryableStores(plan).map((found) => {
    const { name, spec } = found.store
    const paths = (hasWindows(found.store) ? ["windows"] : ["entry", "range"]).map((last) => `/stores/${name}/${last}`)
    return { name, kind: spec.kind, isGlobal: found.subtopology === undefined, keyFormat: keyFormatOf(found), paths }
  })
  return [
    route({
      name: "listStores",
      ...{ method: "GET", path: "/stores", tag: "Stores", summary: "List the stores" },
      answers: { 200: { description: "Name, kind, default of keyFormat and paths of each store" } },
      handle: () => jsonAnswer({ stores }),
    }),
    route({
      name: "readEntry",
      ...{ ...shared, path: "/stores/{store}/entry", summary: "Read the entry of a key" },
      query: v.strictObject({
        key: v.string(),
        asOf: time("asOf", "For a versioned store: the version that was valid at this time."),
        ...common,
      }),
      answers: { 200: { description: "The entry", schema: entrySchema } },
      problems: { ...shared.problems, 404: "there is no such store or key" },
      handle: ({ params: { store }, query }) =>
        answering(async () => {
          const found = await read(store, query, (keyOf) => ({
            kind: "entry",
            key: keyOf("key", query.key)!,
            asOf: query.asOf,
          }))
          if (found.entries.length > 0) return textAnswer(JSON.stringify(found.entries[0], plain))
          const detail = `the store ${store} has no key ${query.key}`
          throw new Problem({ status: 404, slug: "unknown-key", title: "The key does not exist", field: "key", detail })
        }),
    }),
    route({
      name: "readRange",
      ...{ ...shared, path: "/stores/{store}/range", summary: "Read entries in the order of the bytes of their keys" },
      query: v.strictObject({
        from: described(v.string(), "The lowest key."),
        to: described(v.string(), "The highest key."),
        prefix: described(v.string(), "Only keys whose bytes start with those of this key."),
        ...paging,
        ...common,
      }),
      handle: ({ params, query }) =>
        page(params.store, query, (keyOf) => ({
          kind: "range",
          from: keyOf("from", query.from),
          to: keyOf("to", query.to),
          prefix: keyOf("prefix", query.prefix),
        })),
    }),
    route({
      name: "readWindows",
      ...{ ...shared, path: "/stores/{store}/windows", summary: "Read windows or sessions, oldest first" },
      query: v.strictObject({
        key: described(v.string(), "Default: all keys."),
        from: time("from", "Windows that start, or sessions that end, at this time or later."),
        to: time("to", "Windows or sessions that start at this time or earlier."),
        ...paging,
        ...common,
      }),
      handle: ({ params, query }) =>
        page(params.store, query, (keyOf) => ({
          kind: "windows",
          key: keyOf("key", query.key),
          from: query.from,
          to: query.to,
        })),
    }),
  ]
}
