import assert from "node:assert/strict"
import { setTimeout as realSleep } from "node:timers/promises"
import { test } from "node:test"
import { simulate, type SimulatedWorld, SimulationError } from "./index.js"

const numbered = (count: number) => Array.from({ length: count }, (_, index) => `v${index}`)

/** Sends records under faults, and reads the acknowledged ones. */
async function acknowledgedIsRead(world: SimulatedWorld, count: number): Promise<void> {
  const producer = world.client().producer()
  const acknowledged: string[] = []
  world.faults.begin()
  for (const value of numbered(count)) {
    await producer.send({ topic: "t", value })
    acknowledged.push(value)
    await new Promise((resolve) => setTimeout(resolve, 1 + Math.random() * 500))
  }
  await world.faults.end()
  const read = (await world.broker.records("t")).map(({ value }) => String(value))
  assert.deepEqual(read, acknowledged)
}

test("records acknowledged to an idempotent producer are stored once and in order, whatever faults a single broker has", async () => {
  const { seeds } = await simulate({ seeds: 8, topics: { t: 1 } }, (world) => acknowledgedIsRead(world, 30))
  assert.equal(seeds, 8)
})

test("records acknowledged to an idempotent producer are stored once and in order under faults of three brokers", async () => {
  await simulate({ seeds: 3, brokers: 3, topics: { t: 1 } }, (world) => acknowledgedIsRead(world, 20))
})

test("a failure contains its seed, the command that runs it alone, and the faults before it", async () => {
  const failing = simulate({ seeds: 50 }, async ({ seed, faults, sleep }) => {
    faults.begin({ powerCuts: false, partitions: false, delays: false, resets: false })
    await sleep("20 s")
    await faults.end()
    if (seed === 3) throw new Error("three is too many")
  })
  await assert.rejects(failing, (error: SimulationError) => {
    assert.ok(error instanceof SimulationError)
    assert.equal(error.seed, 3)
    assert.match(error.message, /^seed 3: three is too many\nRun it alone: OTTLA_SEED=3 before/)
    assert.match(error.message, /\n {2}\d+\.\d+ s {2}broker-1: killed, back after \d+ ms/)
    assert.equal((error.cause as Error).message, "three is too many")
    return true
  })
})

test("a seed runs the same way every time, also for code that uses the globals", async () => {
  const seen: unknown[] = []
  for (let round = 0; round < 2; round++)
    await simulate({ seed: 7, topics: { t: 2 } }, async ({ client, random, broker }) => {
      await client()
        .producer()
        .send({ topic: "t", value: `${Math.random()} ${random.int(1000)} ${new Date().toISOString()}` })
      await new Promise((resolve) => setTimeout(resolve, Math.random() * 1000))
      const records = await broker.records("t")
      seen.push([Date.now(), performance.now(), records.map(({ partition, value }) => `${partition} ${value}`)])
    })
  assert.deepEqual(seen[0], seen[1])
})

test("virtual hours pass immediately, for timers and dates", async () => {
  await simulate({ seed: 1 }, async ({ sleep }) => {
    const before = Date.now()
    let ticks = 0
    const interval = setInterval(() => ticks++, 600_000)
    await sleep("30 minutes 1 s")
    clearInterval(interval)
    assert.equal(ticks, 3)
    assert.ok(Date.now() - before >= 1_801_000)
  })
  assert.ok(
    Math.abs(Date.now() - performance.now() - performance.timeOrigin) < 60_000,
    "the process has its own clock again",
  )
})

test("Date works as usual in a simulation, also without new", async () => {
  await simulate({ seed: 1 }, async () => {
    assert.equal(Date(), new Date().toString())
    assert.equal(new Date(0).toISOString(), "1970-01-01T00:00:00.000Z")
    assert.ok(new Date() instanceof Date)
    assert.equal(new Date().constructor, Date)
  })
})

test("waiting for real time fails, and the error explains it", async () => {
  const waiting = simulate({ seed: 1, virtualTimeMax: "1 minute" }, () => realSleep(60_000, undefined, { ref: false }))
  await assert.rejects(
    waiting,
    /^SimulationError: seed 1: not finished at .*\n.*node:timers\/promises and AbortSignal.timeout do not work/,
  )
})

test("the error of a scenario that is not repeatable says so", async () => {
  let runs = 0
  const failing = simulate({ seed: 1 }, async ({ sleep }) => {
    runs += 1
    await sleep(runs)
    throw new Error("now and then")
  })
  await assert.rejects(failing, /The second run of this seed went differently/)
})

test("no new seed starts after the given minutes, but at least one runs", async () => {
  const { seeds } = await simulate({ minutes: 0.0001 }, async ({ sleep }) => sleep(1))
  assert.ok(seeds >= 1)
})

test("a response can be dropped while a later request of its connection is delayed", async () => {
  await simulate({ seeds: 1, topics: { t: 1 } }, async ({ broker, client }) => {
    const producer = client().producer({ linger: 0, batchBytes: 1 })
    await producer.send({ topic: "t", value: "first" })
    // The requests behind the first delay arrive together.
    for (const action of [{ delayMs: 100 }, { drop: "answer" }, { delayMs: 500 }] as const)
      broker.faults.on({ api: "Produce", nth: 1 }, action)
    const sent = []
    for (const value of "abcde") {
      sent.push(producer.send({ topic: "t", value }))
      await new Promise((resolve) => setTimeout(resolve, 1))
    }
    await Promise.all(sent)
    assert.equal((await broker.records("t")).length, 6)
  })
})
