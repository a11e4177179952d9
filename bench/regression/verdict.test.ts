import assert from "node:assert/strict"
import { test } from "node:test"
import { measureUntilDecided, pairsMax, pairsMin, type Verdict, verdictOf } from "./verdict.js"

/** Returns the verdict and the number of pairs. */
async function decide(ratioAt: (index: number) => number): Promise<[Verdict, number]> {
  const [pairs = []] = await measureUntilDecided(async (index) => [{ release: 1, current: ratioAt(index) }], 0.15)
  return [verdictOf(pairs, 0.15), pairs.length]
}

test("an equal or faster build passes with the smallest number of pairs", async () => {
  for (const ratio of [1, 0.5]) assert.deepEqual(await decide(() => ratio), ["passed", pairsMin])
})

test("a row fails only above 15 % more CPU, and only after the largest number of pairs", async () => {
  assert.deepEqual(await decide(() => 1.15), ["passed", pairsMax])
  for (const ratio of [1.16, 10]) assert.deepEqual(await decide(() => ratio), ["failed", pairsMax])
})

test("a disturbance in less than half of the pairs does not fail a row", async () => {
  assert.deepEqual(await decide((index) => (index < 7 ? 3 : 1)), ["passed", pairsMax])
})

test("a few pairs that look good do not hide a regression", async () => {
  assert.deepEqual(await decide((index) => [0.5, 1.1, 1.1][index] ?? 1.25), ["failed", pairsMax])
})

test("a change of the machine's speed between pairs has no effect", () => {
  const pairs = [1, 5, 2].map((cost) => ({ release: cost, current: cost }))
  assert.equal(verdictOf(pairs, 0.15), "passed")
})

test("a measurement without a result does not pass", async () => {
  assert.deepEqual(await decide(() => Number.NaN), ["failed", pairsMax])
})

test("each cost gets its own verdict with the given tolerance", async () => {
  const costs = await measureUntilDecided(async () => [1, 1.12].map((current) => ({ release: 1, current })), 0.1)
  assert.deepEqual(
    costs.map((pairs) => verdictOf(pairs, 0.1)),
    ["passed", "failed"],
  )
})
