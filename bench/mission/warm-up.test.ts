import assert from "node:assert/strict"
import { test } from "node:test"
import { isFlat, warmUp, warmUpText } from "./warm-up.js"

test("the CPU per record is flat if three steps are within 5 % of the three before them", () => {
  assert.equal(isFlat([900, 500, 540, 460, 450, 520, 480]), true)
  assert.equal(isFlat([900, 500, 540, 460, 450, 490, 460]), false)
  assert.equal(isFlat([500, 500, 500, 500, 500]), false)
})

test("a CPU per record that rises, or is unknown, is not flat", () => {
  assert.equal(isFlat([500, 500, 500, 500, 700, 500]), false)
  assert.equal(isFlat(new Array(6).fill(Number.NaN)), false)
})

test("a warm-up ends when the CPU per record is flat, or says at its limit that it was not", async () => {
  const textAfter = async (costs: number[]) => warmUpText("Ottla", await warmUp(8, async () => costs.shift()!), 5)
  assert.match(await textAfter([9, 5, 5, 5, 5, 5, 5, 1]), /was flat after 35 s/)
  assert.match(await textAfter([9, 8, 7, 6, 5, 4, 3, 2, 2]), /was not yet flat after 40 s/)
})
