import assert from "node:assert/strict"
import { test } from "node:test"
import { declinesMax } from "../coordinator/share/contract.js"
import { nextWaitMs } from "./declined-jobs.js"

test("the waits of each declined job add up to 15 minutes, within the declines that can be stored", () => {
  for (const offset of [0, 1, 2, 977, 2 ** 40 + 5]) {
    const waits = Array.from({ length: declinesMax + 1 }, (_, declines) => nextWaitMs(offset, declines))
    const used = waits.slice(0, waits.indexOf(0))
    assert.equal(
      used.reduce((sum, ms) => sum + ms),
      900_000,
    )
  }
})

test("jobs that are declined together return at different times", () => {
  assert.equal(new Set(Array.from({ length: 20 }, (_, offset) => nextWaitMs(offset, 0))).size, 20)
})

test("while declined jobs are decoded, the time of a job still ends, about an hour later", () => {
  for (const offset of [0, 1, 2, 977, 2 ** 40 + 5]) {
    const waits = Array.from({ length: declinesMax + 1 }, (_, declines) => nextWaitMs(offset, declines, true))
    const minutes = waits.reduce((sum, ms) => sum + ms) / 60_000
    assert.ok(waits.indexOf(0) === declinesMax && minutes > 70 && minutes < 85, `${minutes} minutes`)
  }
})
