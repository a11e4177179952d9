import assert from "node:assert/strict"
import { test } from "node:test"
import { untilSimulated } from "./simulated-until.js"
import { eventually, until } from "./until.js"

test("a wait continues after false and undefined, and ends with any other value", async () => {
  const values = [false, undefined, 0]
  assert.equal(await until("zero", () => values.shift(), { everyMs: 0 }), 0)
})

test("a wait fails after its time limit, with the last state", async () => {
  const refuse = (): Promise<void> => Promise.reject(new Error("refused"))
  await assert.rejects(eventually("a login", refuse, { withinMs: 0 }), /not within 0 ms: a login: Error: refused/)
  const world = { nowMs: 0 }
  const wait = { withinMs: 100, pass: async () => (world.nowMs += 60), state: () => `at ${world.nowMs}` }
  await assert.rejects(
    untilSimulated(world, "a leader", () => false, wait),
    /not within 100 ms: a leader: at 120/,
  )
})
