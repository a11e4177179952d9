import assert from "node:assert/strict"
import { test } from "node:test"
import { byTier, everyNth } from "../../../verify/harness/series.js"
import { configTables } from "../../core/config/config-tables.js"
import { loadServerConfig } from "../../core/config/server-config.js"
import { Errors, errorByCode } from "../../core/protocol/errors.js"
import { createTopics } from "../../core/protocol/messages/create-topics.js"
import { World } from "../../core/sim/world.js"
import { batchOf } from "./fixtures/broker-world.js"
import { MirrorSite, topic } from "./fixtures/mirror-site.js"

/** What a cluster does with a record, where it does not replicate and keep it. */
const outcomes: Readonly<Record<string, string>> = {
  "default.replication.factor=0": "INVALID_REPLICATION_FACTOR",
  "default.replication.factor=-1": "INVALID_REPLICATION_FACTOR",
  "log.message.timestamp.before.max.ms=0": "INVALID_TIMESTAMP",
  "log.retention.bytes=0": "deleted",
  "max.connections=0": "no response",
  "message.max.bytes=0": "MESSAGE_TOO_LARGE",
  // The time limit of each request is over at once.
  "controller.socket.timeout.ms=0": "no response",
  "controller.socket.timeout.ms=-1": "no response",
  // Each request follows the previous one at once.
  "broker.heartbeat.interval.ms=0": "no pause",
  "broker.heartbeat.interval.ms=-1": "no pause",
  "controller.quorum.fetch.timeout.ms=0": "no pause",
  "replica.fetch.min.bytes=0": "no pause",
  "replica.fetch.min.bytes=-1": "no pause",
  "replica.fetch.response.max.bytes=0": "no pause",
  "replica.fetch.wait.max.ms=0": "no pause",
  "replica.fetch.wait.max.ms=-1": "no pause",
}

/** An idle cluster has far fewer in 200 ms. */
const idleEventsMax = 300

async function outcomeOf(world: World, settings: Record<string, string>): Promise<string> {
  const site = new MirrorSite(world, "a", 2, { "log.retention.check.interval.ms": "100", ...settings })
  if ((await Promise.race([site.startAll().catch(() => {}), world.sleep(5000)])) === undefined) return "no start"
  const topics = [{ name: topic, numPartitions: 1, replicationFactor: -1, assignments: [], configs: [] }]
  let answer: { errorCode: number } | undefined = (await site.askAny(createTopics, { topics, timeoutMs: 1000 }))
    ?.topics[0]
  const timestamp = site.machines.get(1)!.clock.wallMs()
  await world.sleep(100)
  if (answer?.errorCode === Errors.NONE) answer = await site.write(0, batchOf(["a"], { timestamp }))
  if (answer === undefined) return "no response"
  if (answer.errorCode !== Errors.NONE) return errorByCode(answer.errorCode)!.name
  const { eventCount } = world.scheduler
  await world.sleep(200)
  if (world.scheduler.eventCount - eventCount > idleEventsMax) return "no pause"
  return (await site.offset(0, -2)) === 0 ? "kept" : "deleted"
}

test("with 0 or -1 in any setting, a cluster keeps a record and becomes idle, unless the value forbids it", async () => {
  const found: Record<string, string> = {}
  const settings = everyNth(4, configTables.broker)
  for (const { name, type, effect, default: usual } of settings) {
    if (effect === "none" || !/int|short|long|double/.test(type) || /^(node|broker)\.id$/.test(name)) continue
    for (const value of ["0", "-1"]) {
      const overrides = { [name]: value }
      if (value === usual || loadServerConfig({ overrides }).config === undefined) continue
      const world = new World(1)
      const outcome = await world.run(() => outcomeOf(world, overrides))
      if (outcome !== "kept") found[`${name}=${value}`] = outcome
    }
  }
  const tried = Object.entries(outcomes).filter(([key]) => settings.some(({ name }) => key.startsWith(`${name}=`)))
  assert.deepEqual(found, byTier(Object.fromEntries(tried), outcomes))
})
