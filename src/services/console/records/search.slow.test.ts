import assert from "node:assert/strict"
import { test } from "node:test"
import { Lookup } from "../../../client/cluster/lookup.js"
import { Position } from "../../../client/positions/position.js"
import { inRecordsWorld, newest, oldest, valuesOf } from "./fixtures/records-world.js"

const numbers = (count: number): number[] => [...Array(count).keys()]
const now = 1_767_000_000_000

test("a search and an export decode each record once, however many calls they need", (context) =>
  inRecordsWorld(12, async (w) => {
    const all = numbers(6000).map((index) => ({ value: `${index}`, partition: index % 12, timestamp: now + index }))
    for (let at = 0; at < all.length; at += 3000) await w.store(all.slice(at, at + 3000), "gzip")
    const { next } = Position.prototype
    let decoded = 0
    Position.prototype.next = function () {
      decoded++
      return next.call(this)
    }
    context.after(() => void Object.assign(Position.prototype, { next }))
    const fetches = context.mock.method(Lookup.prototype, "fetchMany").mock
    const where = "value % 5 == 0"
    for (const [input, count] of [
      [{ ...oldest, where }, 1200],
      [{ ...newest, where }, 1200],
      [{ ...newest, isComplete: true }, 6000],
    ] as const) {
      decoded = 0
      fetches.resetCalls()
      assert.equal((await w.all(input)).length, count)
      assert.ok(decoded < 6100, `${decoded} records were decoded`)
      assert.ok(fetches.callCount() <= 3, `${fetches.callCount()} fetches`)
    }
  }))

test("a search continues from its cursor alone, after a pause or when a call is repeated", () =>
  inRecordsWorld(3, async (w) => {
    await w.store(numbers(30).map((index) => ({ value: `${index}`, partition: index % 3, timestamp: now + index })))
    const input = { ...oldest, where: "value % 2 == 0", limit: 2 }
    const { cursor } = await w.c.call("records.read", input)
    const next = async (rest = {}) => valuesOf((await w.c.call("records.read", { ...input, cursor, ...rest })).records)
    assert.deepEqual(await next({ where: "value % 4 == 2" }), ["6", "10"])
    assert.deepEqual([await next(), await next()], Array(2).fill(["4", "6"]))
    await w.c.call("records.read", input)
    await w.c.g.t.passTime(60_000)
    assert.deepEqual(await next(), ["4", "6"])
  }))

test("aborted records are left out wherever a search divides the batches", () =>
  inRecordsWorld(1, async (w) => {
    const producer = w.client.producer({ transactionalId: "tx", compression: "none" })
    for (const [index, ending] of (["abort", "commit", "abort", "commit"] as const).entries()) {
      const transaction = await producer.begin()
      for (const key of "abc") await transaction.send({ topic: "t", key: key + index, value: "x".repeat(40_000) })
      await transaction[ending]()
    }
    for (const input of [oldest, newest]) {
      const found = await w.all({ ...input, isCommitted: true, contains: "x" })
      assert.equal(`${found.map(({ key }) => key!.text).sort()}`, "a1,a3,b1,b3,c1,c3")
    }
  }))

test("a range of times holds for each record, in any order of the times", () =>
  inRecordsWorld(1, async (w) => {
    await w.store([11, 13, 10, 14, 9, 15, 12].map((hour) => ({ value: `${hour}`, timestamp: now + hour })))
    const start = { from: "time", time: now + 12 } as const
    assert.deepEqual(await w.values({ ...oldest, start }), ["13", "14", "15", "12"])
    assert.deepEqual(await w.values({ ...oldest, start: { ...start, until: now + 15 } }), ["13", "14", "12"])
    assert.deepEqual(await w.values({ ...oldest, start, where: "value % 2 == 0" }), ["14", "12"])
  }))
