import assert from "node:assert/strict"
import { test } from "node:test"
import { everyNth, isLong } from "../../../../verify/harness/series.js"
import { mediumBlockBytes } from "../../../core/env/env.js"
import { replaceFile } from "../files/checkpoint-files.js"
import { anyReason } from "../fixtures/any-reason.js"
import { inLogWorld, type LogWorld, records, startMs, topicId } from "../fixtures/log-world.js"
import type { Log } from "../log/log.js"
import { RoundBuilder, roundsIn } from "./format.js"
import { replayJournal } from "./replay.js"

const nothingKept = { keep: 0, tear: 0, keepNames: 0 }
const journalFiles = (t: LogWorld) => t.disk.paths().filter((path) => path.endsWith(".journal"))
const journalContent = (t: LogWorld) => journalFiles(t).map((path) => [path, Buffer.from(t.disk.peek(path)!)])

async function acknowledged(t: LogWorld, count = 1, log: Log = t.log) {
  assert.ok(log.append(records(count), { origin: "client", leaderEpoch: 0, nowMs: startMs }).ok)
  while (log.flushedOffset < log.logEndOffset) await t.world.sleep(1)
}

/** The log `/a/t-0` has 40 records, and only the journal has the last 20. No checkpoint names it yet. */
const withJournaledRecords = (scenario: (t: LogWorld) => Promise<void>) =>
  inLogWorld(
    async (t) => {
      await acknowledged(t, 20)
      await t.world.sleep(10)
      await acknowledged(t, 20)
      assert.deepEqual([t.path, t.log.segmentOffset], ["/a/t-0", 20])
      await scenario(t)
    },
    { config: { segmentBytes: 1 << 30 }, manager: { directories: ["/a", "/b"] } },
  )

/** Kills the broker, and returns its disk. */
function killed(t: LogWorld) {
  t.node.crash("kill")
  return t.node.restart().disk
}

async function expectRefusal(t: LogWorld, message: RegExp) {
  const before = journalContent(t)
  for (let starts = 0; starts < 2; starts++) await assert.rejects(t.crash("kill"), { name: "DirectoryError", message })
  assert.deepEqual(journalContent(t), before)
}

/** Writes the journal as version 0.2.0 does: rounds count from 0, and the deletion of a log cancels nothing. */
async function asEarlierVersion(t: LogWorld) {
  const disk = killed(t)
  for (const path of journalFiles(t)) {
    const name = path.slice("/a/".length)
    const rounds = roundsIn(name, Buffer.from(t.disk.peek(path)!))
    const written = rounds.map(({ entries }, number) => {
      const builder = new RoundBuilder()
      for (const { folder, baseOffset, position, bytes } of entries)
        if (bytes.length > 0) builder.add(Buffer.from(folder), baseOffset, position, bytes)
      return builder.finish(Buffer.from(name.slice(0, 16), "hex"), number)
    })
    await replaceFile(disk, "/a", name, Buffer.concat([...written, Buffer.alloc(mediumBlockBytes)]))
  }
}

const places = { "is in another log directory": "/b/t-0", "is moved away": "/kept", "is renamed": "/a/t-0.old" }
const ages: Record<string, (t: LogWorld) => Promise<void>> = {
  "a new log": async () => {},
  "a log in the checkpoint": (t) => t.manager.directories[0]!.checkpoint(),
  "a log with the name of a stray one": (t) => t.node.env.disk.makeDirectory(`/a/t-0.${"0".repeat(32)}-stray`),
  "a log of an earlier version": (t) => t.manager.directories[0]!.checkpoint().then(() => asEarlierVersion(t)),
}
for (const [what, place] of Object.entries(places))
  for (const [age, prepare] of Object.entries(ages))
    test(`a start keeps the journal and waits for a folder that ${what}: ${age}`, () =>
      withJournaledRecords(async (t) => {
        await prepare(t)
        await killed(t).rename("/a/t-0", place)
        await expectRefusal(t, /journal of \/a has acknowledged records .* t-0\. Move .* back/)
        await killed(t).rename(place, "/a/t-0")
        await t.crash("kill")
        assert.equal(t.log.logEndOffset, 40)
        for (const { lifeRecord } of t.manager.directories) assert.deepEqual(lifeRecord.lost, [])
      }))

test("a folder that is lost for good is given up once, and the other logs keep their records", () =>
  withJournaledRecords(async (t) => {
    const { directoryId } = t.manager.directories[0]!
    await acknowledged(t, 3, await t.manager.create("u", 0, { topicId, config: t.config, directoryId }))
    await killed(t).removeDirectory("/a/t-0")
    await expectRefusal(t, /create the empty file \/a\/accept-missing-folders/)
    await replaceFile(killed(t), "/a", "accept-missing-folders", Buffer.alloc(0))
    await t.crash("kill")
    assert.equal(t.manager.get("u", 0)!.logEndOffset, 3)
    const { lost, lostMore } = t.manager.directories[0]!.writtenLifeRecord
    assert.deepEqual([lost, lostMore], [[{ topic: "t", partition: 0 }], false])
    assert.equal(t.disk.peek("/a/accept-missing-folders"), undefined)
  }))

test("a start keeps a journal with records although meta.properties has version 1", () =>
  withJournaledRecords(async (t) => {
    const text = t.disk.peek("/a/meta.properties")!.toString()
    await replaceFile(killed(t), "/a", "meta.properties", Buffer.from(text.replace("version=2", "version=1")))
    await expectRefusal(t, /\/a\/meta\.properties does not have version=2/)
    await replaceFile(killed(t), "/a", "meta.properties", Buffer.from(text))
    await t.crash("kill")
    assert.equal(t.log.logEndOffset, 40)
  }))

