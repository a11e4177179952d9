import assert from "node:assert/strict"
import { test } from "node:test"
import { contentOf, inStateWorld, planWith, recordsOf } from "./fixtures/state-world.js"
import { sliceRecordsMax } from "./store-copy.js"

const many = (count: number, value = "v") =>
  Object.fromEntries(Array.from({ length: count }, (_, index) => [`key ${index}`, value]))

test("each task gets the entries of its partition, also of an empty one, and no files are written", () =>
  inStateWorld(async (w) => {
    await w.log({ a: "1", b: "2" })
    await w.log({ a: null, c: "" })
    await w.start()
    const [first, second] = await Promise.all([w.restored(0), w.restored(1)])
    assert.deepEqual(contentOf(first.bytes("s")), { b: "2", c: "" })
    assert.deepEqual(contentOf(second.bytes("s")), {})
    assert.deepEqual(first.progress, { restored: 4, total: 4, lag: 0, remainingMs: 0 })
    assert.deepEqual(first.offsets, { position: 4, end: 4 })
    await w.state.close()
    assert.equal(w.state.memoryBytes, 0)
    assert.deepEqual(w.machine.disk.paths(), [])
  }))

test("a restore runs in slices, reports its progress and does not delay a short one", () =>
  inStateWorld(async (w) => {
    const count = sliceRecordsMax * 8
    await w.log(many(count))
    await w.log({ a: "1" }, 1)
    await w.start()
    const task = w.open()
    assert.equal(task.progress.lag, undefined)
    const lags = new Set<number | undefined>()
    w.plan = planWith(() => lags.add(task.progress.lag))
    const short = w.restored(1).then(() => task.progress)
    const watch = () => {
      lags.add(task.progress.lag)
      if (task.progress.lag !== 0) w.machine.env.timers.soon(watch)
    }
    const done = task.restore()
    const { lag, total, remainingMs } = await short
    watch()
    await done
    assert.ok(lag! > 0 && total === count && (lag === count || remainingMs! > 0), `${lag} of ${total}, ${remainingMs}`)
    assert.ok(lags.size > 4, [...lags].join())
    assert.equal(w.applied.length, count)
  }))

for (const outcome of ["commit", "abort"] as const)
  test(`a restore waits for the open transaction of the previous owner, which ends with ${outcome}`, () =>
    inStateWorld(async (w, t) => {
      await w.log({ a: "1" })
      const transaction = await w.client.producer({ transactionalId: "previous" }).begin()
      await transaction.sendAll(recordsOf({ a: "2", b: "2" }))
      await w.start({ isTransactional: true })
      const task = w.open()
      let isRestored = false
      const restoring = task.restore().then(() => (isRestored = true))
      await t.passTime(20_000)
      assert.equal(isRestored, false)
      assert.match(w.warnings, /waits until an open transaction/)
      await transaction[outcome]()
      await restoring
      const expected = outcome === "commit" ? { a: "2", b: "2" } : { a: "1" }
      assert.deepEqual(contentOf(task.bytes("s")), expected)
      assert.deepEqual(contentOf((await task.close({ keep: false }).then(() => w.restored())).bytes("s")), expected)
    }))

test("a standby follows, reads each record once when it becomes active, and then stops reading", () =>
  inStateWorld(async (w, t) => {
    await w.start()
    const task = w.open()
    task.follow()
    await w.log({ a: "1" })
    await t.passTime(1_000)
    assert.deepEqual(contentOf(task.bytes("s")), { a: "1" })
    await t.restart()
    await w.log({ b: "1" })
    await task.restore()
    await w.commit(task, { c: "1" })
    task.bytes("s").put("uncommitted", "1")
    await w.log({ d: "1" })
    await t.passTime(2_000)
    assert.deepEqual(w.applied, [0, 1])
    task.follow()
    await t.passTime(2_000)
    assert.deepEqual(w.applied, [0, 1, 3])
    assert.deepEqual(contentOf(task.bytes("s")), { a: "1", b: "1", c: "1", d: "1" })
  }))

test("a rollback returns to the last commit, and a restore adds only a commit whose outcome was unknown", () =>
  inStateWorld(async (w) => {
    await w.start()
    const task = await w.restored()
    const bytes = task.bytes("s")
    await w.commit(task, { a: "1", b: "" })
    assert.equal(w.state.uncommittedBytes, 0)
    bytes.put("a", "2")
    bytes.put("a", "3")
    bytes.delete("b")
    bytes.put("c", "1")
    assert.ok(w.state.uncommittedBytes > 0 && !w.state.needsCommit)
    for (let count = 0; count < 34; count++) bytes.put("large", "x".repeat(1 << 20))
    assert.ok(w.state.needsCommit)
    task.rollBack()
    assert.deepEqual([contentOf(bytes), w.state.uncommittedBytes], [{ a: "1", b: "" }, 0])
    await w.log({ a: "3" })
    await task.restore()
    assert.deepEqual([contentOf(bytes), w.applied], [{ a: "3", b: "" }, [2]])
  }))

test("a compacted changelog and one whose records were all deleted are restored", () =>
  inStateWorld(
    async (w, t) => {
      for (let round = 0; round < 4; round++) {
        await w.log({ a: `${round}`, b: round < 2 ? "1" : null })
        await t.passTime(20_000)
      }
      assert.deepEqual(await w.runOnce({}), { a: "3" })
      assert.ok(w.applied.length < 8, "nothing was compacted")
      await w.client.admin().deleteRecords([{ topic: "log", partition: 0, before: 8n }])
      assert.deepEqual(await w.runOnce({}), {})
    },
    { "cleanup.policy": "compact,delete", "segment.ms": "1000", "min.cleanable.dirty.ratio": "0.01" },
  ))

for (const records of [1, 5])
  test(`a standby starts again when its changelog is created again and has ${records} records`, () =>
    inStateWorld(async (w, t) => {
      await w.log({ a: "1", b: "1", c: "1" })
      await w.start()
      const task = await w.restored()
      task.follow()
      await t.passTime(1_000)
      await t.deleteTopic("log")
      await t.createTopic("log", 2)
      await w.log(many(records))
      await t.passTime(10_000)
      assert.deepEqual(contentOf(task.bytes("s")), many(records))
    }))

test("a restore that cannot succeed ends with an error that names the cause", () =>
  inStateWorld(async (w) => {
    await w.client.producer().send({ topic: "log", partition: 0, value: "no key" })
    await w.log(many(3_000, "x".repeat(100)), 1)
    await w.start({ memoryBytesMax: 200_000 })
    await assert.rejects(w.restored(0), /store s cannot be restored from the record at offset 0 of log-0: .*no key/)
    await assert.rejects(w.restored(1), { code: "STATE_TOO_LARGE", message: /largest is s with 0.2 MiB.*"disk"/ })
    await assert.rejects(w.restored(2), /from log: .*no partition 2/)
    w.plan = planWith(() => {}, { changelog: "missing" })
    await assert.rejects(w.restored(), /from missing: .*does not exist/)
    const task = w.open()
    const refused = assert.rejects(task.restore(), { code: "CLOSED" })
    await task.close({ keep: true })
    await refused
  }))

test("the failure of a standby is reported to the application", () =>
  inStateWorld(async (w, t) => {
    await w.start()
    w.open().follow()
    await w.client.producer().send({ topic: "log", partition: 0, value: "no key" })
    await t.passTime(3_000)
    assert.deepEqual(
      w.failures.splice(0).map(({ code }) => code),
      ["RESTORE_FAILED"],
    )
  }))
