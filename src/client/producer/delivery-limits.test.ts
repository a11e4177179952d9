import assert from "node:assert/strict"
import { getEventListeners } from "node:events"
import { test } from "node:test"
import { simulate, type SimulatedWorld } from "../../programs/testing/index.js"
import { json, string } from "../typed/codecs.js"
import { BrokerError, type ClientError } from "../errors.js"
import { topic } from "../typed/topic.js"

/** Runs in virtual time. The topic "small" refuses batches of more than 200 bytes. */
const inWorld = async (story: (world: SimulatedWorld) => Promise<void>) => {
  const topics = { t: 1, small: { configs: { "max.message.bytes": 200 } } }
  await simulate({ seeds: 1, topics, settings: { "auto.create.topics.enable": false } }, story)
}
const pause = (ms: number) => new Promise((resolve) => setTimeout(resolve, ms))
const values = async ({ broker }: SimulatedWorld) => (await broker.records("t")).map(({ value }) => String(value))
const record = (value: string, topic = "t") => ({ topic, value })

/** Timers are exact to a millisecond, so the time is rounded. */
async function failure(call: Promise<unknown>): Promise<{ error: ClientError; tookMs: number }> {
  const startMs = performance.now()
  const error = await call.then(
    () => assert.fail("it has succeeded"),
    (error: ClientError) => error,
  )
  return { error, tookMs: 10 * Math.round((performance.now() - startMs) / 10) }
}

function abortedAfter(ms: number): AbortSignal {
  const controller = new AbortController()
  setTimeout(() => controller.abort(), ms)
  return controller.signal
}

const obstacles = [
  ["a lost response", "Produce", { drop: "answer" }, "maybe"],
  ["a lost request", "Produce", { drop: "request" }, "maybe"],
  ["too few replicas", "Produce", { error: "NOT_ENOUGH_REPLICAS" }, "no"],
  ["a leader that has changed", "Produce", { error: "NOT_LEADER_OR_FOLLOWER" }, "maybe"],
  ["missing metadata", "Metadata", { drop: "answer" }, "no"],
  ["a missing producer id", "InitProducerId", { drop: "answer" }, "no"],
] as const

for (const [name, api, action, stored] of obstacles) {
  test(`with ${name}, send fails after exactly deliveryTimeout, with stored "${stored}"`, () =>
    inWorld(async (world) => {
      world.broker.faults.on({ api }, action)
      const producer = world.client().producer({ deliveryTimeout: 1_000 })
      const first = failure(producer.send(record("a")))
      await pause(300)
      const second = await failure(producer.send(record("b")))
      const { error, tookMs } = await first
      assert.deepEqual([error.code, error.stored, tookMs], ["TIMED_OUT", stored, 1_000])
      assert.match(error.message, /deliveryTimeout = 1000 ms/)
      assert.ok(second.tookMs <= 1_000, `${second.tookMs} ms`)
      const startMs = performance.now()
      await producer.flush()
      assert.equal(performance.now(), startMs)

      world.broker.faults.clear()
      await pause(120_000)
      await producer.send(record("c"))
      const found = await values(world)
      assert.equal(found.at(-1), "c")
      if (stored === "no") assert.ok(!found.includes("a"))
      if (second.error.stored === "no") assert.ok(!found.includes("b"))
    }))

  test(`with ${name}, an aborted send fails with the signal's reason, with stored "${stored}"`, () =>
    inWorld(async (world) => {
      world.broker.faults.on({ api }, action)
      const producer = world.client().producer()
      const signal = abortedAfter(450)
      const [before, aborted, after] = [
        producer.send(record("before")),
        failure(producer.send(record("aborted"), { signal })),
        producer.send(record("after")),
      ]
      const { error, tookMs } = await aborted
      assert.equal(error, signal.reason)
      assert.deepEqual([error.stored, tookMs], [stored, 450])
      world.broker.faults.clear()
      const offsets = [(await before).offset, (await after).offset]
      assert.deepEqual(await values(world), stored === "no" ? ["before", "after"] : ["before", "aborted", "after"])
      assert.deepEqual(offsets, [0n, stored === "no" ? 1n : 2n])
    }))
}

