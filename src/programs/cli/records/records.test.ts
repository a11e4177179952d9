import assert from "node:assert/strict"
import { Readable } from "node:stream"
import { test } from "node:test"
import type { ConsumerRecord } from "../../../client/record.js"
import { jsonKeys } from "../json-schema.js"
import { keySplitter, linesOf } from "./lines.js"
import { recordMaker } from "./produce.js"
import { parseFormat, recordData } from "./record-format.js"

const record: ConsumerRecord = {
  topic: "t",
  partition: 3,
  offset: 42n,
  timestamp: Date.UTC(2026, 0, 31),
  key: Buffer.from("k"),
  value: Buffer.from("värde"),
  headers: [
    { key: "a", value: Buffer.from("1") },
    { key: "b", value: null },
  ],
}
const text = (format: string, of: Partial<ConsumerRecord> = {}) => parseFormat(format)({ ...record, ...of }).toString()

test("a format has letters for all parts of a record", () => {
  assert.equal(
    text("%t-%p@%o %k=%v %K/%S %h %T %d%%\\n"),
    "t-3@42 k=värde 1/6 a=1,b= 1769817600000 2026-01-31T00:00:00.000Z%\n",
  )
  assert.equal(text("%k|%v|%K|%S|%d", { key: null, value: null, timestamp: -1 }), "||-1|-1|")
})

test("bytes of a value are printed unchanged", () => {
  const value = Buffer.from([0, 255, 10])
  assert.deepEqual(parseFormat("%v")({ ...record, value }), value)
})

test("an unknown letter of a format is refused by name", () => {
  assert.equal(text("%d", { timestamp: 1_782_000_000_000_000_000 }), "1782000000000000000")
  assert.throws(() => parseFormat("%x"), /%x is unknown; use %t/)
  assert.throws(() => parseFormat("\\q"), /\\q is unknown/)
  assert.throws(() => parseFormat("100%"), /% is unknown/)
})

test("a record as JSON has the documented keys, and base64 for bytes that are not text", () => {
  const data = recordData({ ...record, key: Buffer.from([255]), value: null }) as Record<string, unknown>
  assert.deepEqual(Object.keys(data), [...jsonKeys.consume])
  assert.deepEqual([data.key, data.keyEncoding, data.value, data.valueEncoding], ["/w==", "base64", null, null])
  assert.equal(JSON.parse(text("json")).value, "värde")
})

async function lines(chunks: readonly (string | Buffer)[], found: string[] = []) {
  for await (const read of linesOf(Readable.from(chunks.map((chunk) => Buffer.from(chunk)))))
    for (const line of read) found.push(line.toString())
  return found
}

test("lines are split correctly at any boundary of reads, and the last line needs no line end", async () => {
  const input = Buffer.from("\ufeffa\nbä東\n\n\r\n\ufeffc\r\n\ufeff\nd")
  for (let first = 0; first <= input.length; first++)
    for (let second = first; second <= input.length; second++) {
      const chunks = [input.subarray(0, first), input.subarray(first, second), input.subarray(second)]
      assert.deepEqual(await lines(chunks), ["a", "bä東", "", "", "c", "", "d"])
    }
  assert.deepEqual(await lines(["a\n"]), ["a"])
  assert.deepEqual(await lines([]), [])
})

test("a file that has only a byte-order mark has no lines", async () => {
  assert.deepEqual(await lines(["\ufeff"]), [])
  assert.deepEqual(await lines(["a\n\ufeff"]), ["a"])
})

test("a line in another encoding is refused with its number, after the lines before it", async () => {
  for (const line of [Buffer.from("k:ä", "latin1"), Buffer.from("k:a", "utf16le")]) {
    const found: string[] = []
    const chunks = ["1\n2\n", Buffer.concat([Buffer.from("3\n"), line, Buffer.from("\n5\n")])]
    await assert.rejects(lines(chunks, found), /line 4 of standard input .* save it as UTF-8$/)
    assert.deepEqual(found, ["1", "2", "3"])
  }
})

test("the key ends at the first delimiter", () => {
  for (const delimiter of [":", "::", "→"]) {
    const parted = keySplitter(delimiter)(Buffer.from(`k${delimiter}v${delimiter}w`))
    assert.deepEqual([parted?.key.toString(), parted?.value.toString()], ["k", `v${delimiter}w`])
    assert.equal(keySplitter(delimiter)(Buffer.from("none")), undefined)
  }
})

test("a line becomes a record with the given key, headers and partition", () => {
  const made = recordMaker({ keyDelimiter: ":", header: ["h=1=2", "h=3"], partition: 4, null: true }, "t")(
    Buffer.from("k:"),
    1,
  )
  assert.deepEqual(made, {
    topic: "t",
    key: Buffer.from("k"),
    value: null,
    headers: [
      { key: "h", value: "1=2" },
      { key: "h", value: "3" },
    ],
    partition: 4,
  })
  const plain = recordMaker({ null: false }, "t")(Buffer.from(""), 1)
  assert.deepEqual(plain, { topic: "t", key: undefined, value: Buffer.alloc(0) })
  assert.throws(() => recordMaker({ keyDelimiter: ":", null: false }, "t")(Buffer.from("kv"), 7), /line 7 has no ":"/)
  assert.throws(() => recordMaker({ header: ["h"], null: false }, "t"), /--header h: write it as name=value/)
})
