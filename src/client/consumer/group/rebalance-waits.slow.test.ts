import assert from "node:assert/strict"
import { test } from "node:test"
import { everyNth } from "../../../../verify/harness/series.js"
import { type GroupConfig, type GroupWorld, inGroupWorld } from "./fixtures/group-world.js"

const settings = { "group.initial.rebalance.delay.ms": "0" }
/** Requests, commits and the first fetch. */
const workMs = 300

const protocols: readonly { name: string; config: GroupConfig; intervalMs: number; handOverMs: number }[] = [
  { name: "default assignors", config: {}, intervalMs: 3_000, handOverMs: 0 },
  { name: "roundrobin", config: { assignors: ["roundrobin"] }, intervalMs: 3_000, handOverMs: 0 },
  { name: "cooperative", config: { assignors: ["cooperative-sticky"] }, intervalMs: 3_000, handOverMs: 300 },
  { name: "consumer protocol", config: { groupProtocol: "consumer" }, intervalMs: 5_000, handOverMs: 500 },
]

/** The longest time in which a partition had no owner, from now until `work` has ended. */
async function longestWithoutOwnerMs(t: GroupWorld, work: () => Promise<void>): Promise<number> {
  const { world } = t.world
  const ownedAtMs = Array.from({ length: t.partitions }, () => world.nowMs)
  let longestMs = 0
  let isOver = false
  const look = (): void => {
    for (const { consumer } of t.members)
      for (const { partition } of consumer.assignment) ownedAtMs[partition] = world.nowMs
    longestMs = Math.max(longestMs, world.nowMs - Math.min(...ownedAtMs))
    if (!isOver) world.at(5, "look at the owners", look)
  }
  look()
  await work()
  isOver = true
  return longestMs
}

for (const { name, config, intervalMs, handOverMs } of protocols)
  for (const phaseMs of everyNth(2, [200, 1_400, 2_600])) {
    test(`${name}, phase ${phaseMs} ms: a member that joins waits for one heartbeat, and partitions move without a pause`, () =>
      inGroupWorld({ partitions: 4, settings, consumer: config }, async (t) => {
        const a = t.member("a")
        await t.settled([a])
        await t.passTime(4 * intervalMs + phaseMs)
        const pauseMs = await longestWithoutOwnerMs(t, () =>
          t.takes(intervalMs + handOverMs + workMs, () => t.settled([a, t.member("b")])),
        )
        assert.ok(pauseMs <= handOverMs + workMs, `a partition had no owner for ${pauseMs} ms`)
      }))

    test(`${name}, phase ${phaseMs} ms: the partitions of a member that leaves are taken after one heartbeat`, () =>
      inGroupWorld({ partitions: 4, settings, consumer: config }, async (t) => {
        const [a, b] = [t.member("a"), t.member("b")]
        await t.settled([a, b])
        await t.passTime(4 * intervalMs + phaseMs)
        await b.close()
        await t.takes(intervalMs + workMs, () => t.settled([a]))
      }))
  }

test("the first assignment contains a topic that the broker needs a moment to create", () =>
  inGroupWorld({ settings: { ...settings, "auto.create.topics.enable": "false" } }, async (t) => {
    await t.settled([t.member("a")])
    const { consumer } = t.member("b", { group: "h", topics: ["new"] })
    const joins: number[] = []
    consumer.onJoin(() => joins.push(consumer.assignment.length))
    await t.passTime(400)
    await t.world.createTopic("new", 1)
    await t.passTime(10_000)
    assert.deepEqual(joins, [1])
  }))

test("the leader joins again as soon as it knows that a missing topic exists", () =>
  inGroupWorld({ settings, client: { allowAutoTopicCreation: false } }, async (t) => {
    const { consumer } = t.member("a", { topics: ["later"], sessionTimeout: 45_000, heartbeatInterval: 15_000 })
    await t.passTime(3_000)
    await t.world.createTopic("later", 1)
    await t.until("it has the partition", () => consumer.assignment.length === 1, 1_200 + workMs)
  }))

for (const { name, config } of protocols)
  test(`${name}: a new partition does not wait for a fetch that was sent before it was assigned`, () =>
    inGroupWorld({ partitions: 2, settings, consumer: { ...config, maxWait: 20_000 } }, async (t) => {
      const [a, b] = [t.member("a"), t.member("b")]
      await t.settled([a, b])
      await t.passTime(1_000)
      const { partition } = b.consumer.assignment[0]!
      await b.close()
      await t.settled([a])
      await a.client.producer().send({ topic: "t", partition, value: "v" })
      await t.until("it is read", () => a.values.length === 1, workMs)
    }))
