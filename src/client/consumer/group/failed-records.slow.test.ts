import assert from "node:assert/strict"
import { test } from "node:test"
import { byTier, everyNth, isLong } from "../../../../verify/harness/series.js"
import { simulate, type SimulatedWorld } from "../../../programs/testing/index.js"
import type { ConsumerRecord } from "../../record.js"
import type { RunOptions } from "./run-options.js"

const inWorld = async (story: (world: SimulatedWorld) => Promise<void>, partitions = 1) => {
  const topics = { t: partitions, dead: 1, small: { configs: { "max.message.bytes": 100 } } }
  await simulate({ seeds: 1, topics }, story)
}
const worker = ({ client }: SimulatedWorld) => client().consumer({ group: "g", topics: ["t"], until: "latest" })
const headersOf = ({ headers }: ConsumerRecord) => headers.map(({ key, value }) => `${key}=${value}`)
const pause = (ms: number) => new Promise((resolve) => setTimeout(resolve, ms))
const fail = (): never => {
  throw new RangeError("out of stock")
}

test("the delay doubles up to maxDelay, and after the last attempt the record is a dead letter with its origin", () =>
  inWorld(async (world) => {
    const headers = { trace: "4f", "__dlq.errors.offset": "earlier" }
    await world.broker.produce("t", "good", { key: "k", value: "bad", headers }, "last")
    const calls: string[] = []
    let lastMs = 0
    const consumer = worker(world)
    await consumer.run(
      ({ value }, { attempt }) => {
        calls.push(`${value} ${attempt}${attempt > 1 ? ` after ${10 * Math.round((Date.now() - lastMs) / 10)}` : ""}`)
        lastMs = Date.now()
        if (String(value) === "bad") fail()
      },
      { retry: { delay: 100, maxDelay: 500 }, deadLetterTopic: "dead" },
    )
    const again = ["bad 2 after 100", "bad 3 after 200", "bad 4 after 400", "bad 5 after 500"]
    assert.deepEqual(calls, ["good 1", "bad 1", ...again, "last 1"])
    const [letter, ...others] = await world.broker.records("dead")
    assert.deepEqual([String(letter!.key), String(letter!.value), others.length], ["k", "bad", 0])
    const origin = [
      "topic=t",
      "partition=0",
      "offset=1",
      "group=g",
      "delivery.count=5",
      "message=RangeError: out of stock",
    ]
    const stored = headersOf(letter!)
    assert.match(stored.pop()!, /^__dlq\.errors\.stack=RangeError: out of stock\n +at /)
    assert.deepEqual(stored, ["trace=4f", ...origin.map((each) => `__dlq.errors.${each}`)])
    assert.equal((await consumer.committed())[0]!.offset, 3n)
  }))

test("by key, a record that waits for its next attempt delays only its own key, and uses no concurrency", () =>
  inWorld(async (world) => {
    const others = Array.from({ length: 5_000 }, (_, index) => ({ key: `k${index % 50}`, value: "other" }))
    await world.broker.produce("t", { key: "a", value: "a1" }, { key: "a", value: "a2" }, ...others)
    const done: string[] = []
    await worker(world).run(
      ({ value }, { attempt }) => (String(value) === "a1" && attempt === 1 ? fail() : done.push(String(value))),
      { order: "key", concurrency: 1, retry: { delay: 600_000 } },
    )
    assert.deepEqual([done.length, ...done.slice(-2)], [5_002, "a1", "a2"])
  }))

test("partitions that wait for their next attempts do not stop another partition", () =>
  inWorld(async (world) => {
    for (let partition = 0; partition < 8; partition++)
      await world.broker.produce("t", ...Array.from({ length: 2_000 }, () => ({ partition, value: "v" })))
    let done = 0
    const run = worker(world).run(({ partition }) => (partition < 7 ? fail() : done++), { retry: { delay: 600_000 } })
    await world.broker.until.is("the last partition is finished", () => done === 2_000)
    void run
  }, 8))

test("without a dead-letter topic, the last error ends the run and the record is not committed", () =>
  inWorld(async (world) => {
    await world.broker.produce("t", "bad")
    const consumer = worker(world)
    let calls = 0
    await assert.rejects(
      consumer.run(() => ++calls && fail(), { retry: { attempts: 3 } }),
      RangeError,
    )
    assert.deepEqual([calls, (await consumer.committed())[0]!.offset], [3, 0n])
  }))

test("an error that `when` refuses is not retried, and a function chooses the dead-letter topic", () =>
  inWorld(async (world) => {
    await world.broker.produce("t", { key: "dead", value: null })
    const retry = { when: (error: unknown) => error instanceof Error }
    await worker(world).run(() => Promise.reject({ status: 400, text: "x".repeat(5_000) }), {
      retry,
      deadLetterTopic: ({ key }) => String(key),
    })
    const [letter] = await world.broker.records("dead")
    const [count, message] = headersOf(letter!).slice(-2)
    assert.deepEqual([letter!.value, count], [null, "__dlq.errors.delivery.count=1"])
    assert.ok(message!.includes("status: 400") && message!.length < 1_100)
  }))

