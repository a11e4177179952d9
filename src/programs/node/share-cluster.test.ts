import assert from "node:assert/strict"
import { test } from "node:test"
import { acknowledgeTypes } from "../../broker/share/delivery-window.js"
import { coordinatorPartition } from "../../core/base/coordinator-key.js"
import { coordinatorKeyOf, shareStateTopic } from "../../broker/coordinator/share/contract.js"
import { WireClient } from "../../core/net/wire-client.js"
import { exposition } from "../../core/observe/exposition.js"
import { Errors } from "../../core/protocol/errors.js"
import { createTopics } from "../../core/protocol/messages/create-topics.js"
import { findCoordinator } from "../../core/protocol/messages/find-coordinator.js"
import { alterShareGroupOffsets } from "../../core/protocol/messages/share-group-offsets.js"
import { World } from "../../core/sim/world.js"
import { batchOf, brokerPort, recordsIn } from "./fixtures/broker-world.js"
import { MirrorSite, topic } from "./fixtures/mirror-site.js"
import { range, ShareMember } from "./fixtures/share-member.js"
import { tiered } from "./fixtures/tiered-site.js"

// Share groups with an object store, a mirror, or several brokers. Broker 1 leads the partitions.

const { accept, release } = acknowledgeTypes
const broker = { "share.coordinator.state.topic.num.partitions": "1" }

/** Starts the group at offset 0. Returns a function that connects a new member. */
async function groupOn(site: MirrorSite): Promise<(...partitions: number[]) => Promise<ShareMember>> {
  const partitions = site.image.topics
    .get(topic)!
    .partitions.map((_, partitionIndex) => ({ partitionIndex, startOffset: 0 }))
  await site.until("the group exists", async () => {
    const found = await site.askAny(findCoordinator, { key: "", keyType: 0, coordinatorKeys: ["g"] })
    const request = { groupId: "g", topics: [{ topicName: topic, partitions }] }
    const answer = await site.ask(found!.coordinators[0]!.nodeId, alterShareGroupOffsets, request)
    return answer?.responses[0]?.partitions.every(({ errorCode }) => errorCode === Errors.NONE)
  })
  const { network } = site.world.addNode(`${site.name}-members`).env
  let members = 0
  return async (...indexes) => {
    const client = await WireClient.connect(network, { host: site.machines.get(1)!.address, port: brokerPort })
    return new ShareMember(client, "g", `m${members++}`, site.topicId, indexes)
  }
}

tiered(
  "a share group gets records that are only in the object store, also released ones, and then local ones",
  async (t) => {
    await t.write(20, 100)
    await t.allRemote()
    const a = await (await groupOn(t.site))(0)
    for (let next = 0; next < 20;) {
      const { records, acquiredRecords } = (await a.fetch({ maxWaitMs: 5000 })).responses[0]!.partitions[0]!
      const { offsets, values } = recordsIn(records)
      assert.deepEqual(acquiredRecords, [
        { firstOffset: next, lastOffset: offsets.at(-1), deliveryCount: 1, uncounted: 0, wasInterrupted: false },
      ])
      for (const value of values) assert.equal(value, recordsIn(t.written[next++]).values[0])
    }
    assert.equal(await a.acquire({ acknowledged: [range(0, 0, release), range(1, 19, accept)] }), "0:2")
    await t.write(1, 100)
    assert.equal(await a.acquire(), "20:1")
  },
  { broker },
)

tiered(
  "a partition whose object store is slow does not hold back the other partitions of a share fetch",
  async (t) => {
    await t.write(3, 100)
    await t.allRemote()
    const a = await (await groupOn(t.site))(0, 1)
    t.bucket.faults.latencyMs = 60_000
    await a.acquire({ maxRecords: 0 })
    await t.world.sleep(100)
    for (const expected of ["0:1", "1:1"]) {
      await t.write(1, 100, 1)
      assert.equal(await a.take(1, { maxWaitMs: 2000 }), expected)
    }
  },
  { broker, partitions: 2 },
)

