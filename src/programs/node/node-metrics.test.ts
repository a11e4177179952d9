import assert from "node:assert/strict"
import { test } from "node:test"
import { ClientCore } from "../../client/core.js"
import { exposition, type Series } from "../../core/observe/exposition.js"
import { offsetCommit } from "../../core/protocol/messages/offset-commit.js"
import { findCoordinator } from "../../core/protocol/messages/find-coordinator.js"
import { type BrokerWorld, inBrokerWorld } from "./fixtures/broker-world.js"
import { inClusterWorld } from "./fixtures/cluster-world.js"

const metric = (series: readonly Series[], name: string, labels: Record<string, unknown> = {}) => {
  const pairs = Object.entries(labels).map(([label, value]) => `${label}="${String(value)}"`)
  const lines = exposition(series).toString().split("\n")
  const found = lines.find((line) => line.startsWith(`${name}{`) && pairs.every((pair) => line.includes(pair)))
  return Number(found?.split(" ").at(-1))
}

test("produced, stored and read data is counted by topic and API", () =>
  inBrokerWorld(async (t) => {
    await t.createTopic("t", 2)
    const client = new ClientCore(t.clients.env, { bootstrap: `${t.node.address}:9092` })
    const producer = client.producer()
    await producer.sendAll(
      Array.from({ length: 10 }, (_, index) => ({ topic: "t", partition: index % 2, value: `v${index}` })),
    )
    const consumer = client.consumer({ topics: ["t"], from: "earliest" })
    for (let seen = 0; seen < 10;) seen += (await consumer.poll()).length
    await client.close()
    const samples = await t.broker.metrics()
    assert.equal(metric(samples, "ottla_topic_records_in_total", { topic: "t" }), 10)
    const bytesIn = metric(samples, "ottla_topic_bytes_in_total", { topic: "t" })
    assert.ok(bytesIn > 0)
    assert.equal(metric(samples, "ottla_topic_bytes_out_total", { topic: "t" }), bytesIn)
    assert.equal(metric(samples, "ottla_log_end_offset", { topic: "t", partition: 1 }), 5)
    assert.equal(metric(samples, "ottla_partitions"), 2)
    assert.equal(metric(samples, "ottla_leader_partitions"), 2)
    assert.equal(metric(samples, "ottla_under_replicated_partitions"), 0)
    assert.equal(metric(samples, "ottla_offline_partitions"), 0)
    assert.equal(metric(samples, "ottla_active_controller"), 1)
    assert.equal(metric(samples, "ottla_broker_fenced"), 0)
    assert.equal(metric(samples, "ottla_log_directory_online", { directory: "/data" }), 1)
    assert.ok(metric(samples, "ottla_requests_total", { api: "Produce" }) >= 1)
    const text = exposition(samples).toString()
    assert.match(text, /ottla_request_duration_seconds_count\{node="1",api="CreateTopics"\} 1/)
    assert.match(text, /ottla_sync_duration_seconds_bucket\{node="1",directory="\/data",le="\+Inf"\} [1-9]/)
  }))

test("a reassignment does not count as a missing replica, and keeps the topic's counters", () =>
  inClusterWorld([1, 2], async (t) => {
    await t.start(1, {})
    await t.start(2, { "process.roles": "broker", "controller.quorum.bootstrap.servers": t.servers([1]) })
    const client = new ClientCore(t.clients.env, { bootstrap: `${t.addressOf(1)}:9092` })
    const admin = client.admin()
    await admin.createTopics([{ name: "t", assignments: [[1], [1], [1]] }])
    const producer = client.producer()
    const values = ["a", "b", "c"].map((value, partition) => ({ topic: "t", partition, value }))
    await producer.sendAll(values)
    await admin.alterPartitionReassignments([{ topic: "t", partition: 0, replicas: [2] }])
    await t.until("partition 0 has moved", async () => {
      const [topic] = await admin.describeTopics(["t"])
      return "partitions" in topic! && topic.partitions[0]!.leader === 2 ? true : undefined
    })
    await producer.sendAll(values)
    const samples = await t.of(1).node!.metrics()
    assert.equal(metric(samples, "ottla_topic_records_in_total", { topic: "t" }), 5)
    t.crash(2)
    await admin.alterPartitionReassignments([{ topic: "t", partition: 1, replicas: [1, 2] }])
    await t.passTime(100)
    assert.equal(metric(await t.of(1).node!.metrics(), "ottla_under_replicated_partitions"), 0)
    await client.close()
  }))

async function commit(t: BrokerWorld, offset: number): Promise<void> {
  for (;;) {
    const { coordinators } = await t.client.send(findCoordinator, 4, { key: "", keyType: 0, coordinatorKeys: ["g"] })
    if (coordinators[0]!.errorCode === 0) break
    await t.passTime(100)
  }
  const answer = await t.client.send(offsetCommit, 8, {
    groupId: "g",
    memberId: "",
    topics: [
      {
        name: "t",
        topicId: "AAAAAAAAAAAAAAAAAAAAAA",
        partitions: [{ partitionIndex: 0, committedOffset: offset, committedMetadata: "" }],
      },
    ],
  })
  assert.equal(answer.topics[0]!.partitions[0]!.errorCode, 0)
}

test("the lag of a group is measured in records and as the age of the first uncommitted one", () =>
  inBrokerWorld(async (t) => {
    await t.createTopic()
    const client = new ClientCore(t.clients.env, { bootstrap: `${t.node.address}:9092` })
    const producer = client.producer()
    await producer.send({ topic: "t", value: "a" })
    await producer.send({ topic: "t", value: "b" })
    await client.close()
    await commit(t, 1)
    await t.passTime(60_000)
    const behind = await t.broker.metrics()
    const labels = { group: "g", topic: "t", partition: 0 }
    assert.equal(metric(behind, "ottla_group_lag_records", labels), 1)
    const seconds = metric(behind, "ottla_group_lag_seconds", labels)
    assert.ok(seconds >= 60 && seconds < 70, `${seconds}`)
    await commit(t, 2)
    const caughtUp = await t.broker.metrics()
    assert.equal(metric(caughtUp, "ottla_group_lag_records", labels), 0)
    assert.equal(metric(caughtUp, "ottla_group_lag_seconds", labels), 0)
  }))

const wrong = (t: BrokerWorld) =>
  t.broker
    .readiness()
    .filter(({ isOk }) => !isOk)
    .map(({ name }) => name)

test("a node is ready while it serves clients, and not when it stops", () =>
  inBrokerWorld(async (t) => {
    assert.deepEqual(wrong(t), [])
    assert.deepEqual(
      t.broker.readiness().map(({ name }) => name),
      ["started", "log directories", "quorum", "unfenced", "metadata caught up"],
    )
    const stopped = t.broker.stop()
    assert.ok(wrong(t).includes("started"), "from the beginning of the stop on")
    await stopped
    assert.ok(wrong(t).includes("started"))
  }))

test("a node is not ready after one of its directories has failed", () =>
  inBrokerWorld(
    async (t) => {
      await t.createTopic("t", 4)
      const onBoth = t.disk.paths().filter((path) => path.startsWith("/more/t-"))
      assert.ok(onBoth.length > 0)
      const partition = Number(/^\/more\/t-(\d)/.exec(onBoth[0]!)![1])
      assert.equal((await t.produce("a", { partition })).errorCode, 0)
      t.disk.failNextSync(`/more/t-${partition}/00000000000000000000.log`)
      await t.produce("b".repeat(200_000), { partition })
      assert.deepEqual(wrong(t), ["log directories"])
    },
    { settings: { "log.dirs": "/data,/more" } },
  ))
