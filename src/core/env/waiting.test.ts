import assert from "node:assert/strict"
import { getEventListeners } from "node:events"
import { test } from "node:test"
import { backoffMs, Pauses, pause, resultWithin, within } from "./waiting.js"

function manualTimers() {
  const pending = new Set<() => void>()
  return {
    pending,
    after(_: number, run: () => void) {
      pending.add(run)
      return { cancel: () => void pending.delete(run) }
    },
  }
}

test("a pause ends with its time or its signal, and leaves no timer and no listener", async () => {
  const timers = manualTimers()
  const stop = new AbortController()
  const pauses = [pause(timers, 1, stop.signal), pause(timers, 2, stop.signal)]
  ;[...timers.pending][0]!()
  await pauses[0]
  assert.equal(getEventListeners(stop.signal, "abort").length, 1)
  stop.abort()
  await Promise.all([...pauses, pause(timers, 3, stop.signal)])
  assert.equal(timers.pending.size, 0)
})

test("a wait with a limit ends with its work or its time, and leaves no timer", async () => {
  const timers = manualTimers()
  assert.equal(await resultWithin(timers, 1, Promise.resolve(7)), 7)
  await assert.rejects(resultWithin(timers, 1, Promise.reject(new Error("failed"))), /failed/)
  await within(timers, 1, Promise.reject(new Error("failed")))
  assert.equal(timers.pending.size, 0)
  const late = resultWithin(timers, 1, new Promise(() => {}))
  for (const run of timers.pending) run()
  assert.equal(await late, undefined)
})

test("wake ends the current pauses, and end also the later ones", async () => {
  const timers = manualTimers()
  const pauses = new Pauses(timers)
  const first = pauses.pause(1)
  pauses.wake()
  await first
  const second = pauses.pause(1)
  assert.equal(timers.pending.size, 1)
  pauses.end()
  await Promise.all([second, pauses.pause(1)])
  assert.equal(timers.pending.size, 0)
})

test("the back-off doubles and never exceeds its maximum", () => {
  assert.deepEqual(
    [1, 2, 3, 4, 5000].map((failures) => backoffMs(failures, 100, 500)),
    [100, 200, 400, 500, 500],
  )
  assert.equal(backoffMs(5000, 0, 500), 0)
  const highest = { int: (below: number) => below - 1 }
  assert.deepEqual(
    [1, 9].map((failures) => backoffMs(failures, 100, 500, highest)),
    [120, 500],
  )
})
