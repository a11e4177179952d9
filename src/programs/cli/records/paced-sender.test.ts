import assert from "node:assert/strict"
import { test } from "node:test"
import type { Env } from "../../../core/env/env.js"
import { PacedSender } from "./paced-sender.js"

/** Returns when four records are sent at ten per second, if the second one comes after six seconds. */
async function sendingTimes(catchesUp: boolean): Promise<number[]> {
  let nowMs = 0
  const after = (delayMs: number, run: () => void) => {
    // Timers are always a little late.
    nowMs += delayMs + 2
    queueMicrotask(run)
    return { cancel: () => {} }
  }
  const env = { clock: { monotonicMs: () => nowMs }, timers: { after } } as unknown as Env
  const times: number[] = []
  const producer = { deliver: () => void times.push(nowMs), flush: async () => {} }
  const sender = new PacedSender(producer, env, 10, { catchesUp })
  for (let sent = 0; sent < 4; sent++) {
    if (sent === 1) nowMs = 6000
    await sender.send({ topic: "t", value: "" }, { stored: () => {}, failed: () => {} })
  }
  return times
}

test("a pause of the input does not raise the rate after it, and late timers do not lower it", async () => {
  assert.deepEqual(await sendingTimes(false), [0, 6000, 6102, 6202])
})

test("a sender that catches up keeps the average rate", async () => {
  assert.deepEqual(await sendingTimes(true), [0, 6000, 6000, 6000])
})
