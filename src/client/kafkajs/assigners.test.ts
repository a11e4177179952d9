import assert from "node:assert/strict"
import { test } from "node:test"
import { ClientCore } from "../core.js"
import { AssignerProtocol } from "./assigner-protocol.js"
import { type Assigner, type PartitionAssigner, PartitionAssigners } from "./assigners.js"
import type { Consumer } from "./consumer.js"
import type { ConsumerConfig } from "./consumer-types.js"
import type { EventPayloads } from "./event-payloads.js"
import { inWorld, produce, type Stage, until } from "./fixtures/stage.js"

const { MemberAssignment, MemberMetadata } = AssignerProtocol

interface Member {
  readonly consumer: Consumer
  readonly values: string[]
  readonly joins: EventPayloads["consumer.group_join"][]
  readonly crashes: EventPayloads["consumer.crash"][]
}

async function join({ kafka }: Stage, config: Partial<ConsumerConfig> = {}, topics = ["t"]): Promise<Member> {
  const consumer = kafka.consumer({ groupId: "g", ...config })
  const member: Member = { consumer, values: [], joins: [], crashes: [] }
  consumer.on("consumer.group_join", ({ payload }) => member.joins.push(payload))
  consumer.on("consumer.crash", ({ payload }) => member.crashes.push(payload))
  await consumer.connect()
  await consumer.subscribe({ topics, fromBeginning: true })
  await consumer.run({ eachMessage: async ({ message }) => void member.values.push(String(message.value)) })
  return member
}

const partitionsOf = ({ joins }: Member): Record<string, number[]> | undefined => joins.at(-1)?.memberAssignment

async function leave(...members: Member[]): Promise<void> {
  for (const { consumer } of members) await consumer.disconnect()
}

/** Offers only the name of kafkajs and assigns as kafkajs does. */
const likeKafkajs = {
  partitionAssigners: [(args) => PartitionAssigners.roundRobin(args)],
} satisfies Partial<ConsumerConfig>

const changed =
  (changes: Partial<Assigner>): PartitionAssigner =>
  (args) => ({ ...PartitionAssigners.roundRobin(args), ...changes })

for (const [leader, configs] of [
  ["kafkajs", [likeKafkajs, {}]],
  ["Ottla", [{}, likeKafkajs]],
] as const)
  test(`members with the default assigner share a group with members of kafkajs, and ${leader} leads it`, () =>
    inWorld(async (stage) => {
      await stage.t.createTopic("t", 2)
      const [a, b] = [await join(stage, configs[0]), await join(stage, configs[1])]
      await until(stage.t, () => a.joins.length === 2)
      assert.deepEqual([partitionsOf(a)?.t?.length, partitionsOf(b)?.t?.length], [1, 1])
      assert.deepEqual([a.joins[1]?.isLeader, b.joins[0]?.groupProtocol], [true, "RoundRobinAssigner"])
      assert.equal((await b.consumer.describeGroup()).protocol, "RoundRobinAssigner")
      await leave(a)
      for (const partition of [0, 1]) await produce(stage.kafka, ["v"], partition)
      await until(stage.t, () => b.values.length === 2)
      await leave(b)
    }))

for (const isFirst of [true, false])
  test(`members with the default assigner share a group with a member that offers only roundrobin and joins ${isFirst ? "first" : "last"}`, () =>
    inWorld(async (stage) => {
      const { t } = stage
      await t.createTopic("t", 2)
      const client = new ClientCore(t.clients.env, { bootstrap: `${t.node.address}:9092` })
      const early = isFirst ? undefined : await join(stage)
      const other = client.consumer({ group: "g", topics: ["t"], assignors: ["roundrobin"], from: "latest" })
      await until(t, () => other.assignment.length > 0)
      const member = early ?? (await join(stage))
      await until(t, () => other.assignment.length === 1 && partitionsOf(member)?.t?.length === 1)
      assert.equal(member.joins.at(-1)?.groupProtocol, "roundrobin")
      await client.close()
      await leave(member)
    }))

