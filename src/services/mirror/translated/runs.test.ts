import assert from "node:assert/strict"
import { test } from "node:test"
import { SeededRandom } from "../../../core/sim/random.js"
import { Runs, runsPerPage } from "./runs.js"

function store(runs: Runs, pages: Map<number, string>): Runs {
  for (const [number, page] of runs.takeChanges()) page === null ? pages.delete(number) : pages.set(number, page)
  return new Runs(pages)
}

test("each offset translates to the position after the copies of the records before it, also after loading", () => {
  const random = new SeededRandom("runs")
  const pages = new Map<number, string>()
  let runs = new Runs()
  let copies: [source: number, destination: number][] = []
  runs.add({ source: 0, destination: 2 ** 40, count: 0 })
  for (let [source, destination, step] = [0, 2 ** 40, 0]; step < 6 * runsPerPage; step++) {
    const count = 1 + random.int(3)
    runs.add({ source, destination, count })
    for (let index = 0; index < count; index++) copies.push([source++, destination++])
    source += random.int(2) * random.int(9)
    destination += random.int(2)
    if (step === 4 * runsPerPage) {
      const end = copies[100]![0]
      runs.truncate(end)
      ;[source, copies] = [end, copies.slice(0, 100)]
    }
    if (random.chance(0.1)) runs = store(runs, pages)
  }
  runs = store(runs, pages)
  assert.ok(runs.pages > 1)
  for (let offset = 0; offset < copies.at(-1)![0] + 20; offset++) {
    const translated = runs.translate(offset, 0)!
    assert.equal(copies.filter(([, to]) => to >= translated).length, copies.filter(([from]) => from >= offset).length)
    assert.ok(translated <= runs.destinationEnd)
  }
})

test("runs below the destination's start are dropped; a dropped run above it gives no translation", () => {
  const pages = new Map<number, string>()
  let runs = new Runs()
  for (let index = 0; index < 4 * runsPerPage; index++) runs.add({ source: index, destination: 2 * index, count: 1 })
  runs = store(runs, pages)
  const start = 2 * runsPerPage + 10
  runs.dropBelow(start)
  runs = store(runs, pages)
  assert.deepEqual([...pages.keys()], [1, 2, 3])
  assert.equal(runs.translate(3, start), start)
  runs.dropOldest()
  assert.equal(runs.translate(runsPerPage + 50, start), undefined)
})
