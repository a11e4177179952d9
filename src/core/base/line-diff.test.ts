import assert from "node:assert/strict"
import { test } from "node:test"
import { diffLines } from "./line-diff.js"

test("changes that are far apart get their own hunks, with three lines around them", () => {
  assert.deepEqual(diffLines([..."abcdefghijk"], [..."aXcdefghijkl"]), [
    ...["@@ -1,5 +1,5 @@", " a", "-b", "+X", " c", " d", " e"],
    ...["@@ -9,3 +9,4 @@", " i", " j", " k", "+l"],
  ])
  assert.deepEqual(diffLines([..."aa"], [..."aa"]), [])
})

test("lists that are too long to compare still give a diff from which both can be restored", () => {
  const lines = (step: number): string[] =>
    Array.from({ length: 5000 }, (_, index) => String(1 + index * step - step / 2))
  const diff = diffLines(lines(2), lines(4)).slice(1)
  const without = (mark: string): string[] => diff.filter((line) => line[0] !== mark).map((line) => line.slice(1))
  assert.deepEqual([without("+"), without("-")], [lines(2), lines(4)])
})
