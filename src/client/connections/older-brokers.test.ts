import assert from "node:assert/strict"
import { test } from "node:test"
import { inBrokerWorld } from "../../programs/node/fixtures/broker-world.js"
import { ClientCore } from "../core.js"
import { type Offered, withOlderBrokers } from "../fixtures/older-brokers.js"

/** Their responses to ApiVersions. */
const brokers: Readonly<Record<string, Offered>> = {
  // Its handlers name the versions: src/v/kafka/server/handlers.
  Redpanda: {
    ...{ Produce: 7, Fetch: 11, ListOffsets: 3, Metadata: 7, OffsetCommit: 7, OffsetFetch: 7, FindCoordinator: 2 },
    ...{ JoinGroup: 5, Heartbeat: 3, LeaveGroup: 2, SyncGroup: 3, DescribeGroups: 4, ListGroups: 2, ApiVersions: 3 },
    ...{ CreateTopics: 5, DeleteTopics: 3, InitProducerId: 3, DescribeConfigs: 2, IncrementalAlterConfigs: 0 },
    ...{ DeleteGroups: 1, CreatePartitions: 1, OffsetForLeaderEpoch: 3, DeleteRecords: 1, DescribeLogDirs: 1 },
    ...{ OffsetDelete: 0, AlterPartitionReassignments: 0, ListPartitionReassignments: 0, DescribeCluster: 0 },
  },
  // From its release: clients/src/main/resources/common/message.
  "Apache Kafka 2.4": {
    ...{ Produce: 8, Fetch: 11, ListOffsets: 5, Metadata: 9, OffsetCommit: 8, OffsetFetch: 6, FindCoordinator: 3 },
    ...{ JoinGroup: 6, Heartbeat: 4, LeaveGroup: 4, SyncGroup: 4, DescribeGroups: 5, ListGroups: 3, ApiVersions: 3 },
    ...{ CreateTopics: 5, DeleteTopics: 4, InitProducerId: 2, DescribeConfigs: 2, IncrementalAlterConfigs: 1 },
    ...{ DeleteGroups: 2, CreatePartitions: 1, OffsetForLeaderEpoch: 3, DeleteRecords: 1, DescribeLogDirs: 1 },
    ...{ OffsetDelete: 0, AlterPartitionReassignments: 0, ListPartitionReassignments: 0, ElectLeaders: 2 },
  },
}

for (const [name, offered] of Object.entries(brokers)) {
  test(`a producer, a group and an admin client work with the versions of ${name}`, () =>
    inBrokerWorld(
      async (t) => {
        const client = new ClientCore(withOlderBrokers(t.clients.env, offered), {
          bootstrap: `${t.node.address}:9092`,
        })
        const admin = client.admin()
        const [made] = await admin.createTopics([{ name: "t", partitions: 2 }])
        assert.equal(made!.error, undefined)
        const producer = client.producer()
        await producer.sendAll([0, 1, 2, 3].map((id) => ({ topic: "t", partition: id % 2, value: `${id}` })))

        const config = { group: "g", topics: ["t"], from: "earliest" } as const
        const read: string[] = []
        const first = client.consumer(config)
        while (read.length < 4) for (const { value } of await first.poll()) read.push(String(value))
        await first.commit()
        assert.deepEqual(read.sort(), ["0", "1", "2", "3"])
        assert.deepEqual(
          (await first.committed()).map(({ offset }) => offset),
          [2n, 2n],
        )
        const [group] = await admin.describeGroups(["g"])
        assert.equal(group!.error, undefined)
        assert.deepEqual(
          (await admin.listGroups()).map(({ groupId }) => groupId),
          ["g"],
        )
        await first.close()

        const offset = (partition: number, to: bigint) => ({ topic: "t", partition, offset: to })
        assert.deepEqual(
          (await admin.listGroupOffsets("g")).map(({ partition, offset }) => [partition, offset]),
          [
            [0, 2n],
            [1, 2n],
          ],
        )
        for (const results of [
          await admin.alterGroupOffsets("g", [offset(0, 2n)]),
          await admin.deleteGroupOffsets("g", [offset(0, 0n)]),
          await admin.alterGroupOffsets("g", [offset(0, 2n)]),
          await admin.listOffsets([{ topic: "t", partition: 0 }]),
          // They would treat it as a time and return the first record.
          (await admin.listOffsets([{ topic: "t", partition: 0, at: "maxTimestamp" }])).map(({ error }) => ({
            error: error?.code === "UNSUPPORTED_VERSION" ? undefined : "it is answered",
          })),
          await admin.describeTopics(["t"]),
          await admin.describeConfigs([{ type: "topic", name: "t" }]),
          await admin.incrementalAlterConfigs([
            { type: "topic", name: "t", changes: [{ name: "retention.ms", value: "1000000" }] },
          ]),
          await admin.describeLogDirs(),
        ])
          assert.deepEqual(
            results.flatMap(({ error }) => error ?? []),
            [],
          )
        assert.equal((await admin.listTopics())[0]!.name, "t")
        assert.equal((await admin.describeCluster()).brokers.length, 1)
        const second = client.consumer(config)
        await producer.send({ topic: "t", partition: 1, value: "4" })
        assert.deepEqual(
          (await second.poll()).map(({ value }) => String(value)),
          ["4"],
        )
        await second.close()
        for (const results of [
          await admin.createPartitions([{ name: "t", count: 3 }]),
          await admin.deleteRecords([{ topic: "t", partition: 0, before: 1n }]),
          await admin.deleteGroups(["g"]),
          await admin.deleteTopics(["t"]),
        ])
          assert.deepEqual(
            results.flatMap(({ error }) => error ?? []),
            [],
          )
        await client.close()
      },
      { settings: { "group.initial.rebalance.delay.ms": "0", "offsets.topic.num.partitions": "3" } },
    ))
}

test("a consumer reports that its brokers do not support fetch requests", () =>
  inBrokerWorld(async (t) => {
    await t.createTopic("t")
    const offered = { Metadata: 12, ListOffsets: 9 }
    const client = new ClientCore(withOlderBrokers(t.clients.env, offered), { bootstrap: `${t.node.address}:9092` })
    const consumer = client.consumer({ topics: ["t"] })
    await assert.rejects(consumer.poll({ timeout: 10_000 }), /UNSUPPORTED|does not offer Fetch/)
    await client.close()
  }))

test("leader epochs in Metadata below version 9 are ignored, so a topic that was deleted and created again is read", () =>
  inBrokerWorld(async (t) => {
    await t.createTopic()
    // Each start gives the partition a higher epoch. A new topic starts at epoch 0.
    await t.restart()
    await t.restart()
    const env = withOlderBrokers(t.clients.env, brokers.Redpanda!)
    const client = new ClientCore(env, { bootstrap: `${t.node.address}:9092`, metadataMaxAge: 1_000 })
    const all = async (): Promise<string[]> => {
      const consumer = client.consumer({ topics: ["t"], from: "earliest" })
      const records = await consumer.poll({ timeout: 10_000 })
      await consumer.close()
      return records.map(({ value }) => String(value))
    }
    await t.produce("former")
    assert.deepEqual(await all(), ["former"])
    await t.deleteTopic("t")
    await t.createTopic()
    await t.produce("new")
    assert.deepEqual(await all(), ["new"])
    await client.close()
  }))
