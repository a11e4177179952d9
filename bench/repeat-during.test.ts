import assert from "node:assert/strict"
import { test } from "node:test"
import { setImmediate as nextTurn } from "node:timers/promises"
import { repeatDuring } from "./repeat-during.js"

test("the step is repeated until the work ends", async () => {
  let end = () => {}
  let steps = 0
  await repeatDuring(new Promise<void>((resolve) => (end = resolve)), () => nextTurn(++steps === 3 && end()))
  assert.equal(steps, 3)
})

test("an error of the step reaches the caller after the work has ended", async () => {
  let hasEnded = false
  const work = nextTurn().then(() => (hasEnded = true))
  await assert.rejects(
    repeatDuring(work, () => Promise.reject(new Error("step"))),
    /step/,
  )
  assert.ok(hasEnded)
})

test("an error of the work ends the steps", () =>
  assert.rejects(repeatDuring(Promise.reject(new Error("work")), nextTurn), /work/))
