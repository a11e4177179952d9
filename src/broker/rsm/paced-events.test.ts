import assert from "node:assert/strict"
import { test } from "node:test"
import { PacedEvents } from "./paced-events.js"

function paced() {
  const turns: (() => void)[] = []
  const events = new PacedEvents({ workPerTurn: 10, later: (run) => turns.push(run) })
  const ran: string[] = []
  const add = (name: string, work: number) => events.add(work, () => ran.push(name))
  return { add, ran, turn: () => turns.shift()?.() }
}

test("the events that fit into one turn run at once, and the others in later turns, in order", () => {
  const { add, ran, turn } = paced()
  add("a", 6)
  add("b", 4)
  add("c", 6)
  add("d", 6)
  assert.deepEqual(ran, ["a", "b"])
  turn()
  assert.deepEqual(ran, ["a", "b", "c"])
  turn()
  assert.deepEqual(ran, ["a", "b", "c", "d"])
})

test("an event without work does not overtake earlier ones, and runs in the same turn as the last of them", () => {
  const { add, ran, turn } = paced()
  add("a", 10)
  add("b", 10)
  add("leads", 0)
  add("resigned", 0)
  assert.deepEqual(ran, ["a"])
  turn()
  assert.deepEqual(ran, ["a", "b", "leads", "resigned"])
})

test("an event that is too large for any turn runs alone in one", () => {
  const { add, ran, turn } = paced()
  add("a", 1)
  add("large", 100)
  add("b", 1)
  assert.deepEqual(ran, ["a"])
  turn()
  assert.deepEqual(ran, ["a", "large"])
  turn()
  assert.deepEqual(ran, ["a", "large", "b"])
})
