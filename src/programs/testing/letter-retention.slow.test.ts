import assert from "node:assert/strict"
import { test } from "node:test"
import { hangMs } from "../../../verify/harness/until.js"
import { type Broker, createBroker } from "./index.js"

const topic = "mail.dead-letters"
const dayMs = 86_400_000
const stored = async (broker: Broker): Promise<number> => (await broker.records(topic)).length
const hasWarned = ({ log }: Broker): boolean => log.some(({ message }) => /open dead letters are deleted/.test(message))

/** A running worker, and one open letter. */
async function withLetter(broker: Broker) {
  const client = broker.client({ logger: {} })
  await broker.produce("jobs", "invoice")
  const queue = client.queue({ group: "mail", topics: ["jobs"], from: "earliest" })
  void queue.run(() => Promise.reject(new Error("no")), { retry: { attempts: 1 } })
  await broker.until.groupLag("mail", 0, { timeout: hangMs })
  return { queue, admin: client.admin(), letters: client.deadLetters({ group: "mail" }) }
}

test("an open letter stays for 2, 8 and 40 days while a worker runs, and goes when it is dropped", async () => {
  await using broker = await createBroker({ topics: { jobs: 1 } })
  const { letters } = await withLetter(broker)
  for (const days of [2, 6, 32]) {
    await broker.clock.advance(days * dayMs)
    assert.equal(await letters.count(), 1)
  }
  await letters.drop({ ids: ["0:0"] })
  await broker.clock.advance("1 h")
  assert.deepEqual([await stored(broker), hasWarned(broker)], [0, false])
})

for (const brokers of [1, 3] as const)
  test(`without a worker, a letter stays for 2 and 8 days, and goes with a warning before 40 (${brokers} brokers)`, async () => {
    await using broker = await createBroker({ brokers, topics: { jobs: 1 } })
    await (await withLetter(broker)).queue.close()
    for (const days of [2, 6]) await broker.clock.advance(days * dayMs)
    assert.deepEqual([await stored(broker), hasWarned(broker)], [1, false])
    await broker.clock.advance("32 days")
    assert.deepEqual([await stored(broker), hasWarned(broker)], [0, true])
  })

test("a retention from the topic of the jobs waits too, and a dropped letter stays closed that long", async () => {
  const jobs = { partitions: 1, configs: { "retention.ms": String(20 * dayMs) } }
  await using broker = await createBroker({ topics: { jobs } })
  const { letters } = await withLetter(broker)
  await letters.drop({ ids: ["0:0"] })
  await broker.clock.advance("21 days")
  assert.equal(await stored(broker), 0)
  await broker.produce("jobs", "reminder")
  await broker.until.groupLag("mail", 0, { timeout: hangMs })
  await broker.clock.advance("21 days")
  assert.equal(await stored(broker), 1)
})

test("a retention with which the user has created the topic does not wait", async () => {
  const own = { partitions: 1, configs: { "retention.ms": String(7 * dayMs) } }
  await using broker = await createBroker({ topics: { jobs: 1, [topic]: own } })
  await withLetter(broker)
  await broker.clock.advance("8 days")
  assert.equal(await stored(broker), 0)
})

test("a retention that the user sets later does not wait", async () => {
  await using broker = await createBroker({ topics: { jobs: 1 } })
  const { admin } = await withLetter(broker)
  const changes = [{ name: "retention.ms", value: String(dayMs) }]
  await admin.incrementalAlterConfigs([{ type: "topic", name: topic, changes }])
  await broker.clock.advance("2 days")
  assert.equal(await stored(broker), 0)
})

/** A running consumer, and one open letter. */
async function withConsumerLetter(broker: Broker, deadLetterTopic: string) {
  const client = broker.client({ logger: {} })
  await broker.produce("jobs", "invoice")
  const consumer = client.consumer({ group: "mail", topics: ["jobs"], from: "earliest" })
  void consumer.run(() => Promise.reject(new Error("no")), { deadLetterTopic })
  await broker.until.groupLag("mail", 0, { timeout: hangMs })
  return { consumer, letters: client.deadLetters({ group: "mail", deadLetterTopic }) }
}

for (const [name, retentionDays] of [
  [topic, 7],
  ["failed", 20],
] as const)
  test(`the open letter of a running consumer stays in ${name} for 2, 8 and 40 days, until it is dropped`, async () => {
    const jobs = { partitions: 1, configs: { "retention.ms": String(retentionDays * dayMs) } }
    await using broker = await createBroker({ topics: { jobs } })
    const { letters } = await withConsumerLetter(broker, name)
    for (const days of [2, 6, 32]) {
      await broker.clock.advance(days * dayMs)
      assert.equal(await letters.count(), 1)
    }
    await letters.drop({ ids: ["0:0"] })
    await broker.clock.advance("1 h")
    assert.deepEqual([(await broker.records(name)).length, hasWarned(broker)], [0, false])
  })

test("the letter of a stopped consumer stays for 2 and 8 days, and goes with a warning after its offsets", async () => {
  await using broker = await createBroker({ topics: { jobs: 1 }, settings: { "offsets.retention.minutes": 7 * 1440 } })
  await (await withConsumerLetter(broker, topic)).consumer.close()
  for (const days of [2, 6]) await broker.clock.advance(days * dayMs)
  assert.deepEqual([await stored(broker), hasWarned(broker)], [1, false])
  await broker.clock.advance("32 days")
  assert.deepEqual([await stored(broker), hasWarned(broker)], [0, true])
})

test("other records in a topic with such a name expire as usual", async () => {
  await using broker = await createBroker({ topics: { [topic]: 1 } })
  await broker.produce(topic, "from another program")
  await broker.clock.advance("8 days")
  assert.deepEqual([await stored(broker), hasWarned(broker)], [0, false])
})
