import assert from "node:assert/strict"
import { test } from "node:test"
import { isLong } from "../../../../verify/harness/series.js"
import { mediumBlockBytes } from "../../../core/env/env.js"
import { anyReason } from "../fixtures/any-reason.js"
import { inLogWorld, type LogWorld, type LogWorldOptions, records, startMs, topicId } from "../fixtures/log-world.js"
import { copyLogs } from "../directory/log-copy.js"
import { LogManager } from "../log-manager.js"
import { journalLimits } from "./contract.js"
import { replayJournal } from "./replay.js"

const largeSegments = { config: { segmentBytes: 1 << 30 } }
const nothingKept = { keep: 0, tear: 0, keepNames: 0 }
const append = { origin: "client", leaderEpoch: 0, nowMs: startMs } as const
const segment = "/data/t-0/00000000000000000000.log"

const journalFiles = (t: LogWorld) => t.disk.paths().filter((path) => path.endsWith(".journal"))
const journalBytes = (t: LogWorld) => journalFiles(t).reduce((sum, path) => sum + t.disk.peek(path)!.length, 0)
const version = (t: LogWorld) => /^version=(\d)$/m.exec(t.disk.peek("/data/meta.properties")!.toString())![1]

/** Appends a batch and waits as a producer does. */
async function acknowledged(t: LogWorld, count = 1, log = t.log) {
  assert.ok(log.append(records(count), append).ok)
  while (log.flushedOffset < log.logEndOffset && log.offlineReason === undefined) await t.world.sleep(1)
}

/** The first small append goes to its segment, and creates the journal. */
async function createJournal(t: LogWorld) {
  const first = await t.manager.create("first", 0, { topicId, config: t.config })
  await acknowledged(t, 1, first)
  await t.manager.delete(first, anyReason)
  await t.world.sleep(10)
}

const withJournal = (scenario: (t: LogWorld) => Promise<void>, options?: LogWorldOptions) =>
  inLogWorld((t) => createJournal(t).then(() => scenario(t)), options)

function countOperations(t: LogWorld) {
  const seen: string[] = []
  t.disk.intercept = ({ kind, path }) => {
    if (kind === "write" || kind.startsWith("sync")) seen.push(`${kind} ${path.split(".").at(-1)}`)
    return undefined
  }
  return seen
}

test("appends to a hundred logs need one synced write, and survive a power cut", () =>
  withJournal(async (t) => {
    const logs = await Promise.all(
      Array.from({ length: 100 }, (_, index) => t.manager.create("u", index, { topicId, config: t.config })),
    )
    await acknowledged(t)
    const seen = countOperations(t)
    await Promise.all(logs.map((log) => acknowledged(t, 1, log)))
    assert.deepEqual(seen, ["write journal", "sync journal"])
    await t.crash("power", nothingKept)
    for (const log of t.manager.logs()) assert.equal(log.logEndOffset, 1)
  }))

test("a segment gets many appends in one write, some seconds later", () =>
  withJournal(async (t) => {
    for (let count = 0; count < 20; count++) await acknowledged(t)
    const seen = countOperations(t)
    await t.world.sleep(journalLimits.backlogMs + 100)
    assert.deepEqual(seen, ["write log"])
    assert.deepEqual(t.disk.peek(segment), await t.readAll())
  }, largeSegments))

test("large appends and weaker flush policies do not use the journal", () =>
  inLogWorld(async (t) => {
    await acknowledged(t, 2000)
    t.log.config = { ...t.config, flushPolicy: "replicated" }
    t.append()
    await t.log.written()
    assert.deepEqual([t.log.segmentOffset, t.log.flushedOffset, journalFiles(t), version(t)], [2001, 2000, [], "1"])
  }, largeSegments))

test("followers get a record before its round has ended", () =>
  withJournal(async (t) => {
    t.append()
    await t.log.written()
    assert.deepEqual([t.log.writtenOffset, t.log.flushedOffset], [1, 0])
  }))

for (const error of ["EIO", "ENOSPC"])
  test(`a round whose sync fails is not acknowledged, and its directory fails: ${error}`, () =>
    withJournal(async (t) => {
      await acknowledged(t)
      t.disk.intercept = ({ kind }) => (kind === "sync" ? { error } : undefined)
      await acknowledged(t)
      assert.equal(t.log.flushedOffset, 1)
      assert.match(t.manager.directories[0]!.failureReason ?? "", new RegExp(error))
      t.disk.intercept = undefined
      await t.restart()
      assert.ok(t.log.logEndOffset >= 1)
    }))

