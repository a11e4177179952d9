import assert from "node:assert/strict"
import { test } from "node:test"
import { LateEventLoop } from "./late-event-loop.js"

test("only an event loop that stays late has a condition, which does not flap and ends by itself", () => {
  let nowMs = 0
  const loop = new LateEventLoop({ monotonicMs: () => nowMs, wallMs: () => nowMs })
  const after = (turns: number, turnMs: number, lateMs: number) => {
    for (let turn = 0; turn < turns; turn++) {
      nowMs += turnMs
      loop.add(lateMs)
    }
    return [...loop.conditions()][0]?.level
  }
  assert.equal(after(1, 600_000, 600_000), undefined)
  assert.equal(after(200, 1000, 400), undefined)
  assert.equal(after(200, 1000, 600), "near")
  assert.equal(after(200, 1000, 400), "near")
  assert.equal(after(200, 2100, 2000), "reached")
  assert.equal(after(1, 60_000, 0), undefined)
})
