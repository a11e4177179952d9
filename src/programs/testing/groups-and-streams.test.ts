import assert from "node:assert/strict"
import { test } from "node:test"
import { hangMs, until } from "../../../verify/harness/until.js"
import { Writer } from "../../core/base/writer.js"
import { join, topologyOf } from "../../broker/coordinator/group/streams/fixtures/requests.js"
import { GroupMember } from "../node/fixtures/group-member.js"
import { batchOf, produceRequest } from "../node/fixtures/broker-world.js"
import { createNodeEnv } from "../../core/env/node/index.js"
import { WireClient } from "../../core/net/wire-client.js"
import { Errors } from "../../core/protocol/errors.js"
import { apiVersions } from "../../core/protocol/messages/api-versions.js"
import { consumerProtocolAssignment } from "../../core/protocol/messages/consumer-protocol.js"
import { findCoordinator } from "../../core/protocol/messages/find-coordinator.js"
import { metadata } from "../../core/protocol/messages/metadata.js"
import { produce } from "../../core/protocol/messages/produce.js"
import { streamsGroupHeartbeat } from "../../core/protocol/messages/streams-group-heartbeat.js"
import { type Broker, createBroker, simulate } from "./index.js"

async function overTcp(broker: Broker): Promise<WireClient> {
  const [host, port] = broker.bootstrap.split(":")
  return WireClient.connect(createNodeEnv({ native: false }).network, { host: host!, port: Number(port) })
}

/** Resolves when the group has a coordinator. The first request creates the topic __consumer_offsets. */
const coordinated = (wire: WireClient): Promise<unknown> =>
  until("the group has a coordinator", async () => {
    const answer = await wire.send(findCoordinator, 6, { key: "", keyType: 0, coordinatorKeys: ["g"] })
    return answer.coordinators[0]!.errorCode === Errors.NONE
  })

const assignment = (partitions: readonly number[]): string => {
  const writer = new Writer(64)
  writer.int16(0)
  consumerProtocolAssignment.encode(writer, { assignedPartitions: [{ topic: "t", partitions }], userData: null }, 0)
  return writer.finishBuffer().toString("latin1")
}

test("the error of until.groupLag contains the lag, the assignments and the end offsets", async () => {
  await using broker = await createBroker({ port: 0, topics: { t: 2 } })
  const wire = await overTcp(broker)
  await coordinated(wire)
  const member = new GroupMember(wire, "g")
  await member.join()
  await member.sync({ [member.memberId]: assignment([0, 1]) })
  const group = await broker.until.groupStable("g", 1, { timeout: hangMs })
  assert.deepEqual(group.members[0]!.assignment, [{ topic: "t", partitions: [0, 1] }])
  await broker.produce("t", { partition: 0, value: "a" }, { partition: 0, value: "b" }, { partition: 1, value: "c" })
  assert.equal(await member.commit(1, { partition: 0 }), Errors.NONE)
  assert.equal(await member.commit(1, { partition: 1 }), Errors.NONE)
  await assert.rejects(broker.until.groupLag("g", 0, { timeout: 100 }), (error: Error) => {
    assert.match(
      error.message,
      /^not reached within 100 ms: group g has a lag of at most 0\. Group g is Stable, its lag is 1\n/,
    )
    assert.match(error.message, /\n {2}member test-\S+ \(client test\): t \[0, 1\]\n/)
    assert.match(error.message, /\n {2}t-0: committed 1, end 2, lag 1\n {2}t-1: committed 1, end 1, lag 0$/)
    return true
  })
  const waiting = broker.until.groupLag("g", 0, { timeout: hangMs })
  await member.commit(2, { partition: 0 })
  assert.deepEqual(
    (await waiting).offsets.map(({ lag }) => lag),
    [0, 0],
  )
  wire.close()
})

test("until.groupLag waits while a partition has no running leader, because its lag is unknown", async () => {
  await using broker = await createBroker({ brokers: 3, topics: { t: { partitions: 1, replicationFactor: 1 } } })
  await broker.produce("t", "a", "b")
  const consumer = broker.client().consumer({ group: "g", topics: ["t"], from: "earliest", autoCommit: false })
  assert.equal((await consumer.poll({ max: 1 })).length, 1)
  await consumer.commit([{ topic: "t", partition: 0, offset: 1n }])
  const { leader } = (await broker.topics()).find(({ name }) => name === "t")!.partitions[0]!
  await broker.crash({ broker: leader })
  await assert.rejects(broker.until.groupLag("g", 0, { timeout: 1000 }), /t-0: committed 1, end -1, lag Infinity/)
  await broker.restart()
  assert.equal((await broker.until.groupLag("g", 1, { timeout: hangMs })).offsets[0]!.lag, 1)
})

test("a member that sends no heartbeats while time passes is removed from its group", async () => {
  await using broker = await createBroker({ port: 0, topics: { t: 1 } })
  const wire = await overTcp(broker)
  await coordinated(wire)
  const member = new GroupMember(wire, "g", { sessionTimeoutMs: 45_000 })
  await member.join()
  await member.sync({ [member.memberId]: assignment([0]) })
  await broker.clock.advance("30 s")
  assert.equal(await member.heartbeat(), Errors.NONE)
  await broker.clock.advance("30 s")
  assert.equal(await member.heartbeat(), Errors.NONE)
  await broker.clock.advance("46 s")
  assert.equal(await member.heartbeat(), Errors.UNKNOWN_MEMBER_ID)
  wire.close()
})

