import assert from "node:assert/strict"
import { test } from "node:test"
import { byTier, sampler } from "../../../verify/harness/series.js"
import * as v from "valibot"
import { type Codec, json, string } from "../../client/typed/codecs.js"
import { double, long } from "../codecs.js"
import { defaultCodec } from "../default-codec.js"
import type { Table } from "../dsl/table.js"
import { type Topology, topology } from "../dsl/topology.js"
import { hopping, sliding, tumbling } from "../dsl/windows.js"
import { inVersionsWorld, type Loose, named, out, type VersionsWorld } from "./fixtures/versions-world.js"

interface Version {
  readonly app: Topology
  /** Sends the input of this version. */
  feed(): Promise<void>
}
type Build = (w: VersionsWorld) => Version
type CodecOf = (w: VersionsWorld) => Codec<Loose>

const field = (name: string, more?: object): object => ({ name, type: "int", ...more })
const price: CodecOf = (w) => w.avro(field("price"))
const discounted: CodecOf = (w) => w.avro(field("price"), field("discount", { default: 0 }))
const id: CodecOf = (w) => w.avro(field("id"))
const plain: CodecOf = () => json()
const checked: CodecOf = () => json(v.object({ price: v.number() }))
const add = (one: Loose, other: Loose) => (one.price ? { ...one, price: one.price + other.price } : one + other)

interface SumOptions {
  readonly maps?: boolean
  readonly regroups?: boolean
  readonly key?: readonly [CodecOf, unknown]
  readonly stored?: CodecOf
}

const sum =
  (codec: CodecOf, value: unknown, { maps, regroups, key, stored }: SumOptions = {}): Build =>
  (w) => {
    const app = topology()
    const source = named("a", codec(w), key?.[0](w))
    const values = maps ? app.stream(source).mapValues((each) => each) : app.stream(source)
    const grouped = regroups ? values.groupBy((_, each) => each) : values.groupByKey()
    grouped.reduce(add, { store: "s", value: stored?.(w) }).to(out)
    return { app, feed: () => w.send(source, [key?.[1] ?? "k", value]) }
  }

/** Without `row`, it asks for the stored one. */
const lookup =
  (codec: CodecOf, row?: unknown, options: object = {}, kind: "table" | "globalTable" = "table"): Build =>
  (w) => {
    const app = topology()
    const [rows, questions] = [named("a", codec(w)), named("b", string)]
    const table = app[kind](rows, { store: "s", ...options }) as Table<Loose, Loose>
    app
      .stream(questions)
      .join(table, (_, found) => found, kind === "table" ? { row: "current" } : {})
      .to(out)
    return { app, feed: () => (row === undefined ? w.send(questions, ["k", "?"]) : w.send(rows, ["k", row])) }
  }

const orders =
  (use: (table: Table<Loose, Loose>) => void, store?: string): Build =>
  (w) => {
    const app = topology()
    use(app.table(named("a", string), { store }))
    return { app, feed: () => w.send(named("a", string), ["k", "open"]) }
  }
const copy = (table: Table<Loose, Loose>) => table.to(out)
const byStatus = (table: Table<Loose, Loose>) =>
  table
    .groupBy((key, value) => ({ key, value }))
    .count()
    .to(out)

const ids = [1, 2, 3, 4]
/** The first version gets both tables, the second one updates of the right table. */
const foreign =
  (codec: CodecOf, name: string): Build =>
  (w) => {
    const app = topology()
    const [left, right] = [named("a", codec(w), id(w)), named("b", string, id(w))]
    const on = (row: Loose) => ({ id: row.price })
    app
      .table(left)
      .join(app.table(right), (row, other) => `${other} ${row.discount}`, { on })
      .to(out)
    const feed = async () => {
      for (const each of ids) await w.send(right, [{ id: 10 * each }, name])
      if (name === "old") for (const each of ids) await w.send(left, [{ id: each }, { price: 10 * each }])
    }
    return { app, feed }
  }

