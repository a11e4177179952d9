import assert from "node:assert/strict"
import { test } from "node:test"
import { Errors } from "../../../core/protocol/errors.js"
import { anyReason } from "../fixtures/any-reason.js"
import type { Log } from "../log/log.js"
import { ProducerState } from "../producers/producer-state.js"
import { inLogWorld, type LogWorld, records, startMs } from "../fixtures/log-world.js"

const idOf = (index: number) => Buffer.alloc(16, index + 1).toString("base64url")

async function fill(t: LogWorld, batches = 30): Promise<Buffer> {
  for (let i = 0; i < batches; i++)
    assert.ok(
      t.append(2, { producerId: 3, producerEpoch: 0, baseSequence: 2 * i }, { leaderEpoch: Math.floor(i / 10) }).ok,
    )
  await t.log.flush()
  return t.readAll()
}

async function remove(t: LogWorld, pattern: RegExp): Promise<void> {
  for (const name of t.names().filter((candidate) => pattern.test(candidate)))
    await t.node.env.disk.unlink(`${t.path}/${name}`)
}

for (const [what, pattern] of [
  ["indexes", /index$/],
  ["producer snapshots", /snapshot$/],
  ["the leader epoch file", /^leader-epoch/],
  ["all files except the log", /(index|snapshot|checkpoint)$/],
] as const)
  test(`without ${what} no record is lost, and the files are created again`, () =>
    inLogWorld(async (t) => {
      const bytes = await fill(t)
      const epochs = t.log.epochs.entries
      const last = t.log.producers.get(3)?.batches.at(-1)
      await t.manager.close()
      await remove(t, pattern)
      await t.open()
      assert.deepEqual(await t.readAll(), bytes)
      assert.deepEqual(t.log.epochs.entries, epochs)
      assert.deepEqual(t.log.producers.get(3)?.batches.at(-1), last)
      assert.equal((await t.log.offsetForTimestamp(1))?.offset, 0)
    }))

test("an incomplete batch above the recovery point is removed", () =>
  inLogWorld(async (t) => {
    const bytes = await fill(t, 3)
    const file = await t.node.env.disk.open(`${t.path}/00000000000000000000.log`)
    const garbage = records(2, { baseOffset: 6 })
    await file.write([garbage.subarray(0, garbage.length - 10)], bytes.length)
    await file.sync()
    await t.crash("kill")
    assert.equal(t.log.logEndOffset, 6)
    assert.deepEqual(await t.readAll(), bytes)
    assert.equal(t.disk.peek(`${t.path}/00000000000000000000.log`)?.length, bytes.length)
  }))

test("a damaged batch above the recovery point is found, even if the index file has entries behind it", () =>
  inLogWorld(
    async (t) => {
      const intact = await fill(t, 3)
      await t.manager.checkpoint()
      for (let i = 0; i < 10; i++) t.append(2)
      t.log.roll(t.node.env.clock.wallMs())
      await t.log.flush()
      await t.world.sleep(100)
      assert.equal(t.disk.peek(`${t.path}/00000000000000000000.index`)!.length, 12 * 8)
      t.disk.flipBit(`${t.path}/00000000000000000000.log`, intact.length + records(2).length - 1)
      await t.crash("kill")
      assert.equal(t.log.logEndOffset, 6)
      assert.deepEqual(await t.readAll(), intact)
    },
    { config: { segmentBytes: 100_000, indexIntervalBytes: 1 } },
  ))

test("segments above a truncated one are removed, with their snapshots", () =>
  inLogWorld(async (t) => {
    await fill(t)
    const bases = t.log.baseOffsets
    const file = await t.node.env.disk.open(`${t.path}/${String(bases[1]).padStart(20, "0")}.log`)
    await file.write([Buffer.alloc(20, 0xff)], 40)
    await file.sync()
    await t.crash("kill")
    assert.deepEqual(t.log.baseOffsets, bases.slice(0, 2))
    assert.equal(t.log.logEndOffset, bases[1])
  }))

