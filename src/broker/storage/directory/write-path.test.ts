import assert from "node:assert/strict"
import { test } from "node:test"
import { inLogWorld, type LogWorld, records, topicId } from "../fixtures/log-world.js"
import { writePathLimits } from "./write-path.js"

const options = { config: { segmentBytes: 1 << 30 } }
const KiB = 1024

/** Appends one batch to each of so many logs at once. Returns how many were acknowledged by a sync of their segment. */
async function directOf(t: LogWorld, logs: number, bytes: number): Promise<number> {
  const indexes = [...Array(logs).keys()]
  const all = await Promise.all(
    indexes.map((at) => t.manager.get("t", at) ?? t.manager.create("t", at, { topicId, config: t.config })),
  )
  const nowMs = t.node.env.clock.wallMs()
  const batch = () => records(1, { records: [{ value: Buffer.alloc(bytes) }] })
  const before = all.map((log) => log.segmentOffset)
  for (const log of all) assert.ok(log.append(batch(), { origin: "client", leaderEpoch: 0, nowMs }).ok)
  while (all.some((log) => log.flushedOffset < log.logEndOffset)) await t.world.sleep(1)
  return all.filter((log, at) => log.segmentOffset === log.logEndOffset && log.segmentOffset > before[at]!).length
}

/** The journal must grow before one round can have a whole flood. */
async function flood(t: LogWorld): Promise<void> {
  for (let round = 0; (await directOf(t, 30, 60 * KiB)) < 30; round++) assert.ok(round < 10, "it stays in the journal")
}

const withJournal = (scenario: (t: LogWorld) => Promise<void>, brokersPerDisk = 1) =>
  inLogWorld(
    async (t) => {
      await directOf(t, 30, 1)
      await t.world.sleep(1000)
      await scenario(t)
    },
    { ...options, manager: { brokersPerDisk } },
  )

test("on a disk with time, only the largest batches are written directly", () =>
  withJournal(async (t) => {
    assert.equal(await directOf(t, 1, 60 * KiB), 0)
    assert.equal(await directOf(t, 1, writePathLimits.directBytesMin), 1)
  }))

test("a flood of large batches is written once, for as long as it lasts", () =>
  withJournal(async (t) => {
    await flood(t)
    for (let round = 0; round < 20; round++) assert.equal(await directOf(t, 30, 60 * KiB), 30)
    await t.world.sleep(2 * writePathLimits.busyMs)
    assert.equal(await directOf(t, 1, 60 * KiB), 0)
  }))

test("small batches use the journal also during a flood", () =>
  withJournal(async (t) => {
    await flood(t)
    assert.equal(await directOf(t, 1, 16 * KiB), 0)
  }))

test("a broker that shares its disk takes its share of a flood for one", async () => {
  for (const [brokers, direct] of [
    [1, 0],
    [4, 8],
  ] as const)
    await withJournal(async (t) => {
      for (let round = 0; round < 10; round++) await directOf(t, 8, 60 * KiB)
      assert.equal(await directOf(t, 8, 60 * KiB), direct)
    }, brokers)
})
