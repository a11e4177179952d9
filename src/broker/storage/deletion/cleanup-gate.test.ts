import assert from "node:assert/strict"
import { test } from "node:test"
import type { LogConfig } from "../../../core/config/log-config.js"
import { compactedWorld, deleteRetentionMs, KeyedLog } from "../compaction/fixtures/keyed-log.js"
import { defaultCleanerSettings } from "../compaction/log-cleaner.js"
import { CleaningStopped } from "../compaction/segment-replacement.js"
import { inLogWorld, type LogWorld, type LogWorldOptions } from "../fixtures/log-world.js"
import { takeFreeSpace } from "../fixtures/other-program.js"
import { reasons } from "./deletion-reasons.js"

interface Facts {
  doubt?: string | undefined
  isServed: boolean
  queues?: readonly string[]
}

function withGate(options: LogWorldOptions, story: (t: LogWorld, facts: Facts) => Promise<void>): Promise<void> {
  const facts: Facts = { isServed: true }
  const knowledge = { doubt: () => facts.doubt, isServed: () => facts.isServed }
  const manager = { ...options.manager, knowledge, queuesOf: () => facts.queues }
  return inLogWorld((t) => story(t, facts), { ...options, manager })
}

async function fill(t: LogWorld): Promise<void> {
  for (let count = 0; count < 40; count++) t.append(1, { producerId: 7, producerEpoch: 0, baseSequence: count })
  await t.log.flush()
  t.log.updateHighWatermark(40)
}

const expired: LogWorldOptions = { config: { retentionMs: 1 } }

test("retention and the expiry of producers wait for the present settings, and then run at once", () =>
  withGate({ ...expired, manager: { producerIdExpirationMs: () => 1 } }, async (t, facts) => {
    await fill(t)
    facts.doubt = "it is cut off"
    await t.world.sleep(610_000)
    assert.deepEqual([t.log.logStartOffset, t.log.producers.size], [0, 1])
    facts.doubt = undefined
    t.manager.gate.look()
    await t.world.sleep(100)
    assert.deepEqual([t.log.logStartOffset, t.log.producers.size], [40, 0])
    const lines = t.world.logLines.filter(({ message }) => message.startsWith("cleanup"))
    assert.deepEqual(
      lines.map(({ level, fields }) => [level, fields?.reason]),
      [
        ["warn", "it is cut off"],
        ["info", undefined],
      ],
    )
  }))

test("without the present settings, a full disk loses only the segments below the start offset", () =>
  withGate({ ...expired, disk: { capacityBytes: 8 << 20 } }, async (t, facts) => {
    await fill(t)
    const [, ...kept] = t.log.baseOffsets
    t.log.maybeIncrementLogStartOffset(kept[0]!, reasons.deleteRecords({ isLeader: true }))
    facts.doubt = "it starts"
    await t.world.sleep(1500)
    takeFreeSpace(t.disk)
    await t.world.sleep(10_000)
    assert.deepEqual(t.log.baseOffsets, kept)
  }))

test("a log that is not served is not compacted", () =>
  withGate(compactedWorld, async (t, facts) => {
    const log = new KeyedLog(t, t.world.random.fork("log"))
    await log.appendMany(30)
    facts.isServed = false
    await log.compact()
    assert.deepEqual(await log.found(), log.records)
  }))

const setting = (config: Partial<LogConfig>) => (t: LogWorld) => (t.log.config = { ...t.log.config, ...config })
const changes: Record<string, (t: LogWorld, facts: Facts) => unknown> = {
  "the policy changes": setting({ cleanupPolicy: { delete: true, compact: false } }),
  "the lag grows": setting({ minCompactionLagMs: 1e12 }),
  "tombstones stay longer": setting({ deleteRetentionMs: 2 * deleteRetentionMs }),
  "the node is cut off": (_, facts) => (facts.doubt = "it is cut off"),
  "the topic gets a queue": (_, facts) => (facts.queues = ["q"]),
}

for (const [what, change] of Object.entries(changes))
  test(`a running compaction removes nothing after ${what}`, () =>
    withGate(compactedWorld, async (t, facts) => {
      const log = new KeyedLog(t, t.world.random.fork("log"))
      await log.appendMany(30)
      const { compaction } = t.log
      const run = compaction.run(await compaction.plan(t.node.env.clock.wallMs()), defaultCleanerSettings)
      change(t, facts)
      await assert.rejects(run, CleaningStopped)
      assert.deepEqual(await log.found(), log.records)
    }))

test("what queues have released under earlier settings is kept until they release it again", () =>
  withGate({ config: { retentionMs: -1 } }, async (t, facts) => {
    await fill(t)
    facts.queues = ["q"]
    t.log.local.release(["q"], Number.POSITIVE_INFINITY)
    setting({ retentionMs: 1 })(t)
    await t.world.sleep(1000)
    assert.equal(await t.manager.deleteOldSegments(), 0)
    t.log.local.release(["q"], Number.POSITIVE_INFINITY)
    assert.ok((await t.manager.deleteOldSegments()) > 0)
  }))
