import assert from "node:assert/strict"
import { test } from "node:test"
import { InvalidSchemaError } from "./format.js"
import { parseJsonValue, printJsonValue, quoted } from "./json-value.js"

test("the order of keys and the digits of numbers are kept", () => {
  const text = '{"b":1.50,"10":[1E+400,-0],"9":123456789012345678901234567890,"__proto__":{"a":null}}'
  assert.equal(printJsonValue(parseJsonValue(text)), text)
})

test("of two equal keys, the first place and the last value count", () => {
  assert.equal(printJsonValue(parseJsonValue('{"a":1,"b":2,"a":3}')), '{"a":3,"b":2}')
})

test("a text that is not JSON is refused with its line and column", () => {
  for (const text of ["", "[1,]", '{"a":1,}', "01", "1.", "+1", "'a'", '"a', '"\\x"', '"\n"', '"\\', "nul", "1 2"])
    assert.throws(() => parseJsonValue(text), InvalidSchemaError, text)
  assert.throws(() => parseJsonValue('{\r\n  "a": ?}'), { message: /line 2, column 8/ })
})

test("comments are skipped only on request, and must be closed", () => {
  const text = "// a\r[/* b\n*/ true] // c"
  assert.deepEqual(parseJsonValue(text, { hasComments: true }), [true])
  assert.throws(() => parseJsonValue(text), InvalidSchemaError)
  assert.throws(() => parseJsonValue("/* ".repeat(3_000_000), { hasComments: true }), InvalidSchemaError)
})

test("the number of levels has a limit", () => {
  assert.throws(() => parseJsonValue("[".repeat(10_000)), { name: "InvalidSchemaError", message: /300 levels/ })
  assert.deepEqual(parseJsonValue("[[]]", { depthMax: 1 }), [[]])
  assert.throws(() => parseJsonValue("[[[]]]", { depthMax: 1 }), InvalidSchemaError)
})

test("only the digits of real escapes are written in upper case", () => {
  assert.equal(quoted("\u001f \\u00ab é"), '"\\u001F \\\\u00ab é"')
})
