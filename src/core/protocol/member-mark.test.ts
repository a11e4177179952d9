import assert from "node:assert/strict"
import { test } from "node:test"
import { markText, parseMark } from "./member-mark.js"

test("a member that 0.6 has stored continues with holds, unless it has subscribed without them", () => {
  for (const mode of ["undecided", "gathers", "named", "commitsEach", "several", "unknown", "holdOn", "holdOff"])
    for (const word of ["plain", "many"]) {
      const { use, gathers } = parseMark(`w--${mode}:1:node:${word}:60000:c`)!
      assert.deepEqual([use, gathers], ["plain", mode === "holdOff"])
    }
})

test("a mark has the words that 0.7 reads", () => {
  for (const [use, gathers, text] of [
    ["new", false, "w--holdOn:1:node:new"],
    ["plain", false, "w--holdOn:1:node:many"],
    ["plain", true, "w--holdOff:1:node:plain"],
    ["id", false, "w--holdOn:1:node:id"],
    ["position", false, "w:1:node:position"],
  ] as const) {
    const written = markText({ writer: "w", isOfNode: true, use, gathers, leaseMs: 60_000, consumerId: "c" })
    assert.equal(written, `${text}:60000:c`)
    assert.deepEqual([parseMark(written)!.use, parseMark(written)!.gathers], [use, gathers])
  }
})
