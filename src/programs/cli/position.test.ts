import assert from "node:assert/strict"
import { test } from "node:test"
import { offsetOf } from "../../client/admin/positions.js"
import { parsePosition } from "./position.js"

const bounds = { start: 10n, end: 100n }

test("a position is the start, the end or an offset, and always inside the partition", () => {
  const offset = (text: string) => offsetOf(parsePosition(text, 0), bounds)
  assert.deepEqual(["earliest", "start", "latest", "end"].map(offset), [10n, 10n, 100n, 100n])
  assert.deepEqual(["47", "5", "500"].map(offset), [47n, 10n, 100n])
})

test("a signed number counts records from an end, so the bounds do not tell its offset", () => {
  assert.deepEqual(parsePosition("-5", 0), { kind: "before-end", count: 5n })
  assert.deepEqual(parsePosition("+5", 0), { kind: "after-start", count: 5n })
  for (const text of ["-5", "+5"]) assert.equal(offsetOf(parsePosition(text, 0), bounds), undefined)
})

test("the cluster looks up the offset of a time", () => {
  assert.deepEqual(parsePosition("@10m", 1_000_000), { kind: "time", timestamp: 400_000 })
  assert.equal(offsetOf(parsePosition("@10m", 1_000_000), bounds), undefined)
})

test("an invalid position is refused with the valid forms", () => {
  for (const text of ["", "middle", "4.5", "@noon", "--5"])
    assert.throws(() => parsePosition(text, 0), /write .*earliest|write it as/)
})
