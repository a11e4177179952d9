import assert from "node:assert/strict"
import { test } from "node:test"
import { textSearch } from "./text-search.js"

test("the results are those of includes, also for texts that repeat their start", () => {
  const words = Array.from({ length: 127 }, (_, index) =>
    (index + 1).toString(2).slice(1).replaceAll("0", "a".repeat(9)).replaceAll("1", "aé"),
  )
  for (const wanted of words) {
    const inText = textSearch(wanted)
    for (const text of words) assert.equal(inText(text), text.includes(wanted))
  }
})
