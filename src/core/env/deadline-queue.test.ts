import assert from "node:assert/strict"
import { test } from "node:test"
import { SeededRandom } from "../sim/random.js"
import { World } from "../sim/world.js"
import { DeadlineQueue, Expiring } from "./deadline-queue.js"

class Wait extends Expiring {
  constructor(private readonly run: () => void) {
    super()
  }

  expire(): void {
    this.run()
  }
}

test("each wait ends once at its last deadline, unless it is removed", async () => {
  const world = new World("deadline queue")
  const { clock, timers } = world.addNode("node", {}).env
  const random = new SeededRandom("deadline queue")
  await world.run(async () => {
    const queue = new DeadlineQueue(clock, timers)
    const expected = new Map<Wait, number>()
    const lateMs: number[] = []
    const waits = Array.from({ length: 50 }, () => {
      const wait: Wait = new Wait(() => {
        lateMs.push(clock.monotonicMs() - expected.get(wait)!)
        expected.delete(wait)
      })
      return wait
    })
    for (let step = 0; step < 2000; step++) {
      const wait = waits[random.int(waits.length)]!
      if (random.int(3) === 0) {
        queue.remove(wait)
        expected.delete(wait)
      } else {
        expected.set(wait, clock.monotonicMs() + random.int(300))
        queue.add(wait, expected.get(wait)!)
      }
      await world.sleep(random.int(5))
    }
    await world.sleep(301)
    assert.equal(expected.size, 0)
    assert.ok(lateMs.length > 100 && lateMs.every((ms) => ms >= 0 && ms < 1), String(lateMs))
  })
})

test("waits that end early set no further timer", () => {
  let set = 0
  let nowMs = 0
  const after = () => {
    set++
    return { cancel() {} }
  }
  const queue = new DeadlineQueue({ monotonicMs: () => nowMs, wallMs: () => 0 }, { after, soon() {} })
  for (; nowMs < 100; nowMs++) {
    const wait = new Wait(() => assert.fail("it has ended"))
    queue.add(wait, nowMs + 500)
    queue.remove(wait)
  }
  assert.equal(set, 1)
})
