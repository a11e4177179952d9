import assert from "node:assert/strict"
import { test } from "node:test"
import { hangMs } from "../../../verify/harness/until.js"
import { long, string, topic, topology, tumbling } from "../../streams/index.js"
import { copy } from "../../streams/runtime/fixtures/topologies.js"
import { type Broker, createBroker } from "./index.js"

const hourMs = 3_600_000
const copying = () => copy((value) => value)
const committed = { isolationLevel: "read_committed" } as const

/** Collects events, each with the whole hours since the start. */
function diary(broker: Broker): { readonly events: string[]; note(what: string): void } {
  const startMs = broker.clock.nowMs
  const events: string[] = []
  return { events, note: (what) => void events.push(`${Math.round((broker.clock.nowMs - startMs) / hourMs)}h ${what}`) }
}

for (const clock of ["real", "manual"] as const)
  test(`in 30 days of a ${clock} clock, jobs, retries, windows and schedules happen at their times`, async () => {
    await using broker = await createBroker({ clock, topics: { jobs: 1, orders: 1, visits: 1 } })
    const { events, note } = diary(broker)
    const app = topology()
    const visits = app.stream(topic("visits", { key: string, value: string }))
    visits
      .groupByKey()
      .windowedBy(tumbling("1m", { grace: 0, emit: "final" }))
      .count({ value: long })
      .toStream()
      .peek(() => note("window"))
    visits.process(() => ({
      process: () => [],
      schedules: [{ every: "12d", clock: "wall", run: () => note("schedule") }],
    }))
    await broker.streams(app, { group: "app", idleTimeout: 4 * hourMs })

    const client = broker.client({ logger: {} })
    const producer = client.producer()
    const source = { from: "earliest" } as const
    const worker = client
      .queue({ group: "workers", topics: ["jobs"], ...source })
      .run(async ({ value }, { attempt }) => {
        note(`${value} ${attempt}`)
        if (String(value) === "first") await producer.send({ topic: "jobs", value: "next", delay: "1h" })
        if (String(value) === "failing" && attempt < 4) throw new Error("not yet")
        if (String(value) === "failing") await producer.send({ topic: "orders", value: "order" })
      })
    let calls = 0
    const reader = client.consumer({ group: "readers", topics: ["orders"], ...source }).run(
      () => {
        note(`order ${++calls}`)
        if (calls < 3) throw new Error("not yet")
      },
      { retry: { attempts: 3, delay: 20_000 } },
    )
    await broker.produce("visits", { key: "home", value: "one" })
    await broker.produce("jobs", { value: "failing", delay: "719h" }, { value: "first", delay: "2h" })
    await broker.until.groupLag("app", 0, { timeout: hangMs })
    await broker.until.groupStable("readers", 1, { timeout: hangMs })

    await broker.clock.advance("30 days")
    const isSchedule = (event: string) => event.endsWith("schedule")
    assert.deepEqual(
      events.filter((event) => !isSchedule(event)),
      [
        ...["2h first 1", "3h next 1", "4h window"],
        ...[1, 2, 3, 4].map((attempt) => `719h failing ${attempt}`),
        ...[1, 2, 3].map((call) => `719h order ${call}`),
      ],
    )
    const hours = events.filter(isSchedule).map((event) => Number.parseInt(event, 10))
    assert.equal(hours[1]! - hours[0]!, 12 * 24)
    await client.close()
    await Promise.all([worker, reader])
  })

test("a delayed job sees the retention that was due before it, and not that which is due later", async () => {
  const kept = (hours: number) => ({ configs: { "retention.ms": hours * hourMs } })
  await using broker = await createBroker({ topics: { jobs: 1, short: kept(49), longer: kept(51) } })
  const client = broker.client()
  for (const name of ["short", "longer"]) await broker.produce(name, "old")
  await broker.produce("jobs", { value: "look", delay: "50h" })
  const seen: number[] = []
  const queue = client.queue({ group: "workers", topics: ["jobs"], from: "earliest" })
  const worker = queue.run(async () => {
    for (const name of ["short", "longer"]) seen.push((await broker.records(name)).length)
  })
  await queue.ready()
  await broker.clock.advance("30 days")
  assert.deepEqual(seen, [0, 1])
  assert.deepEqual(await broker.records("longer"), [])
  await Promise.all([queue.close(), worker])
})

for (const duration of ["11 min", "30 days"])
  test(`in ${duration}, the session of a killed process ends, and another one does its work`, async () => {
    await using broker = await createBroker({
      clock: "manual",
      topics: { lines: 2, copies: { configs: { "retention.ms": -1 } } },
    })
    const killed = await broker.streams(copying(), { group: "app" })
    await broker.streams(copying(), { group: "app" })
    await broker.until.groupStable("app", 2, { timeout: 60_000 })
    killed.crash()
    await broker.produce("lines", { partition: 0, value: "a" }, { partition: 1, value: "b" })
    await broker.clock.advance(duration)
    assert.equal((await broker.records("copies", committed)).length, 2)
  })
