import assert from "node:assert/strict"
import { test } from "node:test"
import * as v from "valibot"
import {
  hopping,
  json,
  keyValueStore,
  long,
  type Stream,
  session,
  sliding,
  string,
  type Topology,
  TopologyError,
  testTopology,
  topic,
  topology,
  tumbling,
  windowed,
} from "../index.js"

interface Order {
  readonly customer: string
  readonly cents: number
}
const orders = topic("orders", { key: string, value: json<Order>() })
const customers = topic("customers", { key: string, value: json<{ name: string }>() })
const texts = topic("texts", { key: string, value: string })
const numbers = topic("numbers", { key: string, value: long })

const internalTopics = (app: Topology) =>
  app
    .plan("app")
    .subtopologies.flatMap((each) => [...each.repartitionSourceTopics, ...each.changelogTopics].map(({ name }) => name))

test("types follow from the topic to the result, and a result of another type does not compile", async () => {
  const app = topology()
  const minutes = tumbling("1m", { grace: 0 })
  const totals = app
    .stream(orders)
    .dropNullValues()
    .selectKey((order) => order.customer)
    .join(app.table(customers, { versioned: "1h" }), (order, customer) => ({ ...order, name: customer.name }))
    .mapValues(async (order) => order.cents)
    .groupByKey()
    .windowedBy(minutes)
    .aggregate(
      () => ({ cents: 0 }),
      (total, cents) => ({ cents: total.cents + cents }),
    )
  const sums = topic("sums", { key: windowed(string, minutes), value: long })
  totals.mapValues((total) => total.cents).to(sums)
  const unused = topology().stream(orders)
  // @ts-expect-error: a value can be null.
  unused.mapValues((order) => order.cents)
  // @ts-expect-error: the values are no numbers.
  unused.to(numbers)

  const driver = testTopology(app, { partitions: 3 })
  await driver.send(customers, { key: "ann", value: { name: "Ann" } })
  await driver.send(
    orders,
    [1, 2].map((cents) => ({ key: `order-${cents}`, value: { customer: "ann", cents } })),
  )
  const window = { key: "ann", start: 0, end: 60_000 }
  assert.deepEqual(
    (await driver.read(sums)).map(({ key, value }) => [key, value]),
    [
      [window, 1],
      [window, 3],
    ],
  )
  const cents: number | undefined = driver.store(totals).get(window)?.cents
  assert.equal(cents, 3)
})

test("a new operator without state renames no store and no internal topic", () => {
  const names = (change: (stream: Stream<string | null, string | null>) => Stream<string | null, string | null>) => {
    const app = topology()
    change(app.stream(texts))
      .groupBy((text) => text)
      .windowedBy(tumbling("1m", { grace: 0 }))
      .count()
    return internalTopics(app)
  }
  assert.deepEqual(
    names((stream) => stream),
    ["app-texts-tumbling-60000-count-repartition", "app-texts-tumbling-60000-count-changelog"],
  )
  assert.deepEqual(
    names((stream) => stream.filter(() => true).mapValues((text) => text)),
    names((stream) => stream),
  )
})

test("named joins, groupings and buffers have the internal topics of Kafka Streams", () => {
  const app = topology()
  const left = app.stream(texts).selectKey((text) => text)
  left.outerJoin(app.stream(numbers), () => "", { within: 1, grace: 0, name: "pairs" })
  left.groupByKey({ name: "words" }).count({ store: "counts" }).suppress(5, { name: "calm" })
  assert.deepEqual(internalTopics(app).sort(), [
    "app-calm-store-changelog",
    "app-counts-changelog",
    "app-pairs-left-repartition",
    "app-pairs-outer-other-join-store-changelog",
    "app-pairs-outer-shared-join-store-changelog",
    "app-pairs-outer-this-join-store-changelog",
    "app-words-repartition",
  ])
})

