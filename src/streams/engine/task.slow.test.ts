import assert from "node:assert/strict"
import { test } from "node:test"
import type { ConsumerRecord } from "../../client/record.js"
import {
  bytes,
  type Failure,
  keyValueStore,
  long,
  type Stream,
  StreamsError,
  string,
  type TestDriverOptions,
  type Topology,
  testTopology,
  topic,
  topology,
  tumbling,
} from "../index.js"
import { MemoryStore } from "../state/memory-store.js"
import type { OutputRecord } from "./contract.js"
import { OperatorCounts } from "./counts.js"
import { Task } from "./task.js"

const input = topic("in", { key: string, value: string })
const rows = topic("rows", { key: string, value: string })
const output = topic("out", { key: string, value: string })
const turn = () => new Promise((resolve) => setImmediate(resolve))

/** A task whose records are added without a commit in between. */
function taskOf(app: Topology, cacheBytes = 0, clock?: { ms: number }) {
  const plan = app.plan("app")
  const sent: OutputRecord[] = []
  const stores = new Map(plan.subtopologies[0]!.stores.map(({ name }) => [name, new MemoryStore()]))
  const host = {
    send: (record: OutputRecord) => void sent.push(record),
    partitionCount: () => 1,
    bytes: (name: string) => stores.get(name)!,
    wallMs: () => clock?.ms ?? 0,
    ...(clock && { monotonicMs: () => clock.ms }),
    after: () => ({ cancel() {} }),
    pause: async () => {},
    wake() {},
    counts: () => new OperatorCounts(),
  }
  const options = {
    cacheBytes: () => cacheBytes,
    onError: "stop",
    deadLetterTopic: undefined,
    functionTimeoutMs: 1,
    idleTimeoutMs: undefined,
    futureMsMax: Number.POSITIVE_INFINITY,
  } as const
  const task = new Task(plan, plan.subtopologies[0]!, 0, host, options, [])
  const offsets = new Map<string, bigint>()
  const add = (name: string, ...records: (readonly [key: string, value: string, timestamp: number])[]) =>
    task.add(
      name,
      records.map(([key, value, timestamp]): ConsumerRecord => {
        const offset = offsets.get(name) ?? 0n
        offsets.set(name, offset + 1n)
        return {
          topic: name,
          partition: 0,
          offset,
          timestamp,
          key: Buffer.from(key),
          value: Buffer.from(value),
          headers: [],
        }
      }),
    )
  const values = () => sent.filter(({ topic }) => topic === "out").map(({ value }) => value)
  return { task, add, values, stores, process: () => task.process(1e9, () => false) }
}

function gate() {
  const calls: { readonly value: string; finish(): void }[] = []
  const call = (value: string | null) =>
    new Promise<string>((resolve) => calls.push({ value: value!, finish: () => resolve(value!) }))
  return { calls, call }
}

test("asynchronous functions run up to their concurrency, and their results keep the order of the records", async () => {
  const { calls, call } = gate()
  const app = topology()
  app.stream(input).mapValues(call, { concurrency: 3 }).to(output)
  const { add, values, process } = taskOf(app)
  add("in", ...["1", "2", "3", "4", "5"].map((value) => ["k", value, 1] as const))
  assert.equal(process(), 3)
  calls[2]!.finish()
  calls[1]!.finish()
  await turn()
  assert.deepEqual([process(), values()], [0, []])
  calls[0]!.finish()
  await turn()
  assert.deepEqual([process(), values()], [2, ["1", "2", "3"]])
})

test("the concurrency also holds for the many results of one record", () => {
  const { calls, call } = gate()
  const app = topology()
  app
    .stream(input)
    .flatMapValues((value) => [...value!])
    .mapValues(call, { concurrency: 2 })
  const { add, process } = taskOf(app)
  add("in", ["k", "abcdef", 1])
  process()
  assert.equal(calls.length, 2)
})

test("a flush waits for running functions, so no offset is committed before its result", async () => {
  const { calls, call } = gate()
  const app = topology()
  app.stream(input).mapValues(call).to(output)
  const { task, add, values, process } = taskOf(app)
  add("in", ["k", "1", 1])
  process()
  let isFlushed = false
  const flushed = Promise.resolve(task.flush()).then(() => (isFlushed = true))
  await turn()
  assert.equal(isFlushed, false)
  calls[0]!.finish()
  await flushed
  assert.deepEqual([values(), task.offsets(() => undefined)[0]?.offset], [["1"], 1n])
})