test("with the default assigner, each member gets the topics that it subscribes to", () =>
  inWorld(async (stage) => {
    for (const topic of ["t", "u"]) await stage.t.createTopic(topic, 2)
    const [a, b] = [await join(stage), await join(stage, likeKafkajs, ["u"])]
    await until(stage.t, () => a.joins.length === 2)
    assert.deepEqual([partitionsOf(a), partitionsOf(b)], [{ t: [0, 1] }, { u: [0, 1] }])
    await leave(a, b)
  }))

test("a member reports topics that it gets without a subscription, and does not read them", () =>
  inWorld(async (stage) => {
    for (const topic of ["t", "u"]) await stage.t.createTopic(topic, 2)
    const [a, b] = [await join(stage, likeKafkajs), await join(stage, {}, ["u"])]
    const reported: string[][] = []
    b.consumer.on("consumer.received_unsubscribed_topics", ({ payload }) => reported.push(payload.topicsNotSubscribed))
    await stage.t.passTime(100)
    await leave(await join(stage))
    await until(stage.t, () => reported.length > 0)
    assert.deepEqual([reported[0], partitionsOf(b)], [["t"], {}])
    assert.ok(stage.logged.some(({ log }) => log.message.includes("does not subscribe")))
    await leave(a, b)
  }))

for (const [code, config, settings] of [
  ["INCONSISTENT_GROUP_PROTOCOL", { partitionAssigners: [PartitionAssigners.range] }, {}],
  ["GROUP_MAX_SIZE_REACHED", {}, { "group.max.size": "1" }],
] as const)
  test(`a member that is refused with ${code} reports each attempt, and reads when the group accepts it`, () =>
    inWorld(
      async (stage) => {
        await stage.t.createTopic()
        const a = await join(stage, config as Partial<ConsumerConfig>)
        const b = await join(stage)
        await stage.t.passTime(20_000)
        assert.ok(b.crashes.length > 2 && b.crashes.length < 10, `${b.crashes.length} crashes`)
        for (const { error, restart } of b.crashes)
          assert.deepEqual(
            [error.name, (error as { type?: string }).type, restart],
            ["KafkaJSProtocolError", code, true],
          )
        await leave(a)
        await produce(stage.kafka, ["v"])
        await until(stage.t, () => b.values.length === 1)
        await leave(b)
      },
      { settings },
    ))

test("a refused member stops if restartOnFailure returns false, and can be disconnected while it waits", () =>
  inWorld(async (stage) => {
    await stage.t.createTopic()
    const a = await join(stage, { partitionAssigners: [PartitionAssigners.range] })
    const [b, c] = [await join(stage, { retry: { restartOnFailure: async () => false } }), await join(stage)]
    await leave(c, a)
    await stage.t.passTime(60_000)
    assert.deepEqual([b.crashes.map(({ restart }) => restart), b.joins, c.joins], [[false], [], []])
  }))

test("a custom assigner gets the group, the user data of all members and the metadata, and decides", () =>
  inWorld(async (stage) => {
    await stage.t.createTopic("t", 3)
    await stage.t.createTopic("other", 2)
    await produce(stage.kafka, ["v"], 2)
    const seen: unknown[] = []
    const wants =
      (wanted: number[]): PartitionAssigner =>
      ({ cluster, groupId, logger }) => ({
        name: "Wishes",
        version: 1,
        protocol({ topics }) {
          const userData = Buffer.from(JSON.stringify(wanted))
          return { name: this.name, metadata: MemberMetadata.encode({ version: this.version, topics, userData }) }
        },
        async assign({ members, topics }) {
          await cluster.addTargetTopic("other")
          logger.debug("assigns")
          const { brokers } = await cluster.metadata()
          seen.splice(0, seen.length, groupId, topics, brokers.length, cluster.getNodeIds().length)
          seen.push(["t", "other", "none"].map((topic) => cluster.findTopicPartitionMetadata(topic).length))
          seen.push(Object.values(cluster.findLeaderForPartitions("t", [0, 2, 7])))
          seen.push(await cluster.fetchTopicsOffset([{ topic: "t", partitions: [{ partition: 2 }] }]))
          return members.map(({ memberId, memberMetadata }) => {
            const t = JSON.parse(String(MemberMetadata.decode(memberMetadata)?.userData)) as number[]
            return { memberId, memberAssignment: MemberAssignment.encode({ version: 1, assignment: { t } }) }
          })
        },
      })
    const a = await join(stage, { partitionAssigners: [wants([1])] })
    const b = await join(stage, { partitionAssigners: [wants([0, 2])] })
    await until(stage.t, () => a.joins.length === 2 && b.values.length === 1)
    assert.deepEqual(
      [partitionsOf(a), partitionsOf(b), b.joins[0]?.groupProtocol],
      [{ t: [1] }, { t: [0, 2] }, "Wishes"],
    )
    const ends = [{ topic: "t", partitions: [{ partition: 2, offset: "1" }] }]
    assert.deepEqual(seen, ["g", ["t"], 1, 1, [3, 2, 0], [[0, 2]], ends])
    await leave(a, b)
  }))

