import assert from "node:assert/strict"
import { test } from "node:test"
import { setImmediate as promisesEnded } from "node:timers/promises"
import { SeededRandom } from "../sim/random.js"
import { LongWork, restMsMax, sliceMs, sliceMsMax, stepsPerSlice, type WorkKind } from "./long-work.js"

/** An event loop whose clock moves only by work and rests. */
class Loop {
  nowMs = 0
  /** The steps of each turn. */
  readonly turns: { name: string; ms: number }[][] = [[]]
  readonly rests: number[] = []
  readonly #due: (() => void)[] = []
  readonly longWork = new LongWork(
    { monotonicMs: () => this.nowMs },
    {
      soon: (run) => void this.#due.push(run),
      after: (delayMs, run) => {
        this.rests.push(delayMs)
        this.nowMs += delayMs
        this.#due.push(run)
        return { cancel() {} }
      },
    },
  )

  async work(name: string, steps: number, ms: number, kind?: WorkKind): Promise<void> {
    for (let step = 0; step < steps; step++) {
      if (this.longWork.mustPause()) await this.longWork.pause(kind)
      this.nowMs += ms
      this.turns.at(-1)!.push({ name, ms })
    }
  }

  /** Runs until nothing is due. With `requestMs`, each turn has a request of this length. */
  async run(requestMs?: number): Promise<void> {
    while (this.#due.length > 0) {
      this.turns.push([])
      if (requestMs !== undefined) this.longWork.requestArrived()
      this.nowMs += requestMs ?? 0
      for (const run of this.#due.splice(0)) run()
      await promisesEnded()
    }
  }

  get counts(): number[] {
    return this.turns.map(({ length }) => length)
  }

  get names(): string {
    return this.turns.flatMap((steps) => steps.map(({ name }) => name)).join("")
  }
}

test("all work together exceeds the slice of a turn by one step at most, and all of it ends", async () => {
  for (let seed = 1; seed <= 20; seed++) {
    const random = new SeededRandom(String(seed))
    const loop = new Loop()
    const kinds = ["cluster", "other", "handshakes", "logins"] as const
    for (let count = 0; count < 8; count++) void loop.work("w", 10, random.int(24) / 16, random.pick(kinds))
    await loop.run(random.pick([undefined, 0.5]))
    assert.equal(loop.names.length, 80)
    for (const steps of loop.turns)
      assert.ok(steps.slice(0, -1).reduce((sum, { ms }) => sum + ms, 0) < sliceMs, `seed ${seed}`)
  }
})

test("paused work continues in turn", async () => {
  const loop = new Loop()
  for (const name of "abc") void loop.work(name, 3, sliceMs)
  await loop.run()
  assert.equal(loop.names, "aabcabcbc")
})

test("the cluster comes before each other kind, and many handshakes hold up no other kind", async () => {
  const loop = new Loop()
  for (let count = 0; count < 7; count++) void loop.work("h", 1, sliceMs, "handshakes")
  void loop.work("o", 2, sliceMs)
  void loop.work("c", 4, sliceMs, "cluster")
  void loop.work("b", 2, sliceMs, "brokers")
  await loop.run()
  assert.equal(loop.names, "hcbocbhccohhhhh")
})

test("without requests, each turn has a slice and there is no rest", async () => {
  const loop = new Loop()
  void loop.work("w", 3, 20)
  await loop.run()
  assert.deepEqual([loop.counts, loop.rests], [[1, 1, 1, 0], []])
})

test("while requests arrive, a turn without long work follows each slice", async () => {
  const loop = new Loop()
  void loop.work("w", 6, sliceMs / 2)
  await loop.run(0)
  assert.deepEqual([loop.counts, loop.rests], [[2, 0, 2, 0, 2, 0], []])
})

test("while requests arrive, a long step is followed by a rest of half its length, up to a limit", async () => {
  const loop = new Loop()
  for (const ms of [10, 1000, 1]) void loop.work("w", 1, ms)
  await loop.run(0)
  assert.deepEqual(loop.rests, [5, restMsMax])
})

test("if requests fill the thread, the slice grows with their turn, up to a limit", async () => {
  for (const requestMs of [16, 1000]) {
    const loop = new Loop()
    for (const name of "abc") void loop.work(name, 30, 1)
    await loop.run(requestMs)
    assert.deepEqual(Math.max(...loop.counts), Math.min(requestMs / 4, sliceMsMax))
  }
})

test("a count of steps ends a slice only if the clock stands still", async () => {
  const [still, moving] = [new Loop(), new Loop()]
  void still.work("w", 3 * stepsPerSlice, 0)
  void moving.work("w", 3 * stepsPerSlice, 0.001)
  await still.run(0)
  assert.deepEqual([Math.max(...still.counts), still.rests], [stepsPerSlice, []])
  assert.deepEqual(moving.counts, [3 * stepsPerSlice])
})

test("short pieces of paused work share a slice, and work from `later` has its own", async () => {
  const loop = new Loop()
  for (let count = 0; count < 10; count++) void loop.work("w", 1, sliceMs / 4)
  for (const name of "ab") loop.longWork.later(() => void loop.work(name, 1, 0))
  await loop.run()
  assert.deepEqual(loop.counts, [4, 4, 2, 1, 1, 0])
})

test("work that throws does not stop other work", async () => {
  const loop = new Loop()
  loop.longWork.later(() => assert.fail("broken"))
  void loop.work("w", 3, sliceMs)
  await assert.rejects(loop.run(), /broken/)
  await loop.run()
  assert.equal(loop.names, "www")
})

test("map keeps the order, reports an error from before a pause, and does not delay a single item", async () => {
  const loop = new Loop()
  const items = Array.from({ length: 3 * stepsPerSlice }, (_, index) => index)
  const mapped = loop.longWork.map(items, (item) => (item % 2 === 0 ? item : Promise.resolve(item)))
  const failed = assert.rejects(loop.longWork.map(items, async (item) => assert.ok(item > 0)))
  assert.deepEqual(await loop.longWork.map([1], String), ["1"])
  await Promise.all([loop.run(), failed])
  assert.deepEqual(await mapped, items)
})

test("work that was given up takes no slice from the work behind it", () => {
  const turns: (() => void)[] = []
  const timers = { soon: (run: () => void) => void turns.push(run), after: () => assert.fail("no rest") }
  const longWork = new LongWork({ monotonicMs: () => 0 }, timers)
  let ended = 0
  for (let client = 0; client < 100; client++)
    longWork.later(
      () => ended++,
      "handshakes",
      () => client < 90,
    )
  turns.shift()!()
  assert.equal(ended, 91)
})
