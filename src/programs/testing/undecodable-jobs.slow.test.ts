import assert from "node:assert/strict"
import { test } from "node:test"
import { type Codec, type QueueConfig, string, topic } from "../../client/index.js"
import { queueSite } from "./fixtures/queue-site.js"
import { watchedBroker } from "./fixtures/watched-broker.js"

/** A worker of version N decodes the jobs whose last character is a number up to N. */
const upTo = (version: number): Codec<string> => ({
  encode: string.encode,
  decode: (bytes) => (Number(`${bytes}`.at(-1)) <= version ? `${bytes}` : assert.fail("it has an unknown form")),
})

async function site(rules: Partial<QueueConfig<string>> = {}, keysMax?: number) {
  const t = await queueSite(rules, {
    settings: keysMax === undefined ? {} : { "ottla.queue.unique.keys.max": keysMax },
  })
  await t.during(t.queue.close())
  const [done, lines]: [string[], string[]] = [[], []]
  const letters = () => t.during(t.client.deadLetters({ group: "g" }).peek())
  let deliveries = 0
  return {
    ...{ ...t, done, lines, letters },
    deliveries: () => deliveries,
    dead: async () => (await letters()).map(({ record }) => record.value).join(" "),
    async worker(version: number, work?: () => Promise<void>) {
      const client = t.broker.client({ logger: { warn: (line) => void lines.push(line) } })
      const value = upTo(version)
      const decode = (bytes: Buffer) => {
        deliveries++
        return value.decode(bytes)
      }
      const queue = client.queue({ ...t.config, topics: [topic("jobs", { key: string, value: { ...value, decode } })] })
      const handler = ({ value }: { value: string | null }, { attempt }: { attempt: number }) => {
        done.push(attempt === 1 ? value! : `${value} in attempt ${attempt}`)
        return work?.()
      }
      void queue.run(handler, { retry: { attempts: 1 }, ...(work && { concurrency: 1 }) })
      await t.during(queue.ready())
      return { close: () => t.during(client.close()) }
    },
  }
}

for (const priorities of [false, true])
  test(`an old worker leaves an old backlog to a new one, without an attempt (priorities: ${priorities})`, async () => {
    await using t = await site({ priorities })
    await t.send(Array(100).fill("2").join(" "))
    await t.broker.clock.advance("1h")
    await t.worker(1)
    await t.worker(2)
    await t.broker.clock.advance("10s")
    assert.deepEqual([t.done, await t.dead()], [Array(100).fill("2"), ""])
  })

test("a job that no worker decodes becomes a dead letter after 15 minutes, with few deliveries and warnings", async () => {
  await using t = await site()
  await t.worker(1)
  await t.send("2 1")
  assert.deepEqual([t.done, t.lines.length], [["1"], 1])
  assert.match(t.lines[0]!, /cannot decode.*dead letter.*15 minutes/)
  await t.broker.clock.advance("890s")
  assert.equal(await t.dead(), "")
  await t.broker.clock.advance("30s")
  const [letter] = await t.letters()
  assert.match(letter!.message, /cannot be decoded: it has an unknown form/)
  assert.equal(letter!.deliveryCount, 1)
  assert.ok(t.deliveries() < 70 && t.lines.length < 20, `${t.deliveries()} deliveries, ${t.lines.length} lines`)
})

test("the time of an undecodable job continues through restarts of workers and of the broker", async () => {
  await using t = await site()
  await t.send("2")
  for (let count = 0; count < 4; count++) {
    assert.equal(await t.dead(), "")
    const worker = await t.worker(1)
    await t.broker.clock.advance("4m")
    await worker.close()
    await t.restart()
  }
  assert.equal(await t.dead(), "2")
})

test("the calls of later do not count for the time of an undecodable job", async () => {
  await using t = await site()
  await t.send("2")
  let calls = 0
  const stop = new AbortController()
  const running = t.client.queue(t.config).run((_, { later }) => {
    if (++calls === 100) stop.abort()
    later(1)
  }, stop)
  await t.during(running, "10s")
  await t.worker(1)
  await t.broker.clock.advance("10s")
  assert.equal(await t.dead(), "")
})

