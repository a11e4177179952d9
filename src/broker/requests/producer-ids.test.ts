import assert from "node:assert/strict"
import { test } from "node:test"
import { allocateProducerIds } from "../controller/rules/producer-ids.js"
import { emptyImage } from "../metadata/image.js"
import { producerIdAt } from "../metadata/restored.js"
import { initProducerId } from "../../core/protocol/messages/init-producer-id.js"
import type { Folder, Names } from "../../core/sim/names.js"
import { blocksAtOnceMax, ProducerIds } from "./producer-ids.js"
import { type BrokerWorld, batchOf, inBrokerWorld } from "../../programs/node/fixtures/broker-world.js"

/** A new client sends one record. */
async function sendAsNewProducer(t: BrokerWorld, value: string, topic = "t"): Promise<number> {
  const { producerId, errorCode } = await t.client.send(initProducerId, 5, {
    transactionalId: null,
    transactionTimeoutMs: 0,
  })
  assert.equal(errorCode, 0)
  const timestamp = t.node.clock.wallMs()
  const answer = await t.produce(batchOf([value], { producerId, producerEpoch: 0, baseSequence: 0, timestamp }), {
    topic,
  })
  assert.equal(answer.errorCode, 0)
  return producerId
}

/** Replaces the metadata log by one from an older copy of the disk, and removes what other files say about it. */
function restoreMetadata(t: BrokerWorld, older: Names): void {
  const disk = t.disk.names.copy()
  const [data, from] = [disk, older].map((names) => names.find("/data") as Folder)
  for (const names of [data!.cached, data!.durable]) {
    names.set("__cluster_metadata-0", from!.cached.get("__cluster_metadata-0")!)
    for (const file of ["recovery-point-offset-checkpoint", "replication-offset-checkpoint"]) names.delete(file)
  }
  t.disk.replaceWith(disk)
}

test("no producer id is assigned twice after a crash, even if its producer has not written a record yet", () =>
  inBrokerWorld(async (t) => {
    const ids = new Set<number>()
    for (let start = 0; start < 3; start++) {
      ids.add((await t.client.send(initProducerId, 5, { transactionalId: null, transactionTimeoutMs: 0 })).producerId)
      await t.crash("power")
    }
    assert.equal(ids.size, 3)
  }))

test("no producer id is assigned twice after the metadata was restored from an older copy", () =>
  inBrokerWorld(async (t) => {
    await t.createTopic()
    await sendAsNewProducer(t, "A")
    await t.broker.stop()
    const older = t.disk.names.copy()
    await t.start()
    for (const value of ["B1", "B2", "B3"]) await sendAsNewProducer(t, value)
    await t.broker.stop()
    t.node.crash("kill")
    restoreMetadata(t, older)
    t.node.restart()
    await t.start()
    for (const value of ["C1", "C2", "C3"]) await sendAsNewProducer(t, value)
    assert.deepEqual(await t.readAll(), ["A", "B1", "B2", "B3", "C1", "C2", "C3"])
  }))

test("an id that a client has invented does not disable this protection", () =>
  inBrokerWorld(async (t) => {
    await t.createTopic()
    const makeUp = async (producerId: number, value: string) =>
      assert.equal((await t.produce(batchOf([value], { producerId, producerEpoch: 0, baseSequence: 0 }))).errorCode, 0)
    await makeUp(2 ** 52 - 1, "made up")
    await sendAsNewProducer(t, "A")
    await t.broker.stop()
    const older = t.disk.names.copy()
    await t.start()
    for (const value of ["B1", "B2", "B3"]) await sendAsNewProducer(t, value)
    await makeUp(Number.MAX_SAFE_INTEGER, "more")
    await t.broker.stop()
    t.node.crash("kill")
    restoreMetadata(t, older)
    t.node.restart()
    await t.start()
    for (const value of ["C1", "C2", "C3"]) await sendAsNewProducer(t, value)
    assert.deepEqual(await t.readAll(), ["made up", "A", "B1", "B2", "B3", "more", "C1", "C2", "C3"])
  }))

const silent = { log() {} }

/** A controller of Apache Kafka: it continues its numbers and ignores the reported id. */
const kafkaController = (next = 0) => {
  const controller = {
    asked: 0,
    allocate: async () => {
      controller.asked++
      return { firstProducerId: (next += 1000) - 1000, count: 1000 }
    },
  }
  return controller
}

test("a controller that ignores the ids in use is asked for further blocks", async () => {
  const controller = kafkaController()
  const ids = new ProducerIds({ log: silent, allocate: controller.allocate, largestUsed: () => 4321 })
  await ids.onMetadata(0)
  assert.equal(controller.asked, 6)
  // Later blocks of this broker are also above the ids in use.
  assert.equal(await ids.next(), 5000)
  await ids.onMetadata(5000)
  assert.equal(await ids.next(), 6000)
})

test("blocks up to an id that a client has invented are not requested", async () => {
  const controller = kafkaController()
  const ids = new ProducerIds({ log: silent, allocate: controller.allocate, largestUsed: () => 1000 * blocksAtOnceMax })
  assert.equal(await ids.next(), 0)
  assert.equal(controller.asked, 1)
})

test("a start with current metadata requests nothing", async () => {
  const controller = kafkaController()
  const ids = new ProducerIds({ log: silent, allocate: controller.allocate, largestUsed: () => 999 })
  await ids.onMetadata(1000)
  assert.equal(controller.asked, 0)
})

test("an id that was never assigned moves new ids to the number that follows from the time, and only a later id moves them further", () => {
  const nowMs = Date.UTC(2026, 0, 1)
  const given = producerIdAt(nowMs)
  const first = (used: number) =>
    allocateProducerIds({ ...emptyImage, nextProducerId: 2000 }, 1, 5, used, nowMs).response.firstProducerId
  assert.deepEqual([-1, 1999].map(first), [2000, 2000])
  assert.deepEqual([2000, given - 1, Number.MAX_SAFE_INTEGER].map(first), [given, given, given])
  assert.deepEqual([given, given + 999, given + 1000].map(first), [given + 1, given + 1000, given])
})

test("while the clock is not set, new ids follow the ids in use that restored metadata lacks", () => {
  const first = (used: number) =>
    allocateProducerIds({ ...emptyImage, nextProducerId: 2000 }, 1, 5, used, Date.UTC(1970, 0, 1)).response
      .firstProducerId
  assert.deepEqual([1999, 1_000_000].map(first), [2000, 1_000_001])
  // A client has invented it.
  assert.equal(first(Number.MAX_SAFE_INTEGER), 2000)
})
