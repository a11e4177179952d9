import assert from "node:assert/strict"
import { test } from "node:test"
import { heldMsMax, LargeChanges } from "./large-changes.js"

test("work that follows a large change waits for its end, but not for separate changes, and only for a limited time", async () => {
  let nowMs = 100_000
  const clock = { monotonicMs: () => nowMs, wallMs: () => nowMs }
  let looks = 0
  const after = (delayMs: number, run: () => void) => {
    nowMs += delayMs
    looks++
    if (isGoingOn && looks % 2 === 0) changes.came()
    run()
    return { cancel() {} }
  }
  const changes = new LargeChanges({ clock, timers: { after, soon: (run) => run() } })
  let isGoingOn = false
  const waited = async (isStopped = () => false) => {
    const fromMs = nowMs
    await changes.over(isStopped)
    return nowMs - fromMs
  }
  for (let request = 0; request < 5; request++) {
    changes.came()
    assert.equal(await waited(), 0, "the caller of the next change has waited for this one")
    nowMs += 60
  }
  const part = () => {
    changes.came()
    nowMs += 300
    changes.came()
  }
  part()
  assert.equal(await waited(() => true), 0)
  part()
  assert.equal(await waited(), 600)
  assert.equal(await waited(), 0, "the rest of the change")
  part()
  isGoingOn = true
  assert.equal(await waited(), heldMsMax - 300)
})
