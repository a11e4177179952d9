import assert from "node:assert/strict"
import { test } from "node:test"
import { zeroUuid } from "../../core/base/ids.js"
import { Errors } from "../../core/protocol/errors.js"
import { createTopics } from "../../core/protocol/messages/create-topics.js"
import { describeProducers } from "../../core/protocol/messages/describe-producers.js"
import { fetch } from "../../core/protocol/messages/fetch.js"
import { listOffsets } from "../../core/protocol/messages/list-offsets.js"
import { metadata } from "../../core/protocol/messages/metadata.js"
import { offsetForLeaderEpoch } from "../../core/protocol/messages/offset-for-leader-epoch.js"
import { produce } from "../../core/protocol/messages/produce.js"
import { batchOf, produceRequest } from "./fixtures/broker-world.js"
import { type ClusterWorld, inClusterWorld } from "./fixtures/cluster-world.js"

const [leader, follower, stranger] = [1, 2, 3]
const [consumer, debugging] = [-1, -2]

/** The partition t-0 has two records of producer 7. */
const withFollower = (story: (t: ClusterWorld) => Promise<void>): Promise<void> =>
  inClusterWorld([leader, follower, stranger], async (t) => {
    await t.startAll({ "controller.quorum.bootstrap.servers": t.servers([leader, follower, stranger]) })
    const assignments = [{ partitionIndex: 0, brokerIds: [leader, follower] }]
    const topic = { name: "t", numPartitions: -1, replicationFactor: -1, assignments, configs: [] }
    await t.ask(leader, createTopics, { topics: [topic], timeoutMs: 10_000, validateOnly: false })
    const batch = batchOf(["a", "b"], { producerId: 7, producerEpoch: 0, baseSequence: 0 })
    await t.ask(leader, produce, produceRequest(batch), { version: 9 })
    await story(t)
  })

test("each replica describes the producers of its own log", () =>
  withFollower(async (t) => {
    const producersAt = async (id: number): Promise<unknown> => {
      const { topics } = await t.ask(id, describeProducers, { topics: [{ name: "t", partitionIndexes: [0] }] })
      const { errorCode, activeProducers } = topics[0]!.partitions[0]!
      return [errorCode, activeProducers.map(({ producerId, lastSequence }) => [producerId, lastSequence])]
    }
    assert.deepEqual(await producersAt(leader), [Errors.NONE, [[7, 1]]])
    assert.deepEqual(await producersAt(follower), [Errors.NONE, [[7, 1]]])
    assert.deepEqual(await producersAt(stranger), [Errors.NOT_LEADER_OR_FOLLOWER, []])
  }))

test("with the replica id -2, each replica lists the offsets of its whole log", () =>
  withFollower(async (t) => {
    const offsetAt = async (id: number, replicaId: number, timestamp = -1, epoch = -1): Promise<number[]> => {
      const topics = [{ name: "t", partitions: [{ partitionIndex: 0, currentLeaderEpoch: epoch, timestamp }] }]
      const answer = await t.ask(id, listOffsets, { replicaId, isolationLevel: 0, topics, timeoutMs: 0 })
      const { errorCode, offset } = answer.topics[0]!.partitions[0]!
      return [errorCode, offset]
    }
    assert.deepEqual(await offsetAt(follower, debugging), [Errors.NONE, 2])
    for (const timestamp of [-2, 1000]) assert.deepEqual(await offsetAt(follower, debugging, timestamp), [0, 0])
    assert.deepEqual(await offsetAt(follower, debugging, -1, 9), [Errors.UNKNOWN_LEADER_EPOCH, -1])
    assert.deepEqual(await offsetAt(follower, consumer), [Errors.NOT_LEADER_OR_FOLLOWER, -1])
    assert.deepEqual(await offsetAt(stranger, debugging), [Errors.NOT_LEADER_OR_FOLLOWER, -1])
    t.crash(follower)
    await t.ask(leader, produce, produceRequest("uncommitted", { acks: 1 }), { version: 9 })
    assert.deepEqual(await offsetAt(leader, consumer), [Errors.NONE, 2])
    assert.deepEqual(await offsetAt(leader, debugging), [Errors.NONE, 3])
  }))

test("the replica id -2 fetches like a consumer, and only the leader returns the end of an epoch", () =>
  withFollower(async (t) => {
    const partitions = [{ partition: 0, fetchOffset: 0, partitionMaxBytes: 1000 }]
    const topics = [{ topic: "t", topicId: zeroUuid, partitions }]
    const request = { replicaId: debugging, maxWaitMs: 0, minBytes: 0, topics, forgottenTopicsData: [] }
    const fetchError = async (version: number): Promise<number> =>
      (await t.ask(follower, fetch, request, { version })).responses[0]!.partitions[0]!.errorCode
    assert.deepEqual([await fetchError(10), await fetchError(11)], [Errors.NOT_LEADER_OR_FOLLOWER, Errors.NONE])
    const ends = await t.ask(follower, offsetForLeaderEpoch, {
      replicaId: debugging,
      topics: [{ topic: "t", partitions: [{ partition: 0, currentLeaderEpoch: -1, leaderEpoch: 0 }] }],
    })
    assert.equal(ends.topics[0]!.partitions[0]!.errorCode, Errors.NOT_LEADER_OR_FOLLOWER)
  }))

test("only version 0 of Metadata leaves out the replica of a stopped broker, and reports it as an error", () =>
  withFollower(async (t) => {
    await t.stop(follower)
    const replicasIn = async (version: number): Promise<unknown> => {
      const { topics } = await t.ask(
        leader,
        metadata,
        metadata.request.create({ topics: [{ name: "t", topicId: zeroUuid }] }),
        {
          version,
        },
      )
      return [topics[0]!.partitions[0]!.errorCode, topics[0]!.partitions[0]!.replicaNodes]
    }
    assert.deepEqual(await replicasIn(0), [Errors.REPLICA_NOT_AVAILABLE, [leader]])
    assert.deepEqual(await replicasIn(1), [Errors.NONE, [leader, follower]])
  }))
