import assert from "node:assert/strict"
import { spawnSync } from "node:child_process"
import { test } from "node:test"
import { hangMs } from "../../../verify/harness/until.js"
import type { ClientCore } from "../../client/core.js"
import { watchedBroker } from "./fixtures/watched-broker.js"
import { type Broker, createBroker } from "./index.js"
import { stallMs } from "./stall-warnings.js"

const record = { topic: "t", value: "a" }
const readTwice = async (broker: Broker, client: ClientCore, groupProtocol: "classic" | "consumer"): Promise<void> => {
  for (const value of ["first", "second"]) {
    await broker.produce("t", value)
    const consumer = client.consumer({ group: "g", topics: ["t"], from: "earliest", groupProtocol })
    assert.equal(String((await consumer.poll())[0]!.value), value)
    await consumer.commit()
    await consumer.close()
  }
}

const operations: Record<string, (broker: Broker, client: ClientCore) => Promise<unknown>> = {
  "records are sent one after the other": async (_, client) => {
    const producer = client.producer()
    for (let count = 0; count < 20; count++) await producer.send(record)
  },
  "records are sent to several topics, also new ones": async (broker, client) => {
    const producer = client.producer()
    for (const topic of ["t", "u", "new"]) await producer.send({ ...record, topic })
    for (const topic of ["t", "u", "newer"]) await broker.produce(topic, "a")
  },
  "a refused record is sent again": (broker, client) => {
    broker.faults.on({ api: "Produce", nth: 1 }, { error: "NOT_LEADER_OR_FOLLOWER" })
    broker.faults.on({ api: "Produce", nth: 2 }, { close: "answer" })
    return client.producer().send(record)
  },
  "transactions follow each other": async (_, client) => {
    const producer = client.producer({ transactionalId: "x" })
    for (let count = 0; count < 3; count++) await producer.transaction((transaction) => transaction.send(record))
  },
  "a consumer reads": async (broker, client) => {
    const consumer = client.consumer({ topics: ["t"], from: "earliest" })
    assert.deepEqual(await consumer.poll({ timeout: 0 }), [])
    for (const value of ["a", "b"]) await Promise.all([consumer.poll(), broker.produce("t", value)])
  },
  "a consumer reads more than it keeps in memory": async (broker, client) => {
    for (let count = 0; count < 5; count++) await broker.produce("t", "a".repeat(2000))
    const consumer = client.consumer({ topics: ["t", "u"], from: "earliest", maxPartitionBytes: 1000 })
    for (let count = 0; count < 5; count++) await consumer.poll({ max: 1 })
  },
  "a member reads a partition without a commit beside one that is committed at its end": async (broker, client) => {
    await broker.produce("u", "a")
    await client.admin().alterGroupOffsets("g", [{ topic: "t", partition: 0, offset: 0n }])
    await client.consumer({ group: "g", topics: ["t", "u"], from: "earliest" }).poll()
  },
  "a run reads up to the end": async (broker, client) => {
    await broker.produce("t", "a")
    await client.consumer({ group: "g", topics: ["t", "u"], until: "latest" }).run(() => {})
  },
  "members of a classic group follow each other": (broker, client) => readTwice(broker, client, "classic"),
  "members with the consumer protocol follow each other": (broker, client) => readTwice(broker, client, "consumer"),
  "a handler sends records": async (broker, client) => {
    await broker.produce("t", "a")
    const [consumer, producer] = [client.consumer({ group: "g", topics: ["t"], from: "earliest" }), client.producer()]
    await new Promise(
      (resolve) => void consumer.run(async () => resolve(await producer.send({ ...record, topic: "u" }))),
    )
  },
  "a topic is created, used and deleted": async (_, client) => {
    const admin = client.admin()
    await admin.createTopics([{ name: "made" }])
    await client.producer().send({ ...record, topic: "made" })
    await admin.deleteTopics(["made"])
  },
  "a record is sent and read by HTTP": async ({ httpUrl }) => {
    const post = (path: string, body: object) =>
      fetch(httpUrl + path, {
        method: "POST",
        headers: { "content-type": "application/json" },
        body: JSON.stringify(body),
      })
    for (const topic of ["t", "new"]) assert.ok((await post(`/topics/${topic}/messages`, { valueText: "a" })).ok)
    await post("/consumers/g/subscribe", { topics: ["t"] })
    assert.match(await (await fetch(`${httpUrl}/consumers/g/poll`)).text(), /"offset":0/)
  },
}

