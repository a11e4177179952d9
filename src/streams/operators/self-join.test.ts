import assert from "node:assert/strict"
import { test } from "node:test"
import { json, string, type Table, testTopology, topic, topology, tumbling } from "../index.js"

const numbers = (name: string) => topic(name, { key: string, value: json<number>() })
const [input, totals, large] = [numbers("in"), numbers("totals"), numbers("large")]

type Row = number | null
const isOdd = (value: number): boolean => value % 2 === 1
const joiner = (left: Row, right: Row): number => 10 * (left ?? 0) + (right ?? 0)
const odd = (value: number): Row => (isOdd(value) ? value : null)

/** Each with the row that it has for a row of its table. */
const sides: Record<string, [(table: Table<string, number>, name: string) => typeof table, (row: number) => Row]> = {
  same: [(table) => table, Number],
  filtered: [(table, name) => table.filter(isOdd, { name }), odd],
  stored: [(table, store) => table.filter(isOdd, { store }), odd],
  suppressed: [(table, name) => table.suppress(0, { name }), Number],
  joined: [(table, name) => table.join(table, (a, b) => a + b, { name }), (row) => 2 * row],
}
const pairs = Object.keys(sides).flatMap((left) => Object.keys(sides).map((right) => [left, right] as const))

function writeTotal<K>(table: Table<K, number>): void {
  table
    .groupBy((value) => ({ key: "all", value }))
    .reduce(
      (sum, value) => sum + value,
      (sum, value) => sum - value,
    )
    .toStream()
    .to(totals)
}

for (const kind of ["join", "leftJoin", "outerJoin"] as const)
  for (const cacheBytes of [0, 1 << 20])
    for (const origin of ["same", "suppressed"])
      test(`totals and filters are right behind a self-join: ${kind}, ${origin}, cache of ${cacheBytes}`, async () => {
        for (const [left, right] of pairs) {
          const app = topology()
          const table = sides[origin]![0](app.table(input), "origin")
          const joined = sides[left]![0](table, "left")[kind as "outerJoin"](sides[right]![0](table, "right"), joiner)
          writeTotal(joined)
          joined
            .filter((value) => value > 30)
            .toStream()
            .to(large)
          const driver = testTopology(app, { cacheBytes })
          let total: Row = 0
          let kept: Row = null
          for (const value of [1, 3, 2, 4, 5, null, 2, null, 3, 3, 1]) {
            await driver.send(input, { key: "k", value })
            for (const each of await driver.read(totals)) total = each.value
            for (const each of await driver.read(large)) kept = each.value
            const [a = null, b = null] = [left, right].map((side) => value && sides[side]![1](value))
            const expected = { join: a && b, leftJoin: a, outerJoin: a ?? b }[kind] ? joiner(a, b) : 0
            assert.deepEqual([total, kept], [expected, expected > 30 ? expected : null], `${left} ${right} ${value}`)
          }
        }
      })

test("a final result counts once behind a self-join", async () => {
  const app = topology()
  const counts = app
    .stream(input)
    .groupByKey()
    .windowedBy(tumbling(10, { grace: 0, emit: "final" }))
    .count()
  writeTotal(counts.join(counts, joiner))
  const driver = testTopology(app)
  for (const timestamp of [1, 10]) await driver.send(input, { key: "k", value: 1, timestamp })
  assert.equal((await driver.read(totals)).at(-1)?.value, 11)
})
