import assert from "node:assert/strict"
import { test } from "node:test"
import { anyReason } from "./fixtures/any-reason.js"
import { inLogWorld, smallConfig, startMs, topicId } from "./fixtures/log-world.js"

const onWindows = { manager: { directories: ["/data", "/more"] }, disk: { windows: { heldChance: 0 } } }

test("on Windows, a program that keeps a checkpoint file open for any time does not fail the directory", () =>
  inLogWorld(async (t) => {
    const held = "/data/replication-offset-checkpoint"
    t.disk.intercept = ({ kind, path }) => (kind === "rename" && path.startsWith(held) ? { error: "EPERM" } : undefined)
    t.append(2)
    await t.log.flush()
    t.log.updateHighWatermark(2)
    await t.manager.checkpointHighWatermarks()
    assert.equal(t.manager.directories[0]!.failureReason, undefined)
    t.disk.intercept = undefined
    await t.manager.checkpointHighWatermarks()
    assert.match(String(await t.node.env.disk.readFile(held, 100)), /^t 0 2$/m)
  }, onWindows))

test("on Windows, a log moves to another directory", () =>
  inLogWorld(async (t) => {
    for (let i = 0; i < 10; i++) t.append(2)
    await t.log.flush()
    const bytes = await t.readAll()
    const { directoryId } = t.manager.directories[1]!
    const future = await t.manager.create("t", 0, { topicId, config: smallConfig, directoryId }, "future")
    future.append(Buffer.from(bytes), { origin: "replication", leaderEpoch: -1, nowMs: startMs })
    await t.manager.replaceWithFuture("t", 0)
    await t.crash("power")
    assert.equal(t.log.path, "/more/t-0")
    assert.deepEqual(await t.readAll(), bytes)
  }, onWindows))

test("on Windows, a log is deleted while a slow reader has its segment open", () =>
  inLogWorld(async (t) => {
    t.append()
    await t.log.flush()
    const { disk } = t.node.env
    const segment = await disk.open("/data/t-0/00000000000000000000.log", { readOnly: true })
    await t.manager.delete(t.log, anyReason)
    await t.world.sleep(1000)
    assert.doesNotMatch(`${await disk.list("/data")}`, /t-0/)
    assert.equal(await segment.read(Buffer.alloc(8), 0, 8, 0), 8)
  }, onWindows))