test("the journal of an earlier version may have entries of a deleted log", () =>
  withJournaledRecords(async (t) => {
    await t.manager.delete(t.log, anyReason)
    await t.world.sleep(100)
    await asEarlierVersion(t)
    await t.crash("kill")
    assert.deepEqual([t.log.logEndOffset, journalFiles(t)], [0, []])
  }))

test("a full disk that delays the cancellation of a deleted log prevents only the use of its name", () =>
  withJournaledRecords(async (t) => {
    const options = { topicId, config: t.config, directoryId: t.manager.directories[0]!.directoryId }
    t.disk.intercept = ({ kind, path }) =>
      kind === "write" && path.endsWith(".journal") ? { error: "ENOSPC" } : undefined
    await t.manager.delete(t.log, anyReason)
    await assert.rejects(t.manager.create("t", 0, options), /ENOSPC/)
    await t.manager.create("t", 0, options, "future")
    await assert.rejects(t.manager.replaceWithFuture("t", 0), /ENOSPC/)
    t.disk.intercept = undefined
    await t.world.sleep(200)
    await t.crash("power", nothingKept)
    assert.equal(t.log.logEndOffset, 0)
  }))

const changes: Record<string, (t: LogWorld) => Promise<unknown>> = {
  "a clean stop": (t) => t.manager.close(),
  "a deletion": (t) => t.manager.delete(t.log, anyReason),
  "setting a log aside": (t) => t.manager.setAside(t.log),
  "a move to another directory": async (t) => {
    const { directoryId } = t.manager.directories[1]!
    const future = await t.manager.create("t", 0, { topicId, config: t.config, directoryId }, "future")
    for (let count = 0; count < 2; count++) await acknowledged(t, 20, future).then(() => t.world.sleep(10))
    await t.manager.replaceWithFuture("t", 0)
  },
}
for (const [what, change] of everyNth(2, Object.entries(changes)))
  for (const how of ["kill", "power"] as const)
    test(`a crash at any step of ${what} does not prevent the start: ${how}`, async () => {
      for (let step = 1, isComplete = false; !isComplete; step++)
        await withJournaledRecords(async (t) => {
          await t.manager.directories[0]!.checkpoint()
          const last = t.disk.operationCount + step
          isComplete = await new Promise<boolean>((resolve) => {
            t.disk.intercept = ({ number }) => void (number === last && resolve(false))
            void change(t).then(() => t.world.sleep(100).then(() => resolve(true)))
          })
          await t.crash(how, nothingKept)
          const isGone = /deletion|aside/.test(what) && t.log.logEndOffset === 0
          assert.ok(isGone || t.log.logEndOffset === 40, `step ${step}`)
        })
    })

/** Cuts the power while several files of the journal have entries that the segment lacks. */
async function withSeveralFiles(t: LogWorld) {
  for (let count = 0; count < 12; count++) await acknowledged(t, 1000)
  t.node.crash("power", nothingKept)
  t.node.restart()
  const files = journalFiles(t).filter((path) => t.disk.peek(path)!.readBigUInt64LE() !== 0n)
  assert.ok(files.length >= 3)
  return files
}

test("a replay has one file of the journal in memory at a time, and syncs a segment once", () =>
  withJournaledRecords(async (t) => {
    const files = await withSeveralFiles(t)
    const steps: string[] = []
    t.disk.intercept = ({ kind, path }) => {
      const step = `${kind} ${path.split(".").at(-1)}`
      if (/read\w* journal|(write|sync) log/.test(step) && step !== steps.at(-1)) steps.push(step)
      return undefined
    }
    await replayJournal(t.node.env, "/a", () => assert.fail())
    assert.deepEqual(steps, [...files.flatMap(() => ["read journal", "write log"]), "sync log"])
    await t.crash("power", nothingKept)
    assert.equal(t.log.logEndOffset, 12_040)
  }))

if (isLong)
  test("on a full disk the replayed files make room for the next one, also with a power cut at any step", async () => {
    for (let step = 1, isComplete = false; !isComplete; step += 3)
      await withJournaledRecords(async (t) => {
        const { length } = await withSeveralFiles(t)
        const last = t.disk.operationCount + step
        let writes = 0
        isComplete = await new Promise<boolean>((resolve) => {
          t.disk.intercept = ({ number, kind, path }) => {
            if (number === last) resolve(false)
            const isFull = kind === "write" && path.endsWith(".log") && ++writes > 2 && journalFiles(t).length >= length
            return isFull ? { error: "ENOSPC" } : undefined
          }
          void replayJournal(t.node.env, "/a", () => assert.fail()).then(() => resolve(true))
        })
        t.disk.intercept = undefined
        await t.crash("power", nothingKept)
        assert.deepEqual([t.log.logEndOffset, t.manager.directories[0]!.lifeRecord.lostMore], [12_040, false])
      })
  })

test("a replay keeps the journal if a segment loses written bytes without an error", () =>
  withJournaledRecords(async (t) => {
    killed(t)
    t.disk.intercept = ({ kind, path }) => {
      if (kind !== "sync") return undefined
      t.disk.flipBit(path, t.disk.peek(path)!.length - 1)
      t.disk.intercept = undefined
      return undefined
    }
    await assert.rejects(
      replayJournal(t.node.env, "/a", () => assert.fail()),
      /EIO/,
    )
    await t.crash("kill")
    assert.equal(t.log.logEndOffset, 40)
  }))
