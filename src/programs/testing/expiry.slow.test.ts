import assert from "node:assert/strict"
import { test } from "node:test"
import { hangMs } from "../../../verify/harness/until.js"
import { type Broker, createBroker } from "./index.js"

const kept = { partitions: 1, configs: { "retention.ms": "-1" } }
const topics = { orders: kept, paid: kept, jobs: 1 }
const patient = { timeout: hangMs }

/** Starts a producer, a consumer, `process` and a worker, which note what they get. */
function start(broker: Broker, seen: { consumer: string[]; worker: string[] }) {
  const client = broker.client({ logger: {} })
  const orders = { topics: ["orders"], from: "earliest" as const }
  void client.consumer({ group: "consumer", ...orders }).run(({ value }) => void seen.consumer.push(String(value)))
  void client
    .queue({ group: "worker", topics: ["jobs"], from: "earliest" })
    .run(({ value }) => void seen.worker.push(String(value)))
  void client
    .producer({ transactionalId: "id" })
    .process(client.consumer({ group: "process", ...orders, autoCommit: false }), (records, open) =>
      open.sendAll(records.map(({ value }) => ({ topic: "paid", value }))),
    )
  const producer = client.producer()
  const send = async (value: string): Promise<void> => {
    await producer.sendAll(["orders", "jobs"].map((topic) => ({ topic, value })))
    for (const group of ["consumer", "process", "worker"]) await broker.until.groupLag(group, 0, patient)
  }
  return { client, send }
}

const valuesOf = async (broker: Broker, topic: string): Promise<string[]> =>
  (await broker.records(topic, { isolationLevel: "read_committed" })).map(({ value }) => String(value))

for (const days of [2, 8, 40]) {
  test(`after ${days} idle days, producers, consumers, process and workers continue`, async () => {
    await using broker = await createBroker({ topics })
    const seen = { consumer: [], worker: [] }
    const { send } = start(broker, seen)
    await send("a")
    await broker.clock.advance(`${days} days`)
    await send("b")
    for (const values of [seen.consumer, seen.worker, await valuesOf(broker, "paid")])
      assert.equal(values.join(), "a,b")
  })

  test(`after a stop of ${days} days, a job has lasted two weeks, and offsets and the state of a queue stay`, async () => {
    await using broker = await createBroker({ topics })
    const seen = { consumer: [], worker: [] }
    const first = start(broker, seen)
    await first.send("a")
    await first.client.close()
    await broker.produce("jobs", "waiting")
    await broker.clock.advance(`${days} days`)
    await start(broker, seen).send("b")
    for (const values of [seen.consumer, await valuesOf(broker, "paid")]) assert.equal(values.join(), "a,b")
    assert.equal(seen.worker.join(), days < 14 ? "a,waiting,b" : "a,b")
  })
}

test("beyond the bound of groups without members, the longest unused ones lose their offsets after a week", async () => {
  // Each partition keeps 200 groups. "Aa" and "BB" have the same hash, so these groups share a partition.
  const settings = { "offsets.topic.num.partitions": 250, "offsets.retention.check.interval.ms": 86_400_000 }
  const groups = Array.from({ length: 203 }, (_, index) =>
    index.toString(2).padStart(8, "0").replaceAll("0", "Aa").replaceAll("1", "BB"),
  )
  await using broker = await createBroker({ topics, settings })
  const admin = broker.client({ logger: {} }).admin()
  const commit = (group: string) => admin.alterGroupOffsets(group, [{ topic: "orders", partition: 0, offset: 0n }])
  const expired = async (days: number): Promise<string[]> => {
    for (let day = 0; day < days; day++) await broker.clock.advance("1 day")
    const offsets = await Promise.all(groups.map((group) => admin.listGroupOffsets(group)))
    return groups.filter((_, index) => offsets[index]!.length === 0)
  }
  for (const group of groups.slice(0, 3)) await commit(group)
  await broker.clock.advance("1h")
  await Promise.all(groups.slice(3).map(commit))
  assert.deepEqual(await expired(6), [])
  assert.deepEqual(await expired(4), groups.slice(0, 3))
})
