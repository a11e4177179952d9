import assert from "node:assert/strict"
import { test } from "node:test"
import { byTier, isLong } from "../../../verify/harness/series.js"
import { string } from "../../client/typed/codecs.js"
import { topic } from "../../client/typed/topic.js"
import type { Windowed } from "../codecs.js"
import type { Stream } from "../dsl/stream.js"
import { type Topology, topology } from "../dsl/topology.js"
import { hopping, session, sliding, tumbling } from "../dsl/windows.js"
import { type AppWorld, inAppWorld } from "./fixtures/app-world.js"

const hourMs = 3_600_000
const pages = ["a", "b", "c", "d", "e"]
const texts = (name: string) => topic(name, { key: string, value: string })
const final = { grace: 0, emit: "final" } as const
/** The last partition stays empty. */
const topics = { visits: 5, results: 1 }
const settings = { "log.retention.check.interval.ms": String(hourMs) }

interface Visit {
  readonly topic: string
  readonly partition: number
  readonly value: string
  readonly timestamp: number
}

/** Five days in order. The partitions have different numbers of records, and one has only one page. */
function visitsOf(t: AppWorld, count: number): Visit[] {
  const { random, clock } = t.broker.clients.env
  let timestamp = Math.floor(clock.wallMs()) - 160 * hourMs
  return Array.from({ length: count }, () => {
    timestamp += 2 + random.int(Math.floor((240 * hourMs) / count))
    const partition = [0, 0, 0, 0, 1, 1, 2, 3][random.int(8)]!
    return { topic: "visits", partition, value: partition === 3 ? "a" : pages[random.int(5)]!, timestamp }
  })
}

const write = <Count>(name: string, counts: Stream<Windowed<string>, Count>): void =>
  counts.map((count, { key, start }) => ({ key: `${name} ${key} ${start}`, value: String(count) })).to(texts("results"))

function allKinds(call: () => Promise<void>): Topology {
  const app = topology()
  const visits = app.stream(texts("visits")).dropNullValues()
  const byPage = visits
    .map((page, _, { timestamp }) => call().then(() => ({ key: page, value: String(timestamp) })))
    .repartition({ name: "pages", partitions: 3 })
  const grouped = byPage.groupByKey()
  const hours = grouped.windowedBy(tumbling("1h", final)).count().toStream()
  write("tumbling", hours)
  write(
    "hopping",
    grouped
      .windowedBy(hopping("2h", "1h", { grace: 0 }))
      .count()
      .suppress("close")
      .toStream(),
  )
  write("session", grouped.windowedBy(session("1h", final)).count().toStream())
  write("sliding", grouped.windowedBy(sliding("1h", final)).count().toStream())
  const regrouped = hours.dropNullValues().groupBy(() => "all", { name: "all" })
  write(
    "chained",
    regrouped
      .windowedBy(tumbling("2h", final))
      .reduce((a, b) => a + b)
      .toStream(),
  )
  const ofParity = (rest: number) => byPage.filter((time) => Number(time) % 2 === rest)
  ofParity(0)
    .leftJoin(ofParity(1), (even, odd) => `${odd} ${even}`, { name: "pairs", within: "30m", grace: 0 })
    .map((pair) => ({ key: `pair ${pair}`, value: "1" }))
    .to(texts("results"))
  return app
}

function recomputed(visits: readonly Visit[]): string[] {
  const counts = new Map<string, number>()
  const add = (key: string): unknown => counts.set(key, (counts.get(key) ?? 0) + 1)
  for (const page of pages) {
    const times = visits.filter(({ value }) => value === page).map(({ timestamp }) => timestamp)
    const between = (from: number, to: number): number[] => times.filter((time) => time >= from && time <= to)
    let sessionStart = 0
    for (const [index, time] of times.entries()) {
      const hour = time - (time % hourMs)
      if (time - (times[index - 1] ?? 0) > hourMs) sessionStart = time
      add(`tumbling ${page} ${hour}`)
      add(`chained all ${time - (time % (2 * hourMs))}`)
      add(`session ${page} ${sessionStart}`)
      for (const start of [hour, hour - hourMs]) add(`hopping ${page} ${start}`)
      for (const start of [time - hourMs, time + 1])
        counts.set(`sliding ${page} ${start}`, between(start, start + hourMs).length)
      const partners = between(time - hourMs / 2, time + hourMs / 2).filter((other) => other % 2 === 1)
      if (time % 2 === 0) for (const odd of partners.length > 0 ? partners : [null]) add(`pair ${odd} ${time}`)
    }
  }
  return [...counts].flatMap(([key, count]) => (count > 0 ? `${key}=${count}` : [])).sort()
}

