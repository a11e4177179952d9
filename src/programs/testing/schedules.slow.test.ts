import assert from "node:assert/strict"
import { test } from "node:test"
import { json, string, topic } from "../../client/index.js"
import { listSchedules } from "../../client/schedule/stored-ticks.js"
import { type Broker, createBroker } from "./index.js"

const start = () =>
  createBroker({
    clock: "manual",
    now: new Date("2030-01-01T12:00:30Z"),
    topics: { jobs: { configs: { "retention.ms": -1 } } },
  })
const everyMinute = { name: "s", cron: "* * * * *", topic: "jobs", value: "v" }
const ticks = async (broker: Broker) => (await broker.records("jobs")).map(({ timestamp }) => timestamp)
const gaps = (times: number[], unitMs: number) => times.slice(1).map((ms, at) => (ms - times[at]!) / unitMs)

test("in 30 days, three instances send one record for each tick, with its planned time", async () => {
  await using broker = await start()
  const jobs = topic("jobs", { key: string, value: json<{ kind: string }>() })
  for (let count = 0; count < 3; count++)
    void broker
      .client()
      .schedule({ name: "s", cron: "0 8 * * *", timeZone: "Asia/Tokyo", topic: jobs, value: { kind: "digest" } })
      .run()
  await broker.clock.advance("30 days")
  const times = await ticks(broker)
  assert.deepEqual(
    [new Date(times[0]!).toISOString().slice(11), gaps(times, 86_400_000)],
    ["23:00:00.000Z", Array(29).fill(1)],
  )
})

test("one record stands for the ticks that were missed, unless the schedule was removed", async () => {
  await using broker = await start()
  for (const end of ["close", "remove", "close"] as const) {
    const schedule = broker.client().schedule(everyMinute)
    await Promise.all([
      schedule.run(),
      broker.clock.advance("1m").then(() => Promise.all([schedule[end](), broker.clock.advance("5m")])),
    ])
  }
  assert.deepEqual(gaps(await ticks(broker), 60_000), [5, 1, 6])
})

test("the rule of the instance that has started last counts, until that instance stops", async () => {
  await using broker = await start()
  void broker.client({ logger: {} }).schedule(everyMinute).run()
  await broker.clock.advance("1s")
  const later = broker.client({ logger: {} }).schedule({ ...everyMinute, cron: "*/2 * * * *" })
  void later.run()
  await broker.clock.advance("4m")
  await Promise.all([later.close(), broker.clock.advance("4m")])
  assert.deepEqual(gaps(await ticks(broker), 60_000), [2, 2, 1, 1])
})

test("a hundred schedules share a producer and a consumer, and one that is refused stops no other", async () => {
  await using broker = await start()
  const client = broker.client({ allowAutoTopicCreation: false, logger: {} })
  const refused = client.schedule({ ...everyMinute, topic: "missing" })
  void refused.run()
  for (let at = 0; at < 100; at++) void client.schedule({ ...everyMinute, name: `${at}` }).run()
  await broker.clock.advance("2m")
  assert.match(refused.status.reason!, /missing/)
  assert.deepEqual([client.openCount, (await listSchedules(client)).length], [2, 101])
  assert.equal((await broker.records("jobs", { isolationLevel: "read_committed" })).length, 200)
})

test("an invalid schedule fails at the call", async () => {
  await using broker = await start()
  const mistakes = [
    { cron: "61 * * * *" },
    { cron: "0 0 30 2 *" },
    { timeZone: "Oslo" },
    { value: undefined },
    { topic: "a b" },
    { tz: "UTC" },
  ]
  for (const mistake of mistakes)
    assert.throws(
      () => broker.client().schedule({ ...everyMinute, ...mistake } as never),
      new RegExp(`ConfigError: ${Object.keys(mistake)}:`),
    )
})
