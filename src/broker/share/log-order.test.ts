import assert from "node:assert/strict"
import { test } from "node:test"
import { SeededRandom } from "../../core/sim/random.js"
import { dueLeadMax } from "./due-turns.js"
import { queueWindow } from "./fixtures/ordered-window.js"
import { newLock } from "./runs.js"

/** A queue with an endless backlog, and one worker that takes a job at a time. */
function site() {
  const window = queueWindow(1000)
  const t = {
    window,
    wallMs: 1e6,
    endOffset: Number.POSITIVE_INFINITY,
    /** Undefined: no job is ready. */
    start(): number | undefined {
      window.returnDue(t.wallMs, t.endOffset)
      const offset = window.nextOffset()
      if (offset >= t.endOffset) return undefined
      if (offset === window.runs.end) window.admit(offset, offset)
      window.acquire(offset, offset, newLock("m", 0, 0))
      return offset
    },
    end(offset: number, dueMs: number | undefined): void {
      window.runs.change(offset, offset, (run) =>
        dueMs === undefined ? window.finish(run, "accepted") : window.release(run, "uncounted", dueMs),
      )
      window.settle()
    },
  }
  return t
}

test("new jobs start in the order of the log, others not before their time, and in the end nothing is left", () => {
  for (let seed = 1; seed <= 20; seed++) {
    const [random, t] = [new SeededRandom(`${seed}`), site()]
    t.endOffset = random.between(1, 300)
    const dueMsOf = new Map<number, number>()
    for (let next = 0; next < t.endOffset || dueMsOf.size > 0; t.wallMs += random.int(3)) {
      const offset = t.start()
      const isAnyReady = next < t.endOffset || dueMsOf.values().some((dueMs) => dueMs <= t.wallMs)
      assert.equal(offset !== undefined, isAnyReady, `seed ${seed}`)
      if (offset === undefined) continue
      if (offset === next) next++
      else assert.ok(dueMsOf.get(offset)! <= t.wallMs, `seed ${seed}, offset ${offset}`)
      if (random.chance(0.6)) dueMsOf.set(offset, t.wallMs + random.int(100))
      else dueMsOf.delete(offset)
      t.end(offset, dueMsOf.get(offset))
    }
    const { runs, waiting, returned } = t.window
    assert.deepEqual([runs.start, runs.all, waiting.count, returned], [t.endOffset, [], 0, 0])
  }
})

test("jobs that are due again and again take turns with each other and with new jobs", () => {
  for (const repeating of [1, 7, 3 * dueLeadMax]) {
    const t = site()
    const lastStarts = new Map<number | "new", number>([["new", 0]])
    for (let step = 0; step < 3000; step++) {
      const offset = t.start()!
      if (!lastStarts.has(offset)) lastStarts.set("new", step)
      if (offset < repeating) lastStarts.set(offset, step)
      t.end(offset, offset < repeating ? t.wallMs : undefined)
      assert.ok(step - lastStarts.get("new")! <= dueLeadMax + 1, `new jobs wait at step ${step}`)
      assert.ok(step - Math.min(...lastStarts.values()) <= 4 * repeating + dueLeadMax, `a job waits at step ${step}`)
    }
  }
})
