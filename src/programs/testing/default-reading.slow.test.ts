/** Checks where readers with default options start and end, and what they get of transactions and deleted topics. */
import assert from "node:assert/strict"
import { test } from "node:test"
import type { ClientCore } from "../../client/core.js"
import { type ConsumerConfig, type ConsumerRecord, string, topic } from "../../client/index.js"
import { topology } from "../../streams/index.js"
import { type Broker, type BrokerOptions, createBroker } from "./index.js"

const valuesOf = (records: readonly ConsumerRecord[]): string[] => records.map(({ value }) => String(value))

async function readAll(client: ClientCore, config: ConsumerConfig = {}): Promise<string[]> {
  const records: ConsumerRecord[] = []
  for await (const record of client.consumer({ topics: ["t"], until: "latest", ...config })) records.push(record)
  return valuesOf(records)
}

function story(name: string, run: (broker: Broker, client: ClientCore) => Promise<void>, more?: BrokerOptions): void {
  test(name, async () => {
    await using broker = await createBroker({ topics: { t: 1 }, clock: "manual", ...more })
    await run(broker, broker.client({ logger: {} }))
  })
}

/** Lets the time pass until the work has ended. */
async function ended<T>(broker: Broker, work: Promise<T>): Promise<T> {
  let hasEnded = false
  const end = () => (hasEnded = true)
  work.then(end, end)
  await broker.until.is("the work has ended", () => hasEnded, { timeout: "3m" })
  return work
}

function runQueue(client: ClientCore, config: object = {}): string[] {
  const values: string[] = []
  void client.queue({ group: "q", topics: ["t"], ...config }).run(({ value }) => values.push(String(value)))
  return values
}

story("a queue runs the jobs that were sent before its first worker", async (broker, client) => {
  await broker.produce("t", "a", "b")
  const values = runQueue(client)
  await broker.until.is("both have run", () => values.length === 2)
})

for (const chooser of ["program", "group"])
  story(`a queue starts at the end if the ${chooser} has chosen that`, async (broker, client) => {
    await broker.produce("t", "old")
    const changes = [{ name: "share.auto.offset.reset", value: "latest" }]
    if (chooser === "group") await client.admin().incrementalAlterConfigs([{ type: "group", name: "q", changes }])
    const queue = client.queue({ group: "q", topics: ["t"], from: chooser === "program" ? "latest" : undefined })
    await ended(broker, queue.ready())
    await broker.produce("t", "new")
    const deliveries = await ended(broker, queue.receive({ max: 10 }))
    assert.deepEqual(valuesOf(deliveries.map(({ record }) => record)), ["new"])
  })

story(
  "a queue whose definition the brokers refuse starts at its first job through a setting",
  async (broker, client) => {
    await broker.produce("t", "a")
    broker.faults.on({ api: "DescribeCluster" }, { error: "UNSUPPORTED_VERSION" })
    const values = runQueue(client)
    await broker.until.is("it has run", () => values.length === 1)
    const keys = ["share.auto.offset.reset"]
    const [own] = await client.admin().describeConfigs([{ type: "group", name: "q", keys }])
    assert.equal(own!.error ?? own!.configs[0]!.value, "earliest")
  },
)

story("a consumer with a group must say from or until", async (_, client) => {
  // @ts-expect-error: the type requires it too
  assert.throws(() => client.consumer({ group: "g", topics: ["t"] }), { name: "ConfigError", message: /^from: say/ })
})

story("a start or an end in seconds or microseconds is refused", async (_, client) => {
  const topics = ["t"]
  assert.throws(() => client.consumer({ topics, from: { timestamp: 1.8e15 } }), /from: .* looks like microseconds/)
  assert.throws(() => client.consumer({ topics, until: { timestamp: 1.8e9 } }), /until: .* looks like seconds/)
  const consumer = client.consumer({ partitions: [{ topic: "t", partition: 0 }] })
  assert.throws(() => consumer.seek("t", 0, { timestamp: 1.8e9 }), /seek: .* looks like seconds/)
})

story(
  "a group that starts at the end continues at the oldest record if its next one is deleted",
  async (broker, client) => {
    await broker.produce("t", "deleted", "a", "b")
    await client.admin().alterGroupOffsets("g", [{ topic: "t", partition: 0, offset: 0n }])
    await client.admin().deleteRecords([{ topic: "t", partition: 0, before: 1n }])
    const consumer = client.consumer({ group: "g", topics: ["t"], from: "latest" })
    assert.deepEqual(valuesOf(await ended(broker, consumer.poll({ timeout: "30s" }))), ["a", "b"])
  },
)

story("a consumer, the test broker and a stream application get no aborted record", async (broker, client) => {
  const transaction = await client.producer({ transactionalId: "p" }).begin()
  await transaction.send({ topic: "t", value: "aborted" })
  await transaction.abort()
  await broker.produce("t", "a")
  const copying = topology()
  copying.stream(topic("t", { key: string, value: string })).to(topic("copies", { key: string, value: string }))
  await broker.streams(copying, { group: "app", processingGuarantee: "at_least_once" })
  await broker.until.records("copies", 1)
  const stored = await Promise.all([broker.records("t"), broker.records("copies")])
  assert.deepEqual([await ended(broker, readAll(client)), ...stored.map(valuesOf)], [["a"], ["a"], ["a"]])
})

