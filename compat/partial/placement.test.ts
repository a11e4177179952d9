import assert from "node:assert/strict"
import { test } from "node:test"
import { type Placement, removedNodes } from "./placement.js"

const placed = (leader: number, isr = [1, 2, 3], controller = 3): Placement => ({
  controller,
  partitions: new Map([["t-0", { leader, isr, replicas: [1, 2, 3] }]]),
})

test("a node is removed if it leaves an in-sync set, or loses a leadership or the controller's role", () => {
  assert.deepEqual([...removedNodes(placed(1), placed(1, [1, 3]))], [2])
  assert.deepEqual([...removedNodes(placed(1), placed(2))], [1])
  assert.deepEqual([...removedNodes(placed(1), placed(1, [1, 2, 3], 2))], [3])
})

test("a further broker counts for its node", () => {
  assert.deepEqual([...removedNodes(placed(1, [1, 1002, 3]), placed(1, [1, 3]))], [2])
})

test("the return of a node and of its leadership removes no node", () => {
  assert.deepEqual([...removedNodes(placed(2, [2, 3]), placed(1))], [])
})
