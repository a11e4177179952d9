import assert from "node:assert/strict"
import { test } from "node:test"
import { apis } from "../../../core/protocol/messages/index.js"
import { type BrokerWorld, inBrokerWorld } from "../../../programs/node/fixtures/broker-world.js"
import { ClientCore } from "../../core.js"
import { withOlderBrokers } from "../../fixtures/older-brokers.js"
import { committedOf, recreate, valuesOf } from "../../fixtures/recreated-topic.js"
import { callOf } from "../../handlers/call.js"

const [old, fresh] = [
  { name: "old", counts: [5] },
  { name: "new", counts: [7] },
]
const member = { group: "g", topics: ["t"], from: "earliest", autoCommit: false } as const
const endOfOld = [{ topic: "t", partition: 0, offset: 5n }]
const latest = Object.fromEntries(apis.map(({ name, maxVersion }) => [name, maxVersion]))
const brokers = { "topic ids": latest, "topic names": { ...latest, OffsetCommit: 9, OffsetFetch: 9 } }
const texts = (records: readonly { value: Buffer | null }[]): string[] => records.map(({ value }) => String(value))

const inWorld = (story: (t: BrokerWorld, client: ClientCore) => Promise<void>, offered = latest): Promise<void> =>
  inBrokerWorld(
    async (t) => {
      const env = withOlderBrokers(t.clients.env, offered)
      await using client = new ClientCore(env, {
        bootstrap: `${t.node.address}:9092`,
        logger: {},
        allowAutoTopicCreation: false,
      })
      await recreate(t, old)
      await story(t, client)
    },
    {
      settings: {
        "group.initial.rebalance.delay.ms": "0",
        "offsets.topic.num.partitions": "1",
        "transaction.state.log.num.partitions": "1",
      },
    },
  )

for (const groupProtocol of ["classic", "consumer"] as const) {
  for (const [kind, offered] of Object.entries(brokers))
    test(`${groupProtocol}: a commit with ${kind} stores no offset of the deleted topic, also if no fetch has shown the change`, () =>
      inWorld(async (t, client) => {
        const consumer = client.consumer({ ...member, groupProtocol })
        assert.equal((await consumer.poll()).length, 5)
        consumer.pause("t")
        await t.passTime(1_000)
        await recreate(t, fresh)
        await Promise.all([consumer.commit(endOfOld), consumer.commit()])
        assert.deepEqual(await committedOf(t), [])
        await consumer.poll({ timeout: "6s" })
        await assert.rejects(consumer.commit(endOfOld), /created again/)
        consumer.resume("t")
        assert.deepEqual(texts(await consumer.poll({ timeout: "10s" })), valuesOf(fresh))
        await consumer.commit()
        assert.deepEqual(await committedOf(t), [7])
      }, offered))

  test(`${groupProtocol}: a transaction with offsets of the deleted topic is aborted, and process continues`, () =>
    inWorld(async (t, client) => {
      await t.createTopic("results")
      const consumer = client.consumer({ ...member, groupProtocol })
      const stop = new AbortController()
      const seen: string[] = []
      const processed = client.producer({ transactionalId: "x" }).process(
        consumer,
        async (records, transaction) => {
          await transaction.sendAll(records.map(({ value }) => ({ topic: "results", value })))
          if (seen.push(...texts(records)) > 5) return stop.abort()
          consumer.pause("t")
          await t.passTime(1_000)
          await recreate(t, fresh)
        },
        { signal: stop.signal, max: 10 },
      )
      await t.passTime(12_000)
      assert.deepEqual(await committedOf(t), [0])
      consumer.resume("t")
      await processed
      assert.deepEqual(seen, [...valuesOf(old), ...valuesOf(fresh)])
      assert.deepEqual(await committedOf(t), [7])
    }))
}

test("a group that starts at the end commits the start of the new topic at once, for the next member", () =>
  inWorld(async (t, client) => {
    const consumer = client.consumer({ ...member, from: "latest", autoCommit: true, autoCommitInterval: "1h" })
    await consumer.poll({ timeout: "2s" })
    await recreate(t, fresh)
    await t.passTime(2_000)
    assert.deepEqual(await committedOf(t), [0])
  }))

test("a handler that runs while its topic is created again keeps the id of the topic of its record", () =>
  inWorld(async (t, client) => {
    const consumer = client.consumer({ ...member, autoCommit: true })
    const ids = new Map<string, string | undefined>()
    await consumer.run(async ({ value }, context) => {
      if (String(value) === "old 0 4") await recreate(t, fresh).then(() => t.passTime(2_000))
      ids.set(String(value), callOf(context)!.topicId)
      if (ids.size === 12) void consumer.close()
    })
    assert.equal(ids.get("old 0 4"), ids.get("old 0 0"))
    assert.notEqual(ids.get("new 0 0"), ids.get("old 0 0"))
  }))
