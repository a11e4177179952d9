import assert from "node:assert/strict"
import { test } from "node:test"
import type { SimulatedNode } from "../../../core/sim/node.js"
import { simulate } from "../../../core/sim/world.js"
import { anyReason } from "../fixtures/any-reason.js"
import {
  boundedTopics,
  confirmedLife,
  decodeLifeRecord,
  emptyLifeRecord,
  encodeLifeRecord,
  isSynced,
  lostPartitionsMax,
  otherTopicsMax,
  syncedInBoth,
  type SyncedTopics,
  unconfirmedLivesMax,
  withLife,
  withLost,
} from "./life-record.js"
import { LogManager } from "../log-manager.js"
import { records, smallConfig, startMs, topicId } from "../fixtures/log-world.js"

test("a record of broker processes is read as it was written, and a damaged one contains nothing", () => {
  const record = withLost(withLife(confirmedLife("one", 7, { isSynced: false, otherTopicIds: ["t"] }), "two"), [
    { topic: "a", partition: 3 },
  ])
  const bytes = encodeLifeRecord(record)
  assert.deepEqual(decodeLifeRecord(bytes), record)
  const unknown = { ...emptyLifeRecord, incarnationIds: undefined }
  assert.deepEqual(decodeLifeRecord(encodeLifeRecord(unknown)), unknown)
  bytes[20]! ^= 1
  assert.deepEqual(decodeLifeRecord(bytes), unknown)
  assert.deepEqual(decodeLifeRecord(Buffer.alloc(0)), unknown)
})

test("the record of broker processes is limited: further processes are not added, too many lost partitions become the whole directory, too many exceptions become all topics", () => {
  let record = emptyLifeRecord
  for (let life = 0; life < 2 * unconfirmedLivesMax; life++) record = withLife(record, `life ${life}`)
  assert.equal(record.incarnationIds!.length, unconfirmedLivesMax + 1)
  const many = Array.from({ length: lostPartitionsMax + 1 }, (_, partition) => ({ topic: "a", partition }))
  assert.equal(withLost(record, many.slice(1)).lost.length, lostPartitionsMax)
  assert.deepEqual([withLost(record, many).lost, withLost(record, many).lostMore], [[], true])
  const others = Array.from({ length: otherTopicsMax + 1 }, (_, topic) => `topic ${topic}`)
  assert.deepEqual(boundedTopics(true, others), { isSynced: false, otherTopicIds: [] })
})

test("a topic counts as synced if both records say so", () => {
  const combinations: SyncedTopics[] = [true, false].flatMap((isSynced) =>
    [[], ["a"], ["b"], ["a", "b"]].map((otherTopicIds) => ({ isSynced, otherTopicIds })),
  )
  for (const one of combinations)
    for (const other of combinations)
      for (const topic of ["a", "b", "c"])
        assert.equal(isSynced(syncedInBoth(one, other), topic), isSynced(one, topic) && isSynced(other, topic))
})

const open = (node: SimulatedNode) =>
  LogManager.open(node.env, { directories: ["/data"], nodeId: 0, configOf: () => smallConfig })

async function makeLog(manager: LogManager, topic: string): Promise<void> {
  const log = await manager.create(topic, 0, { topicId, config: smallConfig })
  assert.ok(log.append(records(2), { origin: "client", leaderEpoch: 1, nowMs: startMs }).ok)
  await log.flush()
}

/** The second name is so long that its folder's name is shortened on deletion. */
const topics = ["a", "b".repeat(240)]

test("a crash at any step of a deletion leaves no log that counts as lost", async () => {
  const crashAt = (operation: number, how: "kill" | "power") =>
    simulate(`${operation}`, async (world) => {
      const node = world.addNode("broker")
      const manager = await open(node)
      for (const topic of topics) await makeLog(manager, topic)
      await manager.checkpoint()
      const crashed = new Promise<void>((resolve) => {
        node.disk.operationCount = 0
        node.disk.intercept = ({ number }) => {
          if (number !== operation) return undefined
          resolve()
          return { crash: how, when: number % 2 === 0 ? "before" : "after" }
        }
      })
      const life = async () => {
        for (const topic of topics) await manager.delete(manager.get(topic, 0)!, anyReason)
        // The start finds the folders that were to be deleted, and removes them.
        node.crash(how)
        node.restart()
        await open(node)
        await world.sleep(1000)
      }
      await Promise.race([life(), crashed])
      node.disk.intercept = undefined
      const count = node.disk.operationCount
      node.crash(how)
      node.restart()
      const { directories } = await open(node)
      assert.deepEqual(directories[0]!.lifeRecord.lost, [], `${how} at ${operation}`)
      return count
    })
  for (const how of ["kill", "power"] as const) {
    const { result: count } = await crashAt(-1, how)
    assert.ok(count > 30, `${count} operations`)
    for (let operation = 1; operation <= count; operation++) await crashAt(operation, how)
  }
})

test("a folder that was removed by hand counts as lost until a controller knows it, even after several crashes", async () => {
  await simulate("lost", async (world) => {
    const node = world.addNode("broker")
    const manager = await open(node)
    for (const topic of topics) await makeLog(manager, topic)
    await manager.close()
    await node.env.disk.removeDirectory("/data/a-0")
    let directory = (await open(node)).directories[0]!
    for (let life = 0; life < 3; life++) {
      assert.deepEqual(directory.lifeRecord.lost, [{ topic: "a", partition: 0 }])
      node.crash("power")
      node.restart()
      directory = (await open(node)).directories[0]!
    }
    await directory.changeLifeRecord(() => confirmedLife("one", 1, { isSynced: true, otherTopicIds: [] }))
    node.crash("power")
    node.restart()
    assert.deepEqual((await open(node)).directories[0]!.lifeRecord.lost, [])
  })
})
