import assert from "node:assert/strict"
import { test } from "node:test"
import { History } from "./kills.js"

function problemOf(counts: readonly number[], acceptedWith?: number, isConfirmed = true): string {
  const history = new History()
  for (const count of counts) history.delivered({ partition: 0, offset: 0, count })
  if (acceptedWith !== undefined) history.accepted({ partition: 0, offset: 0, count: acceptedWith }, isConfirmed)
  return history.problems(1, 1).join()
}

test("the history of a queue finds records that return, are lost or are delivered too often", () => {
  assert.match(problemOf([1, 2], 1), /returned/)
  assert.match(problemOf([1, 1], 1), /too often/)
  assert.match(problemOf([1, 2, 3, 4, 5, 6]), /too often/)
  assert.match(problemOf([]), /lost/)
  assert.match(problemOf([1, 2, 3]), /lost/)
})

test("a kill may cost one delivery, and an acknowledgement without a response may count or not", () => {
  assert.equal(problemOf([1, 2, 4, 5]), "")
  assert.equal(problemOf([1, 2], 1, false), "")
  assert.equal(problemOf([1], 1, false), "")
})