const [hundred, five, total] = [{ price: 100 }, { price: 5 }, { price: 105 }]
const evolved = { k: { price: 100, discount: 0 } }
const asDefault = { value: defaultCodec }
const renamed: CodecOf = (w) => w.avro(field("cost", { aliases: ["price"] }))
const required: CodecOf = (w) => w.avro(field("price"), field("tax"))
const decimal =
  (logicalTypes: boolean): CodecOf =>
  (w) =>
    w.schema({ avro: { type: "bytes", logicalType: "decimal", precision: 9, scale: 2 }, logicalTypes })
const protobuf =
  (more: string): CodecOf =>
  (w) =>
    w.schema({ protobuf: `syntax = "proto3"; message Row { int32 price = 1; ${more} }` })
const jsonSchema: CodecOf = (w) => w.schema({ json: { type: "object" } })
const hex: CodecOf = () => ({ encode: (n) => n.toString(16), decode: (text) => Number.parseInt(String(text), 16) })

const counted =
  (windows: Loose): Build =>
  (w) => {
    const app = topology()
    const source = named("a", plain(w))
    app
      .stream(source)
      .groupByKey()
      .windowedBy(windows)
      .count({ store: "s" })
      .toStream()
      .selectKey(() => "k")
      .to(out)
    return { app, feed: () => w.send(source, ["k", 1]) }
  }

