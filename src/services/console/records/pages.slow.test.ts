import assert from "node:assert/strict"
import { test } from "node:test"
import { Lookup } from "../../../client/cluster/lookup.js"
import { decoding, inRecordsWorld, newest, oldest, query, valuesOf } from "./fixtures/records-world.js"

const numbers = (count: number): number[] => [...Array(count).keys()]
const now = 1_767_000_000_000

/** Their times increase with their values. Of 5 partitions, the last stays empty. */
const spread = (count: number) =>
  numbers(count).map((index) => ({ value: `${index}`, timestamp: now + index, partition: ((index * index) % 7) % 4 }))

for (const compression of ["none", "gzip"] as const)
  test(`pages have each record once, merged by time in both directions (compression ${compression})`, () =>
    inRecordsWorld(5, async (w) => {
      const records = spread(300)
      for (let at = 0; at < records.length; at += 60) await w.store(records.slice(at, at + 60), compression)
      const values = records.map(({ value }) => value)
      for (const limit of [7, 1000]) {
        assert.deepEqual(await w.values({ ...oldest, limit }), values)
        assert.deepEqual(await w.values({ ...newest, limit }), values.toReversed())
      }
      assert.deepEqual(await w.values({ ...oldest, start: { from: "time", time: now + 295 } }), values.slice(295))
      assert.deepEqual(await w.values({ ...oldest, start: { from: "time", time: now + 300 } }), [])
      const second = records.filter(({ partition }) => partition === 1).map(({ value }) => value)
      assert.deepEqual(
        await w.values({ ...oldest, partition: 1, start: { from: "offset", offset: 9 } }),
        second.slice(9),
      )
    }))

test("a search counts each record once, also if it continues between two matches", () =>
  inRecordsWorld(5, async (w) => {
    await w.store(spread(500))
    const expected = numbers(500)
      .map(String)
      .filter((text) => text.includes("7"))
    for (const [input, values] of [
      [oldest, expected],
      [newest, expected.toReversed()],
    ] as const) {
      const pages = await w.pages({ ...input, contains: "7", limit: 9 })
      assert.deepEqual(valuesOf(pages.flatMap(({ records }) => records)), values)
      const sum = (name: "scannedRecords" | "scannedBytes") => pages.reduce((total, page) => total + page[name], 0)
      assert.deepEqual([sum("scannedRecords"), sum("scannedBytes")], [500, 10 + 90 * 2 + 400 * 3])
    }
  }))

test("markers are left out, and with isolation also aborted and open transactions", () =>
  inRecordsWorld(1, async (w) => {
    const producer = w.client.producer({ transactionalId: "tx" })
    for (const ending of ["commit", "abort", "commit", "abort", undefined] as const) {
      const transaction = await producer.begin()
      await transaction.sendAll(
        numbers(ending === "abort" ? 400 : 1).map(() => ({ topic: "t", value: ending ?? "open" })),
      )
      if (ending !== undefined) await transaction[ending]()
    }
    for (const input of [oldest, newest]) {
      assert.deepEqual(await w.values({ ...input, isCommitted: true, limit: 1 }), ["commit", "commit"])
      assert.equal((await w.all(input)).length, 803)
    }
    const marker = await w.c.send("records.get", { ...decoding, topic: "t", partition: 0, offset: 1 })
    assert.match(`${marker.status} ${marker.text}`, /^404 .*end of a transaction/)
  }))

test("the gaps of a compacted topic are passed in both directions", () =>
  inRecordsWorld(1, async (w) => {
    const settings = { "cleanup.policy": "compact", "segment.ms": "1000", "min.cleanable.dirty.ratio": "0" }
    await w.c.g.t.createTopic("c", 1, settings)
    const producer = w.client.producer()
    for (const keys of [["first"], numbers(3000).map(() => "often"), ["last"]]) {
      await producer.sendAll(keys.map((key) => ({ topic: "c", key, value: key })))
      await w.c.g.t.passTime(60_000)
    }
    assert.deepEqual(await w.values({ ...oldest, topic: "c", limit: 1 }), ["first", "often", "last"])
    assert.deepEqual(await w.values({ ...newest, topic: "c", limit: 1 }), ["last", "often", "first"])
  }))

test("reading continues if the beginning is deleted between two calls", () =>
  inRecordsWorld(1, async (w) => {
    for (const value of "abcdef") await w.store([{ value }])
    const [forward, backward] = [await w.pages({ ...oldest, limit: 1 }), await w.pages({ ...newest, limit: 1 })]
    await w.client.admin().deleteRecords([{ topic: "t", partition: 0, before: 3n }])
    assert.deepEqual(await w.values({ ...oldest, cursor: forward[0]!.cursor }), [..."def"])
    assert.deepEqual(await w.values({ ...newest, cursor: backward[0]!.cursor }), [..."ed"])
    assert.deepEqual(await w.values({ ...oldest, start: { from: "offset", offset: 1 } }), [..."def"])
  }))

