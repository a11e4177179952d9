import assert from "node:assert/strict"
import { test } from "node:test"
import type { RequestInputOf } from "../../../core/protocol/message.js"
import type { produce } from "../../../core/protocol/messages/produce.js"
import { withTwoClusters } from "./fixtures/two-clusters.js"
import { runsPartition } from "./stored-state.js"

const withoutTransactions = { "mirror.guarantee": "at_least_once" }

test("without transactions, only one of two runners that begin together copies", () =>
  withTwoClusters(async (a, b, world) => {
    await a.create("t")
    await b.define("m", a, withoutTransactions)
    const runners = [b.run("m"), b.run("m")]
    await b.mirrors.start("m")
    await world.sleep(3000)
    assert.deepEqual(runners.map(({ runner }) => runner.topics.length).sort(), [0, 1])
    await a.send("t", ["1", "2"])
    await b.mirrors.promote("m")
    assert.deepEqual(await b.values("t"), ["1", "2"])
  }))

test("without transactions, the late progress of a replaced runner does not count, and is overwritten", () =>
  withTwoClusters(async (a, b, world) => {
    await a.create("t")
    const first = await b.mirror("m", a, withoutTransactions)
    const where = (request: unknown) =>
      (request as RequestInputOf<typeof produce>).topicData!.some(({ partitionData }) =>
        partitionData!.some(({ records }) => Buffer.from(records as Uint8Array).includes('"next":2')),
      )
    const late = b.requests.on({ api: "Produce", times: 1, where }, { delayMs: 15_000 })
    await a.send("t", ["1", "2"])
    while (late.count === 0) await world.sleep(1)
    first.machine.pause(600_000)
    // The second runner takes over, but has copied nothing when the progress of the first arrives.
    const second = b.run("m")
    const fetches = a.requests.on({ api: "Fetch" }, { close: "request" })
    await world.sleep(20_000)
    second.machine.crash("kill")
    const state = (await b.admin.listTopics()).find(({ name }) => name.startsWith("__ottla-mirror-m"))!.name
    const stored = (await b.records(state)).filter(({ key }) => String(key) === "t 0")
    const nexts = stored.map(({ value }) => JSON.parse(String(value)).next)
    assert.ok(nexts.includes(2))
    assert.equal(nexts.at(-1), 0)
    fetches.off()
    b.run("m")
    await b.has("t", ["1", "2", "1", "2"])
  }))

test("without transactions, the late runs of a replaced runner are overwritten although no records follow", () =>
  withTwoClusters(async (a, b, world) => {
    await a.create("t")
    const first = await b.mirror("m", a, withoutTransactions)
    const where = (request: unknown) =>
      (request as RequestInputOf<typeof produce>).topicData!.some(({ partitionData }) =>
        partitionData!.some(({ records }) => Buffer.from(records as Uint8Array).includes("t 0 0")),
      )
    const late = b.requests.on({ api: "Produce", times: 1, where }, { delayMs: 25_000 })
    await a.send("t", ["1"])
    while (late.count === 0) await world.sleep(1)
    first.machine.pause(600_000)
    b.run("m")
    await world.sleep(40_000)
    const state = (await b.admin.listTopics()).find(({ name }) => name.startsWith("__ottla-mirror-m"))!.name
    const pages = (await b.records(state, runsPartition)).filter(({ key }) => String(key) === "t 0 0")
    const counts = pages.map(({ headers, offset }) => String(headers[0]!.value) === String(offset))
    // Compaction keeps only the last one.
    assert.deepEqual(counts.slice(-2), [false, true])
  }))
