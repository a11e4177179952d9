import assert from "node:assert/strict"
import { test } from "node:test"
import { SeededRandom } from "../sim/random.js"
import { Heap, type Ranked } from "./heap.js"

test("the first item has the lowest rank after any additions and removals", () => {
  const random = new SeededRandom("1")
  const heap = new Heap<Ranked>()
  const items: Ranked[] = []
  for (let step = 0; step < 5000; step++) {
    if (items.length > 0 && random.chance(0.48)) heap.remove(items.splice(random.int(items.length), 1)[0]!)
    else heap.add(items[items.push({ rank: random.int(100), heapIndex: -1 }) - 1]!)
    assert.equal(heap.first?.rank ?? Number.POSITIVE_INFINITY, Math.min(...items.map(({ rank }) => rank)))
  }
})
