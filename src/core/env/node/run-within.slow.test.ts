import assert from "node:assert/strict"
import { readdirSync } from "node:fs"
import { test } from "node:test"
import { runWithin } from "./run-within.js"
import { timersMax, Watchdog } from "./watchdog.js"

const endless = () => {
  for (;;);
}

test("a function that does not return is ended, and the next one runs", () => {
  assert.equal(runWithin(20, endless), false)
  assert.throws(() => runWithin(60_000, () => assert.fail("its own error")), /its own error/)
})

test("a call with a time limit starts no thread", { skip: process.platform !== "linux" }, () => {
  const threads = new Set()
  const before = readdirSync("/proc/self/task").length
  for (let call = 0; call < 100; call++)
    runWithin(60_000, () => {
      for (const id of readdirSync("/proc/self/task")) threads.add(id)
    })
  assert.ok(threads.size < before + 10, `${threads.size} threads`)
})

test("the timers of finished calls have a bound, and past it the limit still holds", () => {
  const watchdog = Watchdog.open()!
  let calls = 0
  for (let call = 0; call <= timersMax; call++) watchdog.tryRun(600_000, () => calls++)
  assert.equal(calls, timersMax)
  for (let call = 0; call <= timersMax; call++) runWithin(600_000, () => {})
  assert.equal(runWithin(20, endless), false)
})
