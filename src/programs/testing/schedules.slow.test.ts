import assert from "node:assert/strict"
import { test } from "node:test"
import { json, type ScheduleConfig, string, topic } from "../../client/index.js"
import { listSchedules } from "../../client/schedule/stored-ticks.js"
import { type Broker, createBroker } from "./index.js"

const start = () =>
  createBroker({
    clock: "manual",
    now: new Date("2030-01-01T12:00:30Z"),
    topics: { jobs: { configs: { "retention.ms": -1 } }, other: 1 },
  })
const everyMinute = { name: "s", cron: "* * * * *", topic: "jobs", value: "v" }
const ticks = async (broker: Broker, name = "jobs") =>
  (await broker.records(name, { isolationLevel: "read_committed" })).map(({ timestamp }) => timestamp)
const minutes = async (broker: Broker, name?: string) =>
  (await ticks(broker, name)).map((ms) => new Date(ms).getUTCMinutes())
const gaps = (times: number[], unitMs: number) => times.slice(1).map((ms, at) => (ms - times[at]!) / unitMs)

/** Starts an instance, and lets a second pass. */
async function instance(broker: Broker, config: Partial<ScheduleConfig<string>>, warnings: string[] = []) {
  const client = broker.client({ logger: { warn: (line) => void warnings.push(line) } })
  const schedule = client.schedule({ ...everyMinute, ...config })
  void schedule.run()
  await broker.clock.advance("1s")
  const end = (how: "close" | "remove" = "close") => Promise.all([schedule[how](), broker.clock.advance("1s")])
  return { schedule, end }
}

async function listed(broker: Broker): Promise<string[]> {
  const [all] = await Promise.all([listSchedules(broker.client()), broker.clock.advance("1s")])
  return all.map(({ name, topic, cron }) => `${name} ${topic} ${cron}`)
}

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

test("each rule ticks while an instance runs it, and a time that two rules have gets one record", async () => {
  await using broker = await start()
  const warnings: string[] = []
  await instance(broker, { cron: "*/2 * * * *" }, warnings)
  const later = await instance(broker, { cron: "*/3 * * * *" })
  await broker.clock.advance("7m")
  await later.end()
  await broker.clock.advance("5m")
  assert.deepEqual(await minutes(broker), [2, 3, 4, 6, 8, 10, 12])
  assert.equal(warnings.filter((line) => line.includes("another rule")).length, 1)
})

test("an instance gets its ticks after one with a rarer rule has stopped", async () => {
  await using broker = await start()
  const { schedule } = await instance(broker, {})
  await (await instance(broker, { cron: "0 3 * * SUN" })).end()
  assert.equal(schedule.status.nextTickMs, Date.parse("2030-01-01T12:01Z"))
  await broker.clock.advance("2m")
  assert.deepEqual(await minutes(broker), [1, 2])
})

test("an instance makes up for its missed tick also if another rule was stored last", async () => {
  await using broker = await start()
  await (await instance(broker, {})).end()
  await (await instance(broker, { cron: "0 3 * * SUN" })).end()
  await broker.clock.advance("1m")
  await instance(broker, {})
  assert.deepEqual(await minutes(broker), [1])
})

test("a rule that no instance has leaves the list, and a restart sends none of its ticks", async () => {
  await using broker = await start()
  const daily = { cron: "0 8 * * *" }
  const running = await instance(broker, daily)
  await (await instance(broker, {})).end()
  await broker.clock.advance("2m")
  assert.deepEqual(await listed(broker), ["s jobs 0 8 * * *"])
  await running.end()
  await instance(broker, daily)
  assert.deepEqual(await minutes(broker), [])
})

test("a new rule makes up for the tick that the rule before it has missed", async () => {
  await using broker = await start()
  await (await instance(broker, {})).end()
  await broker.clock.advance("1m")
  await instance(broker, { cron: "0 8 * * *" })
  assert.deepEqual(await minutes(broker), [1])
})

test("schedules with one name and different topics each get their ticks, and are removed separately", async () => {
  await using broker = await start()
  const [first, second] = [await instance(broker, {}), await instance(broker, { topic: "other" })]
  await broker.clock.advance("2m")
  assert.deepEqual(await listed(broker), ["s jobs * * * * *", "s other * * * * *"])
  await first.end("remove")
  await broker.clock.advance("2m")
  assert.deepEqual(await listed(broker), ["s other * * * * *"])
  await second.end("remove")
  assert.deepEqual(
    [await minutes(broker), await minutes(broker, "other"), await listed(broker)],
    [[1, 2], [1, 2, 3, 4], []],
  )
})

test("a schedule continues the state that 0.5 has stored, under the same key", async () => {
  await using broker = await start()
  await (await instance(broker, { name: "creates the topic" })).end()
  const [lastMs, nextMs] = [Date.parse("2030-01-01T11:59Z"), Date.parse("2030-01-01T12:00Z")]
  const old = { version: 1, cron: everyMinute.cron, timeZone: "UTC", topic: "jobs", lastMs, nextMs, writer: "old" }
  const producer = broker.client().producer()
  await producer.send({ topic: "ottla-schedules", key: "s", value: JSON.stringify(old) })
  await instance(broker, {})
  await instance(broker, { topic: "other" })
  const states = await broker.records("ottla-schedules", { isolationLevel: "read_committed" })
  const state = JSON.parse(`${states.findLast(({ key }) => `${key}` === "s")!.value}`) as typeof old
  assert.deepEqual({ ...state, writer: "old" }, { ...old, lastMs: nextMs, nextMs: nextMs + 60_000 })
  // A client of 0.5 takes the name for a third topic, and sends its next tick.
  const third = { ...old, topic: "third", lastMs: nextMs + 60_000, nextMs: nextMs + 120_000 }
  await producer.send({ topic: "ottla-schedules", key: "s", value: JSON.stringify(third) })
  await broker.clock.advance("1m")
  assert.deepEqual([await minutes(broker), await minutes(broker, "other")], [[0, 1], [1]])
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
