import assert from "node:assert/strict"
import { acknowledgeTypes, deadRecordsMax } from "../../broker/share/delivery-window.js"
import { zeroUuid } from "../../core/base/ids.js"
import { kafkaLetterReasons, kafkaLetterSettings } from "../../core/config/kafka-letters.js"
import { Errors } from "../../core/protocol/errors.js"
import { fetch } from "../../core/protocol/messages/fetch.js"
import { describeJobs } from "../../core/protocol/messages/queue-jobs.js"
import { batchesIn, buildBatch, recordsOf } from "../../core/protocol/record-batch.js"
import type { BrokerWorld } from "./fixtures/broker-world.js"
import { range } from "./fixtures/share-member.js"
import { type Queue, rule } from "./fixtures/share-rule.js"

const { accept, gap, release, reject } = acknowledgeTypes
const { topic: topicName, copiesRecord, isEnabled, prefix, createsTopics } = kafkaLetterSettings
const { rejected, exhausted } = kafkaLetterReasons
const [brokerResource, groupResource] = [4, 32]
const enabled = { [isEnabled]: "true" }
/** Longer than the pause after a failed write. */
const retryMs = 11_000

const letterRule = (name: string, story: (q: Queue, t: BrokerWorld) => Promise<void>, group = {}) =>
  rule(name, story, { [topicName]: "dlq.t", "share.delivery.count.limit": "2", ...group })

/** The key, the value and the values of all headers. */
async function letters(t: BrokerWorld, partition = 0, topic = "dlq.t"): Promise<string[]> {
  await t.passTime(100)
  const partitions = [{ partition, fetchOffset: 0, partitionMaxBytes: 8 << 20 }]
  const request = fetch.request.create({
    maxWaitMs: 0,
    minBytes: 0,
    topics: [{ topic, topicId: zeroUuid, partitions }],
  })
  const bytes = (await t.client.send(fetch, 12, request)).responses[0]!.partitions[0]!.records as Buffer
  return [...batchesIn(bytes)]
    .flatMap(({ start }) => [...recordsOf(bytes, start)])
    .map(({ key, value, headers }) => [key, value, ...headers.map((each) => each.value)].map(String).join(" "))
}

async function held(q: Queue) {
  await q.t.passTime(retryMs)
  const partitions = [{ topicId: q.topicId, partition: 0 }]
  const { awaitingLetter, obstacle } = (await q.t.client.send(describeJobs, 0, { groupId: "g", partitions }))
    .partitions[0]!
  return `${awaitingLetter} ${obstacle}`
}

async function rejectAll(q: Queue, partition = 0): Promise<void> {
  const member = await q.member([partition])
  const { firstOffset, lastOffset } = (await member.fetch()).responses[0]!.partitions[0]!.acquiredRecords[0]!
  assert.equal(await member.leave(range(firstOffset, lastOffset, reject)), Errors.NONE)
}

const job = (value: string): Buffer => {
  const records = [{ key: Buffer.from("k"), value: Buffer.from(value), headers: [{ key: "h", value: null }] }]
  return buildBatch({ records, timestamp: 1000 })
}

letterRule("a rejection, a last release and a last lock that expires each give one letter", async (q, t) => {
  await t.createTopic("dlq.t", 1, enabled)
  await q.produce(5)
  const member = await q.member()
  await member.take(5)
  await member.acknowledge(range(0, 4, accept, gap, reject, release, release))
  assert.equal(await member.take(5), "3-4:2")
  await member.acknowledge(range(3, 3, release))
  await t.passTime(31_000)
  const expected = [`2 g 1 ${rejected}`, `3 g 2 ${exhausted}`, `4 g 2 ${exhausted}`]
  assert.deepEqual(
    await letters(t),
    expected.map((text) => `null null t 0 ${text}`),
  )
  assert.equal((await q.summary()).startOffset, 5)
})

