import assert from "node:assert/strict"
import { test } from "node:test"
import { median, quantile } from "./statistics.js"

test("the median of an even number of samples lies between the two middle ones", () => {
  assert.equal(median([4, 1, 3, 2]), 2.5)
  assert.equal(median([10, 2, 9]), 9)
})

test("samples are sorted as numbers, not as text", () => {
  assert.equal(quantile([100, 9, 20], 1), 100)
  assert.equal(quantile([100, 9, 20], 0), 9)
})

test("an empty list of samples has no median", () => {
  assert.equal(median([]), undefined)
})
