/**
 * Tests with small programs that work with release 0.3, for behaviour that the tests of that release do not assert.
 *
 * They use only the entries of the package, and run side by side. `OTTLA_PACKAGE` names another built checkout, to show
 * that they pass with the release.
 */
import assert from "node:assert/strict"
import { test } from "node:test"
import { fileURLToPath } from "node:url"
import type * as client from "ottla/client"
import type * as streams from "ottla/streams"
import type * as testing from "ottla/testing"
import type * as kafkajs from "../../src/client/kafkajs/index.js"
import { run } from "../../verify/harness/processes.js"
import { hangMs, until } from "../../verify/harness/until.js"
import { checkout, importFrom } from "../../verify/promises/releases.js"

const root = process.env.OTTLA_PACKAGE ?? checkout
const { json, string, topic } = await importFrom<typeof client>(root, "dist/client.mjs")
const { Kafka } = await importFrom<typeof kafkajs>(root, "dist/kafkajs.mjs")
const { Streams, topology } = await importFrom<typeof streams>(root, "dist/streams.mjs")
const { createBroker } = await importFrom<typeof testing>(root, "dist/testing.mjs")

const topics = { in: 1, out: 1 }
const values = ["a", "b", "c"]
const patiently = { isolationLevel: "read_committed", timeout: hangMs } as const

async function runService(...args: string[]): Promise<string> {
  const program = fileURLToPath(new URL("./stopped-service.js", import.meta.url))
  const { code, stdout, stderr } = await run(process.execPath, [program, root, ...args])
  assert.equal(code, 0, `exit code ${code}: ${stderr}`)
  return stdout.trim()
}

async function ratio(): Promise<void> {
  await using broker = await createBroker({ topics, port: 0 })
  const input = topic("in", { key: string, value: json<{ hits: number; all: number }>() })
  const output = topic("out", { key: string, value: json<{ ratio: number }>() })
  for (const all of [2, 0, 4]) await input.send(broker.client().producer(), { value: { hits: 0, all } })
  const app = topology()
  app
    .stream(input)
    .mapValues((value) => ({ ratio: value!.hits / value!.all }))
    .to(output)
  await using running = new Streams(app, { group: "g", bootstrap: broker.bootstrap, logger: {} })
  await Promise.race([running.run(), broker.until.records("out", 3, patiently)])
  const stored = (await broker.records("out")).map(({ value }) => String(value))
  assert.deepEqual(stored, ['{"ratio":0}', '{"ratio":null}', '{"ratio":0}'])
}

async function slowMessage(): Promise<void> {
  await using broker = await createBroker({ topics, port: 0 })
  await broker.produce("in", "a")
  assert.equal(await runService("kafkajs", broker.bootstrap), "finished")
  const offsets = await broker.client().admin().listGroupOffsets("g")
  assert.deepEqual(
    offsets.map(({ offset }) => offset),
    [1n],
  )
}

async function slowRequest(): Promise<void> {
  assert.equal(await runService("request"), "finished\nstatus 200")
}

async function beginning(): Promise<void> {
  await using broker = await createBroker({ topics, port: 0 })
  await broker.produce("in", ...values)
  const received: string[] = []
  for (const fromBeginning of [false, true]) {
    const kafka = new Kafka({ brokers: [broker.bootstrap], logLevel: 0 })
    const consumer = kafka.consumer({ groupId: "g", maxWaitTimeInMs: 200 })
    let fetches = 0
    consumer.on(consumer.events.FETCH, () => fetches++)
    await consumer.connect()
    await consumer.subscribe({ topic: "in", fromBeginning })
    await consumer.run({ eachMessage: async ({ message }) => void received.push(String(message.value)) })
    // Several fetches show that the consumer has its start position.
    await until("the consumer has fetched", () => fetches >= 3)
    if (fromBeginning) {
      await broker.produce("in", "last")
      await until("the last record is received", () => received.includes("last"))
    }
    await consumer.disconnect()
  }
  assert.deepEqual(received, [...values, "last"])
}

async function seek(): Promise<void> {
  await using broker = await createBroker({ topics, port: 0, http: true })
  async function call(method: string, path: string, body?: object): Promise<string> {
    const init = { method, headers: { "content-type": "application/json" }, body: body ? JSON.stringify(body) : null }
    const response = await fetch(`${broker.httpUrl}/consumers/g/${path}`, init)
    const text = await response.text()
    assert.ok(response.ok, text)
    return text
  }
  const poll = (): Promise<number[]> =>
    until("a poll has records", async () => {
      const { messages } = JSON.parse(await call("GET", "poll?timeout_ms=1000")) as { messages: { offset: number }[] }
      return messages.length > 0 && messages.map(({ offset }) => offset)
    })
  await broker.produce("in", ...values)
  const { consumer_id } = JSON.parse(await call("POST", "subscribe", { topics: ["in"] }))
  await call("POST", "seek", { topic: "in", partition: 0, offset: 2 })
  assert.deepEqual(await poll(), [2])
  await call("DELETE", consumer_id)
  await call("POST", "subscribe", { topics: ["in"] })
  assert.equal((await poll())[0], 0, "the first offset that the next worker gets")
}

/** A busy machine makes some calls slow. A call that waits for its own handler takes at least 400 ms. */
async function clock(): Promise<void> {
  const fastestMsMax = 300
  await using broker = await createBroker({ topics })
  await broker.produce("in", ...Array.from({ length: 15 }, () => "a"))
  const timesMs: number[] = []
  const consumer = broker.client().consumer({ group: "g", topics: ["in"], until: "latest" })
  await consumer.run(async () => {
    const beganMs = performance.now()
    await broker.clock.advance(1000)
    timesMs.push(Math.round(performance.now() - beganMs))
  })
  assert.ok(Math.min(...timesMs) < fastestMsMax, `the calls took ${timesMs.join(", ")} ms of real time`)
}

/** Starts the program at once. A suite would do that too, but would itself fail with a listed test. */
function start(name: string, program: () => Promise<void>): void {
  const running = program()
  running.catch(() => {})
  test(name, { timeout: 2 * hangMs }, () => running)
}

start("ratio: json() without a schema stores null for 0 / 0, and the stream goes on", ratio)
start("kafkajs: a message of 15 s is finished and committed after SIGTERM", slowMessage)
start("request: a request of 15 s gets its response after SIGTERM", slowRequest)
start("beginning: fromBeginning reads the old records after a run that has received none", beginning)
start("seek: an HTTP seek without a commit does not move the group", seek)
start("clock: clock.advance in a handler does not wait for that handler", clock)