/** Stores "before", a record of an open transaction, and "behind". */
async function withOpenTransaction(broker: Broker, client: ClientCore) {
  await broker.produce("t", "before")
  const transaction = await client.producer({ transactionalId: "payments", transactionTimeout: "10m" }).begin()
  await transaction.send({ topic: "t", value: "open" })
  await broker.clock.advance("1s")
  await broker.produce("t", "behind")
  return transaction
}

story("a reading up to latest waits for an open transaction, and the test broker does not", async (broker, client) => {
  const transaction = await withOpenTransaction(broker, client)
  const reading = readAll(client)
  await broker.clock.advance("50s")
  assert.deepEqual(valuesOf(await broker.records("t")), ["before"])
  await broker.produce("t", "later")
  await transaction.commit()
  assert.deepEqual(await ended(broker, reading), ["before", "open", "behind"])
})

for (const from of ["earliest", "a time behind it"] as const)
  story(`a reading from ${from} fails after maxBlock, and names the open transaction`, async (broker, client) => {
    await withOpenTransaction(broker, client)
    const reading = readAll(client, { from: from === "earliest" ? from : { timestamp: broker.clock.nowMs } })
    const message = /^t-0 cannot be read to its end: the transaction payments is still open at offset 1 after 60000 ms/
    await assert.rejects(ended(broker, reading), { name: "TimeoutError", message })
  })

story("a start at a time gets no older record of an open transaction", async (broker, client) => {
  const transaction = await withOpenTransaction(broker, client)
  const reading = readAll(client, { from: { timestamp: broker.clock.nowMs } })
  await broker.clock.advance("1s")
  await transaction.commit()
  assert.deepEqual(await ended(broker, reading), ["behind"])
})

const hasOffsets = async (client: ClientCore, group: string): Promise<boolean> =>
  (await client.admin().listGroupOffsets(group)).length > 0
const rarelyChecked = { "offsets.retention.check.interval.ms": String(86_400_000) }

story(
  "the offsets of a group without members last a year",
  async (broker, client) => {
    await client.admin().alterGroupOffsets("g", [{ topic: "t", partition: 0, offset: 0n }])
    await broker.clock.advance("360 days")
    assert.equal(await hasOffsets(client, "g"), true)
    await broker.clock.advance("10 days")
    assert.equal(await hasOffsets(client, "g"), false)
  },
  { settings: rarelyChecked },
)

story(
  "a stream application continues at the copies of offsets that can have expired after a week",
  async (broker, client) => {
    const forever = { configs: { "retention.ms": -1 } }
    const copying = topology()
    copying.stream(topic("kept", { key: string, value: string })).to(topic("copies", { key: string, value: string }))
    await broker.createTopics({ copies: forever, kept: forever })
    await broker.produce("kept", "a")
    const running = await broker.streams(copying, { group: "app" })
    await broker.until.records("copies", 1)
    await running.close()
    await broker.clock.advance("8 days")
    await client.admin().deleteGroups(["app"])
    await broker.produce("kept", "b")
    await broker.streams(copying, { group: "app" })
    await broker.until.groupLag("app")
    assert.deepEqual(valuesOf(await broker.records("copies")), ["a", "b"])
  },
)

const readers = {
  consumer: (client: ClientCore) => client.consumer({ topics: ["t"] }).poll(),
  member: (client: ClientCore) => client.consumer({ group: "g", topics: ["t"], from: "latest" }).poll(),
  queue: async (client: ClientCore) =>
    (await client.queue({ group: "q", topics: ["t"] }).receive()).map((each) => each.record),
}

for (const [name, read] of Object.entries(readers))
  story(
    `a ${name} does not create a deleted topic again, and reads the one that its owner creates`,
    async (broker, client) => {
      const reading = read(client)
      await broker.clock.advance("5s")
      await broker.client().admin().deleteTopics(["t"])
      await broker.clock.advance("10s")
      await broker.createTopics({ t: 6 })
      await broker.produce("t", { partition: 0, value: "new" })
      assert.deepEqual(valuesOf(await ended(broker, reading)), ["new"])
    },
  )

story("a send waits for a deleted topic, and does not create it", async (broker, client) => {
  const producer = client.producer()
  await producer.send({ topic: "t", value: "old" })
  await client.admin().deleteTopics(["t"])
  const sending = producer.send({ topic: "t", partition: 0, value: "new" })
  await broker.clock.advance("10s")
  await broker.createTopics({ t: 6 })
  await ended(broker, sending)
  assert.deepEqual(valuesOf(await broker.records("t")), ["new"])
})

story("a consumer creates its deleted dead-letter topic again", async (broker, client) => {
  const consumer = client.consumer({ group: "g", topics: ["t"], from: "earliest" })
  void consumer.run(() => Promise.reject(new Error("it fails")), { deadLetterTopic: "dead" })
  await broker.produce("t", "a")
  await broker.until.groupLag("g")
  await client.admin().deleteTopics(["dead"])
  await broker.produce("t", "b")
  await broker.until.records("dead", 1)
})