test("a damaged batch is reported and skipped", () =>
  inRecordsWorld(
    1,
    async (w) => {
      const { t } = w.c.g
      for (const value of "abc") await t.produce(value)
      const path = t.disk.paths().find((each) => /\/t-0\/0+\.log$/.test(each))!
      t.disk.flipBit(path, t.disk.peek(path)!.length / 3 + 66)
      for (const [input, values] of [
        [oldest, "ac"],
        [newest, "ca"],
      ] as const) {
        const page = await w.c.call("records.read", input)
        assert.deepEqual(valuesOf(page.records), [...values])
        assert.match(page.problems.join(), /^Partition 0: offset 1 is skipped: [^,]+$/)
      }
    },
    { settings: { "ottla.hot.cache.bytes": "0" } },
  ))

test("records of 1 MB are cut in lists and complete in the detail and in exports", () =>
  inRecordsWorld(3, async (w) => {
    const values = numbers(7).map((index) => `v${index}`.padEnd(1_000_000, "x"))
    await w.store(values.map((value, index) => ({ value, partition: index % 3, timestamp: now + index })))
    const listed = await w.all(newest)
    assert.deepEqual(valuesOf(listed), values.map((value) => value.slice(0, 400)).reverse())
    assert.ok(listed.every(({ value, bytes }) => value!.isCut && bytes === 1_000_000))
    assert.ok((await w.values({ ...oldest, isComplete: true })).join() === values.join())
    const detail = await w.c.call("records.get", { ...decoding, topic: "t", partition: 1, offset: 1 })
    assert.ok(detail.value!.text === values[4])
  }))

test("many partitions need few requests, and an idle live view fetches nothing", (context) =>
  inRecordsWorld(400, async (w) => {
    await w.store(numbers(800).map((index) => ({ value: `${index}`, partition: index % 400, timestamp: now + index })))
    const { mock } = context.mock.method(Lookup.prototype, "fetchMany")
    const page = await w.c.call("records.read", newest)
    assert.deepEqual(
      valuesOf(page.records),
      numbers(100).map((index) => `${799 - index}`),
    )
    assert.equal(mock.callCount(), 1)
    const { cursor } = await w.c.call("records.tail", { ...query, cursor: null })
    mock.resetCalls()
    assert.deepEqual((await w.c.call("records.tail", { ...query, cursor })).records, [])
    assert.equal(mock.callCount(), 0)
  }))

test("a live view returns each new record once, and skips to the end if there are too many", () =>
  inRecordsWorld(5, async (w) => {
    const records = spread(1010)
    let cursor: readonly (number | null)[] | null = null
    const next = async (from: number, to: number) => {
      await w.store(records.slice(from, to))
      const page = await w.c.call("records.tail", { ...query, cursor })
      cursor = page.cursor
      return [page.records.length, page.records[0]?.value?.text, page.skipped]
    }
    assert.deepEqual(await next(0, 3), [3, "2", 0])
    assert.deepEqual(await next(3, 10), [7, "9", 0])
    assert.deepEqual(await next(10, 1010), [100, "1009", 900])
    assert.deepEqual(await next(0, 0), [0, undefined, 0])
  }))

test("partitions whose leader does not respond are named, and a live view keeps its place in them", () =>
  inRecordsWorld(2, async (w) => {
    const { cursor } = await w.c.call("records.tail", { ...query, cursor: null })
    await w.store([{ value: "a", partition: 1 }])
    await w.c.g.t.broker.stop()
    const without = await w.c.call("records.tail", { ...query, cursor })
    assert.match(without.problems.join(), /leader does not respond: 0, 1\./)
    await w.c.g.t.start()
    await w.c.g.t.passTime(5000)
    assert.deepEqual(valuesOf((await w.c.call("records.tail", { ...query, cursor: without.cursor })).records), ["a"])
  }))

test("a live view reads only added partitions from their start", (context) =>
  inRecordsWorld(2, async (w) => {
    await w.store(numbers(300).map((index) => ({ value: "old", partition: index % 2 })))
    const tail = async (cursor: readonly (number | null)[] | null) => {
      const page = await w.c.call("records.tail", { ...query, cursor })
      return [page.records.length, page.skipped, page.cursor]
    }
    assert.deepEqual(await tail([150, null]), [0, 0, [150, 150]])
    assert.deepEqual(await tail([150, 151]), [0, 0, [150, 150]])
    assert.deepEqual(await tail([150]), [100, 50, [150, 150]])
    context.mock.method(Lookup.prototype, "fetchMany", async () => new Map())
    assert.deepEqual(await tail(null), [0, 0, [150, 150]])
    context.mock.method(Lookup.prototype, "offsetsAt", async () => [])
    assert.deepEqual(await tail([150]), [0, 0, [150, 0]])
  }))

test("an export has the exact text of keys and values without a schema", () =>
  inRecordsWorld(1, async (w) => {
    const texts = ['{ "a" : 1,\r\n "b": "\\u00e9" }', " 1 ", '"\\/"\n', "\ufeff{}"]
    await w.store(texts.map((text) => ({ key: text, value: text })))
    for (const valueFormat of ["auto", "json"] as const)
      assert.deepEqual(
        (await w.all({ ...oldest, valueFormat, isComplete: true })).map(({ key, value }) => [key, value]),
        texts.map((text) => Array(2).fill({ form: "text", text })),
      )
  }))
