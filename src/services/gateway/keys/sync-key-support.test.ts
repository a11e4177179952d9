import assert from "node:assert/strict"
import { test } from "node:test"
import { askAgainMs, SyncKeySupport } from "./sync-key-support.js"

/** Gives the answers in turn. */
function answering(...answers: (boolean | Error)[]): { support: SyncKeySupport; clock: { nowMs: number } } {
  const clock = { nowMs: 0, monotonicMs: (): number => clock.nowMs }
  const ask = async (): Promise<boolean> => {
    const answer = answers.shift()!
    if (answer instanceof Error) throw answer
    return answer
  }
  return { support: new SyncKeySupport(clock, ask), clock }
}

test("no holds until the brokers are asked again", async () => {
  const { support, clock } = answering(false, true)
  assert.deepEqual([await support.isPresent(), await support.isPresent()], [false, false])
  clock.nowMs = askAgainMs
  assert.equal(await support.isPresent(), true)
})

test("yes holds until it expires", async () => {
  const { support, clock } = answering(true, false)
  assert.equal(await support.isPresent(), true)
  clock.nowMs = 10 * askAgainMs
  assert.equal(await support.isPresent(), true)
  support.expireWithin(0)
  assert.equal(await support.isPresent(), false)
})

test("a failed question is not remembered", async () => {
  const { support } = answering(new Error("closed"), true)
  await assert.rejects(support.isPresent(), /closed/)
  assert.equal(await support.isPresent(), true)
})