for (const brokers of [1, 3] as const)
  for (const [name, operation] of Object.entries(operations))
    test(`ordinary work needs no advance and does not move a manual clock: ${name}, ${brokers} brokers`, async () => {
      await using broker = await createBroker({
        clock: "manual",
        brokers,
        http: /HTTP/.test(name),
        topics: { t: 1, u: 1 },
      })
      const beforeMs = broker.clock.nowMs
      const client = broker.client()
      await operation(broker, client)
      await client.close()
      // Requests take microseconds.
      assert.ok(broker.clock.nowMs - beforeMs <= 10, `${broker.clock.nowMs - beforeMs} ms`)
    })

const waits: Record<string, (broker: Broker) => Promise<unknown>> = {
  linger: (broker) => broker.client().producer({ linger: 50 }).send(record),
  "the time-out of a poll": (broker) =>
    broker
      .client()
      .consumer({ topics: ["t"] })
      .poll({ timeout: 50 }),
  "a lost response": (broker) => {
    broker.faults.on({ api: "Produce", nth: 1 }, { drop: "answer" })
    return broker.client().producer().send(record)
  },
  "a slow disk": (broker) => {
    broker.disk.slow("200 ms")
    return broker.createTopics({ other: 1 })
  },
  "a stopped broker": async (broker) => {
    await broker.crash()
    return broker
      .client()
      .consumer({ group: "g", topics: ["t"], from: "latest" })
      .poll({ timeout: 1000 })
  },
}

for (const [name, wait] of Object.entries(waits))
  test(`a wait that only advance can end is reported once, with the remedy: ${name}`, async () => {
    await using watched = await watchedBroker({ clock: "manual", topics: { t: 1 } }, stallMs)
    let isOver = false
    const waiting = wait(watched.broker).then(() => (isOver = true))
    const [warning, ...others] = await watched.warningsAfter(stallMs)
    assert.match(warning!, /manual clock.*broker\.clock\.advance/s)
    assert.deepEqual([isOver, others, await watched.warningsAfter(stallMs)], [false, [], []])
    await watched.broker.clock.advance("1 min")
    await waiting
  })

test("a client that retries without end stops with the clock, and has the usual interval when time passes", async () => {
  await using watched = await watchedBroker({ clock: "manual", topics: { t: 1 } }, stallMs)
  const { broker } = watched
  const fault = broker.faults.on({ api: "JoinGroup" }, { error: "COORDINATOR_LOAD_IN_PROGRESS" })
  broker
    .client()
    .consumer({ group: "g", topics: ["t"], from: "latest" })
    .run(() => {})
  while ((await watched.warningsAfter(stallMs)).length === 0);
  const before = fault.count
  await broker.clock.advance("10 s")
  assert.ok(before <= 101 && fault.count - before <= 101, `${before}, ${fault.count}`)
})

test("a test that waits for something else gets no warning from idle clients", async () => {
  await using watched = await watchedBroker({ clock: "manual", topics: { t: 1 } }, stallMs)
  const client = watched.broker.client()
  await client.admin().describeTopics(["t"])
  const producer = client.producer()
  await producer.send(record)
  await watched.broker.produce("t", "b")
  assert.deepEqual(await watched.warningsAfter(stallMs), [])
})

test("a program that waits for a manual clock does not end without a message", () => {
  const program = `
    const { createBroker } = await import("./dist/testing.mjs")
    const broker = await createBroker({ clock: "manual", topics: { t: 1 } })
    await broker.client().producer({ linger: 100 }).send({ topic: "t", value: "a" })`
  const { stderr } = spawnSync(process.execPath, ["--input-type=module", "-e", program], { timeout: hangMs })
  assert.match(String(stderr), /^ottla\/testing: .*manual clock.*100 ms.*broker\.clock\.advance/s)
})

test("fake timers do not stop the broker or its clients, and are reported if there is a port", async ({ mock }) => {
  for (const port of [false, 0] as const) {
    await using watched = await watchedBroker({ port, topics: { t: 1 } }, stallMs)
    assert.deepEqual(await watched.warningsAfter(stallMs), [])
    mock.timers.enable()
    await watched.broker.client().producer().send(record)
    const warnings = await watched.warningsAfter(stallMs)
    await watched.broker.close()
    mock.timers.reset()
    assert.deepEqual(
      warnings.map((text) => /fake timers.*broker\.client\(\)/s.test(text)),
      port === false ? [] : [true],
    )
  }
})