test("damage below the recovery point in a scanned segment takes the log offline and leaves the file unchanged", () =>
  inLogWorld(async (t) => {
    const bytes = await fill(t, 3)
    await t.manager.checkpoint()
    t.disk.flipBit(`${t.path}/00000000000000000000.log`, bytes.length - 5)
    await t.crash("kill")
    assert.match(t.log.offlineReason ?? "", /below the recovery point 6/)
    const refused = t.append()
    assert.equal(!refused.ok && refused.error, Errors.KAFKA_STORAGE_ERROR)
    assert.equal((await t.read(0)).error, Errors.KAFKA_STORAGE_ERROR)
    assert.equal(t.disk.peek(`${t.path}/00000000000000000000.log`)?.length, bytes.length)
    // The recovery point stays stored, so that the next start does not truncate either.
    await t.manager.checkpoint()
    await t.crash("kill")
    assert.match(t.log.offlineReason ?? "", /below the recovery point 6/)
  }))

test("a damaged header in a sealed segment is reported when it is read, and no record is removed", () =>
  inLogWorld(async (t) => {
    await fill(t)
    await t.manager.checkpoint()
    t.disk.flipBit(`${t.path}/00000000000000000000.log`, 16)
    await t.crash("kill")
    assert.equal(t.log.offlineReason, undefined)
    assert.equal((await t.read(0)).error, Errors.CORRUPT_MESSAGE)
    assert.equal((await t.read(t.log.baseOffsets[1]!)).error, 0)
  }))

test("an index with wrong positions is detected and rebuilt", () =>
  inLogWorld(
    async (t) => {
      const bytes = await fill(t)
      await t.manager.close()
      const index = t.names().find((name) => name.endsWith(".index") && t.disk.peek(`${t.path}/${name}`)!.length > 0)!
      t.disk.flipBit(`${t.path}/${index}`, 7, 0)
      await t.open()
      assert.deepEqual(await t.readAll(), bytes)
    },
    { config: { segmentBytes: 2000 } },
  ))

test("a producer snapshot above the log's end belongs to removed records, and is never used later", () =>
  inLogWorld(async (t) => {
    await fill(t, 3)
    const other = new ProducerState()
    other.record(records(1, { producerId: 99, producerEpoch: 0, baseSequence: 0 }))
    const file = await t.node.env.disk.open(`${t.path}/00000000000000000008.snapshot`, { create: true })
    await file.write([other.encodeSnapshot()], 0)
    await t.crash("kill")
    for (let i = 0; i < 4; i++) t.append(2)
    await t.log.flush()
    await t.crash("kill")
    assert.equal(t.log.logEndOffset, 14)
    assert.equal(t.log.producers.get(99), undefined)
    assert.equal(t.log.producers.size, 1)
  }))

test("a missing segment in the middle takes the log offline", () =>
  inLogWorld(async (t) => {
    await fill(t)
    await t.manager.close()
    await t.node.env.disk.unlink(`${t.path}/${t.names().filter((name) => name.endsWith(".log"))[2]}`)
    await t.open()
    assert.match(t.log.offlineReason ?? "", /missing/)
  }))

test("a missing last segment takes the log offline, because its records were reported to be on the disk", () =>
  inLogWorld(async (t) => {
    await fill(t)
    await t.manager.close()
    await t.node.env.disk.unlink(
      `${t.path}/${t
        .names()
        .filter((name) => name.endsWith(".log"))
        .at(-1)}`,
    )
    await t.open()
    assert.ok(t.log.offlineReason !== undefined)
  }))

test("after a clean stop only the end is read, and after kill -9 nothing below the recovery point", () =>
  inLogWorld(async (t) => {
    await fill(t, 200)
    await t.manager.checkpoint()
    const opened = new Set<string>()
    const watch = () => {
      opened.clear()
      t.disk.intercept = ({ kind, path }) => {
        if ((kind === "open" || kind === "stat") && path.endsWith(".log")) opened.add(path)
        return undefined
      }
    }
    t.node.crash("kill")
    t.node.restart()
    watch()
    await t.open()
    assert.equal(opened.size, 1)
    await t.manager.close()
    watch()
    await t.open()
    assert.equal(opened.size, 1)
    assert.ok(t.log.segmentCount > 40)
  }))