test("the time that a record waits for memory is part of deliveryTimeout", () =>
  inWorld(async ({ broker, client }) => {
    const producer = client().producer({ deliveryTimeout: 1_000, bufferBytes: 100, batchBytes: 100 })
    await producer.send(record("first"))
    broker.faults.on({ api: "Produce" }, { delayMs: 700 })
    const sent = ["a", "b", "c"].map((value) => producer.send(record(value.repeat(30))))
    const [b, c] = await Promise.all(sent.slice(1).map(failure))
    assert.deepEqual([b!.tookMs, b!.error.stored, c!.tookMs, c!.error.stored], [1_000, "maybe", 1_000, "no"])
  }))

test("a request fails after requestTimeout, and not later", () =>
  inWorld(async ({ broker, client }) => {
    const producer = client({ requestTimeout: 300 }).producer({ linger: 0 })
    await producer.send(record("first"))
    broker.faults.on({ api: "Produce", nth: 1 }, { drop: "answer" })
    const startMs = performance.now()
    await producer.send(record("second"))
    assert.ok(performance.now() - startMs < 600)
  }))

test("a record that is aborted while it lingers is withdrawn, and the others of its batch keep their timestamps", () =>
  inWorld(async (world) => {
    const producer = world.client().producer({ linger: 1_000 })
    await producer.send(record("first"))
    const nowMs = Date.now()
    const aborted = failure(producer.send({ ...record("x"), timestamp: nowMs }, { signal: abortedAfter(10) }))
    const timestamps = Array.from({ length: 500 }, (_, index) => (index === 0 ? 1 : nowMs))
    await producer.sendAll(timestamps.map((timestamp) => ({ ...record("kept"), timestamp })))
    assert.equal((await aborted).error.stored, "no")
    const found = await world.broker.records("t")
    assert.deepEqual(
      found.slice(1).map(({ timestamp }) => timestamp),
      timestamps,
    )
    assert.equal(producer.bufferedBytes, 0)
  }))

test('the reason of a shared signal says "maybe" if any of its records may be stored', () =>
  inWorld(async ({ broker, client }) => {
    broker.faults.on({ api: "Produce" }, { drop: "answer" })
    const producer = client().producer()
    const signal = abortedAfter(500)
    const settled = await producer.sendAllSettled([record("sent"), record("unsent", "missing")], { signal })
    assert.deepEqual([settled.stored(0), settled.stored(1)], ["maybe", "no"])
    assert.equal((await failure(producer.send(record("late"), { signal }))).error.stored, "maybe")
    assert.equal((await failure(producer.send(record("x"), { signal: AbortSignal.abort() }))).error.stored, "no")
    await assert.rejects(producer.send(record("x"), { signal: AbortSignal.abort("text") }), (error) => error === "text")
    await producer.close({ timeout: 0 })
  }))

test("many records share one listener of their signal, which is removed when they are stored", () =>
  inWorld(async ({ client }) => {
    const producer = client().producer()
    const { signal } = new AbortController()
    const sent = Array.from({ length: 50 }, () => producer.send(record("a"), { signal }))
    assert.equal(getEventListeners(signal, "abort").length, 1)
    await Promise.all(sent)
    assert.equal(getEventListeners(signal, "abort").length, 0)
  }))

test("the error of sendAll has the result of each record, and does not change the error of another call", () =>
  inWorld(async ({ client }) => {
    const producer = client().producer()
    const large = record("x".repeat(300), "small")
    const { error } = await failure(producer.sendAll([record("a"), large, record("b")]))
    assert.ok(error instanceof BrokerError)
    assert.deepEqual([error.code, error.stored], ["MESSAGE_TOO_LARGE", "maybe"])
    const results = error.results!.map((each) => (each.stored === "yes" ? each.offset : each.stored))
    assert.deepEqual(results, [0n, "no", 1n])
    assert.equal((error.results![1] as { error: ClientError }).error.stored, "no")
    assert.equal((await failure(producer.sendAll([large, large]))).error.stored, "no")
  }))

test("an aborted sendAll tells which of its records are stored", () =>
  inWorld(async ({ client }) => {
    const signal = abortedAfter(500)
    const records = [record("a"), record("b", "missing")]
    const { error } = await failure(client().producer().sendAll(records, { signal }))
    assert.equal(error, signal.reason)
    assert.deepEqual([error.stored, ...error.results!.map(({ stored }) => stored)], ["maybe", "yes", "no"])
  }))