test("a later update of a table does not overtake a record that waits for an asynchronous function", async () => {
  const { calls, call } = gate()
  const app = topology()
  app
    .stream(input)
    .mapValues(call)
    .join(app.table(rows), (value, row) => value + row, { row: "current" })
    .to(output)
  const { add, values, process } = taskOf(app)
  add("rows", ["k", "old", 1], ["k", "new", 3])
  add("in", ["k", "x", 2])
  assert.equal(process(), 2)
  calls[0]!.finish()
  await turn()
  assert.deepEqual([process(), values()], [1, ["xold"]])
})

test("a task waits for a topic that has more records on the broker", () => {
  const app = topology()
  app
    .stream(input)
    .join(app.table(rows), (value, row) => value + row, { row: "current" })
    .to(output)
  const { task, add, values, process } = taskOf(app)
  add("in", ["k", "x", 2])
  assert.equal(
    task.process(10, (name) => name === "rows"),
    0,
  )
  add("rows", ["k", "row", 1])
  assert.deepEqual([process(), values()], [2, ["xrow"]])
})

test("a cache sends the last update of each key, at a flush or when it is full", () => {
  const run = (cacheBytes: number) => {
    const app = topology()
    app.stream(input).groupByKey().count().mapValues(String).to(output)
    const { task, add, values, process } = taskOf(app, cacheBytes)
    add("in", ["a", "", 1], ["b", "", 1], ["a", "", 1])
    process()
    const before = values()
    task.flush()
    return [before, values()]
  }
  assert.deepEqual(run(1 << 20), [[], ["1", "2"]])
  assert.deepEqual(run(300), [
    ["1", "1"],
    ["1", "1", "2"],
  ])
})

test("stores with a retention stay small while the stream time advances", () => {
  const app = topology()
  const stream = app.stream(input)
  stream
    .groupByKey()
    .windowedBy(tumbling(10, { grace: 0 }))
    .count()
  stream.outerJoin(
    stream.filter(() => false),
    () => "",
    { within: 10, grace: 0 },
  )
  stream.deduplicate(10)
  stream.mapValues((value, _, { timestamp }) => (timestamp % 2 ? null : value)).toTable({ versioned: 10 })
  const { add, stores, process } = taskOf(app)
  add("in", ...Array.from({ length: 20_000 }, (_, time) => [`k${time >> 1}`, "v", time] as const))
  process()
  for (const [name, store] of stores) assert.ok([...store.range("\0", undefined)].length < 1200, name)
})

test("an outer join whose sides wait for different times reads each held record a bounded number of times", () => {
  const app = topology()
  app
    .stream(input)
    .outerJoin(app.stream(rows), () => "", { before: 0, after: 5000, grace: 0, name: "pairs" })
    .to(output)
  const { add, stores, process, values } = taskOf(app)
  const held = stores.get("pairs-outer-shared-join-store")!
  const range = held.range.bind(held)
  let reads = 0
  held.range = function* (...bounds) {
    for (const entry of range(...bounds)) {
      reads++
      yield entry
    }
  }
  for (const name of ["in", "rows"])
    add(name, ...Array.from({ length: 1000 }, (_, time) => [`${name}${time}`, "v", time] as const))
  process()
  assert.equal(values().length, 999)
  assert.ok(reads <= 4000, `${reads} reads`)
})

for (const [emit, retention, windows] of [
  ["changes", undefined, 20],
  ["final", "1d", 19],
] as const)
  test(`a join of cached windowed tables that emit ${emit} has a result for each window of a backlog`, () => {
    const app = topology()
    const counts = (source: typeof input) =>
      app
        .stream(source)
        .groupByKey()
        .windowedBy(tumbling(10, { grace: 0, emit }))
        .count({ retention })
    counts(input)
      .join(counts(rows), (left, right) => `${left}/${right}`)
      .toStream()
      .selectKey(() => "")
      .to(output)
    const { task, add, values, process } = taskOf(app, 1 << 20)
    for (const name of ["in", "rows"])
      add(name, ...Array.from({ length: 20 }, (_, index) => ["k", "", 10 * index] as const))
    process()
    task.flush()
    assert.ok(values().length >= windows && values().every((value) => value === "1/1"), String(values()))
  })