for (let seed = 1; seed <= byTier(1, 3); seed++)
  test(`seed ${seed}: old records give the windows of a recomputation, with a slow process and a killed one`, () =>
    inAppWorld({ seed, topics, settings, options: { standbyReplicas: seed % 2 } }, async (t) => {
      const visits = visitsOf(t, byTier(300, 600))
      const endMs = visits.at(-1)!.timestamp
      const closing = [10, 20].flatMap((hours) =>
        pages.map((value) => ({ topic: "visits", partition: 0, value, timestamp: endMs + hours * hourMs })),
      )
      const slow = allKinds(() => t.broker.passTime(300))
      const fast = allKinds(async () => {})
      const instances = await Promise.all([t.start("a", slow), t.start("b", fast)])
      if (seed % 3 > 0) await t.shared(instances, 11)
      await t.send(...visits, ...closing)
      await t.broker.passTime(t.broker.clients.env.random.int(3_000))
      const { node } = instances[seed % 2]!
      node.crash("kill")
      await t.start(node.name, fast)
      const expected = recomputed(visits)
      const results = async (): Promise<string[]> =>
        (await t.read("results"))
          .filter(({ key }) => Number(String(key).split(" ")[2]) <= endMs)
          .map(({ key, value }) => `${key}=${value}`)
      await t.until("all windows are closed", async () => (await results()).length >= expected.length)
      assert.deepEqual((await results()).sort(), expected)
    }))

function hourly(emit: { readonly emit?: "final" } = {}): Topology {
  const app = topology()
  const visits = app.stream(texts("visits")).dropNullValues()
  write(
    "hour",
    visits
      .groupBy((page) => page)
      .windowedBy(tumbling("1h", { grace: 0, ...emit }))
      .count()
      .toStream(),
  )
  return app
}

async function total(t: AppWorld): Promise<number> {
  const last = new Map((await t.read("results")).map(({ key, value }) => [String(key), Number(value)]))
  return [...last.values()].reduce((sum, count) => sum + count, 0)
}

for (const processingGuarantee of ["exactly_once", "at_least_once"] as const)
  test(`${processingGuarantee}: a regrouping of 20,000 old records counts 20,000`, () =>
    inAppWorld({ topics, settings, options: { processingGuarantee } }, async (t) => {
      await t.send(...visitsOf(t, 20_000))
      await t.start("a", hourly())
      await t.until("all are counted", async () => (await total(t)) === 20_000)
    }))

test("neither an idle partition nor a busy one without results keeps a window open", () =>
  inAppWorld({ topics, settings }, async (t) => {
    const nowMs = Math.floor(t.broker.clients.env.clock.wallMs())
    await t.start("a", hourly(final))
    await t.send({ topic: "visits", partition: 0, value: "a", timestamp: nowMs - 2 * hourMs })
    await t.send({ topic: "visits", partition: 1, value: "a", timestamp: nowMs })
    for (const endMs = t.nowMs + 2_000; t.nowMs < endMs; await t.broker.passTime(20))
      await t.send({ topic: "visits", partition: 2, value: null })
    assert.equal(await total(t), 1)
  }))

test("idleTimeout closes the last window behind a repartition topic", () =>
  inAppWorld({ topics, settings, options: { idleTimeout: 1_000 } }, async (t) => {
    const nowMs = Math.floor(t.broker.clients.env.clock.wallMs())
    await t.send({ topic: "visits", value: "a", timestamp: nowMs - (nowMs % hourMs) - 3_000 })
    await t.start("a", hourly(final))
    await t.until("it is closed", async () => (await total(t)) === 1, 10_000)
  }))

test("a partition that is far ahead pauses until the slowest one has caught up", () =>
  inAppWorld({ topics: { visits: 20, results: 1 }, settings }, async (t) => {
    const startMs = Math.floor(t.broker.clients.env.clock.wallMs()) - 10 * hourMs
    const counts = [40_000, 30_000]
    for (const [partition, length] of counts.entries()) {
      const record = { topic: "visits", partition, value: String(partition) }
      await t.send(...Array.from({ length }, (_, at) => ({ ...record, timestamp: startMs + partition * hourMs + at })))
    }
    const order: (string | null)[] = []
    const app = topology()
    const none = app
      .stream(texts("visits"))
      .peek((value) => void order.push(value))
      .filter(() => false)
    none
      .groupBy(() => "all")
      .windowedBy(tumbling("1h", { grace: 0 }))
      .count()
    await t.start("a", app)
    await t.until("all are processed", () => order.length === 70_000)
    assert.ok(order.lastIndexOf("0") < 40_000 + 21_000)
  }))

