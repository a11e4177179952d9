import assert from "node:assert/strict"
import { test } from "node:test"
import { sampler } from "../../../verify/harness/series.js"
import * as changes from "./fixtures/reader-changes.js"
import { credentialsChange, registryIsAway } from "./fixtures/reader-dependencies.js"
import { inScene, never, type Scene } from "./fixtures/reader-scene.js"
import { type Reader, readers } from "./fixtures/readers.js"

const conditions: Record<string, (s: Scene) => Promise<void>> = {
  async "a quiet topic gets its turn beside a backlog"(s) {
    await s.create(3, 2_100)
    await s.start("a", () => s.wait(10))
    await s.until("it has begun", () => s.finished.length >= 50)
    const key = await s.send("quiet")
    const before = s.finished.length
    await s.until("the quiet topic is read", () => s.has(key))
    const others = s.finished.indexOf(key) - before
    assert.ok(others <= 2 * (s.reader.batchRecords ?? 100), `${others} records came first`)
  },

  async "synchronous work leaves time for heartbeats and timers"(s) {
    await s.create(1, 2_000)
    const ticks: number[] = []
    const tick = (): unknown => s.wait(100).then(() => ticks.push(s.finished.length) && tick())
    tick()
    await s.start("a", () => s.block(25))
    await s.until("all are finished", () => s.finished.length >= s.sent)
    await s.wait(10_000)
    const longest = Math.max(...ticks.map((count, index) => count - (ticks[index - 1] ?? 0)))
    const allowed = (s.reader.isSerial && s.reader.batchRecords) || 20
    assert.ok(longest <= allowed, `a timer has waited for ${longest} records`)
    assert.deepEqual(s.warnings, [])
  },

  async "a paused backlog leaves memory for the other topics"(s) {
    s.bufferBytes = 10_000
    await (s.reader.hasFixedBuffer ? s.create(21, 20, 100_000) : s.create(2, 1_500))
    let workMs = 1_000
    const { pause } = await s.start("a", () => s.wait(workMs))
    await s.until("it has begun", () => s.finished.length > 0)
    for (let partition = 0; partition < (s.reader.hasFixedBuffer ? 21 : 2); partition++) pause!("bulk", partition)
    workMs = 1
    for (let round = 0; round < 3; round++) {
      const key = await s.send("quiet")
      await s.until("the quiet topic is read", () => s.has(key), 10_000)
    }
  },

  async "a handler that hangs is named, and the other records arrive"(s) {
    await s.create(2, 3)
    const hanging = `${s.sent}`
    const { status } = await s.start("a", (key) => (key === hanging ? never : undefined))
    await s.until("it has begun", () => s.finished.length === s.sent)
    await s.wait(1_000)
    await s.send("bulk", 1)
    await s.wait(1_000)
    const others = [await s.send("bulk", 0), await s.send("quiet")]
    await s.wait(35_000)
    assert.match(s.warnings.join(), /offset 3 of bulk-1/)
    if (status !== undefined) {
      const { stuck, reason, ready } = status()
      assert.deepEqual([ready, stuck?.[0]?.topic, stuck?.[0]?.partition, stuck?.[0]?.offset], [true, "bulk", 1, 3])
      assert.match(reason!, /offset 3 of bulk-1/)
    }
    if (s.reader.isSerial) await s.start("b")
    await s.until("the others arrive", () => others.every(s.has), s.reader.isSerial ? 330_000 : 1)
  },

  async "a restart before the first commit of a record skips nothing"(s) {
    await s.create(3, 0)
    const { node } = await s.start("a", () => never, true)
    await s.wait(s.reader.cannotPause ? 12_000 : 1_000)
    node.crash("kill")
    for (const partition of [0, 1, 2]) await s.send("bulk", partition, 5)
    await s.start("b", undefined, true)
    await s.until("all arrive", () => s.finished.length === s.sent, 70_000)
  },

  "a partition that is added is read from its start": changes.topicGrows,
  "a partition that is added while the group is stopped is read from its start": changes.topicGrowsDuringStop,
  "a member joins, and resume does not throw for a partition that has moved": changes.memberJoins,
  "a reader that is paused at its start skips no record": changes.pauseAtStart,
  "a paused topic stays so when a member joins": changes.pauseOfTopic,
  "a backlog of slow work ends": changes.slowWork,
  "a proxy's error page in place of the schema registry costs no record": registryIsAway,
  "new credentials are used after a restart of the broker": credentialsChange,
}

const applies = (rule: string, { cannotPause, hasNoCodecs }: Reader): boolean =>
  !(cannotPause && rule.includes("paused")) && !(hasNoCodecs && rule.includes("schema registry"))

const isSampled = sampler(5)

for (const [name, reader] of Object.entries(readers))
  for (const [rule, story] of Object.entries(conditions))
    if (applies(rule, reader)) if (isSampled()) test(`${name}: ${rule}`, () => inScene(reader, story))