test("if the dead letter is refused, the run ends with both reasons and the record is not committed", () =>
  inWorld(async (world) => {
    await world.broker.produce("t", "bad")
    const consumer = worker(world)
    await assert.rejects(consumer.run(fail, { deadLetterTopic: "small" }), {
      code: "MESSAGE_TOO_LARGE",
      message: /offset 0 of t-0 \(RangeError: out of stock\).*small/,
    })
    assert.equal((await consumer.committed())[0]!.offset, 0n)
  }))

test("neither a delay nor a dead-letter topic without a leader delays close, and the record is read again", () =>
  inWorld(async (world) => {
    await world.broker.produce("t", "bad")
    world.broker.faults.on({ api: "Produce" }, { error: "NOT_ENOUGH_REPLICAS" })
    for (const options of [{ retry: { delay: 600_000 } }, { deadLetterTopic: "dead" }]) {
      const consumer = worker(world)
      let calls = 0
      const run = consumer.run(() => ++calls && fail(), options)
      await world.broker.until.is("it has failed", () => calls === 1)
      await pause(1_000)
      const startMs = Date.now()
      await Promise.all([consumer.close(), run])
      assert.ok(Date.now() - startMs < 100)
    }
    assert.deepEqual(await world.broker.records("dead"), [])
  }))

test("invalid options of retries are refused by their names", () =>
  inWorld(async (world) => {
    const consumer = worker(world)
    const cases = [
      [{ retry: 3 }, /^retry: 3/],
      [{ retry: { attempts: 0 } }, /^retry.attempts/],
      [{ retry: { retries: 3 } }, /^retries: .*attempts/],
      [{ retry: { when: true } }, /^retry.when/],
      [{ deadLetterTopic: "" }, /^deadLetterTopic/],
      [{ deadLetterTopic: "t" }, /the group reads t/],
    ] as const
    for (const [options, message] of cases)
      await assert.rejects(consumer.run(fail, options as RunOptions), { code: "INVALID_CONFIG", message })
  }))

if (isLong)
  test("while brokers fail, every record is processed or is a dead letter", async () => {
    await simulate(
      { seeds: byTier(1, 2), brokers: 3, topics: { t: 3, dead: 2 } },
      async ({ broker, client, faults }) => {
        const values = Array.from({ length: 200 }, (_, index) => index)
        await broker.produce("t", ...values.map((value) => ({ key: `k${value % 20}`, value: `${value}` })))
        const done = new Set<number>()
        const handler = async ({ value }: ConsumerRecord, { attempt }: { attempt: number }) => {
          await pause(Math.random() * 300)
          if (Number(String(value)) % 10 === 0 || (attempt === 1 && Math.random() < 0.3)) fail()
          done.add(Number(String(value)))
        }
        faults.begin()
        for (const _ of ["a", "b"])
          void client()
            .consumer({ group: "g", topics: ["t"], from: "earliest" })
            .run(handler, { order: "key", retry: { attempts: 3 }, deadLetterTopic: "dead" })
        await pause(30_000)
        await faults.end()
        await broker.until.groupLag("g", 0, { timeout: 600_000 })
        const dead = new Set((await broker.records("dead")).map(({ value }) => Number(String(value))))
        assert.deepEqual(
          values.filter((value) => !(value % 10 === 0 ? dead : done).has(value)),
          [],
        )
      },
    )
  })

for (const [failing, count, bytes] of everyNth(2, [
  [1, 700, 100_000],
  [12, 3_000, 1_000],
] as const))
  test(`${failing} partitions with ${count} records of ${bytes} bytes behind a failed one leave memory for others`, () =>
    inWorld(async ({ broker, client }) => {
      const value = Buffer.alloc(bytes)
      for (let partition = 0; partition < failing; partition++)
        await broker.produce("t", ...Array.from({ length: count }, () => ({ partition, value })))
      const done = new Set<string>()
      let isBroken = true
      const consumer = client().consumer({ group: "g", topics: ["t"], from: "earliest", bufferBytes: 4 << 20 })
      void consumer.run(
        ({ partition, offset }) => {
          if (isBroken && partition < failing) fail()
          assert.ok(!done.has(`${partition}@${offset}`))
          done.add(`${partition}@${offset}`)
        },
        {
          retry: {
            attempts: Number.POSITIVE_INFINITY,
            maxDelay: 1_000,
            when: (error) => error instanceof RangeError,
          },
        },
      )
      await pause(10_000)
      await broker.produce("t", { partition: failing, value })
      await broker.until.is("the healthy partition is processed", () => done.size === 1)
      isBroken = false
      await broker.until.groupLag("g")
      assert.equal(done.size, failing * count + 1)
    }, failing + 1))

test("a record that fits into its topic only with compression also fits into the dead-letter topic", () =>
  inWorld(async (world) => {
    const producer = world.client().producer({ compression: "gzip", maxRequestBytes: 4 << 20 })
    await producer.send({ topic: "t", value: "x".repeat(2 << 20) })
    await worker(world).run(fail, { deadLetterTopic: "dead" })
    assert.equal((await world.broker.records("dead"))[0]!.value!.length, 2 << 20)
  }))