test("with slow functions, a task processes few records at a time, and its cache holds few updates", () => {
  const clock = { ms: 0 }
  const slowly = () => String((clock.ms += 50))
  const direct = topology()
  direct.stream(input).mapValues(slowly)
  const cached = topology()
  cached.stream(input).groupByKey().count().toStream().mapValues(slowly)
  for (const app of [direct, cached]) {
    const { task, add, process } = taskOf(app, 10 << 20, clock)
    add("in", ...Array.from({ length: 2000 }, (_, index) => [`k${index}`, "", 1] as const))
    while (task.buffered("in") > 0) {
      const startMs = clock.ms
      process()
      task.flush()
      assert.ok(clock.ms - startMs <= 2000, `${clock.ms - startMs} ms until a commit`)
    }
  }
})

test("with fast functions, the cache grows to its size", () => {
  const app = topology()
  app.stream(input).groupByKey().count().mapValues(String).to(output)
  const { add, values, process } = taskOf(app, 10 << 20, { ms: 0 })
  add("in", ...Array.from({ length: 50_000 }, (_, index) => [`k${index % 1000}`, "", 1] as const))
  process()
  assert.ok(values().length < 2000, `${values().length} updates`)
})

test("a schedule of the wall clock runs during a backlog of asynchronous calls", async () => {
  const clock = { ms: 0 }
  const app = topology()
  app
    .stream(input)
    .mapValues(async (value) => value)
    .processValues(() => ({ process() {}, schedules: [{ every: 100, clock: "wall", run: () => ({ value: "tick" }) }] }))
    .to(output)
  const { task, add, values, process } = taskOf(app, 0, clock)
  add("in", ...Array.from({ length: 1000 }, () => ["k", "", 1] as const))
  for (; clock.ms <= 300; clock.ms += 50) {
    process()
    task.punctuate()
    await turn()
  }
  assert.deepEqual([values().length, task.buffered("in") > 0], [3, true])
})

test("operators that continue after an asynchronous function, and its retries, run within the time limit of a flush", async () => {
  let isLimited = false
  const seen: boolean[] = []
  const app = topology()
  app
    .stream(input)
    .mapValues(async () => (seen.push(isLimited) === 1 ? fail() : ""), { retry: {} })
    .forEach(() => void seen.push(isLimited))
  const { task, add, process } = taskOf(app)
  add("in", ["k", "", 1])
  process()
  await task.flush((run) => {
    isLimited = true
    run()
    isLimited = false
  })
  assert.deepEqual(seen, [false, true, true])
})

type Texts = Stream<string | null, string | null>

function driverOf(build: (stream: Texts) => Texts | Stream<string | null, string>, options?: TestDriverOptions) {
  const app = topology()
  build(app.stream(input)).to(output)
  const driver = testTopology(app, options)
  const send = (key: string | null, value: string, timestamp = 0) => driver.send(input, { key, value, timestamp })
  return { driver, send, values: async () => (await driver.read(output)).map(({ value }) => value) }
}

const fail = (): string => {
  throw new Error("no")
}

const failures: Record<string, readonly [(stream: Texts) => Stream<string | null, string>, Failure["kind"], RegExp]> = {
  throws: [
    (stream) => stream.mapValues(fail, { name: "step" }),
    "process",
    /operator step has failed for the record at offset 0 of in-0: Error: no/,
  ],
  rejects: [
    (stream) => stream.mapValues(async () => fail(), { name: "step" }),
    "process",
    /operator step .* offset 0 of in-0/,
  ],
  "never finishes": [
    (stream) => stream.mapValues(() => new Promise<string>(() => {}), { timeout: 1 }),
    "process",
    /not finished within 1 ms/,
  ],
  "returns what the codec refuses": [
    (stream) => stream.mapValues(() => ({}) as string),
    "produce",
    /out-sink cannot write .* offset 0 of in-0/,
  ],
}

