import assert from "node:assert/strict"
import { test } from "node:test"
import { mediumReadBytesMax } from "../../../core/env/env.js"
import type { Inode } from "../../../core/sim/inode.js"
import { rewriteFrom } from "../files/rewritten-file.js"
import { inLogWorld, type LogWorld, startMs } from "../fixtures/log-world.js"

const options = { config: { segmentBytes: 1 << 30 }, disk: { writeBackChance: 0 } }
const segment = "/data/t-0/00000000000000000000"
const batchBytes = 500_000

function appendLarge(t: LogWorld, batches: number): Promise<boolean> {
  for (let left = batches; left > 0; left--)
    t.append(1, { records: [{ key: null, value: Buffer.alloc(batchBytes, left) }] })
  return t.log.flush()
}

test("a recovery reads large batches once from the page cache and once from the disk", (context) =>
  inLogWorld(async (t) => {
    await appendLarge(t, 16)
    const inode = t.disk.names.find(`${segment}.log`) as Inode
    const [cached, medium] = [context.mock.method(inode, "read"), context.mock.method(inode, "medium")]
    await t.crash("kill")
    assert.ok(cached.mock.calls.reduce((sum, { result }) => sum + result!, 0) < 1.25 * inode.size)
    assert.equal(Math.round((medium.mock.callCount() * mediumReadBytesMax) / inode.size), 1)
  }, options))

test("a recovery finds refused blocks in each part of a long tail", async () => {
  for (const before of [0, 3, 5])
    await inLogWorld(async (t) => {
      await appendLarge(t, before)
      t.disk.options.syncErrorChance = 1
      await appendLarge(t, 3)
      t.disk.heal()
      await t.crash("kill")
      await t.crash("power", { keep: 0 })
      assert.equal(t.log.logEndOffset, before + 3)
    }, options)
})

test("a slow recovery logs its start, its progress and its end, and a clean start logs nothing", () =>
  inLogWorld(async (t) => {
    const lines = (): string =>
      t.world.logLines.flatMap(({ message }) => (/recover/.test(message) ? message : [])).join()
    await t.restart()
    assert.equal(lines(), "")
    await appendLarge(t, 2)
    t.disk.options.latencyNs = { least: 5e8, spread: 0 }
    await t.crash("kill")
    assert.match(lines(), /^the last stop was not clean.*still recovering.*has ended after \d+ ms$/)
  }, options))

for (const path of [`${segment}.timeindex`, "/data/recovery-point-offset-checkpoint.tmp"])
  test(`an unreported write error of an earlier process does not fail the directory: ${path}`, () =>
    inLogWorld(async (t) => {
      await appendLarge(t, 2)
      await (await t.node.env.disk.open(path, { create: true })).write([Buffer.alloc(12, 1)], 0)
      const inode = t.disk.names.find(path) as Inode
      t.disk.refuse(inode, inode.beginSync())
      await t.crash("kill")
      await t.manager.checkpoint()
      assert.equal(t.manager.directories[0]!.failureReason, undefined)
    }, options))

/** The next start uses this interval too. */
function indexEvery(t: LogWorld, indexIntervalBytes: number): void {
  t.options.config = { ...t.options.config, indexIntervalBytes }
  t.log.config = t.config
}

const latestOffset = 6

async function appendSmall(t: LogWorld, batches: number): Promise<void> {
  for (let left = batches; left > 0; left--)
    t.append(1, t.log.logEndOffset > latestOffset ? { timestamp: startMs } : {})
  await t.log.flush()
}

const indexChanges = {
  "a start makes fewer index entries": async (t: LogWorld) => {
    await appendSmall(t, 8)
    return 4096
  },
  "a start has made more index entries": async (t: LogWorld) => {
    indexEvery(t, 4096)
    await appendSmall(t, 8)
    await t.manager.checkpoint()
    indexEvery(t, 200)
    await t.crash("kill")
    return 200
  },
}

for (const [name, prepare] of Object.entries(indexChanges))
  test(`the latest time of a log survives a kill at each step of a checkpoint: ${name}`, async () => {
    for (let [killMs, isOver] = [0, false]; !isOver; killMs++)
      await inLogWorld(
        async (t) => {
          await appendSmall(t, 4)
          await t.manager.checkpoint()
          const intervalBytes = await prepare(t)
          void t.manager.checkpoint().then(() => (isOver = true))
          await t.world.sleep(killMs)
          indexEvery(t, intervalBytes)
          await t.crash("kill")
          await t.manager.checkpoint()
          await t.crash("power", { keep: 0 })
          const found = await t.log.offsetForTimestamp(startMs + latestOffset)
          assert.equal(found?.offset, latestOffset, `killed after ${killMs} ms`)
        },
        { config: options.config, disk: { writeBackChance: 0, latencyNs: { least: 1e6, spread: 0 } } },
      )
  })

/** Only the first batches have late times, so that an index without their entries hides them. */
async function appendAndStop(t: LogWorld, isSealed: boolean): Promise<void> {
  indexEvery(t, 200)
  await appendSmall(t, 30)
  if (isSealed) t.log.roll(startMs)
  await appendSmall(t, 1)
  await t.manager.checkpoint()
  t.node.crash("kill")
  t.node.restart()
}

const latestIn = async (t: LogWorld) => (await t.log.offsetForTimestamp(startMs + latestOffset))?.offset

for (const isSealed of [false, true]) {
  const kind = isSealed ? "a sealed" : "the active"

  for (const zeros of [0, 24])
    test(`a time index of ${kind} segment with only ${zeros} zeros is built again`, () =>
      inLogWorld(async (t) => {
        await appendAndStop(t, isSealed)
        await rewriteFrom(t.node.env.disk, `${segment}.timeindex`, 0, Buffer.alloc(zeros))
        await t.open()
        assert.equal(await latestIn(t), latestOffset)
      }, options))

  for (const lost of [`${segment}.timeindex`, `${segment}.index`, "/data/t-0/leader-epoch-checkpoint"])
    test(`the latest time of ${kind} segment survives a crash at each step of a rebuild without ${lost}`, async () => {
      for (const crash of ["kill", "power"] as const)
        for (let [crashMs, isOver] = [0, false]; !isOver; crashMs++)
          await inLogWorld(
            async (t) => {
              await appendAndStop(t, isSealed)
              await t.node.env.disk.unlink(lost)
              t.options.config = { ...t.options.config, indexIntervalBytes: 400 }
              await t.open()
              void latestIn(t)
                .then(() => t.manager.checkpoint())
                .then(() => (isOver = true))
              await t.world.sleep(crashMs)
              await t.crash(crash)
              assert.equal(await latestIn(t), latestOffset, `${crash} after ${crashMs} ms`)
            },
            { config: options.config, disk: { writeBackChance: 0, latencyNs: { least: 1e6, spread: 0 } } },
          )
    })
}
