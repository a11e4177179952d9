import assert from "node:assert/strict"
import { test } from "node:test"
import { alterPartitionReassignments } from "../../core/protocol/messages/alter-partition-reassignments.js"
import { type ControllerWorld, demotionMs, inControllerWorld } from "./fixtures/controller-world.js"
import { changesPerHeartbeat } from "./rules/broker-changes.js"
import { directoryOf } from "./rules/fixtures/cluster-test.js"
import { probationMs } from "./rules/slow-brokers.js"

/** The lines that are logged from now on. */
function linesOf(t: ControllerWorld): string[] {
  const lines: string[] = []
  const { log } = t.env
  log.log = (level, message, fields) => void lines.push(`${level} ${message}: ${fields?.reason}`)
  return lines
}

const conditions = (t: ControllerWorld): string[] => t.controller.conditions().map(({ text }) => text)

test("a stuck broker is logged once with its reason, and is a warning until it leads again", () =>
  inControllerWorld(
    async (t) => {
      Object.assign(t.settings, { minInsyncReplicas: 2 })
      await t.start(1, 2)
      await t.topic("a", ...Array.from({ length: 2 * changesPerHeartbeat + 1 }, () => [1, 2]))
      const lines = linesOf(t)
      for (let beat = 0; beat < 3; beat++) await t.heartbeat(1, { syncMs: 500 })
      await t.passTime(demotionMs + 1000)
      const reason = "its process, its disk or its metadata stood still"
      assert.deepEqual(lines.splice(0), [`warn a broker gives up its leaderships: ${reason}`])
      assert.deepEqual(conditions(t), [`broker 1 has had to give up its leaderships: ${reason}`])
      await t.controller.electLeaders(null, { unclean: false })
      assert.deepEqual(lines, ["info leaderships move: a client has asked for the preferred leaders"])
      assert.deepEqual(conditions(t), [])
    },
    { rebalances: false },
  ))

for (const [fault, report, line] of [
  ["a full disk", { fullLogDirs: [directoryOf(1)] }, /^warn a broker gives up its leaderships: .* takes no records$/],
  ["a failed disk", { offlineLogDirs: [directoryOf(1)] }, /^warn a broker is fenced: all its log directories have/],
  ["a stop", { wantShutDown: true }, /^info the state of a broker has changed: it stops$/],
] as const)
  test(`the move of leaderships after ${fault} has one line with its reason`, () =>
    inControllerWorld(async (t) => {
      await t.start(1, 2)
      await t.topic("a", [1, 2])
      const lines = linesOf(t)
      await t.heartbeat(1, report as Parameters<typeof t.heartbeat>[1])
      assert.equal(t.leader("a"), 2)
      assert.equal(lines.length, 1)
      assert.match(lines[0]!, line)
    }))

test("a broken link is named for the broker that is not reached", () =>
  inControllerWorld(async (t) => {
    await t.start(1, 2, 3)
    await t.topic("a", [1, 2, 3])
    const lines = linesOf(t)
    await t.heartbeat(2, { unreachableBrokers: [1] })
    await t.heartbeat(1)
    assert.deepEqual(lines, ["warn a broker gives up its leaderships: its link to another broker is broken"])
  }))

test("a heartbeat that moves nothing logs no change", () =>
  inControllerWorld(async (t) => {
    await t.start(1, 2)
    const lines = linesOf(t)
    await t.heartbeat(1, { cordonedLogDirs: [directoryOf(1)], stalledMs: 500 })
    assert.deepEqual([lines, conditions(t)], [[], []])
  }))

test("a new replica that is preferred is no leadership that its broker has given up", () =>
  inControllerWorld(async (t) => {
    await t.start(1, 2, 3)
    await t.topic("a", [2, 1, 3])
    await t.topic("b", [1, 3])
    const topics = [{ name: "b", partitions: [{ partitionIndex: 0, replicas: [2, 1, 3] }] }]
    await t.controller.alterPartitionReassignments(alterPartitionReassignments.request.create({ topics }))
    assert.deepEqual(t.image.topics.get("b")!.partitions[0]!.addingReplicas, [2])
    await t.heartbeat(2, { fullLogDirs: [directoryOf(2)] })
    assert.equal(conditions(t).length, 1)
    await t.passTime(probationMs + 1000)
    assert.deepEqual([t.leader("a"), conditions(t)], [2, []])
  }))