test("a round that a full disk refuses is written when there is room", () =>
  withJournal(async (t) => {
    await acknowledged(t)
    t.disk.failRange(journalFiles(t)[0]!, "write", 0, undefined, "ENOSPC")
    t.world.at(300, "room", () => t.disk.heal())
    await acknowledged(t)
    await t.crash("power", nothingKept)
    assert.equal(t.log.logEndOffset, 2)
  }))

test("the directory has version 2 only while it has a journal", () =>
  withJournal(async (t) => {
    for (const end of [() => t.restart(), () => t.crash("power")]) {
      await createJournal(t)
      assert.equal(version(t), "2")
      await end()
      assert.deepEqual([version(t), journalFiles(t)], ["1", []])
    }
  }))

test("a clean stop keeps the journal if an offline log needs it", () =>
  withJournal(async (t) => {
    await acknowledged(t)
    t.log.goOffline("damaged")
    await t.world.sleep(30 * journalLimits.checkpointIntervalMs)
    assert.equal(journalFiles(t).length, 2)
    await t.manager.close()
    assert.equal(t.manager.hasLeftJournal, true)
    await t.open()
    assert.equal(t.log.logEndOffset, 1)
  }))

for (const isOffline of [false, true])
  test(`a log that is set aside has all its records in its folder, offline: ${isOffline}`, () =>
    withJournal(async (t) => {
      await acknowledged(t)
      const bytes = await t.readAll()
      if (isOffline) t.log.goOffline("damaged")
      await t.manager.setAside(t.log)
      assert.deepEqual(t.disk.peek(t.disk.paths().find((path) => /-stray.*\.log$/.test(path))!), bytes)
    }))

test("a damaged journal stops the start, and a deleted one is reported as a loss", () =>
  withJournal(async (t) => {
    for (let count = 0; count < 3; count++) await acknowledged(t)
    const [path] = journalFiles(t)
    t.disk.flipBit(path!, mediumBlockBytes + 100)
    await assert.rejects(t.crash("power"), /journal of \/data is damaged/)
    await t.node.env.disk.unlink(path!)
    await t.crash("kill")
    assert.equal(t.manager.directories[0]!.writtenLifeRecord.lostMore, true)
  }))

test("the journal reuses its files under load, and a quiet one keeps a small file without records", () =>
  withJournal(async (t) => {
    for (let count = 0; count < 300; count++) await acknowledged(t, 1000)
    assert.ok(journalBytes(t) < (await t.log.sizeBytes()) / 2)
    await t.world.sleep(3 * journalLimits.checkpointIntervalMs)
    assert.equal(journalFiles(t).length, 1)
    assert.ok(t.disk.peek(journalFiles(t)[0]!)!.equals(Buffer.alloc(journalLimits.fileBytesMin)))
    await acknowledged(t)
    await t.crash("power", nothingKept)
    assert.equal(t.log.logEndOffset, 300_001)
  }, largeSegments))

test("a file that fills during a checkpoint is kept, because its records are not in synced segments", () =>
  withJournal(async (t) => {
    const startedMs = t.world.nowMs
    for (let count = 0; count < 5; count++) await acknowledged(t, 1000)
    // The checkpoint syncs these logs one after the other, and after the log that gets the appends.
    for (let index = 0; index < 30; index++)
      await acknowledged(t, 1, await t.manager.create("u", index, { topicId, config: t.config }))
    await t.world.sleep(startedMs + journalLimits.checkpointIntervalMs - t.world.nowMs)
    t.disk.options.syncLatencyNs = { least: 10_000_000, spread: 1 }
    const before = journalFiles(t)
    while (before.every((path) => journalFiles(t).includes(path))) await acknowledged(t, 400)
    for (let count = 0; count < 8; count++) await acknowledged(t)
    const { logEndOffset } = t.log
    await t.crash("power", nothingKept)
    assert.equal(t.log.offlineReason, undefined)
    assert.equal(t.log.logEndOffset, logEndOffset)
  }, largeSegments))

test("the name of a new file is synced before the file is counted, so that a power cut does not look like a loss", () =>
  withJournal(async (t) => {
    let [unsynced, counted, countedEarly] = [0, 0, 0]
    t.disk.intercept = ({ kind, path }) => {
      if (kind === "open" && path.endsWith(".journal")) unsynced++
      if (kind === "syncDirectory" && path === "/data") unsynced = 0
      if (path.includes("journal-files.") && kind !== "close")
        [counted, countedEarly] = [counted + 1, countedEarly + unsynced]
      return undefined
    }
    for (let count = 0; count < 10; count++) await acknowledged(t, 1000)
    assert.ok(counted > 0)
    assert.equal(countedEarly, 0)
  }, largeSegments))

