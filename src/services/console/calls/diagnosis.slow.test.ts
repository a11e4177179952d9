import assert from "node:assert/strict"
import { test } from "node:test"
import { ClientCore } from "../../../client/core.js"
import { consumerGroupHeartbeat } from "../../../core/protocol/messages/consumer-group-heartbeat.js"
import { explainGroup, textOf } from "../../../programs/cli/group/explain.js"
import { type ConsoleCaller, inConsoleWorld } from "../fixtures/console-world.js"

const settings = {
  "group.initial.rebalance.delay.ms": "0",
  "offsets.topic.num.partitions": "2",
  "transaction.state.log.num.partitions": "1",
  "share.coordinator.state.topic.num.partitions": "1",
}

/** Each partition of "t" has three records. */
const inWorld = (partitions: number, story: (c: ConsoleCaller, client: ClientCore) => Promise<void>) =>
  inConsoleWorld(
    async (c) => {
      const { t } = c.g
      await t.createTopic("t", partitions)
      await using client = new ClientCore(t.clients.env, { bootstrap: `${t.node.address}:9092` })
      const records = Array.from({ length: 3 * partitions }, (_, at) => ({ value: "v", partition: at % partitions }))
      await client.producer().sendAll(records.map((each) => ({ topic: "t", ...each })))
      await story(c, client)
    },
    { settings },
  )

const at = (offset: bigint, partition = 0) => ({ topic: "t", partition, offset })
const findings = async (c: ConsoleCaller, group = "g") => (await c.call("groups.describe", { group })).findings

test("a member that waits for the offsets of an open transaction blames no record, and both name each other", () =>
  inWorld(2, async (c, client) => {
    for (const group of ["g", "other"]) await client.admin().alterGroupOffsets(group, [at(1n), at(1n, 1)])
    const transaction = await client.producer({ transactionalId: "pay" }).begin()
    await transaction.sendOffsets({ groupId: "g", offsets: [at(2n)] })
    assert.deepEqual(
      await client.consumer({ group: "g", topics: ["t"], from: "earliest" }).poll({ timeout: 20_000 }),
      [],
    )
    const [finding, ...others] = await findings(c)
    assert.deepEqual(
      [finding!.title, finding!.transactionalIds, finding!.records, others],
      ["Offsets in an open transaction", ["pay"], undefined, []],
    )
    assert.match(textOf("g", await explainGroup(client.admin(), "g"), 0), /\nOffsets in an open .* ids: pay\./)
    assert.deepEqual((await c.call("transactions.describe", { id: "pay" })).groups, ["g"])
    await transaction.abort()
  }))

test("the record at which members die again and again is named also while the group waits for a dead one", () =>
  inWorld(1, async (c, client) => {
    const { t } = c.g
    await client.admin().alterGroupOffsets("g", [at(1n)])
    const samples: boolean[] = []
    for (const memberId of ["a", "b", "c", "d"]) {
      const join = {
        groupId: "g",
        memberId,
        rebalanceTimeoutMs: 60_000,
        subscribedTopicNames: ["t"],
        topicPartitions: [],
      }
      for (let memberEpoch = 0, hasPartition = false; !hasPartition;) {
        const answer = await t.client.send(consumerGroupHeartbeat, 1, { ...join, memberEpoch })
        assert.equal(answer.errorCode, 0)
        memberEpoch = answer.memberEpoch
        hasPartition = (answer.assignment?.topicPartitions.length ?? 0) > 0
        await t.passTime(4000)
        const named = (await findings(c)).some(
          ({ text, records }) => /may fail at/.test(text) && records![0]!.offset === 1,
        )
        if (memberId === "d") samples.push(named)
      }
    }
    assert.ok(samples.length > 5 && samples.every(Boolean), `${samples}`)
  }))

test("restarts blame no record while the group advances", () =>
  inWorld(1, async (c, client) => {
    await client.producer().sendAll(Array.from({ length: 9 }, () => ({ topic: "t", value: "v" })))
    for (let runs = 0; runs < 5; runs++) {
      await using member = client.consumer({ group: "g", topics: ["t"], from: "earliest" })
      await member.poll({ max: 1, timeout: 5000 })
      await member.commit()
      await c.g.t.passTime(5000)
    }
    assert.doesNotMatch((await findings(c)).map(({ text }) => text).join(), /may fail/)
  }))

const queueOptions = { group: "q", topics: ["t"], from: "earliest" } as const
const listed = async (c: ConsoleCaller) => (await c.call("queues.list", {})).rows[0]!

async function failAll(c: ConsoleCaller, client: ClientCore, options: object): Promise<void> {
  await using queue = client.queue(queueOptions)
  const stop = new AbortController()
  const running = queue.run(() => assert.fail("no"), { retry: { attempts: 1 }, ...options, signal: stop.signal })
  await c.g.t.passTime(10_000)
  stop.abort()
  await running
}

test("the dead letters of a deleted topic are counted", () =>
  inWorld(1, async (c, client) => {
    await failAll(c, client, {})
    await client.admin().deleteTopics(["t"])
    await c.g.t.passTime(10_000)
    assert.equal((await listed(c)).jobs!.dead, 3)
    assert.deepEqual(
      (await client.admin().describeJobs("q")).map(({ topic, dead }) => [topic, dead]),
      [["t", 3]],
    )
  }))

test("if a function chooses the topics of dead letters, their number is only a lower limit", () =>
  inWorld(1, async (c, client) => {
    await c.g.t.createTopic("failed")
    await failAll(c, client, { deadLetterTopic: () => "failed" })
    assert.equal((await listed(c)).jobs!.hasMoreDead, true)
    assert.ok((await findings(c, "q")).some(({ title }) => title === "Dead letters unknown"))
    await failAll(c, client, {})
    assert.equal((await listed(c)).jobs!.hasMoreDead, false)
  }))

test("the list of queues warns of jobs behind an open transaction, and of retries without a worker", () =>
  inWorld(1, async (c, client) => {
    await failAll(c, client, { retry: { attempts: 2, delay: "1h" } })
    assert.deepEqual((await listed(c)).reason, { title: "No members", tone: "warn" })
    const transaction = await client.producer({ transactionalId: "pay" }).begin()
    await transaction.send({ topic: "t", value: "v" })
    assert.deepEqual((await listed(c)).reason, { title: "Jobs are held up", tone: "warn" })
    await transaction.abort()
  }))

test("complete dead letters have their whole reason and value", () =>
  inWorld(1, async (c, client) => {
    const value = `{ "a": "${"x".repeat(1000)}" }`
    await client.producer().send({ topic: "t", value })
    await failAll(c, client, {})
    const { rows } = await c.call("letters.list", { group: "q", isComplete: true })
    assert.deepEqual(rows!.at(-1)!.whole, { key: null, reason: rows![0]!.message, value })
  }))