for (const [what, [build, kind, text]] of Object.entries(failures)) {
  test(`a function that ${what} stops the application with the operator, the record and the remedy`, async () => {
    const { send } = driverOf(build)
    const isExpected = (error: unknown) =>
      error instanceof StreamsError &&
      error.failure?.kind === kind &&
      text.test(error.message) &&
      /onError/.test(error.message)
    await assert.rejects(send("k", "v"), isExpected)
    await assert.rejects(send("k", "v"), isExpected)
  })

  test(`the record of a function that ${what} can become a dead letter`, async () => {
    const { driver, send, values } = driverOf(build, { onError: "deadLetter", deadLetterTopic: "dead" })
    await send("k", "v")
    assert.deepEqual([await values(), (await driver.read("dead")).map(({ value }) => String(value))], [[], ["v"]])
  })
}

test("a record with a negative time or a time far in the future closes no window", async () => {
  const kinds: string[] = []
  const onError = ({ kind }: Failure) => (kinds.push(kind) ? "skip" : "stop")
  const count = (stream: Texts) =>
    stream
      .groupByKey()
      .windowedBy(tumbling(10, { grace: 0 }))
      .count()
      .toStream()
      .map((value, { key }) => ({ key, value: String(value) })) as Texts
  const { send, values } = driverOf(count, { onError, maxFuture: 1000 })
  for (const timestamp of [1, -1, 5000, 2]) await send("k", "v", timestamp)
  assert.deepEqual(
    [await values(), kinds],
    [
      ["1", "2"],
      ["timestamp", "timestamp"],
    ],
  )
})

test("a function is called again until it succeeds, and after the last attempt its record is a dead letter", async () => {
  const attempts: (string | null)[] = []
  const flaky = (value: string | null) => (attempts.push(value) === 3 ? value : fail())
  const { driver, send, values } = driverOf((stream) =>
    stream.mapValues(flaky, { retry: { attempts: 3 }, deadLetterTopic: "dead" }),
  )
  await send("k", "a")
  await send("k", "b")
  assert.deepEqual([attempts.join(""), await values()], ["aaabbb", ["a"]])
  const [letter] = await driver.read("dead")
  assert.equal(String(letter!.headers.find(({ key }) => key === "__streams.errors.offset")?.value), "1")
})

test("an asynchronous aggregator stops the application, whatever onError says", async () => {
  const sum = (stream: Texts) =>
    stream
      .groupByKey()
      .aggregate<unknown>(
        () => 0,
        async () => 1,
      )
      .toStream()
      .mapValues(String) as Texts
  await assert.rejects(driverOf(sum, { onError: "skip" }).send("k", "v"), /must be synchronous/)
})

test("an entry that the codec of its store cannot read stops the application, whatever onError says", async () => {
  const store = keyValueStore<string, Uint8Array>("kept", {
    value: { encode: bytes.encode, decode: (stored) => Buffer.of(long.decode(stored) as number) },
  })
  const { send } = driverOf(
    (stream) =>
      stream.processValues(
        (context) => ({
          process() {
            context.store(store).put("k", Buffer.of(1))
            return { value: String(context.store(store).get("k")) }
          },
        }),
        { stores: [store] },
      ),
    { onError: "skip" },
  )
  await assert.rejects(send("k", "v"), /store kept cannot be decoded.*ottla streams reset/)
})

test("an asynchronous processor finishes one record before it gets the next", async () => {
  const store = keyValueStore<string, number>("count")
  const app = topology()
  app
    .stream(input)
    .processValues(
      (context) => ({
        async process({ key }) {
          const count = (context.store(store).get(key!) ?? 0) + 1
          await turn()
          context.store(store).put(key!, count)
          return { value: String(count) }
        },
      }),
      { stores: [store] },
    )
    .to(output)
  const { task, add, values, process } = taskOf(app)
  add("in", ["k", "", 1], ["k", "", 2], ["k", "", 3])
  while (process() > 0) await task.flush()
  assert.deepEqual(values(), ["1", "2", "3"])
})

test("with an idle timeout, a final result is sent without a later record", async () => {
  const final = (stream: Texts) =>
    stream
      .groupByKey()
      .windowedBy(tumbling(1000, { grace: 0, emit: "final" }))
      .count()
      .toStream()
      .map((value, { key }) => ({ key, value: String(value) })) as Texts
  for (const [idleTimeoutMs, expected] of [
    [undefined, []],
    [500, ["1"]],
  ] as const) {
    const { driver, send, values } = driverOf(final, { idleTimeout: idleTimeoutMs })
    await send("k", "v", 100)
    await driver.advance(899)
    assert.deepEqual(await values(), [])
    await driver.advance(600)
    await driver.restart()
    await send("k", "late", 200)
    assert.deepEqual(await values(), expected)
  }
})