test("a disk that is full when a log is opened only refuses appends", () =>
  inLogWorld(async (t) => {
    for (let i = 0; i < 30; i++) t.append()
    await t.log.flush()
    const before = await t.readAll()
    t.node.crash("kill")
    t.node.restart()
    t.disk.options.capacityBytes = t.disk.usedBytes
    await t.open()
    assert.equal(t.log.offlineReason, undefined)
    assert.deepEqual(await t.readAll(), before)
    assert.equal(t.append().ok, false)
    t.disk.options.capacityBytes = 1 << 30
    await t.world.sleep(2000)
    assert.equal(t.append().ok, true)
    assert.equal(await t.log.flush(), true)
    await t.crash("power")
    assert.equal(t.log.logEndOffset, 31)
  }))

test("retries of the last five batches are recognised after a crash directly behind a roll", () =>
  inLogWorld(async (t) => {
    const batch = (sequence: number) => ({ producerId: 7, producerEpoch: 0, baseSequence: sequence })
    for (let sequence = 0; sequence < 7; sequence++) t.append(1, batch(sequence))
    t.log.roll(t.node.env.clock.wallMs())
    await t.log.flush()
    await t.manager.checkpoint()
    await t.crash("kill")
    for (let sequence = 2; sequence < 7; sequence++) {
      const again = t.append(1, batch(sequence))
      assert.ok(again.ok && again.duplicate && again.baseOffset === sequence, `sequence ${sequence}`)
    }
    const next = t.append(1, batch(7))
    assert.ok(next.ok && !next.duplicate)
  }))

test("a segment that was rolled directly behind the recovery point has its whole time index after a crash", () =>
  inLogWorld(
    async (t) => {
      for (const timestamp of [10, 20, 30, 40]) t.append(1, { timestamp: startMs + timestamp })
      await t.log.flush()
      await t.manager.checkpoint()
      t.log.roll(startMs)
      t.append(1, { timestamp: startMs + 50 })
      await t.log.written()
      t.node.crash("kill")
      for (const suffix of ["index", "timeindex"])
        assert.ok((t.disk.peek(`${t.path}/00000000000000000000.${suffix}`)?.length ?? 0) <= 12 * 3)
      t.node.restart()
      await t.open()
      t.log.updateHighWatermark(t.log.logEndOffset)
      assert.equal((await t.log.offsetForTimestamp(startMs + 35))?.offset, 3)
    },
    { config: { segmentBytes: 10_000 } },
  ))

for (const [what, logs] of [
  ["a log", 1],
  ["many logs", 20],
] as const)
  for (const [on, disk] of [
    ["ext4", { syncFileSystem: true, keepsUnwritten: true }],
    ["overlayfs over ext4", { syncFileSystem: false, keepsUnwritten: true }],
    ["a system that does not report what the disk has", { syncFileSystem: false, keepsUnwritten: false }],
  ] as const)
    test(`${what}: data that the disk refused is written again before a new process relies on it, on ${on}`, async () => {
      for (let seed = 0; seed < 10; seed++)
        await inLogWorld(
          async (t) => {
            const all = await Promise.all(
              Array.from({ length: logs }, (_, index) =>
                t.manager.create("many", index, { topicId: idOf(index), config: t.config }),
              ),
            )
            const append = (log: Log) =>
              assert.ok(log.append(records(2), { origin: "client", leaderEpoch: 0, nowMs: startMs }).ok)
            for (const log of all) append(log)
            assert.ok((await Promise.all(all.map((log) => log.flush()))).every(Boolean))
            t.disk.options.syncErrorChance = 1
            for (const log of all) append(log)
            assert.ok(!(await Promise.all(all.map((log) => log.flush()))).some(Boolean))
            t.disk.heal()
            await t.crash("kill")
            const again = all.map((_, index) => t.manager.get("many", index)!)
            const ends = again.map((log) => log.logEndOffset)
            for (const log of again) append(log)
            assert.ok((await Promise.all(again.map((log) => log.flush()))).every(Boolean))
            await t.crash("power", { keep: 0 })
            const after = again.map((_, index) => t.manager.get("many", index)!.logEndOffset)
            assert.deepEqual(
              after,
              ends.map((end) => end + 2),
            )
          },
          { seed, disk: { ...disk, writeBackChance: 0 } },
        )
    })