/** The results of a recomputation, or the refusal. "unrecorded": the first version has not recorded its codecs. */
// biome-ignore format: a table
const pairs: [string, Build, Build, object | RegExp, "unrecorded"?][] = [
  ["a new mapValues", sum(plain, 100), sum(plain, 5, { maps: true }), { k: 105 }],
  ["a removed mapValues", sum(plain, 100, { maps: true }), sum(plain, 5), { k: 105 }],
  ["a new mapValues and a regrouping", sum(plain, 100, { regroups: true }), sum(plain, 5, { regroups: true, maps: true }), { k: 105 }],
  ["a new mapValues on Avro", sum(price, hundred), sum(price, five, { maps: true }), { k: total }],
  ["a new mapValues on longs", sum(() => long, 100), sum(() => long, 5, { maps: true }), /codec "long".*option `value`/],
  ["the remedy for longs", sum(() => long, 100), sum(() => long, 5, { maps: true, stored: () => long }), { k: 105 }],
  ["new validation", lookup(plain, hundred), lookup(checked), { k: hundred }],
  ["removed validation", lookup(checked, hundred), lookup(plain), { k: hundred }],
  ["new validation with a default", lookup(plain, hundred), lookup(() => json(v.object({ price: v.number(), discount: v.optional(v.number(), 0) }))), evolved],
  ["validation that old rows fail", lookup(plain, { price: "x" }), lookup(checked), /cannot be decoded.* price/],
  ["another size of windows", counted(tumbling("1d", { grace: 0 })), counted(tumbling("2d", { grace: 0 })), /store s .*86400000 ms.*removedStores/],
  ["another advance of windows", counted(tumbling("1d", { grace: 0 })), counted(hopping("1d", "12h", { grace: 0 })), /every 43200000 ms/],
  ["another kind of windows", counted(tumbling("1d", { grace: 0 })), counted(sliding("1d", { grace: 0 })), /as "sliding/],
  ["another grace of windows", counted(tumbling("1d", { grace: 0 })), counted(tumbling("1d", { grace: "1h" })), { k: 2 }],
  ["a table that becomes versioned", lookup(plain, 1), lookup(plain, 1, { versioned: "1h" }), /as "versioned"/],
  ["double for long", sum(() => long, 100), sum(() => double, 5), /values of the store s .*"long".*"double"/],
  ["JSON for strings", sum(() => string, "100"), sum(plain, 5), /"string".*"json"/],
  ["an own codec for JSON", sum(plain, 100), sum(hex, 5), /"json".*"custom"/],
  ["another codec of keys", sum(plain, 100), sum(plain, 5, { key: [plain, "k"] }), /keys of the store s/],
  ["a regrouping that moves keys", sum(plain, 100, { key: [plain, "k"] }), sum(plain, 5, { key: [plain, "k"], regroups: true }), /keys of the store s/],
  ["the same Avro keys", sum(plain, 100, { key: [id, { id: 1 }] }), sum(plain, 5, { key: [id, { id: 1 }] }), { 1: 105 }],
  ["an evolved schema of keys", sum(plain, 100, { key: [price, five] }), sum(plain, 5, { key: [discounted, five] }), /keys of the store s/],
  ["a new Avro field", lookup(price, hundred), lookup(discounted), evolved],
  ["a new Avro field in a global table", lookup(price, hundred, {}, "globalTable"), lookup(discounted, undefined, {}, "globalTable"), evolved],
  ["another codec of a global table", lookup(() => string, "100", {}, "globalTable"), lookup(plain, undefined, {}, "globalTable"), { k: 100 }],
  ["a new Avro field without a default", lookup(price, hundred), lookup(required), /tax/],
  ["an evolved aggregate", sum(plain, hundred, { stored: price }), sum(plain, five, { stored: discounted }), { k: { ...total, discount: 0 } }],
  ["a sum that is no Avro int", sum(price, { price: 2 ** 31 - 1 }), sum(price, five), { k: { price: 2 ** 31 + 4 } }],
  ["an evolved row in a foreign-key join", foreign(price, "old"), foreign(discounted, "new"), Object.fromEntries(ids.map((each) => [each, "new 0"]))],
  ["a new aggregation of a table", orders(copy, "s"), orders(byStatus, "s"), /store s-count is new.*table s .*reset app/],
  ["a new aggregation of a table without a store", orders(copy), orders(byStatus), /is new/],
  ["a new store of a filter", orders(copy, "s"), orders((table) => table.filter(() => true, { store: "f" }), "s"), /store f is new/],
  ["a new count of a table's updates", orders(copy, "s"), orders((table) => table.toStream().groupByKey().count().to(out), "s"), { k: 1 }],
  ["a new Avro field for rows of the default codec", lookup(price, hundred, asDefault), lookup(discounted), evolved, "unrecorded"],
  ["a renamed Avro field for rows of the default codec", lookup(price, hundred, asDefault), lookup(renamed), { k: { cost: 100 } }, "unrecorded"],
  ["logical types", lookup(decimal(false), Buffer.of(3, 231)), lookup(decimal(true)), { k: "9.99" }],
  ["logical types for rows of the default codec", lookup(decimal(false), Buffer.of(3, 231), asDefault), lookup(decimal(true)), { k: "9.99" }, "unrecorded"],
  ["a new Protobuf field", lookup(protobuf(""), hundred), lookup(protobuf("optional int32 tax = 2;")), { k: hundred }],
  ["a new mapValues on JSON Schema", sum(jsonSchema, hundred), sum(jsonSchema, five, { maps: true }), { k: total }],
  ["Avro of Kafka Streams", lookup(price, hundred), lookup(discounted), evolved, "unrecorded"],
  ["JSON of Kafka Streams", lookup(plain, hundred), lookup(checked), { k: hundred }, "unrecorded"],
  ["longs of Kafka Streams", sum(() => long, 100), sum(() => long, 5, { maps: true }), /another codec/, "unrecorded"],
]

const isSampled = sampler(3)

for (const [index, [name, before, after, expected, unrecorded]] of pairs.entries())
  if (isSampled())
    test(`a new version ${expected instanceof RegExp ? "is refused" : "continues"}: ${name}`, async () => {
      // The second machine has no state folder yet.
      for (const machine of byTier([name.includes("global") || index % 2 === 0 ? "one" : "two"], ["one", "two"]))
        await inVersionsWorld(async (w) => {
          const [first, second] = [before(w), after(w)]
          const options = { stateDir: "/state" }
          const { app } = await w.t.start("one", first.app, options)
          await first.feed()
          await w.results()
          await app.close()
          if (unrecorded) await w.t.admin.deleteTopics(["app-ottla-codecs"])
          const starting = w.t.start(machine, second.app, options)
          if (expected instanceof RegExp) {
            await assert.rejects(starting, expected)
            await w.t.start(machine, before(w).app, options)
            return
          }
          await starting
          await second.feed()
          assert.deepEqual(await w.results(), expected)
        })
    })

for (const [name, before, after] of [
  ["a new mapValues", sum(plain, five), sum(plain, five, { maps: true })],
  ["an evolved schema", sum(price, five, { regroups: true }), sum(discounted, five, { regroups: true })],
] as const)
  test(`two versions run at once, and the old one continues alone: ${name}`, () =>
    inVersionsWorld(async (w) => {
      const keys = [..."abcdefgh"]
      const source = named("a", name === "a new mapValues" ? json() : price(w))
      const round = async (count: number) => {
        await w.send(source, ...keys.map((key) => [key, five] as const))
        const prices = async () => Object.values(await w.results()).map((row: Loose) => row.price)
        await w.t.until("all sums are right", async () => String(await prices()) === String(keys.map(() => 5 * count)))
      }
      await w.t.start("one", before(w).app)
      await round(1)
      const { app } = await w.t.start("two", after(w).app)
      await w.t.until("the new version has tasks", () => app.tasks.some(({ task }) => task), 120_000)
      await round(2)
      await app.close()
      await round(3)
    }))

test("after a reset, a store can have another codec", () =>
  inVersionsWorld(async (w) => {
    const first = sum(plain, 100, { stored: () => long })(w)
    const { app } = await w.t.start("one", first.app)
    await first.feed()
    await w.results()
    await app.close()
    await w.t.admin.deleteGroups(["app"])
    await w.t.admin.deleteTopics(["app-s-changelog"])
    const second = sum(plain, 0.5, { stored: () => double })(w)
    await w.t.start("one", second.app)
    await second.feed()
    assert.deepEqual(await w.results(), { k: 100.5 })
  }))

test("the start and a query wait for the schemas of the stores", () =>
  inVersionsWorld(async (w) => {
    const build = sum(price, five, { key: [id, { id: 1 }] })
    const first = await w.t.start("one", build(w).app)
    await build(w).feed()
    await w.results()
    await first.app.close()
    w.status = 503
    const { app, warnings } = w.t.create("one", build(w).app)
    const both = Promise.all([app.query("s").get({ id: 1 }), app.start()])
    await w.t.until("it warns", () => /waits for the schema registry/.test(warnings.join()))
    w.status = undefined
    assert.deepEqual((await both)[0], five)
  }))

for (const [name, codec] of [
  ["JSON with a schema", checked],
  ["Avro", price],
] as const)
  test(`a dead letter behind a repartition topic has the codec of its source, and can be replayed: ${name}`, () =>
    inVersionsWorld(async (w) => {
      let isBroken = true
      const app = topology()
      const source = named("a", codec(w))
      app
        .stream(source)
        .groupBy(() => "shop")
        .aggregate(
          () => 0,
          (before, row) => (isBroken ? assert.fail() : before + row.price),
        )
        .to(out)
      await w.t.start("one", app, { onError: "deadLetter", deadLetterTopic: "dead" })
      await w.send(source, ["k", five])
      await w.results()
      const letter = (await w.t.read("dead"))[0]!
      assert.deepEqual((await source.decode(letter)).value, five)
      isBroken = false
      const header = (part: string) =>
        String(letter.headers.find(({ key }) => key === `__streams.errors.${part}`)!.value)
      await w.t.send({
        topic: header("topic"),
        partition: Number(header("partition")),
        key: letter.key,
        value: letter.value,
      })
      assert.deepEqual(await w.results(), { shop: 5 })
    }))
