import assert from "node:assert/strict"
import { test } from "node:test"
import { differenceOf, rowText } from "./rows.js"

test("a lost, a doubled and a foreign row are differences, and the order is none", () => {
  const answer = { due: ["a", "b", "b"], allowed: [] }
  assert.equal(differenceOf(["b", "a", "b"], answer), undefined)
  assert.match(differenceOf(["a", "b"], answer)!, /only PostgreSQL: b/)
  assert.match(differenceOf(["a", "a", "b", "b"], answer)!, /only Ottla: +a/)
  assert.match(differenceOf(["a", "b", "b", "c"], answer)!, /only Ottla: +c/)
})

test("a row that is not due may be missing, but not doubled", () => {
  const answer = { due: [], allowed: ["a"] }
  assert.equal(differenceOf([], answer), undefined)
  assert.equal(differenceOf(["a"], answer), undefined)
  assert.notEqual(differenceOf(["a", "a"], answer), undefined)
})

test("numbers and times are compared by value, and texts by characters", () => {
  const isSame = (type: "number" | "time" | "text", one: unknown, other: unknown) =>
    rowText([{ type }], [one]) === rowText([{ type }], [other])
  assert.ok(isSame("number", "100.00", 100))
  assert.ok(isSame("time", "1970-01-01T02:00:01+02:00", 1000))
  assert.ok(!isSame("number", 0, null))
  assert.ok(!isSame("text", "100.00", "100"))
})
