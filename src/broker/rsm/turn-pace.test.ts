import assert from "node:assert/strict"
import { test } from "node:test"
import { TurnPace } from "./turn-pace.js"

test("after a long step the next one waits for other work, and a short step causes no pause", () => {
  let nowMs = 0
  const soon: (() => void)[] = []
  const timers: { readonly delayMs: number; readonly run: () => void }[] = []
  const pace = new TurnPace({
    clock: { wallMs: () => nowMs, monotonicMs: () => nowMs },
    timers: {
      soon: (run) => soon.push(run),
      after: (delayMs, run) => {
        timers.push({ delayMs, run })
        return { cancel() {} }
      },
    },
  })
  const ran: string[] = []
  pace.later(() => {
    ran.push("long")
    nowMs += 80
  })
  pace.later(() => ran.push("next"))
  soon.shift()!()
  assert.deepEqual([ran, timers.length], [["long"], 0])
  soon.shift()!()
  assert.deepEqual([ran, timers[0]!.delayMs], [["long"], 50])
  timers[0]!.run()
  assert.deepEqual(ran, ["long", "next"])
})