const refused: Record<string, readonly [(app: Topology) => unknown, RegExp]> = {
  "no source": [() => {}, /empty/],
  "two stores with one default name": [
    (app) => [1, 2].map(() => app.stream(texts).groupByKey().count()),
    /two stores have the name texts-count/,
  ],
  "a name that no topic can have": [(app) => app.table(texts, { store: "a/b" }), /cannot be the name of a topic/],
  "a misspelt option": [
    (app) => app.table(texts, { stor: "a" } as object),
    /^stor: table has no such option\. Did you mean store/,
  ],
  "a topic without codecs": [(app) => app.stream("texts" as never), /needs its codecs/],
  "one topic with two codecs": [
    (app) => [app.stream(texts), app.stream(topic("texts", numbers.codecs))],
    /Read a topic once/,
  ],
  "a join of streams without a window": [
    (app) => app.stream(texts).outerJoin(app.stream(numbers), () => 1, {} as never),
    /within/,
  ],
  "a join of streams without grace": [
    // @ts-expect-error: the type requires it too
    (app) => app.stream(texts).outerJoin(app.stream(numbers), () => 1, { within: "1m" }),
    /^the join texts-outerJoin-numbers needs the option `grace`.*\{ grace: 0 \}/,
  ],
  // @ts-expect-error: the type requires it too
  "tumbling windows without grace": [() => tumbling("1m"), /^tumbling needs the option `grace`.*\{ grace: 0 \}/],
  // @ts-expect-error: the type requires it too
  "hopping windows without grace": [() => hopping("2m", "1m", {}), /^hopping needs the option `grace`/],
  // @ts-expect-error: the type requires it too
  "sliding windows without grace": [() => sliding("1m", { emit: "final" }), /^sliding needs the option `grace`/],
  // @ts-expect-error: the type requires it too
  "sessions without grace": [() => session("1m", { grace: undefined }), /^session needs the option `grace`/],
  "too many windows per record": [() => hopping("1d", 1, { grace: 0 }), /10000 times the advance/],
  "a duration without a unit": [() => session("5", { grace: 0 }), /"5" is not a duration/],
  "a retention below size and grace": [
    (app) =>
      app
        .stream(texts)
        .groupByKey()
        .windowedBy(tumbling(10, { grace: 5 }))
        .count({ retention: 14 }),
    /need 15 ms/,
  ],
  "suppress until close without windows": [(app) => app.table(texts).suppress("close"), /no windows that close/],
  "a join of keys in the default codec with keys in another codec": [
    (app) =>
      app
        .stream(numbers)
        .groupBy((value) => value)
        .count()
        .join(app.table(topic("ids", { key: long, value: string })), () => 1),
    /would not find equal keys.*option `key`/,
  ],
  "retries of a processor with stores": [
    (app) => app.stream(texts).process(() => ({ process() {} }), { retry: {}, stores: [keyValueStore("seen")] }),
    /Move the call that can fail to mapValues/,
  ],
  "streams of two topologies": [(app) => app.stream(texts).merge(topology().stream(texts)), /different topologies/],
  "a store that the processor does not list": [
    (app) => app.stream(texts).process((context) => context.store(keyValueStore("seen")) && { process() {} }),
    /Add it to its option `stores`/,
  ],
  "joined topics with different numbers of partitions": [
    (app) => app.stream(texts).join(app.table(numbers), () => 1, { row: "current" }),
    /same number of partitions/,
  ],
}

for (const [what, [build, text]] of Object.entries(refused))
  test(`a topology with ${what} is refused with the remedy`, () => {
    const app = topology()
    assert.throws(
      () => {
        build(app)
        testTopology(app, { partitions: { numbers: 2 } })
      },
      (error) => error instanceof TopologyError && text.test(error.message),
    )
  })

test("a key that is grouped anew meets the table of its topic in every partition", async () => {
  const byNumber = topic("by-number", { key: long, value: string })
  const app = topology()
  app
    .stream(numbers)
    .selectKey((value) => value)
    .join(app.table(byNumber), (_, name) => name, { row: "current" })
    .mapValues((name) => name)
    .selectKey(() => "")
    .to(texts)
  const driver = testTopology(app, { partitions: 5 })
  const values = Array.from({ length: 20 }, (_, index) => index)
  await driver.send(
    byNumber,
    values.map((key) => ({ key, value: `n${key}` })),
  )
  await driver.send(
    numbers,
    values.map((value) => ({ key: "any", value })),
  )
  assert.deepEqual(
    (await driver.read(texts)).map(({ value }) => value),
    values.map((value) => `n${value}`),
  )
})