const throws = (thrown: unknown) => (): never => {
  throw thrown
}

const faults: readonly [string, Partial<Assigner>, RegExp, boolean][] = [
  ["assign rejects", { assign: () => Promise.reject(new Error("no")) }, /has failed in assign: no/, true],
  ["assign throws an object", { assign: throws({ code: 7 }) }, /has failed in assign: .*code: 7/, true],
  ["assign has a mistake", { assign: throws(new TypeError("no")) }, /has failed in assign: no/, false],
  ["assign never ends", { assign: () => new Promise(() => {}) }, /has not finished within 30000 ms/, true],
  ["assign returns nothing", { assign: async () => undefined as never }, /must return an array/, false],
  ["protocol throws", { protocol: throws(new Error("no")) }, /has failed in protocol: no/, true],
  ["protocol has another name", { protocol: () => ({ name: "x", metadata: Buffer.alloc(0) }) }, /must return/, false],
]

for (const [what, changes, message, restart] of faults)
  test(`if ${what}, the consumer crashes with the assigner's name, and the group does not wait for it`, () =>
    inWorld(async (stage) => {
      await stage.t.createTopic()
      const a = await join(stage, { partitionAssigners: [changed(changes)], retry: { initialRetryTime: 10_000 } })
      assert.match(a.crashes[0]?.error.message ?? "", /partition assigner "RoundRobinAssigner"/)
      assert.match(a.crashes[0]?.error.message ?? "", message)
      assert.equal(a.crashes[0]?.restart, restart)
      const b = await join(stage)
      assert.ok(b.joins[0]!.duration < 1_000)
      await leave(a, b)
    }))

test("a consumer can be disconnected while its assigner hangs", () =>
  inWorld(async ({ t, kafka }) => {
    await t.createTopic()
    let isCalled = false
    const assign = (): Promise<never> => new Promise(() => void (isCalled = true))
    const consumer = kafka.consumer({ groupId: "g", partitionAssigners: [changed({ assign })] })
    await consumer.connect()
    await consumer.subscribe({ topic: "t" })
    const running = consumer.run()
    await until(t, () => isCalled)
    const beganMs = t.world.nowMs
    await Promise.all([consumer.disconnect(), running])
    assert.ok(t.world.nowMs - beganMs < 1_000)
  }))

test("a consumer without topics joins its group, and reports a rebalance like any other member", () =>
  inWorld(async (stage) => {
    await stage.t.createTopic()
    const a = await join(stage, {}, [])
    let rebalances = 0
    a.consumer.on("consumer.rebalancing", () => rebalances++)
    const b = await join(stage)
    await until(stage.t, () => a.joins.length === 2)
    assert.deepEqual([partitionsOf(a), partitionsOf(b), rebalances], [{}, { t: [0] }, 1])
    await leave(a, b)
  }))

test("an entry of partitionAssigners that is no assigner is refused when the consumer is created", () =>
  inWorld(async ({ kafka }) => {
    for (const partitionAssigners of [[], ["range"], [null], [() => undefined], [() => ({ name: "x" })]])
      assert.throws(() => kafka.consumer({ groupId: "g", partitionAssigners: partitionAssigners as never }), {
        name: "KafkaJSNonRetriableError",
        message: /^partitionAssigners: /,
      })
  }))
