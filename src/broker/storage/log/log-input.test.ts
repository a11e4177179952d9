import assert from "node:assert/strict"
import { test } from "node:test"
import { setBatchBaseOffset } from "../../../core/protocol/batch-header.js"
import { Errors } from "../../../core/protocol/errors.js"
import {
  cleanerOffsetFile,
  highWatermarkFile,
  leaderEpochFile,
  logStartOffsetFile,
  recoveryPointFile,
  replaceFile,
} from "../files/checkpoint-files.js"
import { anyReason } from "../fixtures/any-reason.js"
import { inLogWorld, type LogWorld, records } from "../fixtures/log-world.js"
import type { AppendResult } from "./log.js"

const errorOf = (result: AppendResult): number => (result.ok ? Errors.NONE : result.error)

const replicate = (t: LogWorld, ...batches: Buffer[]): AppendResult =>
  t.log.append(Buffer.concat(batches), { origin: "replication", leaderEpoch: -1, nowMs: 0 })

function fillDisk(t: LogWorld): void {
  t.disk.intercept = ({ kind, path }) => (kind === "write" && path.endsWith(".log") ? { error: "ENOSPC" } : undefined)
}

/** Replaces a file of a stopped log with 20 records. Then makes each kind of change that the opened log allows. */
const useWithFile = (folder: string, name: string, content: string): Promise<void> =>
  inLogWorld(async (t) => {
    for (let batch = 0; batch < 10; batch++) t.append(2, {}, { leaderEpoch: batch >> 2 })
    await t.log.flush()
    await t.manager.close()
    await replaceFile(t.node.env.disk, folder, name, Buffer.from(content))
    await t.open()
    const { log } = t
    if (log.offlineReason !== undefined) return
    for (let batch = 0; batch < 5; batch++) t.append(2, {}, { leaderEpoch: 3 })
    await log.flush()
    log.updateHighWatermark(log.logEndOffset)
    log.maybeIncrementLogStartOffset(log.logStartOffset + 3, anyReason)
    await log.truncateTo(log.logEndOffset - 3, anyReason)
    await log.deleteOldSegments(0)
    await log.truncateTo(2, anyReason)
    await t.crash("power")
    assert.ok(log.logStartOffset >= 0 && log.epochs.entries.every(({ startOffset }) => startOffset >= 0))
  })

for (const name of [recoveryPointFile, logStartOffsetFile, highWatermarkFile, cleanerOffsetFile])
  test(`no offset in ${name} breaks an invariant`, async () => {
    for (const offset of ["-5", "7", "21", "9007199254740991", "9999999999999999999"])
      await useWithFile("/data", name, `0\n1\nt 0 ${offset}\n`)
  })

test(`no entries in ${leaderEpochFile} break an invariant`, async () => {
  for (const lines of [["5 0", "2 8"], ["1 8", "2 4"], ["-3 0", "1 -8"], ["1 0", "2 5000"], ["9999999999999999999 0"]])
    await useWithFile("/data/t-0", leaderEpochFile, `0\n${lines.length}\n${lines.join("\n")}\n`)
})

test("copied bytes with a damaged header are refused, also if they are larger than a segment", () =>
  inLogWorld(async (t) => {
    const damages: ((batch: Buffer) => Buffer)[] = [
      (batch) => batch.subarray(0, 20),
      (batch) => batch.fill(0xff, 8, 12),
      (batch) => batch.fill(0x7f, 8, 12),
      (batch) => batch.fill(9, 16, 17),
      (batch) => batch.fill(0xff, 23, 27),
    ]
    for (const count of [1, 30])
      for (const damage of damages)
        assert.equal(
          errorOf(replicate(t, records(count), damage(records(1, { baseOffset: count })))),
          Errors.CORRUPT_MESSAGE,
        )
    assert.equal(t.log.logEndOffset, 0)
  }))

test("a batch is refused if its offsets are too large to be counted exactly", () =>
  inLogWorld(async (t) => {
    const batch = records(2)
    setBatchBaseOffset(batch, 0, 2 ** 60)
    assert.equal(errorOf(replicate(t, batch)), Errors.KAFKA_STORAGE_ERROR)
    assert.equal(t.log.logEndOffset, 0)
  }))

test("batches that are too far apart for one index go to different segments", () =>
  inLogWorld(async (t) => {
    assert.ok(replicate(t, records(1), records(1, { baseOffset: 2 ** 32 })).ok)
    assert.deepEqual(t.log.baseOffsets, [0, 2 ** 32])
  }))

test("no record goes below the start of its segment after a full disk has undone a large gap", () =>
  inLogWorld(async (t) => {
    t.append()
    await t.log.flush()
    fillDisk(t)
    replicate(t, records(1, { baseOffset: 2 ** 32 }))
    await t.log.flush()
    t.disk.intercept = undefined
    await t.world.sleep(10_000)
    assert.equal(errorOf(t.append()), Errors.KAFKA_STORAGE_ERROR)
    assert.ok(replicate(t, records(1, { baseOffset: 2 ** 32 })).ok)
  }))

test("records have their epoch after a full disk has undone deleted records", () =>
  inLogWorld(
    async (t) => {
      t.append(2)
      await t.log.flush()
      fillDisk(t)
      t.append(5)
      t.log.updateHighWatermark(7)
      t.log.maybeIncrementLogStartOffset(6, anyReason)
      await t.log.flush()
      t.disk.intercept = undefined
      await t.world.sleep(10_000)
      assert.ok(t.append().ok)
      assert.deepEqual(t.log.epochs.entries, [{ epoch: 0, startOffset: 2 }])
    },
    { config: { flushPolicy: "memory" } },
  ))

test("a log that continues after remote records keeps only epochs that are in order and begin before it", () =>
  inLogWorld(async (t) => {
    const pairs = [
      [7, -4],
      [2, 5],
      [3, 8],
      [4, 500],
    ] as const
    const epochs = pairs.map(([epoch, startOffset]) => ({ epoch, startOffset }))
    const producers = t.log.producers.encodeSnapshot()
    await t.log.restartAfterRemote({ logStartOffset: 0, offset: 10, epochs, producers }, anyReason)
    assert.deepEqual(t.log.epochs.entries, epochs.slice(1, 3))
  }))
