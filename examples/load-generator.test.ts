import assert from "node:assert/strict"
import { createBroker } from "ottla/testing"
import { generateLoad } from "./load-generator.js"
import { test } from "./test-runner.js"

test("every record of the load is stored once, although connections break", async () => {
  await using broker = await createBroker({ topics: { load: 4 } })
  broker.faults.on({ api: "Produce", nth: 2 }, { close: "answer" })
  const report = await generateLoad(broker.client(), { topic: "load", records: 5_000, bytes: 100, inFlight: 1_000 })
  assert.deepEqual(report.stored, { yes: 5_000, maybe: 0, no: 0 })
  assert.ok(report.recordsPerSecond > 0 && report.p50Ms <= report.p99Ms)
  assert.equal((await broker.records("load")).length, 5_000)
})

test("records that are in flight when the load ends may be stored", async () => {
  await using broker = await createBroker({ topics: { load: 1 } })
  const fault = broker.faults.on({ api: "Produce" }, { drop: "answer" })
  const stop = new AbortController()
  const load = { topic: "load", records: 100, bytes: 100, inFlight: 10, signal: stop.signal }
  const report = generateLoad(broker.client(), load)
  await broker.until.is("records are in flight", () => fault.count > 0, { timeout: "3m" })
  stop.abort()
  assert.deepEqual((await report).stored, { yes: 0, maybe: 10, no: 0 })
})
