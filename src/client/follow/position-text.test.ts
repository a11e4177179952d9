import assert from "node:assert/strict"
import { Buffer } from "node:buffer"
import { test } from "node:test"
import { crc32c } from "../../core/base/crc32c.js"
import { eventIdLengthMax } from "./events.js"
import { PositionTexts } from "./position-text.js"

const textsOf = (topic = "t", id = "id", key = "a") => new PositionTexts(topic, id, key)
const offsets = [5, 0, 2 ** 40, 7]
const text = textsOf().textOf(offsets)

test("a position has its offsets, and needs no escaping in a URL", () => {
  assert.deepEqual(textsOf().offsetsOf(text), offsets)
  assert.equal(encodeURIComponent(text), text)
})

test("a position of 1,000 partitions fits a header, also if they differ by ten billion records", () => {
  const uneven = Array.from({ length: 1000 }, (_, partition) => 1e12 + (partition % 2) * 1e10)
  assert.ok(textsOf().textOf(uneven).length < eventIdLengthMax)
})

test("a position of another topic or key, a changed one and other values are invalid", () => {
  for (const texts of [textsOf("u"), textsOf("u", "other"), textsOf("t", "id", "b")])
    assert.throws(() => texts.offsetsOf(text), { code: "INVALID_POSITION" })
  const changed = [...text].map((letter, at) => text.slice(0, at) + (letter === "A" ? "B" : "A") + text.slice(at + 1))
  for (const each of [...changed, text.slice(0, -2), `${text} `, "0:5,1:0", [text], {}, 7])
    assert.throws(() => textsOf().offsetsOf(each), { reason: "invalid" })
})

test("a position with other offsets is invalid, also with a correct checksum", () => {
  const bytes = Buffer.from(text, "base64url")
  bytes[5] = 0
  bytes.writeUInt32BE(crc32c(bytes, 0, bytes.length - 4, crc32c(Buffer.from("t/a"))) >>> 0, bytes.length - 4)
  assert.throws(() => textsOf().offsetsOf(bytes.toString("base64url")), { reason: "invalid" })
  assert.throws(() => textsOf("t", "later").offsetsOf(bytes.toString("base64url")), { reason: "recreated" })
})