test("acknowledged records stay readable on a disk that fills at once, also after a crash", () =>
  withJournal(
    async (t) => {
      await acknowledged(t, 3)
      const bytes = await t.readAll()
      t.disk.options.capacityBytes = t.disk.usedBytes
      await t.world.sleep(5000)
      assert.equal(t.append().ok, false)
      assert.deepEqual(await t.readAll(), bytes)
      await t.crash("kill")
      assert.deepEqual(await t.readAll(), bytes)
    },
    { manager: { hotCacheBytes: 0 } },
  ))

test("a read continues from the file in the backlog, and finds it after a gap", () =>
  withJournal(
    async (t) => {
      t.append()
      await t.log.flush()
      await acknowledged(t)
      assert.deepEqual((await t.read(0)).offsets, [0, 1])
      assert.deepEqual((await t.read(0, { maxBytes: 200 })).offsets, [0])
      await t.log.flush()
      t.log.mayBeCompacted()
      const later = records(1)
      later.writeBigInt64BE(10n)
      t.log.append(later, { ...append, origin: "replication" })
      await t.log.written()
      assert.deepEqual((await t.read(5)).offsets, [10])
    },
    { manager: { hotCacheBytes: 0 } },
  ))

async function endOfCopy(t: LogWorld, to: string) {
  const copy = await LogManager.open(t.node.env, { directories: [to], nodeId: 0, configOf: () => t.config })
  return copy.get("t", 0)!.logEndOffset
}

test("a backup has the records that only the journal has, while the broker runs and after a power cut", () =>
  withJournal(async (t) => {
    for (let count = 0; count < 9; count++) await acknowledged(t)
    // The seal of a full segment writes the backlog.
    await t.world.sleep(50)
    await acknowledged(t)
    assert.ok(t.log.segmentOffset < 10)
    await copyLogs(t.node.env.disk, "/data", "/running", "")
    assert.equal(await endOfCopy(t, "/running"), 10)
    t.node.crash("power", nothingKept)
    t.node.restart()
    await copyLogs(t.node.env.disk, "/data", "/stopped", "")
    assert.equal(await endOfCopy(t, "/stopped"), 10)
  }))

test("a backup does not mix the journal with a log that is truncated meanwhile", () =>
  withJournal(async (t) => {
    for (let count = 0; count < 5; count++) await acknowledged(t)
    const { disk } = t.node.env
    const makeDirectory = disk.makeDirectory.bind(disk)
    disk.makeDirectory = async (path) => {
      if (path === "/copy/t-0") await t.log.truncateTo(2, anyReason)
      return makeDirectory(path)
    }
    await copyLogs(disk, "/data", "/copy", "")
    assert.equal(await endOfCopy(t, "/copy"), 2)
  }))

/** The next write to a file with this ending finds the disk full. */
function refuseOnce(t: LogWorld, ending: string) {
  let count = 0
  t.disk.intercept = ({ kind, path }) =>
    kind === "write" && path.endsWith(ending) && count++ === 0 ? { error: "ENOSPC" } : undefined
}

test("a stop during which the disk is full for a moment loses nothing", async () => {
  for (let beforeMs = 0; beforeMs < 50; beforeMs += 5)
    await withJournal(async (t) => {
      await acknowledged(t)
      await t.world.sleep(1500)
      await acknowledged(t, 5)
      await t.world.sleep(journalLimits.backlogMs - beforeMs)
      t.disk.options.syncLatencyNs = { least: 15e6, spread: 1 }
      refuseOnce(t, segment)
      await t.manager.directories[0]!.close(1)
      await t.crash("power", nothingKept)
      assert.equal(t.log.logEndOffset, 6)
    }, largeSegments)
})

test("a start has room for the backlogs of many logs, although another program took all free space", () =>
  withJournal(async (t) => {
    const logs = await Promise.all(
      Array.from({ length: 50 }, (_, index) => t.manager.create("u", index, { topicId, config: t.config })),
    )
    for (let count = 0; count < 12; count++) await Promise.all(logs.map((log) => acknowledged(t, 100, log)))
    for (let count = 0; count < 300; count++) {
      t.disk.options.capacityBytes = Math.min(t.disk.options.capacityBytes, t.disk.usedBytes)
      await t.world.sleep(10)
    }
    await t.restart()
    for (const { partition } of logs) assert.equal(t.manager.get("u", partition)!.logEndOffset, 1200)
  }, largeSegments))

