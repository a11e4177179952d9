import assert from "node:assert/strict"
import { createHook } from "node:async_hooks"
import { test } from "node:test"
import { setTimeout as sleep } from "node:timers/promises"
import { createBroker } from "./index.js"

/** Ends outside the broker's world. The clock counts its wait in real timers too, so a slow machine delays both. */
const realWork = () => sleep(30)
const mails = { group: "g", topics: ["mails"], from: "earliest" } as const

for (const clock of ["manual", "real"] as const) {
  test(`a ${clock} clock waits for jobs that do real work and then send`, async () => {
    await using broker = await createBroker({ clock, topics: { mails: 1, sent: 1 } })
    const client = broker.client()
    const producer = client.producer()
    let calls = 0
    const handler = async () => {
      calls++
      await realWork()
      await producer.send({ topic: "sent", value: "x" })
    }
    void client.queue(mails).run(handler, { timeout: "10s" })
    for (const delay of ["1d", "2d", "3d"]) await producer.send({ topic: "mails", value: "x", delay })
    await broker.clock.advance("4d")
    assert.deepEqual([calls, (await broker.records("sent")).length], [3, 3])
  })

  test(`a ${clock} clock waits for the handlers of a consumer in a short advance`, async () => {
    await using broker = await createBroker({ clock, topics: { mails: 1 } })
    let finished = 0
    const consumer = broker.client().consumer(mails)
    void consumer.run(() => realWork().then(() => finished++), { timeout: "5s" })
    await broker.produce("mails", "a", "b")
    await broker.clock.advance("10s")
    assert.equal(finished, 2)
  })
}

test("in a long advance, a handler that hangs times out in each attempt, and the next record is awaited", async () => {
  await using broker = await createBroker({ clock: "manual", topics: { mails: 1 } })
  const client = broker.client({ logger: {} })
  let calls = ""
  void client.consumer(mails).run(
    ({ value }) => {
      calls += value
      return String(value) === "a" ? new Promise(() => {}) : realWork()
    },
    { timeout: "30s", retry: { attempts: 4 }, deadLetterTopic: "dead" },
  )
  await broker.produce("mails", "a", "b")
  await broker.clock.advance("1d")
  assert.deepEqual([calls, (await broker.records("dead")).length], ["aaaab", 1])
})

for (const clock of ["manual", "real"] as const)
  test(`a ${clock} clock does not wait for handlers that await its advance`, async () => {
    await using broker = await createBroker({ clock, topics: { mails: 4 } })
    for (const partition of [0, 1, 2, 3, 0, 1, 2, 3]) await broker.produce("mails", { partition, value: "x" })
    // A clock that waits for a handler passes its time in steps of 5 ms, with a real timer for each.
    let timers = 0
    const hook = createHook({ init: (_, type) => void (type === "Timeout" && timers++) }).enable()
    const consumer = broker.client().consumer({ ...mails, until: "latest" })
    await consumer.run(() => broker.clock.advance(1_000)).finally(() => hook.disable())
    assert.ok(timers < 150, `${timers} timers`)
  })