letterRule(
  "a copy has the key and the value if they fit, never the headers, and the partition of its record",
  async (q, t) => {
    await t.createTopic("dlq.t", 3, { ...enabled, "max.message.bytes": "1000" })
    for (const value of ["small", "x".repeat(2000)]) await t.produce(job(value), { partition: 1 })
    await rejectAll(q, 1)
    assert.deepEqual(await letters(t, 1), [`k small t 1 0 g 1 ${rejected}`, `null null t 1 1 g 1 ${rejected}`])
  },
  { [copiesRecord]: "true" },
)

letterRule(
  "a rejected record waits through crashes until its topic exists, allows letters and has the prefix",
  async (q, t) => {
    await q.produce(1)
    await rejectAll(q)
    assert.match(await held(q), /^1 .*does not begin with "dlq\."/)
    await t.alter(brokerResource, "", { [prefix]: "" })
    await t.crash("power")
    assert.equal(await (await q.member()).take(1), "")
    assert.match(await held(q), /^1 .*the topic dead is missing/)
    await t.createTopic("dead")
    assert.match(await held(q), /^1 .*needs errors.deadletterqueue.group.enable=true/)
    await t.alterTopic("dead", enabled)
    assert.equal(await held(q), "0 null")
    assert.deepEqual(await letters(t, 0, "dead"), [`null null t 0 0 g 1 ${rejected}`])
  },
  { [topicName]: "dead" },
)

letterRule(
  "the broker creates the topic if its setting allows that, also after the last member has left",
  async (q, t) => {
    await q.produce(1)
    await rejectAll(q)
    await t.passTime(200_000)
    await t.alter(brokerResource, "", { [createsTopics]: "true" })
    await t.passTime(retryMs)
    assert.equal((await letters(t)).length, 1)
  },
)

letterRule("other records pass those that wait for letters, until very many wait", async (q, t) => {
  await q.produce(...Array.from({ length: 2 * (deadRecordsMax / 1000) + 1 }, () => 1000))
  const member = await q.member()
  for (let first = 0; first < 2 * deadRecordsMax; first += 1000) {
    assert.equal(await member.take(1000), `${first}-${first + 999}:1`)
    await member.acknowledge(range(first, first + 999, first % 2000 === 0 ? accept : reject))
  }
  assert.equal(await member.take(1000), "")
  await t.crash("kill")
  const next = await q.member()
  assert.equal(await next.take(1000), "")
  await t.createTopic("dlq.t", 1, enabled)
  assert.equal(await next.take(1000, { maxWaitMs: retryMs }), "20000-20999:1")
  assert.equal((await letters(t)).length, deadRecordsMax)
})

letterRule("the removal of the setting archives the waiting records, with a warning", async (q, t) => {
  await q.produce(2)
  await rejectAll(q)
  await t.alter(groupResource, "g", { [topicName]: null })
  assert.equal(await held(q), "0 null")
  assert.equal((await q.summary()).startOffset, 2)
  assert.ok(t.world.logLines.some(({ message }) => message.startsWith("records get no dead letters")))
})

letterRule(
  "a job of a queue gets the queue's letter once, while it waits for Kafka's",
  async (q, t) => {
    await t.produce(job("v"))
    const member = await q.member()
    for (const _ of [1, 2]) {
      await member.take(1)
      await member.acknowledge(range(0, 0, release))
    }
    assert.match(await held(q), /^1 .*dlq\.t is missing/)
    await t.createTopic("dlq.t", 1, enabled)
    assert.equal(await held(q), "0 null")
    assert.deepEqual(await t.readAll("g.dead-letters"), ["v"])
    assert.deepEqual(await letters(t), [`null null t 0 0 g 2 ${exhausted}`])
  },
  { "ottla.queue.topics": "t" },
)

letterRule("a group cannot name an internal topic", async (_, t) => {
  const { errorCode } = await t.alter(groupResource, "g", { [topicName]: " __consumer_offsets" })
  assert.equal(errorCode, Errors.INVALID_CONFIG)
})
