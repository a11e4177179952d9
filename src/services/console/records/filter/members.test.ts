import assert from "node:assert/strict"
import { isUtf8 } from "node:buffer"
import { test } from "node:test"
import { MemberFinder } from "./members.js"

const names = ["a", "é", "none"]
const sample = Buffer.from(
  String.raw` { "a": 0, "b": [true, false, null, {"a": {}}, []], "é": {"x": "\u00e9\n"}, "a" : -10.5e+1 }`,
)

test("it finds the members that JSON.parse finds, and accepts no bytes that JSON.parse refuses", () => {
  const finder = new MemberFinder(names)
  assert.equal(finder.read(sample), true)
  for (let at = 0; at < sample.length; at++) {
    const others = [...Buffer.from('"\\,:-+.01{}[]eEu \t\x01at'), 0xff].map((byte) => sample.with(at, byte))
    for (const each of [...others, sample.subarray(0, at), sample.filter((_, index) => index !== at)]) {
      const bytes = Buffer.from(each)
      if (!finder.read(bytes)) continue
      assert.ok(isUtf8(bytes))
      const whole = JSON.parse(`${bytes}`)
      for (const [index, name] of names.entries()) {
        const text = finder.textOf(bytes, index)
        assert.deepEqual(text && JSON.parse(text), whole[name], `${bytes}`)
      }
    }
  }
})

test("it gives up on escaped names, deep values and other values than objects", () => {
  for (const text of [String.raw`{"\u0061":1}`, `{"b":${"[".repeat(40)}${"]".repeat(40)}}`, "[1]", ""])
    assert.equal(new MemberFinder(names).read(Buffer.from(text)), false)
})
