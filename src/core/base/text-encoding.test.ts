import assert from "node:assert/strict"
import { test } from "node:test"
import { decodeText } from "./text-encoding.js"

test("UTF-8 is the same text with and without a byte-order mark", () => {
  const text = "Zoë 😀 \ufffd\r\n"
  for (const mark of ["", "\ufeff"]) assert.equal(decodeText(Buffer.from(mark + text)), text)
})

test("other encodings are refused, and the message shows nothing of the text", () => {
  const utf16 = ["\ufeffsecret", "secret"].map((text) => Buffer.from(text, "utf16le"))
  const bigEndian = utf16.map((bytes) => Buffer.from(bytes).swap16())
  for (const bytes of [...utf16, ...bigEndian, Buffer.from("sécret", "latin1"), Buffer.from("é").subarray(0, 1)])
    assert.throws(() => decodeText(bytes), {
      message: /^it (is not UTF-8|has a zero byte, as [\w -]+); save it as UTF-8$/,
    })
})
