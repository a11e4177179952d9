import assert from "node:assert/strict"
import { test } from "node:test"
import { lostDirectory } from "../../metadata/image.js"
import { assignReplicasToDirs as api } from "../../../core/protocol/messages/assign-replicas-to-dirs.js"
import { assignReplicasToDirs } from "./directories.js"
import { ClusterTest, directoryOf, idOf } from "./fixtures/cluster-test.js"

function cluster(): ClusterTest {
  const t = new ClusterTest()
  t.start([1, 3])
  t.start([2], { logDirs: [directoryOf(2, 0), directoryOf(2, 1)] })
  t.topic("orders", [[1, 2]])
  return t
}

/** Applies a report of broker 2 about the directory of one replica, and returns the error code. */
function assign(
  t: ClusterTest,
  brokerId: number,
  directoryId: string,
  topicId = idOf("orders", 0),
  partition = 0,
): number {
  const { records, response } = assignReplicasToDirs(
    t.view,
    api.request.create({
      brokerId,
      brokerEpoch: t.epochOf(brokerId),
      directories: [{ id: directoryId, topics: [{ topicId, partitions: [{ partitionIndex: partition }] }] }],
    }),
  )
  t.apply(records)
  return response.directories[0]!.topics[0]!.partitions[0]!.errorCode
}

test("a broker changes the directories of its own replicas only", () => {
  const t = cluster()
  assert.equal(assign(t, 2, directoryOf(2, 1)), 0)
  assert.deepEqual(t.partition("orders").directories, [directoryOf(1), directoryOf(2, 1)])
  assert.equal(t.state("orders"), "1@0 isr 1,2")
  assert.equal(assign(t, 3, directoryOf(3)), 6)
})

test("a report of the current directory changes nothing, and one of a deleted topic fails alone", () => {
  const t = cluster()
  const before = t.partition("orders")
  assert.equal(assign(t, 2, directoryOf(2, 0)), 0)
  assert.equal(assign(t, 2, directoryOf(2, 1), idOf("gone", 0)), 100)
  assert.equal(assign(t, 2, directoryOf(2, 1), idOf("orders", 0), 7), 3)
  assert.equal(t.partition("orders"), before)
})

test("a replica whose log is lost leads nothing, and no longer counts if others are in sync", () => {
  const t = cluster()
  assert.equal(assign(t, 2, lostDirectory), 0)
  assert.equal(t.state("orders"), "1@0 isr 1")
  assert.deepEqual(t.partition("orders").elr, [])
  // A replica that is created again is in the reported directory, and joins after it has caught up.
  assert.equal(assign(t, 2, directoryOf(2, 1)), 0)
  assert.deepEqual(t.partition("orders").directories, [directoryOf(1), directoryOf(2, 1)])
  // In the same epoch, the leader would let it join with the position of the lost log.
  assert.equal(t.state("orders"), "1@1 isr 1")
})

test("the last replica in sync remains the one to wait for, even if its log is lost", () => {
  const t = cluster()
  assert.equal(assign(t, 2, lostDirectory), 0)
  assert.equal(assign(t, 1, lostDirectory), 0)
  assert.equal(t.partition("orders").leader, -1)
  assert.deepEqual([t.partition("orders").isr, t.partition("orders").elr], [[], [1]])
})

test("a report of an earlier process of the broker is refused", () => {
  const t = cluster()
  const { response, records } = assignReplicasToDirs(
    t.view,
    api.request.create({ brokerId: 2, brokerEpoch: 1, directories: [] }),
  )
  assert.deepEqual([response.errorCode, records.length], [77, 0])
})

test("a replica in an unknown directory leaves the ISR", () => {
  const t = cluster()
  assert.equal(assign(t, 2, idOf("unknown", 1)), 0)
  assert.equal(t.state("orders"), "1@0 isr 1")
})

// Differs from Kafka, where an empty replica may become the last known leader.
test("a replica that is created again because its directory is gone is empty, so only an unclean election chooses it", () => {
  const t = new ClusterTest()
  t.start([1])
  t.topic("alone", [[1]])
  t.fence(1)
  assert.equal(t.state("alone"), "-1@1 isr  elr 1 last 1")
  t.start([1], { logDirs: [directoryOf(1, 7)] })
  assert.equal(t.state("alone"), "-1@1 isr  last 1")
  assert.equal(assign(t, 1, directoryOf(1, 7), idOf("alone", 0)), 0)
  assert.equal(t.state("alone"), "-1@1 isr ")
  t.fence(1)
  t.unfence(1)
  assert.equal(t.state("alone"), "-1@1 isr ")
})
