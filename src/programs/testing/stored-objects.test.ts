import assert from "node:assert/strict"
import { test } from "node:test"
import { type Broker, createBroker } from "./index.js"

const settings = { "remote.log.storage.system.enable": true, "rsm.config.storage.root": "/archive" }
const topics = { events: { configs: { "remote.storage.enable": true, "local.retention.ms": 1000 } } }
const valuesOf = async (broker: Broker) => (await broker.records("events")).map(({ value }) => String(value))

for (const clock of ["real", "manual"] as const)
  test(`remote records can be read, also in a fork and after a restore (${clock} clock)`, async () => {
    await using broker = await createBroker({ settings, topics, clock })
    await broker.produce("events", "old")
    await broker.clock.advance("1 hour")
    const admin = broker.client().admin()
    const [log] = await admin.describeRemoteLogs([{ topic: "events", partition: 0 }])
    assert.equal(log!.error ?? log!.localStartOffset, 1n)
    const state = await broker.snapshot()
    await using fork = await broker.fork()
    assert.deepEqual([await valuesOf(broker), await valuesOf(fork)], [["old"], ["old"]])

    await admin.deleteTopics(["events"])
    await broker.clock.advance("1 hour")
    const keys = [...(await broker.snapshot()).objects.get("/archive")!.keys()]
    assert.match(keys.join(), /^[\w-]+\/store\.json$/)
    await broker.restore(state)
    assert.deepEqual(await valuesOf(broker), ["old"])
  })