for (const [unique, dead, keysMax] of [
  ["first", "a2 a3", undefined],
  ["first", "a2 a3", 0],
  ["last", "", undefined],
] as const)
  test(`with "${unique}", undecodable jobs keep no later job of their key out, also at a new leader (budget: ${keysMax ?? "default"})`, async () => {
    await using t = await site({ unique }, keysMax)
    await t.worker(1)
    await t.send("a2")
    await t.broker.clock.advance("20s")
    await t.restart()
    for (const job of ["b1", "a3", "c1", "d1", "a1"]) await t.send(job)
    await t.broker.clock.advance("16m")
    assert.deepEqual([t.done, await t.dead()], [["b1", "c1", "d1", "a1"], dead])
  })

test('with "first", a job that only a new worker decodes stays, and a tombstone cancels such a job', async () => {
  await using t = await site({ unique: "first" })
  await t.worker(1)
  await t.send("a2 b2")
  await t.send("a1 b-")
  await t.worker(2)
  await t.broker.clock.advance("10s")
  assert.deepEqual([t.done, await t.dead()], [["a1", "a2"], ""])
})

test("with a broker that does not keep undecodable jobs, the dead letter comes at once", async () => {
  await using t = await site()
  t.broker.faults.on({ api: "SettleJobs", times: 1 }, { error: "INVALID_REQUEST" })
  await t.worker(1)
  await t.send("2")
  assert.deepEqual([await t.dead(), (await t.jobs()).partitions[0]!.firstUnfinishedOffset], ["2", null])
})

test("the test broker says once why an invalid job has no dead letter yet", async () => {
  await using watched = await watchedBroker({ clock: "manual", topics: { jobs: 1 } })
  const { broker } = watched
  const jobs = topic("jobs", { key: string, value: upTo(1) })
  void broker
    .client()
    .queue({ group: "g", topics: [jobs] })
    .run(() => {})
  await broker.produce("jobs", { value: "2" })
  await broker.clock.advance("16m")
  await broker.until.records("g.dead-letters", 1)
  const warnings = await watched.warningsAfter(0)
  assert.equal(warnings.length, 1)
  assert.match(warnings[0]!, /queue g waits 15 minutes.*advance\("16m"\).*unknown form/)
})

test("a declined delivery does not count for the limit, and each start does", async () => {
  await using t = await site({ limit: { jobs: 1, per: "1s" } })
  await t.worker(1)
  await t.broker.clock.advance("2s")
  await t.send(`2 2 2 2 2 ${Array(20).fill("1").join(" ")}`)
  const before = t.done.length
  await t.broker.clock.advance("10s")
  assert.ok([9, 10].includes(t.done.length - before), `${t.done.length - before} jobs have started`)
})

test("declined jobs wait for a busy worker that decodes them, and an invalid one gets its letter afterwards", async () => {
  await using t = await site()
  await t.send(`3 ${Array(17).fill("2").join(" ")}`)
  await t.worker(1)
  let finish = (): void => {}
  const busy = await t.worker(2, () => new Promise((resolve) => (finish = resolve)))
  for (let minutes = 0; minutes < 45 && t.done.length < 17; minutes++) {
    await t.broker.clock.advance("1m")
    finish()
  }
  await busy.close()
  assert.equal(await t.dead(), "")
  await t.broker.clock.advance("17m")
  assert.deepEqual([t.done.length, await t.dead()], [17, "3"])
})

for (const [keysMax, priorities] of [
  [undefined, false],
  [0, true],
] as const)
  test(`with "first", a job starts at once behind declined ones, also if it was dropped before (budget: ${keysMax ?? "default"})`, async () => {
    await using t = await site({ unique: "first", priorities }, keysMax)
    await t.send("a3 a2 a1 a0 b1 b0 c2 d2 e2 f2")
    await t.restart()
    await t.worker(1)
    await t.broker.clock.advance("10s")
    assert.deepEqual(t.done.toSorted(), ["a1", "b1"])
    await t.restart()
    await t.broker.clock.advance("1m")
    await t.send("c1 c3")
    await t.broker.clock.advance("10s")
    assert.deepEqual(t.done.toSorted(), ["a1", "b1", "c1"])
  })

test("a waiter gets the result of a job that has passed a declined one at once", async () => {
  await using t = await site({ unique: "first", results: true })
  await t.send("a2 a1")
  await t.worker(1)
  const { state } = await t.during(t.client.job({ group: "g", topic: "jobs", key: "a" }).status())
  assert.deepEqual([t.done, state], [["a1"], "done"])
})