test("responses keep the order of their requests, also error responses of faults and requests without a response", async () => {
  await using broker = await createBroker({ port: 0, topics: { t: 1 } })
  const wire = await overTcp(broker)
  broker.faults.on({ api: "Produce", where: ({ acks }) => acks === 0 }, { error: "NOT_LEADER_OR_FOLLOWER" })
  broker.faults.on({ api: "Produce", nth: 2 }, { error: "NOT_ENOUGH_REPLICAS" })
  const send = (value: string) => wire.send(produce, 9, produceRequest(batchOf([value])))
  const answers = [send("first")]
  wire.post(produce, 9, produceRequest(batchOf(["unanswered"]), { acks: 0 }))
  answers.push(send("second"), send("third"))
  const versions = wire.send(apiVersions, 4, { clientSoftwareName: "raw", clientSoftwareVersion: "1" })
  const codes = (await Promise.all(answers)).map(({ responses }) => responses[0]!.partitionResponses[0]!.errorCode)
  assert.deepEqual(codes, [0, Errors.NOT_ENOUGH_REPLICAS, 0])
  assert.equal((await versions).errorCode, 0)
  assert.deepEqual(
    (await broker.records("t")).map(({ value }) => String(value)),
    ["first", "third"],
  )
  wire.close()
})

test("bytes that are not a request reach the broker, which closes the connection", async () => {
  await using broker = await createBroker({ port: 0 })
  for (const bytes of [
    Buffer.from("GET / HTTP/1.1\r\n\r\n"),
    Buffer.from([0, 0, 0, 8, 0x7f, 0xff, 0, 0, 0, 0, 0, 0]),
  ]) {
    const wire = await overTcp(broker)
    wire.sendBytes(bytes)
    await wire.closed
  }
})

test("a crash closes the connections of the port, and the port works again after the restart", async () => {
  await using broker = await createBroker({ port: 0, topics: { t: 1 } })
  const wire = await overTcp(broker)
  await broker.crash()
  await wire.closed
  await broker.restart()
  const again = await overTcp(broker)
  const { topics } = await again.send(metadata, 12, {
    topics: [{ name: "t", topicId: "AAAAAAAAAAAAAAAAAAAAAA" }],
    allowAutoTopicCreation: false,
    includeTopicAuthorizedOperations: false,
    includeClusterAuthorizedOperations: false,
  })
  assert.equal(topics[0]!.errorCode, 0)
  again.close()
})

test("large records pass unchanged, in memory and through the port", async () => {
  await using broker = await createBroker({ port: 0, topics: { t: { configs: { "max.message.bytes": 8 << 20 } } } })
  const value = Buffer.from(Array.from({ length: 3 << 20 }, (_, index) => (index * 31 + (index >> 8)) & 0xff))
  const wire = await overTcp(broker)
  const answer = await wire.send(produce, 9, produceRequest(batchOf([value.toString("latin1")])))
  assert.equal(answer.responses[0]!.partitionResponses[0]!.errorCode, 0)
  await broker
    .client()
    .producer({ maxRequestBytes: 4 << 20 })
    .send({ topic: "t", value })
  const [, second] = await broker.records("t")
  assert.ok(second!.value!.equals(value))
  wire.close()
})

test("if records are acknowledged before they are on disk, a simulation finds the record that a power cut lost", async () => {
  const settings = { "ottla.flush.policy": "memory" }
  const losing = simulate(
    { seeds: 50, settings, topics: { t: 1 } },
    async ({ client, faults, broker, sleep, random }) => {
      const producer = client().producer()
      faults.begin({ kills: false, partitions: false, delays: false, resets: false })
      const acknowledged: string[] = []
      for (let index = 0; index < 20; index++) {
        await producer.send({ topic: "t", value: `${index}` })
        acknowledged.push(`${index}`)
        await sleep(random.int(300))
      }
      await faults.end()
      const read = new Set((await broker.records("t")).map(({ value }) => String(value)))
      for (const value of acknowledged) assert.ok(read.has(value), `${value} is lost`)
    },
  )
  await assert.rejects(losing, /^SimulationError: seed \d+: \d+ is lost\n(.*\n)*.*power cut/)
})

test("a streams group gets its tasks without a delay, and is described with their partitions", async () => {
  await using broker = await createBroker({ port: 0, topics: { t: 2 } })
  const wire = await overTcp(broker)
  await coordinated(wire)
  await wire.send(streamsGroupHeartbeat, 0, join("g", "m", topologyOf({ sourceTopics: ["t"] })))
  const { state, members } = await broker.until.groupStable("g", 1, { timeout: hangMs })
  assert.deepEqual([state, members[0]!.assignment], ["Stable", [{ topic: "t", partitions: [0, 1] }]])
  wire.close()
})