test("a log whose end the disk refuses again is not served", () =>
  inLogWorld(async (t) => {
    await fill(t, 3)
    t.disk.intercept = ({ kind, path }) => (kind === "sync" && path.endsWith(".log") ? { error: "EIO" } : undefined)
    await t.crash("kill").catch(() => {})
    assert.match(t.manager.directories[0]!.failureReason ?? "", /EIO/)
  }))

test("a power cut leaves no gap between the unsynced segments of a compacted log", async () => {
  for (let seed = 0; seed < 10; seed++)
    await inLogWorld(
      async (t) => {
        for (let count = 0; count < 20; count++) t.append()
        await t.log.written()
        await t.crash("power", { keep: 1, keepNames: 1 })
        assert.equal((await t.readAll()).length, t.log.logEndOffset * records(1).length)
      },
      { seed, config: { flushPolicy: "replicated", cleanupPolicy: { compact: true, delete: false } } },
    )
})

test("with the policy flush, a power cut leaves no gap in a log whose topic becomes compacted just then", async () => {
  for (let seed = 0; seed < 10; seed++)
    await inLogWorld(
      async (t) => {
        for (let count = 0; count < 20; count++) t.append()
        await t.log.written()
        t.options.config = { cleanupPolicy: { compact: true, delete: false } }
        await t.crash("power", { keep: 1, keepNames: 1 })
        assert.equal((await t.readAll()).length, t.log.logEndOffset * records(1).length)
      },
      { seed },
    )
})

test("a deleted segment that a power cut restores does not cut off the later ones", () =>
  inLogWorld(async (t) => {
    for (let count = 0; count < 30; count++) t.append()
    await t.log.flush()
    t.log.updateHighWatermark(30)
    t.log.maybeIncrementLogStartOffset(t.log.baseOffsets[2]!, anyReason)
    await t.log.deleteOldSegments(startMs)
    const first = `${t.path}/00000000000000000000.log`
    await t.node.env.disk.rename(`${first}.deleted`, first)
    await t.crash("kill")
    assert.equal(t.log.logEndOffset, 30)
  }))

test("a power cut during a truncation of several segments leaves no sign of a lost segment", async () => {
  for (let renames = 1; renames <= 20; renames++)
    await inLogWorld(
      async (t) => {
        for (let count = 0; count < 35; count++) t.append()
        await t.log.flush()
        await t.restart()
        let seen = 0
        await new Promise<void>((resolve) => {
          t.disk.intercept = ({ kind, path }) =>
            void (kind === "rename" && path.includes("/t-0/") && ++seen === renames && resolve())
          void t.log.truncateTo(2, anyReason)
        })
        await t.crash("power", { keepNames: 0.5 })
        await t.log.truncateTo(2, anyReason)
        for (let count = 0; count < 20; count++) t.append(3)
        await t.restart()
        assert.deepEqual([t.log.offlineReason, t.log.logEndOffset], [undefined, 62])
      },
      { seed: renames },
    )
})

test("no record is written to a refused block that has only zeros, and so looks as if the disk had it", async () => {
  for (let seed = 0; seed < 10; seed++)
    await inLogWorld(
      async (t) => {
        t.append()
        await t.log.flush()
        t.disk.options.syncErrorChance = 1
        t.append(1, { records: [{ value: Buffer.alloc(5000) }] })
        assert.equal(await t.log.flush(), false)
        t.disk.heal()
        await t.crash("kill")
        t.append()
        assert.ok(await t.log.flush())
        await t.restart()
        await t.crash("power")
        assert.deepEqual((await t.read(2)).offsets, [2], `seed ${seed}`)
      },
      { seed, config: { segmentBytes: 1 << 20 }, disk: { writeBackChance: 0 } },
    )
})
