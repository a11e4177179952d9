import assert from "node:assert/strict"
import { test } from "node:test"
import type { Timer } from "../../core/env/env.js"
import { World } from "../../core/sim/world.js"
import { LiveTime } from "./live-time.js"
import { closeStopsMax, spacedStopsMax } from "./long-advance.js"
import { createRealWorld, type RealWorld } from "./real-world.js"
import { TimerQueue } from "./timer-queue.js"

/** A fake real world whose clock stands still, and whose timers the test runs. */
function stillWorld(): RealWorld & {
  nowMs: number
  readonly armed: { delayMs: number; run: () => void; keepsAlive: boolean }[]
} {
  const armed: { delayMs: number; run: () => void; keepsAlive: boolean }[] = []
  const real = createRealWorld()
  return {
    ...real,
    nowMs: 0,
    armed,
    monotonicMs() {
      return this.nowMs
    },
    after(delayMs, run, keepsAlive): Timer {
      const entry = { delayMs, run, keepsAlive }
      armed.push(entry)
      return { cancel: () => void (armed.includes(entry) && armed.splice(armed.indexOf(entry), 1)) }
    },
  }
}

function inLiveTime(isManual = true) {
  const real = stillWorld()
  const world = new World(1, { interleaveChance: 0 })
  const live = new LiveTime(world.scheduler, real, isManual, false)
  const node = world.addNode("node")
  const { timers, clock } = live.envOf(node)
  return { real, world, live, node, timers, clock }
}

test("a timer for the last fraction of a deadline does not stop time", async () => {
  const { live, timers, clock } = inLiveTime()
  const deadlineMs = 1133.205855000001
  let calls = 0
  const check = () => {
    calls += 1
    if (clock.monotonicMs() < deadlineMs) timers.after(deadlineMs - clock.monotonicMs(), check)
  }
  timers.after(0, check)
  await live.advance(2000)
  assert.ok(calls < 10, `${calls} looks`)
})

test("advance resolves after all effects of a timer, including promises and further timers", async () => {
  const { live, timers } = inLiveTime()
  const order: string[] = []
  timers.after(10, () => {
    order.push("10")
    void Promise.resolve().then(async () => {
      await undefined
      order.push("after 10")
      timers.after(5, () => order.push("15"))
    })
  })
  timers.after(12, () => order.push("12"))
  timers.after(21, () => order.push("too late"))
  await live.advance(20)
  assert.deepEqual(order, ["10", "after 10", "12", "15"])
})

test("a short advance runs a recurring timer each time, a long one only a few times", async () => {
  const { live, timers } = inLiveTime()
  let count = 0
  const again = () => {
    count += 1
    timers.after(1000, again)
  }
  timers.after(1000, again)
  await live.advance(60_000)
  assert.equal(count, 60)
  count = 0
  await live.advance(8 * 86_400_000)
  assert.ok(count >= 5 && count <= 12, `${count} runs`)
})

test("a long advance runs expected work at its time, after the timers that were due before", async () => {
  const { live, timers, clock } = inLiveTime()
  const order: string[] = []
  const note = (name: string) => () => order.push(`${name} at ${Math.round(clock.monotonicMs() / 1000)} s`)
  timers.after(7_000_000, note("routine"))
  for (const inMs of [9_000_000, 8_000_000]) {
    timers.expectWork!(inMs)
    timers.after(inMs, () => timers.after(5, note("work")))
  }
  await live.advance(300 * 86_400_000)
  assert.deepEqual(order, ["routine at 8000 s", "work at 8000 s", "work at 9000 s"])
})

test("work that repeats without end gets a limited number of stops", async () => {
  const { live, timers, clock } = inLiveTime()
  let count = 0
  const again = () => {
    count += 1
    timers.expectWork!(1000)
    timers.after(1000, again)
  }
  again()
  await live.advance(86_400_000)
  assert.ok(count >= spacedStopsMax && count <= closeStopsMax + spacedStopsMax + 12, `${count} runs`)
  assert.ok(Math.abs(clock.monotonicMs() - 86_400_000) < 0.1)
})

test("two simultaneous calls of advance run one after the other", async () => {
  const { live, clock } = inLiveTime()
  await Promise.all([live.advance(100), live.advance(200)])
  assert.ok(Math.abs(clock.monotonicMs() - 300) < 0.1)
})

test("a killed process runs no timers, and the next process none of the old ones", async () => {
  const { live, timers, node } = inLiveTime()
  let ran = 0
  timers.after(10, () => ran++)
  node.crash("kill")
  node.restart()
  live.envOf(node).timers.after(20, () => ran++)
  await live.advance(100)
  assert.equal(ran, 1)
})

test("real time sets one timer for the next event, and keeps the process alive only for the given owners", () => {
  const { live, timers, real, node } = inLiveTime(false)
  timers.after(50, () => {})
  assert.deepEqual(
    real.armed.map(({ delayMs, keepsAlive }) => [delayMs, keepsAlive]),
    [[50, false]],
  )
  live.keepAliveFor(() => [node.incarnation])
  timers.after(20, () => {})
  assert.deepEqual(
    real.armed.map(({ delayMs, keepsAlive }) => [delayMs, keepsAlive]),
    [[20, true]],
  )
  live.close()
  assert.deepEqual(real.armed, [])
})

test("timers that are cancelled repeatedly use no memory", () => {
  const queue = new TimerQueue()
  const owner = { name: "o", alive: true, pausedUntilNs: 0 }
  const order: number[] = []
  for (let round = 0; round < 10_000; round++) queue.add(1e9 + round, owner, () => order.push(round)).cancel()
  queue.add(2, owner, () => order.push(2))
  queue.add(1, owner, () => order.push(1))
  queue.add(1, owner, () => order.push(11))
  assert.equal(queue.waitingOf(owner), 3)
  while (queue.nextNs !== undefined) queue.runNext()
  assert.deepEqual(order, [1, 11, 2])
  assert.equal(queue.waitingOf(owner), 0)
})