/** One visit in each hour and partition. The second partition needs 20 ms for each, so the first is soon far ahead. */
async function unevenVisits(t: AppWorld, app: Topology, hours: number): Promise<Stream<string | null, string>> {
  const startMs = Math.floor(t.broker.clients.env.clock.wallMs()) - hours * hourMs
  for (const [partition, key] of ["fast", "slow"].entries()) {
    const visit = { topic: "visits", partition, key, value: "a" }
    await t.send(...Array.from({ length: hours }, (_, hour) => ({ ...visit, timestamp: startMs + hour * hourMs })))
  }
  const delayed = async (_: unknown, key: string | null): Promise<string> => {
    if (key === "slow") await t.broker.passTime(20)
    return "a"
  }
  return app.stream(texts("visits")).mapValues(delayed, { concurrency: 1 })
}

test("results that a slow task still holds are not late behind the next repartition topic", () =>
  inAppWorld({ topics, settings }, async (t) => {
    const app = topology()
    const visits = await unevenVisits(t, app, 104)
    const closed = visits
      .groupByKey()
      .windowedBy(tumbling("1h", { grace: "3h", emit: "final" }))
      .count()
    write(
      "hour",
      closed
        .toStream()
        .groupBy(() => "all")
        .windowedBy(tumbling("1h", { grace: 0 }))
        .count()
        .toStream(),
    )
    await t.start("a", app)
    await t.until("all are counted", async () => (await total(t)) === 200)
  }))

if (isLong)
  test("a restore keeps the windows that wait for a slow task", () =>
    inAppWorld({ topics, settings }, async (t) => {
      const app = topology()
      const hours = byTier(300, 600)
      const visits = await unevenVisits(t, app, hours)
      write(
        "hour",
        visits
          .groupBy(() => "all")
          .windowedBy(tumbling("1h", { grace: 0 }))
          .count()
          .toStream(),
      )
      const first = await t.start("a", app)
      await t.until("one partition is counted", async () => (await total(t)) > hours + 100)
      await first.app.close()
      await t.start("b", app)
      await t.until("all are counted", async () => (await total(t)) === 2 * hours)
    }))

if (isLong)
  test("a busy partition whose time stands still keeps no window open", () =>
    inAppWorld({ topics, settings }, async (t) => {
      const nowMs = Math.floor(t.broker.clients.env.clock.wallMs())
      await t.start("a", hourly(final), { commitInterval: 1_000 })
      const visits = [2, 0].map((hours) => ({ topic: "visits", value: "a", timestamp: nowMs - hours * hourMs }))
      for (let count = 0; count < byTier(1_500, 3_000); count++) {
        await t.send({ topic: "visits", partition: 2, value: null, timestamp: nowMs - 9 * hourMs })
        if (count === 100) await t.send(...visits.map((visit) => ({ ...visit, partition: 0 })))
        await t.broker.passTime(5)
      }
      assert.equal(await total(t), 1)
    }))

test("maxRecords of suppress does not count windows that only wait for other tasks", () =>
  inAppWorld({ topics, settings }, async (t) => {
    const nowMs = Math.floor(t.broker.clients.env.clock.wallMs())
    const send = (visitAt: (at: number) => { value: string; timestamp: number }): Promise<void> =>
      t.send(...Array.from({ length: 100 }, (_, at) => ({ topic: "visits", partition: 0, ...visitAt(at) })))
    await send((at) => ({ value: "a", timestamp: nowMs - (100 - at) * hourMs }))
    const app = topology()
    const grouped = app
      .stream(texts("visits"))
      .dropNullValues()
      .groupBy((page) => page)
    write(
      "hour",
      grouped
        .windowedBy(tumbling("1h", { grace: 0 }))
        .count()
        .suppress("close", { maxRecords: 3 })
        .toStream(),
    )
    const instance = await t.start("a", app)
    await t.until("the old windows are closed", async () => (await total(t)) === 99)
    await send((at) => ({ value: String(at), timestamp: nowMs }))
    await t.until("open windows stop it", () => /more than 3 records/.test(String(instance.app.error)))
  }))
