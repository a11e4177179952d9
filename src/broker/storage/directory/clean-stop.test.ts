import assert from "node:assert/strict"
import { test } from "node:test"
import { anyReason } from "../fixtures/any-reason.js"
import { inLogWorld, type LogWorld, records, startMs, topicId } from "../fixtures/log-world.js"

const withoutSyncfs = { disk: { syncFileSystem: false } }

/** The paths of the operations of these kinds. */
async function operations(t: LogWorld, kinds: RegExp, run: () => Promise<unknown>): Promise<string[]> {
  const paths: string[] = []
  t.disk.intercept = ({ kind, path }) => void (kinds.test(kind) && paths.push(path))
  await run()
  t.disk.intercept = undefined
  return paths
}

const syncsOf = async (t: LogWorld, run: () => Promise<unknown>) => (await operations(t, /^sync/, run)).length

async function stopWritesLog(t: LogWorld): Promise<boolean> {
  const paths = await operations(t, /^(sync|write|rename|truncate|unlink)/, () => t.manager.close())
  await t.open()
  return paths.some((path) => path.startsWith(t.path))
}

/** Appends a batch of an idempotent producer to each of these many logs. */
async function appendToAll(t: LogWorld, logs: number): Promise<void> {
  for (let partition = 0; partition < logs; partition++) {
    const log = t.manager.get("t", partition) ?? (await t.manager.create("t", partition, { topicId, config: t.config }))
    const baseSequence = log.logEndOffset
    const batch = records(1, { producerId: 7, producerEpoch: 0, baseSequence, timestamp: startMs + baseSequence })
    assert.ok(log.append(batch, { origin: "client", leaderEpoch: baseSequence, nowMs: startMs }).ok)
    await log.written()
  }
}

test("the syncs of a start and a stop without writes do not depend on the number of logs", async () => {
  for (const syncFileSystem of [true, false]) {
    const counts: number[][] = []
    for (const logs of [20, 60])
      await inLogWorld(
        async (t) => {
          for (let round = 0; round < 4; round++) await appendToAll(t, logs)
          await t.manager.close()
          counts.push([await syncsOf(t, () => t.open()), await syncsOf(t, () => t.manager.close())])
        },
        { disk: { syncFileSystem } },
      )
    assert.deepEqual(counts[1], counts[0])
  }
})

test("changed logs share the syncs of a stop, and a power cut after it takes nothing", () =>
  inLogWorld(async (t) => {
    for (const end of [1, 2]) {
      await appendToAll(t, 100)
      const syncs = await syncsOf(t, () => t.manager.close())
      assert.ok(syncs < 40, `${syncs} syncs`)
      await t.crash("power", { keep: 0, keepNames: 0 })
      for (const log of t.manager.logs())
        assert.deepEqual([log.recoveryPoint, log.latestEpoch, log.producers.size], [end, end - 1, 1])
      assert.equal(await stopWritesLog(t), false)
    }
  }))

test("without a sync of the file system, a stop syncs the folder of a changed log once", () =>
  inLogWorld(async (t) => {
    await appendToAll(t, 1)
    await t.log.flush()
    const folders = await operations(t, /^syncDirectory/, () => t.manager.close())
    assert.equal(folders.filter((path) => path === t.path).length, 1)
  }, withoutSyncfs))

test("if a shared sync fails during a stop, each file is written again and synced by itself", async () => {
  for (let failing = 1; failing <= 6; failing++)
    await inLogWorld(async (t) => {
      await appendToAll(t, 20)
      await Promise.all([...t.manager.logs()].map((log) => log.flush()))
      let count = 0
      t.disk.intercept = ({ kind }) => (kind === "syncFileSystem" && ++count === failing ? { error: "EIO" } : undefined)
      await t.manager.close(5)
      await t.crash("power", { keep: 0, keepNames: 0 })
      assert.equal(t.manager.previousBrokerEpoch, 5)
      const written = await operations(t, /^write/, () => t.manager.close())
      assert.equal(written.filter((path) => path.startsWith("/data/t-")).length, 0)
    })
})

test("a crash at any operation of a stop with shared syncs loses no record, epoch or producer", async () => {
  for (let step = 1, isOver = false; !isOver; step += 23)
    await inLogWorld(async (t) => {
      await appendToAll(t, 16)
      await t.restart()
      await appendToAll(t, 16)
      await Promise.all([...t.manager.logs()].map((log) => log.flush()))
      const last = t.disk.operationCount + step
      const crashed = Promise.withResolvers<boolean>()
      t.disk.intercept = ({ number }) => {
        if (number !== last) return undefined
        crashed.resolve(false)
        return { crash: step % 2 === 0 ? "kill" : "power", when: "after" }
      }
      isOver = await Promise.race([crashed.promise, t.manager.close().then(() => true)])
      t.disk.intercept = undefined
      await t.crash("kill")
      await t.crash("power")
      for (const log of t.manager.logs())
        assert.deepEqual([log.logEndOffset, log.latestEpoch, log.producers.get(7)?.batches.length], [2, 1, 2])
    })
})

const changes: Record<string, (t: LogWorld) => unknown> = {
  "an append": (t) => t.append(),
  "a truncation, and an append of the same size": async (t) => {
    await t.log.truncateTo(t.log.logEndOffset - 1, anyReason)
    await appendToAll(t, 1)
  },
  "a truncation": (t) => t.log.truncateTo(t.log.logEndOffset - 1, anyReason),
  "a new leader epoch": (t) => t.log.assignEpochStartOffset(99, t.log.logEndOffset),
  "an expired producer": (t) => assert.equal(t.log.expireProducers(0, startMs), 1),
  "a new segment": (t) => t.log.roll(startMs),
  "a deleted segment": async (t) => {
    t.log.updateHighWatermark(t.log.logEndOffset)
    t.log.maybeIncrementLogStartOffset(t.log.baseOffsets[1]!, anyReason)
    assert.equal(await t.log.deleteOldSegments(startMs), 1)
  },
  "a crash": (t) => t.crash("kill"),
  ...Object.fromEntries(
    [".snapshot", ".index", ".timeindex", "leader-epoch-checkpoint"].map((suffix) => [
      `the loss of the last file ${suffix}`,
      async (t: LogWorld) => {
        await t.manager.close()
        const names = t.names().filter((name) => name.endsWith(suffix))
        await t.node.env.disk.unlink(`${t.path}/${names.sort().at(-1)}`)
        await t.open()
      },
    ]),
  ),
}

for (const [name, change] of Object.entries(changes))
  test(`a stop writes the files of a log after ${name}, and the next one does not`, () =>
    inLogWorld(async (t) => {
      for (let round = 0; round < 10; round++) await appendToAll(t, 1)
      await t.restart()
      assert.equal(await stopWritesLog(t), false)
      await change(t)
      assert.equal(await stopWritesLog(t), true)
      assert.equal(await stopWritesLog(t), false)
    }, withoutSyncfs))

test("a clean stop does not vouch for a log that was offline", () =>
  inLogWorld(async (t) => {
    await appendToAll(t, 1)
    await t.restart()
    t.log.goOffline("a test")
    await t.manager.close()
    assert.ok((await operations(t, /^syncDirectory/, () => t.open())).includes(t.path))
    assert.equal(await stopWritesLog(t), true)
  }, withoutSyncfs))
