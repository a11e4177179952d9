import assert from "node:assert/strict"
import { test } from "node:test"
import { Progress, progressText } from "./progress.js"

test("progress shows the amount, the rate and the remaining time", () => {
  assert.equal(
    progressText("records", 450_000, 1_000_000, 8_000),
    "45 %, 450,000 of 1,000,000 records, 56,250/s, 9.8s left",
  )
  assert.equal(progressText("bytes", 3 << 20, 12 << 20, 1_000), "25 %, 3.0 MiB of 12.0 MiB, 3.0 MiB/s, 3.0s left")
  assert.equal(progressText("records", 10, 40, 300_000), "25 %, 10 of 40 records, 2/min, 15m left")
  assert.equal(progressText("records", 500, undefined, 1_000), "500 records, 500/s")
  assert.equal(progressText("records", 0, 40, 5_000), "0 %, 0 of 40 records, 0/s")
})

function watched(isTTY: boolean) {
  let nowMs = 0
  const written: string[] = []
  const clock = { monotonicMs: () => nowMs, wallMs: () => nowMs }
  const progress = new Progress(clock, "records", 100, { isTTY, write: (text) => written.push(text) })
  const reached = (ms: number, done: number) => {
    nowMs = ms
    progress.reached(done)
  }
  return { progress, written, reached }
}

test("on a terminal, one line is updated a few times a second and removed at the end", () => {
  const { progress, written, reached } = watched(true)
  reached(100, 1)
  assert.deepEqual(written, [])
  for (let ms = 500; ms < 1000; ms++) reached(ms, 50)
  assert.equal(written.length, 2)
  assert.match(written[0]!, /^\r50 %, 50 of 100 records, 100\/s, 500ms left/)
  progress.clear()
  progress.clear()
  assert.deepEqual(written.slice(2), ["\r\x1b[K"])
})

test("without a terminal, no progress is printed", () => {
  const { progress, written, reached } = watched(false)
  reached(10_000, 50)
  progress.clear()
  assert.deepEqual(written, [])
})