test('every error before the first request has stored "no"', () =>
  inWorld(async ({ client }) => {
    const producer = client().producer()
    const typed = topic("t", { key: string, value: json<number>() })
    const calls = [
      () => producer.send({ ...record("a"), partition: -1 }),
      () => producer.sendAll([record("a"), { ...record("a"), partition: -1 }]),
      () => producer.sendAll([record("x".repeat(2 << 20))]),
      () => producer.sendAll([record("a")], { signal: AbortSignal.abort() }),
      () => typed.send(producer, { value: Number.NaN }),
      () => producer.close().then(() => producer.sendAll([record("a")])),
    ]
    for (const call of calls) assert.equal((await failure(call())).error.stored, "no", String(call))
  }))

test("a send in a transaction fails after deliveryTimeout, and its record is in no later transaction", () =>
  inWorld(async ({ broker, client }) => {
    const producer = client().producer({ transactionalId: "id", deliveryTimeout: 1_000 })
    const transaction = await producer.begin()
    await transaction.send(record("first"))
    broker.faults.on({ api: "Produce", nth: 1 }, { delayMs: 2_000 })
    const { error, tookMs } = await failure(transaction.send(record("late")))
    assert.deepEqual([error.stored, tookMs], ["maybe", 1_000])
    assert.equal((await failure(transaction.send(record("refused")))).error.stored, "no")
    assert.equal((await failure(transaction.commit())).error.stored, "no")
    await transaction.abort()
    await producer.transaction((next) => next.send(record("next")))
    await pause(5_000)
    const committed = await broker.records("t", { isolationLevel: "read_committed" })
    assert.deepEqual(
      committed.map(({ value }) => String(value)),
      ["next"],
    )
  }))

test('a transaction whose commit has no response fails with stored "maybe"', () =>
  inWorld(async ({ broker, client }) => {
    broker.faults.on({ api: "EndTxn" }, { drop: "answer" })
    const producer = client().producer({ transactionalId: "id" })
    const { error } = await failure(producer.transaction((transaction) => transaction.send(record("a"))))
    assert.equal(error.stored, "maybe")
  }))

test("after one lost response, a producer with a short deliveryTimeout continues within that time", () =>
  inWorld(async ({ broker, client }) => {
    const producer = client().producer({ deliveryTimeout: 1_000 })
    await producer.send(record("first"))
    broker.faults.on({ api: "Produce", nth: 1 }, { drop: "answer" })
    await failure(producer.send(record("lost")))
    await producer.send(record("next"))
  }))

for (const pauseMs of [1_500_000, 0])
  test(`a record that is stored behind a refused batch, ${pauseMs} ms after the last one, is not reported as "no"`, async () => {
    const settings = { "producer.id.expiration.ms": 60_000 }
    await simulate({ seeds: 1, topics: { t: 1 }, settings }, async (world) => {
      const { faults } = world.broker
      const producer = world.client({ requestTimeout: 1_000 }).producer({ linger: 0 })
      await producer.send(record("first"))
      await pause(pauseMs)
      faults.on({ api: "Produce", nth: 1 }, { error: "NOT_ENOUGH_REPLICAS" })
      faults.on({ api: "Produce", nth: 1 }, { drop: "answer" })
      const sent = [300, 8_000].map((ms) => producer.send(record(`${ms}`.padEnd(20_000)), { signal: abortedAfter(ms) }))
      const results = Promise.all(sent.map(failure))
      await pause(299)
      faults.on({ api: "Produce" }, { error: "NOT_ENOUGH_REPLICAS" })
      const [, second] = await results
      const count = (await values(world)).filter((value) => value.startsWith("8000")).length
      assert.ok(count <= (second!.error.stored === "no" ? 0 : 1))
      await producer.close({ timeout: 0 })
    })
  })

test("close does not wait for records whose sends were aborted", () =>
  inWorld(async ({ broker, client }) => {
    const producer = client().producer({ linger: 50 })
    await producer.send(record("first"))
    broker.faults.on({ api: "Produce" }, { drop: "answer" })
    const signal = abortedAfter(300)
    const sent = []
    for (let count = 0; count < 10; count++, await pause(29)) sent.push(failure(producer.send(record("a"), { signal })))
    await Promise.all(sent)
    const startMs = performance.now()
    await producer.close()
    assert.ok(performance.now() - startMs < 10)
  }))
