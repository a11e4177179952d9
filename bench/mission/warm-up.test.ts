import assert from "node:assert/strict"
import { test } from "node:test"
import { isFlat, warmUp, warmUpText } from "./warm-up.js"

test("the CPU per record is flat after two steps without a clear fall", () => {
  assert.equal(isFlat([900, 500, 490, 480]), true)
  assert.equal(isFlat([900, 500, 490, 470]), false)
  assert.equal(isFlat([500, 500, 500]), false)
})

test("one slow step does not hide a fall, and does not look like one afterwards", () => {
  assert.equal(isFlat([900, 700, 600, 800]), false)
  assert.equal(isFlat([500, 800, 500, 500]), true)
})

test("a CPU time that is unknown is never flat", () => {
  assert.equal(isFlat([Number.NaN, Number.NaN, Number.NaN, Number.NaN]), false)
})

test("a warm-up ends when the CPU per record is flat, or says at its limit that it was not", async () => {
  const textAfter = async (costs: number[]) => warmUpText("Ottla", await warmUp(5, async () => costs.shift()!), 6)
  assert.match(await textAfter([9, 5, 5, 5, 1]), /was flat after 24 s/)
  assert.match(await textAfter([9, 8, 7, 6, 5, 5]), /was not yet flat after 30 s/)
})