test("a foreign-key join answers across partitions", async () => {
  const app = topology()
  const named = app.table(orders).join(app.table(customers), (order, { name }) => `${name} ${order.cents}`, {
    on: (order) => order.customer,
    store: "named",
  })
  const driver = testTopology(app, { partitions: { orders: 3, customers: 4 } })
  const ids = ["a", "b", "c", "d", "e", "f"]
  await driver.send(
    orders,
    ids.map((key, cents) => ({ key, value: { customer: `c${cents % 2}`, cents } })),
  )
  await driver.send(
    customers,
    [0, 1].map((index) => ({ key: `c${index}`, value: { name: `N${index}` } })),
  )
  assert.deepEqual(
    [...driver.store(named).range()].map(({ key, value }) => [key, value]),
    ids.map((key, cents) => [key, `N${cents % 2} ${cents}`]),
  )
})

test("a table of a topic with an asynchronous codec is stored with the values that the codec returns", async () => {
  const schema = v.object({
    at: v.pipe(
      v.string(),
      v.transform((text) => new Date(text)),
    ),
  })
  const events = topic("events", { key: string, value: json(schema) })
  const app = topology()
  const table = app.table(events, { store: "last" })
  const driver = testTopology(app)
  await driver.send(events, { key: "a", value: { at: "2026-01-01" } })
  await driver.restart()
  assert.deepEqual(driver.store(table).get("a"), { at: new Date("2026-01-01") })
})

test("the description names operators, stores and topics, and the diagram keeps names as text", () => {
  const app = topology()
  app
    .stream(texts)
    .filter(() => true, { name: 'a"]<b>' })
    .groupByKey()
    .count({ store: "counts" })
    .to(numbers)
  const { text, mermaid } = app.describe()
  assert.match(text, /Source: texts-source \(topics: \[texts\]\)\n {6}--> a"\]<b>/)
  assert.match(text, /Processor: counts \(stores: \[counts\]\)/)
  assert.match(text, /Sink: numbers-sink \(topic: numbers\)/)
  assert.match(mermaid, /^flowchart TD\n/)
  assert.match(mermaid, /\("a#34;#93;#60;b#62;"\)/)
  assert.equal(mermaid.match(/-->/g)?.length, 6)
})

test("topics with their own codecs for keys can be merged and then joined", async () => {
  const [one, other] = ["one", "other"].map((name) => topic(name, { key: json<number>(), value: string }))
  const ids = Array.from({ length: 20 }, (_, id) => id)
  for (const merged of [
    (app: Topology) => app.stream([one!, other!]),
    (app: Topology) => app.stream(one!).merge(app.stream(other!)),
  ]) {
    const app = topology()
    app
      .stream(numbers)
      .selectKey((id) => id)
      .join(merged(app).toTable({ order: "arrival" }), (_, name) => name, { row: "current" })
      .selectKey(() => "")
      .to(texts)
    const driver = testTopology(app, { partitions: 4 })
    for (const key of ids) await driver.send(key % 2 ? one! : other!, { key, value: "row" })
    await driver.send(
      numbers,
      ids.map((value) => ({ value })),
    )
    assert.equal((await driver.read(texts)).length, ids.length)
  }
})

test("the test driver refuses a topic that the topology does not use, and dead letters without a topic", async () => {
  const app = topology()
  app
    .stream(texts)
    .mapValues(() => 1, { deadLetterTopic: "dead" })
    .to(numbers)
  const driver = testTopology(app)
  assert.deepEqual([await driver.read("numbers"), await driver.read("dead")], [[], []])
  await assert.rejects(driver.read("nubmers"), /does not write the topic nubmers/)
  await assert.rejects(driver.send(orders, { value: null }), /does not read the topic orders/)
  assert.throws(() => testTopology(app, { onError: "deadLetter" }), /needs the option deadLetterTopic/)
})
