/** Builds the topology of the streams workload. All parts write to one topic, with keys of the form "part key". */
import { json, string } from "../../../src/client/typed/codecs.js"
import { topic } from "../../../src/client/typed/topic.js"
import type { Stream } from "../../../src/streams/dsl/stream.js"
import type { Table } from "../../../src/streams/dsl/table.js"
import { type Topology, topology } from "../../../src/streams/dsl/topology.js"
import { tumbling } from "../../../src/streams/dsl/windows.js"
import { customerOf, type Event, graceMs, joinMs, windowMs } from "./model.js"
import type { Part, StreamsRunOptions } from "./options.js"

const texts = (name: string) => topic(name, { key: string, value: string })
const eventsIn = (name: string) => topic(name, { key: string, value: json<Event>() })
export const resultsTopic = "results"

/** `call` is the asynchronous work for one event. */
export function topologyOf({ parts, final }: StreamsRunOptions, call: () => Promise<void>): Topology {
  const app = topology()
  const write = <K, V>(part: Part, stream: Stream<K, V>, result: (value: V, key: K) => readonly [unknown, unknown]) =>
    stream
      .map((value, key) => {
        const [name, text] = result(value, key)
        return { key: `${part} ${name}`, value: text === null ? null : String(text) }
      })
      .to(texts(resultsTopic))
  const row = (value: unknown, key: unknown) => [key, value] as const
  const events = app
    .stream(eventsIn("events"))
    .dropNullValues()
    .mapValues(async (event) => call().then(() => event), { concurrency: 4 })
  write("copies", events, ({ id, user }) => [id, user])
  if (parts.includes("unique")) {
    const first = events.deduplicate("1h", { by: ({ page }) => page }).mapValues((event) => call().then(() => event))
    write("unique", first, ({ id, user, page }) => [`${user}/${page}`, id])
  }
  if (parts.includes("counts")) {
    const pages = events.groupBy(({ page }) => page, { name: "pages" })
    write("counts", pages.count({ store: "counts" }).toStream(), row)
  }
  if (parts.includes("windows")) {
    const windows = events
      .groupByKey()
      .windowedBy(tumbling(windowMs, { grace: graceMs, ...(final === "emit" && { emit: "final" }) }))
      .aggregate(
        () => "",
        (ids, { id }) => `${ids}${id},`,
        { store: "windows" },
      )
    const closed = final === "emit" ? windows : windows.suppress("close")
    write("windows", closed.toStream(), (ids, { key, start }) => [`${key}@${start}`, ids])
  }
  if (parts.includes("pairs")) {
    const ofKind = (wanted: Event["kind"]) => events.filter(({ kind }) => kind === wanted || kind === "last")
    const pairs = ofKind("view").leftJoin(ofKind("buy"), (view, buy) => ({ view, buy: buy?.id ?? "none" }), {
      ...{ name: "pairs", within: joinMs, grace: graceMs },
    })
    const ofViews = pairs.filter(({ view }) => view.kind === "view")
    write("pairs", ofViews, ({ view, buy }) => [`${view.id}+${buy}`, view.user])
  }
  if (parts.includes("matches")) {
    const clicks = app.stream(eventsIn("clicks")).dropNullValues()
    const options = { name: "matches", within: joinMs, grace: "1h" } as const
    const matches = events.join(clicks, (event, click) => `${event.id}+${click.id}`, options)
    write("matches", matches, (ids, user) => [ids, user])
  }
  const tables = new Map<string, Table<string, string>>()
  const table = (name: string) => tables.get(name) ?? tables.set(name, app.table(texts(name))).get(name)!
  if (parts.includes("addresses")) {
    const joined = table("customers").join(table("addresses"), (customer, address) => `${customer} at ${address}`)
    write("addresses", joined.toStream(), row)
    const counts = joined.groupBy((value) => ({ key: "all", value })).count()
    write("addresses", counts.toStream(), (count, key) => [key, count || null])
  }
  if (parts.includes("orders")) {
    const joined = table("orders").join(table("customers"), (order, customer) => `${order} of ${customer}`, {
      on: customerOf,
    })
    write("orders", joined.toStream(), row)
  }
  if (parts.includes("customers")) {
    const counts = table("orders")
      .groupBy((order) => ({ key: customerOf(order), value: order }))
      .count()
    write("customers", counts.toStream(), (count, key) => [key, count || null])
  }
  return app
}
