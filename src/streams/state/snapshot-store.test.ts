import assert from "node:assert/strict"
import { test } from "node:test"
import { contentOf, inStateWorld, planWith, recordsOf } from "./fixtures/state-world.js"
import { snapshotIntervalMsMin } from "./snapshot-store.js"

const directory = "/state"
const file = "/state/app/0/0_0/s.snapshot"

test("a restart reads only the records after the snapshot, which has no uncommitted writes", () =>
  inStateWorld(async (w) => {
    await w.start({ directory })
    const task = await w.restored()
    await w.commit(task, { a: "1", b: "1" })
    task.bytes("s").put("a", "uncommitted")
    void task.close({ keep: true })
    assert.deepEqual([contentOf((await w.restored()).bytes("s")), w.applied], [{ a: "1", b: "1" }, []])
    await w.state.close()
    await w.log({ b: null })
    assert.deepEqual([await w.runOnce(), w.applied, w.warnings], [{ a: "1" }, [2], ""])
  }))

test("a snapshot has the entries of its commit, although the store changes while it is written", () =>
  inStateWorld(async (w, t) => {
    await w.start({ directory })
    const task = await w.restored()
    const entries = Object.fromEntries(Array.from({ length: 3_000 }, (_, index) => [`${index}`, "x".repeat(1_000)]))
    await t.passTime(snapshotIntervalMsMin)
    await w.commit(task, entries)
    for (const key of Object.keys(entries)) task.bytes("s").put(key, "uncommitted")
    await t.passTime(5_000)
    w.machine.crash("kill")
    w.machine.restart()
    assert.deepEqual([await w.runOnce(), w.applied], [entries, []])
  }))

test("a power failure at any moment of a snapshot loses nothing", () =>
  inStateWorld(async (w, t) => {
    for (let round = 0; round < 30; round++) {
      await w.start({ directory })
      const task = await w.restored()
      assert.equal(task.bytes("s").get("a"), round === 0 ? undefined : `${round - 1}`)
      await w.commit(task, { a: `${round}` })
      void w.state.close()
      await t.passTime(round * round * 0.03)
      w.machine.crash("power")
      w.machine.restart()
    }
    assert.deepEqual([await w.runOnce(), w.warnings], [{ a: "29" }, ""])
    assert.ok(w.applied.length < 30, "no snapshot was finished")
  }))

test("a snapshot with any damaged byte, or of another kind of store, is ignored with a warning", () =>
  inStateWorld(async (w) => {
    await w.log({ a: "1" })
    await w.runOnce()
    for (let position = w.machine.disk.peek(file)!.length - 1; position >= 0; position -= position < 10 ? 1 : 7) {
      w.machine.disk.flipBit(file, position)
      assert.deepEqual([await w.runOnce(), w.applied], [{ a: "1" }, [0]])
    }
    assert.match(w.warnings, /snapshot is ignored.*checksum/)
    const { spec } = w.plan.subtopologies[0]!.stores[0]!
    w.plan = planWith((offset) => w.applied.push(offset), { spec: { ...spec, kind: "window" } as typeof spec })
    assert.deepEqual([await w.runOnce(), w.applied], [{ a: "1" }, [0]])
    assert.match(w.warnings, /belongs to "keyValue store of log"/)
  }))

test("a snapshot that its changelog does not continue is not used", () =>
  inStateWorld(async (w, t) => {
    await w.log({ old: "1" })
    await w.runOnce()
    await t.deleteTopic("log")
    await t.createTopic("log", 2)
    await w.log({ a: "1", b: "1" })
    assert.deepEqual(await w.runOnce(), { a: "1", b: "1" })
    assert.match(w.warnings, /deleted and created again/)

    await w.log({ a: null, c: "1" })
    await w.client.admin().deleteRecords([{ topic: "log", partition: 0, before: 3n }])
    assert.deepEqual(await w.runOnce(), { c: "1" })
    assert.match(w.warnings, /at offset 2, but partition 0 starts at 3/)

    await w.start({ directory })
    const task = await w.restored()
    task.bytes("s").put("lost", "1")
    task.committed(new Map([["log", 5]]))
    await w.state.close()
    await w.start({ directory })
    assert.deepEqual(contentOf((await w.restored()).bytes("s")), { c: "1" })
    assert.match(w.warnings, /at offset 5, but partition 0 ends at 4/)
    // The changelog grows beyond the offset of the refused snapshot.
    w.machine.crash("kill")
    w.machine.restart()
    await w.log({ d: "1", e: "1" })
    assert.deepEqual(await w.runOnce(), { c: "1", d: "1", e: "1" })
  }))

test("a snapshot that is older than the tombstones is used only if no record follows it", () =>
  inStateWorld(
    async (w, t) => {
      const options = { directory, isTransactional: true }
      await w.start(options)
      const task = await w.restored()
      task.bytes("s").put("a", "1")
      const producer = w.client.producer({ transactionalId: "task" })
      const [sent] = await producer.transaction((transaction) => transaction.sendAll(recordsOf({ a: "1" })))
      task.committed(new Map([["log", sent!.offset + 1n]]))
      await w.state.close()
      await t.passTime(20_000)
      assert.deepEqual([await w.runOnce(options), w.applied], [{ a: "1" }, []])
      await w.log({ a: null })
      for (let round = 0; round < 4; round++) {
        await t.passTime(20_000)
        await w.log({ b: "1" })
      }
      assert.deepEqual(await w.runOnce(options), { b: "1" })
      assert.ok(!w.applied.includes(2), "the tombstone was not removed")
      const end = await w.log({ c: "1", d: "1" })
      await w.runOnce(options)
      assert.deepEqual(w.applied, [Number(end) - 2, Number(end) - 1])
    },
    {
      "cleanup.policy": "compact",
      "segment.ms": "1000",
      "delete.retention.ms": "10000",
      "min.cleanable.dirty.ratio": "0",
    },
  ))

test("a snapshot that cannot be written causes a warning and leaves the previous one", () =>
  inStateWorld(async (w) => {
    await w.log({ a: "1" })
    await w.runOnce()
    await w.log({ b: "1" })
    w.machine.disk.failRange(`${file}.tmp`, "write", 0, Number.POSITIVE_INFINITY, "ENOSPC")
    await w.runOnce()
    assert.match(w.warnings, /snapshot was not written.*ENOSPC/)
    assert.deepEqual([await w.runOnce(), w.applied], [{ a: "1", b: "1" }, [1]])
  }))

test("the state folder has one user, and the files of a task that has left are deleted after the delay", () =>
  inStateWorld(async (w, t) => {
    const snapshots = () => w.machine.disk.paths().filter((path) => path.endsWith(".snapshot"))
    await w.log({ a: "1" }, 0)
    await w.log({ a: "1" }, 1)
    await w.start({ directory, cleanupDelayMs: 100_000 })
    await assert.rejects(w.start({ directory }), { code: "STATE_LOCKED", message: /\/state\/app\/0.*own stateDir/ })
    for (const partition of [0, 1]) await (await w.restored(partition)).close({ keep: true })
    const task = await w.restored(0)
    await t.passTime(90_000)
    assert.equal(snapshots().length, 2)
    await t.passTime(90_000)
    assert.deepEqual(snapshots(), [file])
    await task.close({ keep: false })
    assert.deepEqual(snapshots(), [])
  }))
