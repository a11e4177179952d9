import assert from "node:assert/strict"
import { test } from "node:test"
import { mediumBlockBytes } from "../../../core/env/env.js"
import type { Inode } from "../../../core/sim/inode.js"
import { copyLog } from "../directory/log-copy.js"
import { inLogWorld, type LogWorld, records, startMs, topicId } from "../fixtures/log-world.js"
import type { Log } from "../log/log.js"
import { replayJournal } from "./replay.js"

const file = `/data/t-0/${"0".repeat(20)}.log`
const nothingKept = { keep: 0, tear: 0, keepNames: 0 }
const keptFiles = (t: LogWorld): string[] => t.disk.paths().filter((path) => /t-0.*\.journal$/.test(path))

async function acknowledged(t: LogWorld, count: number, log: Log = t.log): Promise<void> {
  assert.ok(log.append(records(count), { origin: "client", leaderEpoch: 0, nowMs: startMs }).ok)
  while (log.flushedOffset < log.logEndOffset) await t.world.sleep(1)
}

/**
 * The disk cannot read the last block of the segment of `t-0`, which has 120 records. Only the journal has 3 records of
 * `u-0`, and `batches` of 1,000 further records of `t-0`.
 */
const withUnreadableEnd = (batches: number, scenario: (t: LogWorld) => Promise<void>): Promise<void> =>
  inLogWorld(
    async (t) => {
      await acknowledged(t, 20)
      await t.world.sleep(10)
      await acknowledged(t, 100)
      await t.log.flush()
      const end = t.disk.peek(file)!.length
      await acknowledged(t, 3, await t.manager.create("u", 0, { topicId, config: t.config }))
      for (let count = 0; count < batches; count++) await acknowledged(t, 1000)
      t.node.crash("power", nothingKept)
      t.node.restart()
      t.disk.makeUnreadable(file, end - 1)
      await scenario(t)
    },
    { config: { segmentBytes: 1 << 30 } },
  )

/** As a copy of the disk does. The journal had all bytes of the block. */
function makeReadable(t: LogWorld): void {
  const { unreadable } = t.disk.names.find(file) as Inode
  for (const block of unreadable)
    t.disk.zero(file, block * mediumBlockBytes, Math.min(t.disk.peek(file)!.length, (block + 1) * mediumBlockBytes))
  unreadable.clear()
}

function expectOnlyOneOffline(t: LogWorld): void {
  const { lost, lostMore } = t.manager.directories[0]!.lifeRecord
  assert.deepEqual([t.manager.failedDirectoryIds(), lost, lostMore], [[], [], false])
  assert.match(t.log.offlineReason!, /^t-0: .*EIO/)
  assert.equal(t.manager.get("u", 0)!.logEndOffset, 3)
}

async function expectAllRecords(t: LogWorld, count: number): Promise<void> {
  makeReadable(t)
  await t.crash("power", nothingKept)
  assert.deepEqual([t.log.offlineReason, t.log.logEndOffset, keptFiles(t)], [undefined, count, []])
}

test("a block that a replay cannot read takes only its log offline, which loses no record", () =>
  withUnreadableEnd(0, async (t) => {
    for (const start of [() => t.open(), () => t.crash("power", nothingKept), () => t.restart()]) {
      await start()
      expectOnlyOneOffline(t)
    }
    await expectAllRecords(t, 120)
  }))

test("a power cut at any step of such a replay loses no record, and reports no loss", async () => {
  for (let step = 1, isComplete = false; !isComplete; step += 5)
    await withUnreadableEnd(5, async (t) => {
      const last = t.disk.operationCount + step
      isComplete = await new Promise<boolean>((resolve) => {
        t.disk.intercept = ({ number }) => void (number === last && resolve(false))
        void replayJournal(t.node.env, "/data", () => assert.fail()).then(() => resolve(true))
      })
      await t.crash("power", nothingKept)
      expectOnlyOneOffline(t)
      await expectAllRecords(t, 5120)
    })
})

const harms: Record<string, (t: LogWorld) => unknown> = {
  "kept entries are damaged": (t) => t.disk.flipBit(keptFiles(t)[0]!, 100),
  "segment is deleted": (t) => t.node.env.disk.unlink(file),
}
for (const [what, harm] of Object.entries(harms))
  test(`a log stays offline if its ${what}`, () =>
    withUnreadableEnd(0, async (t) => {
      await t.open()
      makeReadable(t)
      await harm(t)
      await t.restart()
      assert.match(t.log.offlineReason!, /^t-0: .*journal/)
      assert.equal(keptFiles(t).length, 1)
    }))

test("a copy of the log and a log that is set aside have the kept entries", () =>
  withUnreadableEnd(0, async (t) => {
    await t.open()
    makeReadable(t)
    await copyLog(t.node.env.disk, "/data/t-0", "/copy/t-0")
    await t.manager.setAside(t.log)
    assert.match(keptFiles(t).join(), /^\/copy\/t-0\/.*,\/data\/t-0\.\w+-stray\//)
  }))