tiered(
  "the partitions that a share fetch reads share its maxBytes",
  async (t) => {
    const indexes = [0, 1, 2, 3]
    for (const index of indexes) await t.write(6, 100_000, index)
    for (const index of indexes) await t.allRemote(index)
    const allReadBytes = async () => {
      const metrics = exposition(await t.site.nodes.get(1)!.metrics()).toString()
      return Number(/^ottla_remote_fetch_bytes_total\S* (\d+)$/m.exec(metrics)![1])
    }
    // The first read of an object returns only one block.
    await t.fetch(indexes.map(() => 0))
    await t.world.sleep(1000)
    const before = await allReadBytes()
    const a = await (await groupOn(t.site))(...indexes)
    await a.acquire({ maxRecords: 0 })
    await t.world.sleep(100)
    assert.notEqual(await a.acquire({ maxBytes: 600_000, maxWaitMs: 5000 }), "")
    const readBytes = (await allReadBytes()) - before
    assert.ok(readBytes > 0 && readBytes <= 600_000, `${readBytes} bytes were read`)
  },
  { broker, partitions: 4, segmentBytes: 1_000_000 },
)

test("a share group reads a topic that a mirror writes", async () => {
  const world = new World(1)
  await world.run(async () => {
    const [source, target] = [new MirrorSite(world, "a", 1), new MirrorSite(world, "b", 1, broker)]
    await Promise.all([source.startAll(), target.startAll()])
    await source.createTopic(1)
    await source.until("a write", async () => (await source.write(0, batchOf(["a", "b"])))?.errorCode === Errors.NONE)
    await target.mirror(source)
    await target.catchUp(source, 0)
    const a = await (await groupOn(target))(0)
    assert.equal(await a.acquire(), "0-1:1")
    await source.write(0, batchOf(["c"]))
    assert.equal(await a.acquire({ acknowledged: [range(0, 1, accept)], maxWaitMs: 5000 }), "2:1")
  })
})

test("a lock begins with the response, also if that has waited for the coordinator of another partition", async () => {
  const world = new World(1)
  await world.run(async () => {
    const site = await new MirrorSite(world, "a", 2, {
      "share.coordinator.state.topic.num.partitions": "2",
      "share.coordinator.state.topic.replication.factor": "1",
      "share.coordinator.state.topic.min.isr": "1",
      "group.share.record.lock.duration.ms": "15000",
    }).startAll()
    const indexes = [0, 1, 2, 3, 4, 5]
    const assignments = indexes.map((partitionIndex) => ({ partitionIndex, brokerIds: [1] }))
    const topics = [{ name: topic, numPartitions: -1, replicationFactor: -1, assignments, configs: [] }]
    await site.askAny(createTopics, { topics, timeoutMs: 5000, validateOnly: false })
    const member = await groupOn(site)
    const [near, far] = [1, 2].map((id) =>
      indexes.find((partition) => {
        const key = coordinatorKeyOf({ groupId: "g", topicId: site.topicId, partition })
        return site.image.topics.get(shareStateTopic)!.partitions[coordinatorPartition(key, 2)]!.leader === id
      }),
    )
    const [a, b] = [await member(far!, near!), await member(near!)]
    await site.write(far!, batchOf(["a"]))
    assert.equal(await a.acquire(), "0:1")
    await site.write(near!, batchOf(["b"]))
    site.crash(2, "power")
    const beganMs = world.nowMs
    assert.equal(await a.acquire({ acknowledged: [range(0, 0, accept)] }), "0:1")
    const receivedMs = world.nowMs
    assert.ok(receivedMs - beganMs > 10_000)
    assert.equal(await b.acquire({ maxWaitMs: 20_000 }), "0:2")
    assert.ok(world.nowMs - receivedMs > 14_900, `the lock has lasted ${world.nowMs - receivedMs} ms`)
  })
})
