import assert from "node:assert/strict"
import { test } from "node:test"
import { partitionOfKey } from "../../core/base/murmur2.js"
import { topology } from "../dsl/topology.js"
import { session, sliding, tumbling } from "../dsl/windows.js"
import { type AppWorld, type Instance, inAppWorld, protocols } from "../runtime/fixtures/app-world.js"
import { texts, wordCount } from "../runtime/fixtures/topologies.js"
import { findStore } from "../stores/queries.js"
import { type PageEntry, pageCodec, type Read } from "./pages.js"

const topics = { lines: 2, counts: 1 }

async function all<T>(entries: AsyncIterable<T>): Promise<T[]> {
  const found: T[] = []
  for await (const entry of entries) found.push(entry)
  return found
}

/** Replaces HTTP, which the simulator lacks. The host of `applicationServer` is the name of a machine. */
function connect(t: AppWorld, ...instances: Instance[]): void {
  for (const { app } of instances)
    app.router.askProcess = async ({ host }, request) => {
      const other = t.instances.findLast(({ node }) => node.name === host)!
      if (!other.node.alive) throw new Error("refused")
      return other.app.router.readHere(request)
    }
}

for (const groupProtocol of protocols)
  test(`${groupProtocol}: a key of another process is an error for store, and query finds it, also after a kill`, () =>
    inAppWorld({ topics, options: { groupProtocol, standbyReplicas: 1 } }, async (t) => {
      const a = t.create("a", wordCount(), { applicationServer: "a:1" })
      assert.throws(() => a.app.store("totals").get("w1"), { code: "STORE_NOT_READY", message: /state created/ })
      await a.app.start()
      const b = await t.start("b", wordCount(), { applicationServer: "b:1" })
      await t.shared([a, b], 4)
      await t.sendLines(100)
      await t.counted()
      await t.broker.passTime(10_000)
      const own = new Set([...a.app.store("totals").range()].map(({ key }) => key))
      const other = [...t.sent.keys()].find((word) => !own.has(word))!
      assert.ok(own.size > 0)
      for (const word of own) assert.equal(a.app.store("totals").get(word), t.sent.get(word as string))
      assert.throws(() => a.app.store("totals").get(other), { code: "STORE_ELSEWHERE", message: /but in b:1/ })
      await assert.rejects(a.app.query("totals", { timeout: 0 }).get(other), /give all of them the option http/)

      connect(t, a, b)
      const entries = await all(a.app.query("totals").range())
      assert.deepEqual(
        entries.map(({ key, value }) => [key, value]),
        [...t.sent].sort(([x], [y]) => (x < y ? -1 : 1)),
      )
      assert.equal(await a.app.query("totals").get("absent"), undefined)

      b.node.crash("kill")
      const expected = t.sent.get(other)
      await assert.rejects(a.app.query("totals", { timeout: 500 }).get(other), {
        code: "STORE_NOT_READY",
        message: /b:1: Error: refused/,
      })
      assert.equal(await a.app.query("totals", { timeout: 0, standby: true }).get(other), expected)
      assert.equal(await a.app.query("totals", { timeout: 60_000 }).get(other), expected)
    }))

test("a store that is being restored has no missing keys, and an iterator ends with its task", () =>
  inAppWorld({ topics }, async (t) => {
    const first = await t.start("a", wordCount())
    await t.sendLines(50)
    await t.counted()
    const entries = first.app.store("totals").range()[Symbol.iterator]()
    entries.next()
    await first.app.close()
    assert.throws(() => entries.next(), { code: "STORE_NOT_READY" })
    await assert.rejects(first.app.query("totals").get("w1"), { code: "CLOSED" })
    const { app } = await t.start("a", wordCount())
    assert.equal(app.state, "restoring")
    assert.throws(() => app.store("totals").get("w1"), { code: "STORE_NOT_READY" })
    assert.throws(() => app.store("totals").range(), { code: "STORE_NOT_READY" })
    assert.equal(await app.query("totals").get("w1"), t.sent.get("w1"))
  }))

test("query finds a key that its producer has written to another partition, and the rows of a global table", () =>
  inAppWorld({ topics: { prices: 3, names: 2 } }, async (t) => {
    const built = topology()
    const prices = built.table(texts("prices"), { store: "prices" })
    const names = built.globalTable(texts("names"))
    const partition = (partitionOfKey(Buffer.from("tea"), 3) + 1) % 3
    await t.send({ topic: "prices", partition, key: "tea", value: "12" }, { topic: "names", key: "1", value: "Ann" })
    const { app } = await t.start("a", built)
    await t.until("the row is stored", () => app.state === "running" && app.store(prices).get("tea") !== undefined)
    const found: (string | undefined)[] = [
      await app.query(prices).get("tea"),
      await app.query(names).get("1"),
      app.store(names).get("2"),
    ]
    assert.deepEqual(found, ["12", "Ann", undefined])
    await assert.rejects(app.query(prices).entry("tea", 5), /versioned/)
  }))

test("pages of any size and direction return each entry once, in the order of the local reader", () =>
  inAppWorld({ topics: { lines: 3 } }, async (t) => {
    const built = topology()
    const grouped = built.stream(texts("lines")).groupByKey()
    grouped.count({ store: "plain" })
    const tumbled = grouped.windowedBy(tumbling(100, { grace: 0 })).count({ store: "tumbling", retention: "1h" })
    grouped.windowedBy(sliding(100, { grace: 0 })).count({ store: "sliding", retention: "1h" })
    grouped.windowedBy(session(30, { grace: 0 })).count({ store: "session", retention: "1h" })
    const { app } = await t.start("a", built)
    const times = Array.from({ length: 60 }, (_, index) => 1000 + index * 13)
    await t.send(...times.map((timestamp, index) => ({ topic: "lines", key: `k${index % 7}`, value: "v", timestamp })))
    await t.until("all are read", () => app.metrics().operators["lines-source"]?.received === times.length)
    for (const name of ["plain", "tumbling", "sliding", "session"])
      for (const reverse of [false, true]) {
        const found = findStore(app.plan, name)
        const local = app.store(name)
        const time = { from: 1100, to: 1600 }
        const cases: [Read, Iterable<unknown>][] =
          name === "plain"
            ? [[{ kind: "range", from: "k1", to: "k5" }, local.range({ from: "k1", to: "k5", reverse })]]
            : [
                [{ kind: "windows", ...time }, local.fetchAll({ ...time, reverse })],
                [{ kind: "windows", key: "k3" }, local.fetch("k3", { reverse })],
              ]
        for (const [read, entries] of cases) {
          const expected = [...entries]
          assert.ok(expected.length > 3)
          for (const limit of [1, 3]) {
            const paged: PageEntry[] = []
            for (let hasMore = true; hasMore;) {
              const page = await app.router.read(found, read, { limit, reverse, after: paged.at(-1)?.[0] }, {})
              assert.ok(page.entries.length <= limit)
              paged.push(...page.entries)
              hasMore = page.hasMore
            }
            assert.deepEqual(paged.map(pageCodec(found.store).decode), expected, `${name} ${reverse} ${limit}`)
          }
        }
      }
    assert.equal(await app.query(tumbled).get({ key: "k0", start: 1000, end: 1100 }), 2)
  }))