test("a clean stop removes the empty journal that a start on a full disk has left", () =>
  withJournal(async (t) => {
    refuseOnce(t, "meta.properties.tmp")
    await t.crash("kill")
    assert.equal(version(t), "2")
    await t.manager.close()
    assert.equal(version(t), "1")
  }))

test("a cancellation that a full disk refuses only delays retention and compaction", async () => {
  for (const compact of [false, true])
    await withJournal(
      async (t) => {
        for (let count = 0; count < 20; count++) await acknowledged(t)
        await t.manager.checkpoint()
        t.log.updateHighWatermark(20)
        if (!compact) t.log.maybeIncrementLogStartOffset(15, anyReason)
        refuseOnce(t, ".journal")
        await (compact ? t.manager.cleaner.run() : t.log.deleteOldSegments(startMs))
        await t.world.sleep(900_000)
        assert.ok((await t.readAll()).length < 10 * records(1).length)
        assert.equal(t.names().filter((name) => name.endsWith(".log")).length, t.log.segmentCount)
      },
      { config: { retentionMs: -1, cleanupPolicy: { compact, delete: true } } },
    )
})

test("the search for the largest timestamp includes appends that arrive during it", () =>
  withJournal(async (t) => {
    for (let count = 0; count < 10; count++) {
      t.append()
      await t.log.written()
      const search = t.log.maxTimestampOffset()
      t.append()
      assert.ok((await search)!.offset >= 2 * count)
    }
  }))

test("a start reports a loss if the oldest file of the journal was deleted", () =>
  withJournal(async (t) => {
    const [oldest] = journalFiles(t)
    for (let count = 0; count < 80; count++) await acknowledged(t)
    await t.node.env.disk.unlink(oldest!)
    await t.crash("kill")
    assert.equal(t.manager.directories[0]!.writtenLifeRecord.lostMore, true)
  }, largeSegments))

test("a small disk fills with records, and its segments have room for all that the journal accepts", () =>
  withJournal(
    async (t) => {
      const logs = await Promise.all(
        Array.from({ length: 50 }, (_, index) => t.manager.create("u", index, { topicId, config: t.config })),
      )
      while (!t.manager.directories[0]!.full) await Promise.all(logs.map((log) => acknowledged(t, 100, log)))
      assert.ok(journalBytes(t) <= 0.03 * 20e6)
      await t.manager.close()
      assert.deepEqual([t.manager.hasLeftJournal, journalFiles(t)], [false, []])
    },
    { ...largeSegments, disk: { capacityBytes: 20e6 }, manager: { reserveBytes: 0 } },
  ))

test("a replay writes records to a new file if the disk has refused their blocks before", () =>
  withJournal(async (t) => {
    await acknowledged(t, 200)
    t.disk.failNextSync(segment)
    assert.equal(await t.log.flush(), false)
    t.node.crash("kill")
    t.node.restart()
    await replayJournal(t.node.env, "/data", () => assert.fail())
    const replayed = Buffer.from(t.disk.peek(segment)!)
    t.node.crash("power", nothingKept)
    assert.ok(t.disk.peek(segment)!.equals(replayed), "the disk has what the replay wrote")
    t.node.restart()
    await t.open()
    assert.equal(t.log.logEndOffset, 200)
  }, largeSegments))

if (isLong)
  test("a power cut at any step of a replay loses no record and restores no truncated one", async () => {
    for (let step = 1, isComplete = false; !isComplete; step++)
      await withJournal(async (t) => {
        // The entries and their cancellation are in different files.
        for (let count = 0; count < 4; count++) await acknowledged(t, 1000)
        await t.log.truncateTo(1000, anyReason)
        await acknowledged(t, 1, await t.manager.create("u", 0, { topicId, config: t.config }))
        t.node.crash("power", nothingKept)
        t.node.restart()
        const last = t.disk.operationCount + step
        isComplete = await new Promise<boolean>((resolve) => {
          t.disk.intercept = ({ number }) => void (number === last && resolve(false))
          void replayJournal(t.node.env, "/data", () => assert.fail()).then(() => resolve(true))
        })
        await t.crash("power", nothingKept)
        assert.deepEqual([t.log.logEndOffset, t.manager.get("u", 0)!.logEndOffset], [1000, 1])
      }, largeSegments)
  })

test("a deleted log whose folder cannot be renamed does not keep the journal", () =>
  withJournal(async (t) => {
    await acknowledged(t)
    t.disk.intercept = ({ kind, path }) => (kind === "rename" && path === t.path ? { error: "EACCES" } : undefined)
    await assert.rejects(t.manager.delete(t.log, anyReason), /EACCES/)
    await t.manager.close()
    assert.deepEqual(journalFiles(t), [])
  }))
