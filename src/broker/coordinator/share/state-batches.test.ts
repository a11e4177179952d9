import assert from "node:assert/strict"
import { test } from "node:test"
import { SeededRandom } from "../../../core/sim/random.js"
import type { StateBatch } from "./contract.js"
import { openPagesMax, pageBatchesMax, StateBatches } from "./state-batches.js"
import { StatePage } from "./state-page.js"

const batch = (
  firstOffset: number,
  lastOffset: number,
  deliveryState: number,
  deliveryCount: number,
  uncounted = 0,
  notBeforeMs = 0,
  declines = 0,
): StateBatch => ({
  firstOffset,
  lastOffset,
  deliveryState,
  deliveryCount,
  uncounted,
  declines,
  notBeforeMs,
})

const compare = (a: StateBatch, b: StateBatch) =>
  a.deliveryCount - b.deliveryCount ||
  a.deliveryState - b.deliveryState ||
  a.uncounted - b.uncounted ||
  a.declines - b.declines ||
  a.notBeforeMs - b.notBeforeMs

/** One entry for each offset. */
class Model {
  readonly #offsets: (StateBatch | undefined)[] = []

  add(added: StateBatch): void {
    for (let offset = added.firstOffset; offset <= added.lastOffset; offset++) {
      const old = this.#offsets[offset]
      if (old === undefined || compare(added, old) > 0) this.#offsets[offset] = added
    }
  }

  removeBelow(offset: number): void {
    this.#offsets.fill(undefined, 0, offset)
  }

  list(): StateBatch[] {
    const batches: StateBatch[] = []
    this.#offsets.forEach((each, offset) => {
      if (each === undefined) return
      const last = batches.at(-1)
      const isSame = last !== undefined && compare(last, each) === 0
      const first = isSame && last.lastOffset === offset - 1 ? batches.pop()!.firstOffset : offset
      batches.push({ ...each, firstOffset: first, lastOffset: offset })
    })
    return batches
  }
}

test("a higher delivery count wins, and with the same count a higher state", () => {
  const batches = new StateBatches([batch(0, 9, 2, 1), batch(2, 3, 0, 2), batch(5, 6, 0, 1), batch(9, 11, 4, 1)])
  assert.deepEqual(batches.list(), [batch(0, 1, 2, 1), batch(2, 3, 0, 2), batch(4, 8, 2, 1), batch(9, 11, 4, 1)])
})

test("after any changes the batches are those of a model with one entry per offset", () => {
  let largest = 0
  for (let seed = 0; seed < 24; seed++) {
    const random = new SeededRandom(`batches ${seed}`)
    const offsets = [8, 60, 12_000][seed % 3]!
    const [batches, model] = [new StateBatches(), new Model()]
    for (let step = 0; step < 40; step++) {
      const added = Array.from({ length: random.int(2 + offsets / 40) }, () => {
        const first = random.int(offsets)
        // The length 0 is an invalid batch.
        const length = random.chance(0.001) ? random.int(offsets) : random.int(4)
        return batch(
          first,
          first + length - 1,
          2 * random.int(3),
          random.int(4),
          random.int(2),
          [0, 0, -3000, 1.8e12][random.int(4)],
        )
      })
      const copy = batches.copy()
      const before = JSON.stringify(copy.list())
      batches.add(added)
      for (const each of added) model.add(each)
      if (random.chance(0.1)) {
        const start = random.int(offsets + 5)
        batches.removeBelow(start)
        model.removeBelow(start)
      }
      const list = batches.list()
      assert.equal(JSON.stringify(list), JSON.stringify(model.list()), `seed ${seed}, step ${step}`)
      assert.equal(JSON.stringify(copy.list()), before)
      assert.ok(batches.size >= list.length)
      largest = Math.max(largest, list.length)
    }
  }
  assert.ok(largest > openPagesMax * pageBatchesMax)
})

/** Counts the pages that `work` looks at, and the numbers of the pages that it unpacks. */
function stepsOf(work: () => void): number {
  const { prototype } = StatePage
  const original = Object.getOwnPropertyDescriptors(prototype)
  let steps = 0
  for (const name of ["first", "earliestMs"] as const)
    Object.defineProperty(prototype, name, {
      get() {
        steps++
        return original[name].get!.call(this)
      },
    })
  for (const name of ["open", "read"] as const)
    Object.defineProperty(prototype, name, {
      value() {
        const numbers: readonly number[] = Reflect.apply(original[name].value!, this, [])
        steps += numbers.length
        return numbers
      },
    })
  try {
    work()
  } finally {
    Object.defineProperties(prototype, original)
  }
  return steps
}

test("a change takes hardly more steps in a large state than in a small one", () => {
  const stepsAt = (size: number): number => {
    const batches = new StateBatches(Array.from({ length: size }, (_, at) => batch(4 * at, 4 * at + 2, 0, 1)))
    return stepsOf(() => {
      for (let step = 0; step < 500; step++) {
        const offset = (step * 7919) % (4 * size)
        batches.add([batch(offset, offset, 2, 1 + (step % 5))])
      }
    })
  }
  const [small, large] = [stepsAt(2000), stepsAt(200_000)]
  assert.ok(large < 2 * small, `${large} and ${small} steps`)
})
