/** Compacts random logs with transactions, and compares what a reader of committed records finds with a model. */
import assert from "node:assert/strict"
import { test } from "node:test"
import {
  batchLastOffset,
  batchProducerId,
  isControlBatch,
  isTransactionalBatch,
} from "../../../core/protocol/batch-header.js"
import {
  batchesIn,
  buildBatch,
  controlRecordKey,
  controlRecordTypes,
  endTransactionMarkerValue,
  recordsOf,
} from "../../../core/protocol/record-batch.js"
import { anyReason } from "../fixtures/any-reason.js"
import { inLogWorld, type LogWorld, startMs } from "../fixtures/log-world.js"
import { compactedWorld, deleteRetentionMs } from "./fixtures/keyed-log.js"
import { defaultCleanerSettings } from "./log-cleaner.js"

const producers = [50, 51, 52]

/** Writes transactions of several producers at the same time. */
class Transactions {
  /** The newest committed value of each key, with its offset. */
  readonly committed = new Map<string, { value: string; offset: number }>()
  readonly #open = new Map<number, { key: string; value: string; offset: number }[]>()
  #value = 0

  constructor(readonly t: LogWorld) {}

  step(): void {
    const { world, log } = this.t
    const producerId = world.random.pick(producers)
    const open = this.#open.get(producerId)
    if (open !== undefined && world.random.chance(0.4)) this.end(producerId, world.random.chance(0.5))
    else {
      const record = { key: `k${world.random.int(12)}`, value: `v${this.#value++}`, offset: log.logEndOffset }
      const sequence = log.producers.get(producerId)?.batches.at(-1)?.lastSequence ?? -1
      this.#append(
        buildBatch({
          records: [{ key: Buffer.from(record.key), value: Buffer.from(record.value.padEnd(60)), timestamp: startMs }],
          isTransactional: true,
          producerId,
          producerEpoch: 0,
          baseSequence: sequence + 1,
        }),
      )
      this.#open.set(producerId, [...(open ?? []), record])
    }
  }

  end(producerId: number, commits: boolean): void {
    const { abort, commit } = controlRecordTypes
    const key = controlRecordKey(commits ? commit : abort)
    this.#append(
      buildBatch({
        records: [{ key, value: endTransactionMarkerValue(0), timestamp: startMs }],
        isTransactional: true,
        isControl: true,
        producerId,
        producerEpoch: 0,
      }),
    )
    for (const { key, value, offset } of (commits && this.#open.get(producerId)) || [])
      if ((this.committed.get(key)?.offset ?? -1) < offset) this.committed.set(key, { value, offset })
    this.#open.delete(producerId)
  }

  endAll(): void {
    for (const producerId of [...this.#open.keys()]) this.end(producerId, false)
  }

  #append(bytes: Buffer): void {
    assert.ok(this.t.log.append(bytes, { origin: "coordinator", leaderEpoch: 0, nowMs: startMs }).ok)
  }

  /** What a consumer with `isolation.level=read_committed` finds. */
  async found(): Promise<Map<string, { value: string; offset: number }>> {
    const { log } = this.t
    const bytes = await this.t.readAll()
    const aborted = await log.abortedTransactions(log.logStartOffset, log.logEndOffset)
    const found = new Map<string, { value: string; offset: number }>()
    for (const { start } of batchesIn(bytes)) {
      const producerId = batchProducerId(bytes, start)
      const end = batchLastOffset(bytes, start)
      const isAborted = aborted.some(
        (each) => each.producerId === producerId && each.firstOffset <= end && end <= each.lastOffset,
      )
      if (isControlBatch(bytes, start) || (isTransactionalBatch(bytes, start) && isAborted)) continue
      if (end >= log.lastStableOffset) break
      for (const { key, value, offset } of recordsOf(bytes, start))
        found.set(key!.toString(), { value: value!.toString().trim(), offset })
    }
    return found
  }

  async settle(): Promise<void> {
    const { log } = this.t
    await log.flush()
    log.updateHighWatermark(log.logEndOffset)
    await log.prepareCheckpoint()
  }
}

for (let seed = 0; seed < 15; seed++)
  test(`committed values survive compactions, and aborted ones never appear, seed ${seed}`, () =>
    inLogWorld(
      async (t) => {
        const transactions = new Transactions(t)
        for (let round = 0; round < 8; round++) {
          for (let steps = t.world.random.int(80); steps > 0; steps--) transactions.step()
          await transactions.settle()
          await t.manager.cleaner.run()
          assert.deepEqual(t.manager.cleaner.uncleanable, [])
          if (t.world.random.chance(0.4)) await t.world.sleep(2 * deleteRetentionMs)
          if (t.world.random.chance(0.3)) {
            await t.crash("power")
            t.log.updateHighWatermark(t.log.logEndOffset)
          }
          if (t.world.random.chance(0.5)) continue
          transactions.endAll()
          await transactions.settle()
          const found = [...(await transactions.found())].sort()
          assert.deepEqual(found, [...transactions.committed].sort())
        }
      },
      { ...compactedWorld, seed },
    ))

test("aborted records and the markers of finished transactions disappear", () =>
  inLogWorld(async (t) => {
    const transactions = new Transactions(t)
    for (let round = 0; round < 4; round++) {
      for (let steps = 0; steps < 100; steps++) transactions.step()
      transactions.endAll()
      await transactions.settle()
      await t.manager.cleaner.run()
      await t.world.sleep(2 * deleteRetentionMs)
    }
    const clean = [...batchesIn(await t.readAll(0))].length
    assert.ok(clean < 120, `${clean} batches are left`)
    const aborted = await t.log.abortedTransactions(0, t.log.firstDirtyOffset)
    assert.ok(aborted.length < 25, `${aborted.length} aborted transactions are left`)
  }, compactedWorld))

test("aborted records below the log start offset stay aborted if a power cut lowers this offset", () =>
  inLogWorld(async (t) => {
    const transactions = new Transactions(t)
    const records = [{ key: Buffer.from("aborted"), value: Buffer.from("value") }]
    t.append(1, { records, producerId: 99, producerEpoch: 0, baseSequence: 0, isTransactional: true })
    transactions.end(99, false)
    for (let steps = 0; steps < 60; steps++) transactions.step()
    transactions.endAll()
    await transactions.settle()
    const { compaction } = t.log
    // The first plan stores the checkpoints.
    await compaction.plan(startMs)
    assert.ok(t.log.maybeIncrementLogStartOffset(2, anyReason))
    await compaction.run(await compaction.plan(startMs), defaultCleanerSettings)
    await t.crash("power")
    t.log.updateHighWatermark(t.log.logEndOffset)
    assert.equal(t.log.logStartOffset, 0)
    assert.deepEqual([...(await transactions.found())].sort(), [...transactions.committed].sort())
  }, compactedWorld))
