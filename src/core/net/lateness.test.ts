import assert from "node:assert/strict"
import { test } from "node:test"
import { Lateness, patienceMsMax } from "./lateness.js"

test("after a single long stall or with short turns there is no additional patience, with repeated late turns there is, up to a limit and until they end", () => {
  let nowMs = 0
  let timer = { dueMs: 0, run: () => {} }
  const lateness = new Lateness({
    clock: { monotonicMs: () => nowMs, wallMs: () => nowMs },
    timers: {
      after: (delayMs, run) => {
        timer = { dueMs: nowMs + delayMs, run }
        return { cancel() {} }
      },
      soon: (run) => run(),
    },
  })
  const turn = (lateMs: number) => {
    nowMs = timer.dueMs + lateMs
    timer.run()
  }
  lateness.start()
  for (let count = 0; count < 100; count++) turn(80)
  for (const lateMs of [5, 2000, 5]) turn(lateMs)
  assert.equal(lateness.patienceMs(), 0)
  for (const lateMs of [200, 300]) turn(lateMs)
  assert.equal(lateness.patienceMs(), 1500)
  // Lost time counts even before the late timer has run.
  nowMs = timer.dueMs + 100
  assert.equal(lateness.patienceMs(), 1800)
  for (let count = 0; count < 10; count++) turn(900)
  assert.equal(lateness.patienceMs(), patienceMsMax)
  for (let count = 0; count < 110; count++) turn(0)
  assert.equal(lateness.patienceMs(), 0)
})
