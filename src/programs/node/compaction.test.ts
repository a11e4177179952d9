import assert from "node:assert/strict"
import { test } from "node:test"
import { batchLastOffset } from "../../core/protocol/batch-header.js"
import { Errors } from "../../core/protocol/errors.js"
import { findCoordinator } from "../../core/protocol/messages/find-coordinator.js"
import { zeroUuid } from "../../core/base/ids.js"
import { createTopics } from "../../core/protocol/messages/create-topics.js"
import { fetch } from "../../core/protocol/messages/fetch.js"
import { metadata } from "../../core/protocol/messages/metadata.js"
import { produce } from "../../core/protocol/messages/produce.js"
import { batchesIn, buildBatch, recordsOf } from "../../core/protocol/record-batch.js"
import { inBrokerWorld, produceRequest } from "./fixtures/broker-world.js"
import { inClusterWorld } from "./fixtures/cluster-world.js"
import { commitOffset, committedOffset } from "./fixtures/group-member.js"

test("the topic of committed offsets stops growing, and keeps the last offset of each group", () =>
  inBrokerWorld(
    async (t) => {
      await t.createTopic("t", 2)
      await t.client.send(findCoordinator, 6, { key: "", keyType: 0, coordinatorKeys: ["g"] })
      const metadata = "m".repeat(4000)
      const sizes: number[] = []
      for (let round = 0; round < 4; round++) {
        for (let offset = 0; offset < 400; offset++)
          assert.equal(await commitOffset(t.client, `g${offset % 7}`, round * 1000 + offset, { metadata }), Errors.NONE)
        await t.passTime(60_000)
        const files = t.disk.paths().filter((path) => /__consumer_offsets-0\/\d{20}\.log$/.test(path))
        sizes.push(files.reduce((total, path) => total + t.disk.peek(path)!.length, 0))
      }
      // The newest segment has up to 1 MiB, and there were 6.4 MB of commits.
      assert.ok(Math.max(...sizes) < 2_300_000, sizes.join())
      for (const how of ["restart", "crash"] as const) {
        if (how === "restart") await t.restart()
        else await t.crash("power")
        for (let group = 0; group < 7; group++) {
          const last = 393 + group
          const { offset } = await committedOffset(t.client, `g${last % 7}`)
          assert.equal(offset, 3000 + last)
        }
      }
      assert.deepEqual(t.fatal, [])
    },
    {
      settings: {
        "offsets.topic.num.partitions": "1",
        "offsets.topic.segment.bytes": "1048576",
        "log.cleaner.backoff.ms": "1000",
      },
    },
  ))

test("a follower that was away gets the compacted log, and leads with the newest value of each key", () =>
  inClusterWorld([1, 2, 3], async (t) => {
    const start = (id: number) =>
      t.start(id, {
        "controller.quorum.bootstrap.servers": t.servers([3]),
        "process.roles": id === 3 ? "controller" : "broker",
        "log.cleaner.backoff.ms": "500",
      })
    await Promise.all([1, 2, 3].map(start))
    const configs = {
      "cleanup.policy": "compact",
      "internal.segment.bytes": "2000",
      "min.cleanable.dirty.ratio": "0.01",
    }
    const topic = {
      name: "t",
      numPartitions: -1,
      replicationFactor: -1,
      assignments: [{ partitionIndex: 0, brokerIds: [1, 2] }],
      configs: Object.entries(configs).map(([name, value]) => ({ name, value })),
    }
    const created = await t.ask(1, createTopics, { topics: [topic], timeoutMs: 5000, validateOnly: false })
    assert.equal(created.topics[0]!.errorCode, Errors.NONE)
    const state = async (id: number) => {
      const { topics } = await t.ask(id, metadata, {
        topics: [{ name: "t", topicId: zeroUuid }],
        allowAutoTopicCreation: false,
        includeClusterAuthorizedOperations: false,
        includeTopicAuthorizedOperations: false,
      })
      return topics[0]!.partitions[0]!
    }
    const newest = new Map<string, string>()
    let count = 0
    const write = async (batches: number) => {
      for (const end = count + batches; count < end; count++) {
        const [key, value] = [`k${count % 5}`, `${"v".repeat(200)}${count}`]
        newest.set(key, value)
        const records = [{ key: Buffer.from(key), value: Buffer.from(value), timestamp: t.world.nowMs }]
        await t.until("the record is taken", async () => {
          const answer = await t.ask(1, produce, produceRequest(buildBatch({ records })), { version: 12 })
          return answer.responses[0]!.partitionResponses[0]!.errorCode === Errors.NONE ? true : undefined
        })
      }
    }
    await write(20)
    await t.stop(2)
    await write(60)
    await t.passTime(5000)
    await start(2)
    await t.until("both replicas are in sync", async () => ((await state(1)).isrNodes.length === 2 ? true : undefined))
    await t.stop(1)
    await t.until("broker 2 leads", async () => ((await state(2)).leaderId === 2 ? true : undefined))
    const found = new Map<string, string>()
    const offsets: number[] = []
    for (let fetchOffset = 0; fetchOffset < count;) {
      const partitions = [{ partition: 0, fetchOffset, partitionMaxBytes: 500 }]
      const request = {
        maxWaitMs: 0,
        minBytes: 0,
        forgottenTopicsData: [],
        topics: [{ topic: "t", topicId: zeroUuid, partitions }],
      }
      const { responses } = await t.ask(2, fetch, request, { version: 12 })
      const records = responses[0]!.partitions[0]!.records as Buffer
      for (const { start: at } of batchesIn(records)) {
        for (const { offset, key, value } of recordsOf(records, at)) {
          offsets.push(offset)
          found.set(key!.toString(), value!.toString())
        }
        fetchOffset = batchLastOffset(records, at) + 1
      }
    }
    assert.deepEqual([...found].sort(), [...newest].sort())
    assert.ok(offsets.length < 30, `${offsets.length} of ${count} records are left`)
    assert.equal(offsets.at(-1), count - 1)
  }))
