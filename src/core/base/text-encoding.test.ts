import assert from "node:assert/strict"
import { test } from "node:test"
import { decodeText } from "./text-encoding.js"

const utf16 = (text: string) => Buffer.from(`\ufeff${text}`, "utf16le")

test("a text is the same with and without a byte-order mark, in UTF-8 and UTF-16", () => {
  const text = "name=Zoë\r\n€"
  for (const bytes of [Buffer.from(text), Buffer.from(`\ufeff${text}`), utf16(text), utf16(text).swap16()])
    assert.equal(decodeText(bytes), text)
  assert.equal(decodeText(Buffer.alloc(0)), "")
})

test("bytes that are not text are refused with their line number", () => {
  const latin1 = Buffer.from("a\nZoë\n", "latin1")
  assert.throws(() => decodeText(latin1), /^Error: line 2 is not UTF-8; save it as UTF-8$/)
  assert.equal(decodeText(latin1, "latin1"), "a\nZoë\n")
  assert.throws(() => decodeText(Buffer.from("a", "utf16le"), "latin1"), /line 1 has a zero byte/)
  const truncated = utf16("a\nb").subarray(0, -1)
  const unpaired = Buffer.concat([utf16("a\n"), Buffer.from([0x00, 0xd8]), Buffer.from("b", "utf16le")])
  for (const bytes of [truncated, unpaired, Buffer.from(unpaired).swap16()])
    assert.throws(() => decodeText(bytes), /^Error: line 2 is not UTF-16; save it as UTF-8$/)
})
