import assert from "node:assert/strict"
import { test } from "node:test"
import { BodyWriter } from "./body-bytes.js"

test("a body of any size has what was written, and later bodies do not change it", () => {
  const starts = [0, 64, 65, 3 << 20, ...[0, 1, 3, 7, 12].map((free) => (1 << 20) - free)].map((size) =>
    "x".repeat(size),
  )
  const bodies = starts.map((start) =>
    BodyWriter.bytesOf((body) =>
      body.ascii(start).text("é").bytes(Buffer.from("ab")).quoted("😀").quotedBase64(Buffer.from("a")),
    ),
  )
  for (const [index, start] of starts.entries())
    assert.ok(String(bodies[index]) === `${start}éab"😀""YQ=="`, `after ${start.length} bytes`)
})
