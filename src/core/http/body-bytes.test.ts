import assert from "node:assert/strict"
import { test } from "node:test"
import { joinedBytes } from "./body-bytes.js"

test("joined texts are UTF-8, whichever part has other characters than ASCII", () => {
  const long = "x".repeat(40_000)
  for (const texts of [[], [""], ["a", "b"], [long], ["é", long, long, "😀", long, "ÿ"]])
    assert.equal(joinedBytes(texts, ",", "[", "]").toString(), `[${texts.join()}]`)
})
