import assert from "node:assert/strict"
import { test } from "node:test"
import { createBroker } from "./index.js"

for (const brokers of [1, 3] as const)
  test(`with a manual clock and ${brokers} brokers, a queue works while time stands, and delays follow the clock`, async () => {
    await using broker = await createBroker({ brokers, clock: "manual", topics: { jobs: 3 } })
    await broker.produce("jobs", "now", { value: "later", delay: "10s" })
    const queue = broker.client().queue({ group: "workers", topics: ["jobs"], from: "earliest" })
    const [now] = await queue.receive()
    assert.equal(String(now!.record.value), "now")
    await now!.accept()

    const attempts: number[] = []
    const handler = (_: unknown, { attempt }: { attempt: number }) => {
      attempts.push(attempt)
      throw new Error("no good")
    }
    const run = queue.run(handler, { retry: { attempts: 2, delay: 5_000 } })
    await broker.clock.advance("9s")
    assert.deepEqual(attempts, [])
    await broker.clock.advance("5s")
    assert.deepEqual(attempts, [1])
    await broker.clock.advance("2s")
    assert.deepEqual(attempts, [1, 2])
    await broker.until.groupLag("workers")
    assert.equal((await broker.records("workers.dead-letters")).length, 1)
    await Promise.all([queue.close(), run])
  })
