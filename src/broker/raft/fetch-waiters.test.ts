import assert from "node:assert/strict"
import { test } from "node:test"
import { simulate } from "../../core/sim/world.js"
import { FetchWaiters } from "./fetch-waiters.js"

const waitMs = 500

test("waiting fetches are visited only when the state of the leader has changed", async () => {
  await simulate(1, async (world) => {
    const followers = 60
    let offset = 0
    let visits = 0
    const waiters = new FetchWaiters(world.addNode("leader").env.timers, () => [offset])
    const waits = Array.from({ length: followers }, () => {
      const waiting = waiters.wait(waitMs, () => {
        visits += 1
        return offset > 0
      })
      waiters.check()
      return waiting
    })
    assert.equal(visits, followers)
    offset = 1
    waiters.check()
    await Promise.all(waits)
    assert.equal(world.nowMs, 0)
  })
})

test("a fetch is woken by a state that the leader had before the fetch arrived", async () => {
  await simulate(1, async (world) => {
    let offset = 1
    const waiters = new FetchWaiters(world.addNode("leader").env.timers, () => [offset])
    waiters.check()
    offset = 0
    const waiting = waiters.wait(waitMs, () => offset > 0)
    offset = 1
    waiters.check()
    await waiting
    assert.equal(world.nowMs, 0)
  })
})