test("deduplicate drops a repeated id within its time, also after a restart", async () => {
  const { driver, send, values } = driverOf((stream) =>
    stream.deduplicate(10, { name: "once", by: (value) => value![0] }),
  )
  await send("k", "a1", 100)
  await driver.restart()
  for (const [key, value, time] of [
    ["k", "a2", 110],
    ["k", "b1", 110],
    ["other", "a3", 110],
    ["k", "a4", 95],
    ["k", "a5", 111],
  ] as const)
    await send(key, value, time)
  assert.deepEqual(await values(), ["a1", "b1", "a3", "a5"])
  assert.equal(driver.counts.get("once")?.dropped.get("duplicate"), 2)
})

test("debounce sends the last record of a key when none has followed for its time, also after a restart", async () => {
  const { driver, send, values } = driverOf((stream) => stream.debounce("1s"))
  await send("k", "1")
  await driver.advance(900)
  await send("k", "2")
  await driver.restart()
  await driver.advance(900)
  assert.deepEqual(await values(), [])
  await driver.advance(100)
  assert.deepEqual(await values(), ["2"])
})

test("a join with grace meets the version of the table that arrives after the record", async () => {
  const app = topology()
  app
    .stream(input)
    .join(app.table(rows, { versioned: 100 }), (value, row) => value + row, { grace: 10 })
    .to(output)
  const driver = testTopology(app)
  await driver.send(input, { key: "k", value: "x", timestamp: 20 })
  await driver.restart()
  await driver.send(rows, [
    { key: "k", value: "late", timestamp: 15 },
    { key: "k", value: "future", timestamp: 25 },
  ])
  await driver.send(input, { key: "k", value: "y", timestamp: 30 })
  assert.deepEqual(
    (await driver.read(output)).map(({ value }) => value),
    ["xlate"],
  )
})

test("a processor with stores that does not finish stops the application, whatever onError says", async () => {
  const options = { stores: [keyValueStore("kept")], timeout: 1 }
  const hanging = (stream: Texts) =>
    stream.processValues<string>(() => ({ process: () => new Promise(() => {}) }), options)
  await assert.rejects(driverOf(hanging, { onError: "skip" }).send("k", "v"), /may still change its stores/)
})

test("a write after an await has the time of its own record", async () => {
  const store = keyValueStore<string, string>("kept")
  const app = topology()
  app
    .stream(input)
    .process(() => ({ process: () => [10, 20].map((timestamp) => ({ key: `at ${timestamp}`, value: "", timestamp })) }))
    .process(
      (context) => ({
        async process({ key }) {
          await turn()
          context.store(store).put(key, "")
        },
      }),
      { stores: [store] },
    )
  const driver = testTopology(app)
  await driver.send(input, { value: "" })
  assert.deepEqual(
    [...driver.store(store).range()].map(({ timestamp }) => timestamp),
    [10, 20],
  )
})

test("no final result is sent again after a restart, also with many operators that have long names", async () => {
  const app = topology()
  const grouped = app.stream(input).groupByKey()
  for (let index = 0; index < 100; index++)
    grouped
      .windowedBy(tumbling(10, { grace: 0, emit: "final" }))
      .count({ retention: "1h", store: `${"long-".repeat(20)}${index}` })
      .toStream()
      .map((_, { key }) => ({ key, value: "" }))
      .to(output)
  const driver = testTopology(app)
  await driver.send(
    input,
    [1, 15].map((timestamp) => ({ key: "k", value: "", timestamp })),
  )
  await driver.restart()
  await driver.send(input, { key: "k", value: "", timestamp: 16 })
  assert.equal((await driver.read(output)).length, 100)
})

test("a foreign-key join of rows whose bytes differ at each read comes to an end", async () => {
  let reads = 0
  const app = topology()
  const left = app.table(input).mapValues((key) => ({ key, read: reads++ }))
  left.join(app.table(rows), () => "", { on: ({ key }) => key }).to(output)
  const driver = testTopology(app)
  await driver.send(rows, { key: "right", value: "" })
  await driver.send(input, { key: "left", value: "right" })
  await driver.send(rows, { key: "right", value: null })
  assert.ok(reads < 20, `${reads} reads`)
})
