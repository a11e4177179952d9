import assert from "node:assert/strict"
import { test } from "node:test"
import type { QueueConfig } from "../../client/index.js"
import { story } from "../../client/queue/fixtures/story.js"
import type { JobHandler } from "../../client/queue/options.js"
import { queueSite } from "./fixtures/queue-site.js"

for (const [unique, kept] of [
  ["first", "a1 1 2 c2"],
  ["last", "1 2 a3 c2"],
] as const) {
  test(`the ${unique} waiting job of a key stays, a tombstone cancels, and a finished job frees its key`, async () => {
    await using t = await queueSite({ unique })
    await t.send("a1 1 a2 b1 2 a3 b- c1 c- c2 d-")
    const { ready, replaced, cancelled } = await t.jobs()
    assert.deepEqual([ready, replaced, cancelled, await t.take()], [4, 2, 2, kept])
    await t.send("a4")
    assert.equal(await t.take(), "a4")
  })

  test(`a running job has one successor, the ${unique}, which starts after it, also at a new leader`, async () => {
    await using t = await queueSite({ unique })
    t.queue.keepWholeLocks()
    await t.send("a1")
    const [running] = await t.receive()
    await t.send("a2 a3 b1")
    await t.restart()
    assert.equal(await t.take(), "b1")
    await t.during(running!.accept())
    assert.equal(await t.take(), unique === "first" ? "a2" : "a3")
  })

  test(`with "${unique}", a job that is cancelled while it runs gets no further attempt`, async () => {
    await using t = await queueSite({ unique })
    await t.send("a1")
    await t.receive()
    await t.send("a- a2")
    await t.restart()
    await t.broker.clock.advance("40s")
    assert.deepEqual([await t.take(), (await t.jobs()).delayed], ["a2", 0])
  })
}

test("a new leader replaces and cancels delayed jobs, and aborted records count for nothing", async () => {
  await using t = await queueSite({ unique: "last" })
  await t.send("a1 b1 c1 d1", "1m")
  await t.restart()
  const producer = t.client.producer({ transactionalId: "p" })
  await t.during(producer.transaction((tx) => tx.sendAll(["c2", "d-"].map(t.recordOf)).then(() => tx.abort())))
  await t.send("a2 b-")
  assert.equal(await t.take(), "a2")
  await t.broker.clock.advance("1m")
  assert.equal(await t.take(), "c1 d1")
})

test("a queue with a backlog can become unique, and ordinary again", async () => {
  await using t = await queueSite({})
  await t.send("a1 a2 b1 b2")
  const [running] = await t.during(t.queue.receive())
  await t.set("ottla.queue.unique", "last")
  assert.deepEqual([`${running!.record.value}`, await t.take()], ["a1", "b2"])
  await t.set("ottla.queue.unique", "none")
  assert.equal(await t.take(), "a2")
})

test("beyond the budget, jobs are replaced as within it, and the queue says that it is slower", async () => {
  await using t = await queueSite({ unique: "last" }, { settings: { "ottla.queue.unique.keys.max": 0 } })
  await t.send("a1 b1 a2 b2")
  await t.send("c1", "1h")
  assert.match((await t.jobs()).partitions[0]!.obstacle!, /is slower, because jobs-0 has \d jobs? beyond/)
  await t.broker.clock.advance("1s")
  assert.equal(await t.take(), "a2 b2")
  await t.send("c2")
  assert.deepEqual([await t.take(), (await t.jobs()).partitions[0]!.obstacle], ["c2", null])
})

story(
  "beyond the budget, each of many jobs that wait again and again gets its turns",
  async (world, { sleep }) => {
    await world.create()
    const runs = Array<number>(25).fill(0)
    const [producer, jobs] = [world.client.producer(), runs.map((_, at) => ({ topic: "q", key: `${at}`, value: "" }))]
    await producer.sendAll(jobs.slice(0, -1))
    const handler: JobHandler = async ({ key }, { later }) => {
      runs[Number(`${key}`)]!++
      await sleep(150)
      return later(1)
    }
    void world.queue({ unique: "last" }).run(handler, { concurrency: 4 })
    await sleep("5s")
    await producer.send(jobs.at(-1)!)
    runs.fill(0)
    await sleep("20s")
    assert.ok(Math.min(...runs) >= Math.max(...runs) / 4, `${runs}`)
  },
  { settings: { "ottla.queue.unique.keys.max": "5" } },
)

test("workers share a limit per time, also through a restart, and markers do not count", async () => {
  await using t = await queueSite({ limit: { jobs: 5, per: "10s" } })
  const producer = t.client.producer({ transactionalId: "p" })
  for (let count = 0; count < 20; count++) await producer.transaction((tx) => tx.send(t.recordOf("1")))
  const times: number[] = []
  for (const queue of [t.queue, t.client.queue(t.config)]) void queue.run(() => times.push(t.broker.clock.nowMs))
  await t.broker.clock.advance("11s")
  assert.equal(times.length, 10)
  await t.restart()
  await t.broker.clock.advance("22s")
  assert.deepEqual([times.length, times.filter((ms, at) => ms - times[at - 5]! < 10_000)], [20, []])
})

test("a limit of jobs at once and a pause hold jobs back without an attempt", async () => {
  await using t = await queueSite({ limit: { concurrency: 2 } })
  await t.send("1 2 3 4")
  const running = await t.receive()
  assert.deepEqual([running.length, await t.take()], [2, ""])
  await t.set("ottla.queue.paused", "true")
  await t.during(running[0]!.accept())
  assert.equal(await t.take(), "")
  await t.set("ottla.queue.paused", "false")
  assert.deepEqual(
    (await t.receive()).map(({ deliveryCount }) => deliveryCount),
    [1],
  )
})

test("a limit refuses further partitions and topics", async () => {
  await using t = await queueSite({ limit: { concurrency: 2 } })
  await assert.rejects(t.client.queue({ ...t.config, group: "h", topics: ["wide"] }).ready(), /wide has 2 partitions/)
  await assert.rejects(t.client.queue({ ...t.config, topics: ["other"] }).ready(), /has jobs and other/)
  assert.match(
    (await t.client.admin().createPartitions([{ name: "jobs", count: 2 }]))[0]!.error!.message,
    /one partition/,
  )
  assert.throws(() => t.client.queue({ ...t.config, limit: { jobs: 1 } }), /jobs and per/)
})

test("a redriven job counts for the limit, and replaces no newer job", async () => {
  await using t = await queueSite({ unique: "last", limit: { concurrency: 1 } })
  const calls: string[] = []
  void t.queue.run(({ value }) => assert.ok(calls.push(`${value}`) > 1), { retry: { attempts: 1 } })
  await t.send("a1")
  await t.send("a2", "1m")
  await t.during(t.client.deadLetters({ group: "g" }).redrive({ includeOutdated: true }), "2m")
  assert.deepEqual([calls, (await t.broker.records("jobs")).length], [["a1", "a1", "a2"], 3])
})

test('with "first", a request is dropped for a retry, but not for a job that may not run again', async () => {
  await using t = await queueSite({ unique: "first" })
  await t.send("a1 b1")
  const [a, b] = await t.receive()
  await t.during(Promise.all([a!.release({ delay: "5s" }), b!.release()]))
  await t.send("a2 b2")
  await t.broker.clock.advance("5s")
  assert.deepEqual([await t.take(), await t.take()], ["a1 b1", "b2"])
})

test("a quick worker does not start a job that the job before it has cancelled", async () => {
  await using t = await queueSite({ unique: "last" })
  const [producer, keys] = [t.client.producer(), Array.from({ length: 200 }, (_, at) => `${at}`)]
  await producer.sendAll(keys.map((key) => ({ topic: "jobs", key, value: "" })))
  const started: string[] = []
  const cancel = () => producer.send({ topic: "jobs", key: "150", value: null })
  void t.queue.run(({ key }) => started.push(`${key}`) === 150 && cancel(), { concurrency: 1 })
  await t.broker.clock.advance("5s")
  assert.deepEqual(started, keys.toSpliced(150, 1))
})

test("a worker logs the stored rules that it does not name", async () => {
  await using t = await queueSite({ unique: "last", limit: { concurrency: 2 } })
  const linesOf = async (rules: Partial<QueueConfig<string>>): Promise<string> => {
    const lines: string[] = []
    const client = t.broker.client({ logger: { warn: (line) => void lines.push(line) } })
    await t.during(client.queue({ group: "g", topics: ["jobs"], ...rules }).ready(), "6s")
    return lines.join()
  }
  assert.match(await linesOf({ unique: "last" }), /does not name.*: 2 at once\..*limit: false/)
  assert.equal(await linesOf({ unique: false, limit: false }), "")
})

test("a worker that omits a stored unique is refused before it changes a rule, until it names the option", async () => {
  await using t = await queueSite({ unique: "first" })
  await t.during(t.queue.close())
  const silent = () => t.client.queue({ group: "g", topics: ["jobs"], priorities: true })
  const refusal = { name: "ConfigError", message: /unique: "first".*unique: false.*ottla config set group\/g / }
  await t.during(assert.rejects(silent().receive({ wait: 500 }), refusal), "3s")
  await t.during(assert.rejects(silent().run(assert.ifError), refusal))
  assert.equal((await t.jobs()).rules?.hasPriorities, false)
  const values: string[] = []
  void t.client.queue({ ...t.config, unique: false }).run(({ value }) => values.push(`${value}`))
  await t.broker.clock.advance("2s")
  await t.send("a1 a2")
  assert.deepEqual(values, ["a1", "a2"])
  await t.during(silent().ready(), "6s")
})

test("a broker that responds late does not let a worker pass that omits unique", async () => {
  await using t = await queueSite({ unique: "first" })
  t.broker.faults.on({ api: "DescribeConfigs" }, { delayMs: 4000 })
  const ready = t.client.queue({ group: "g", topics: ["jobs"], from: "earliest" }).ready()
  await t.during(assert.rejects(ready, /unique: "first"/), "20s")
})

test("a running worker continues when another one changes the rules, and logs that once", async () => {
  await using t = await queueSite({})
  const lines: string[] = []
  const client = t.broker.client({ logger: { warn: (line) => void lines.push(line) } })
  const old = client.queue(t.config)
  void old.run(() => {})
  await t.during(old.ready(), "6s")
  await t.during(t.client.queue({ ...t.config, unique: "last" }).ready(), "6s")
  await t.broker.clock.advance("3m")
  assert.deepEqual([lines.length, old.status.ready], [1, true])
  assert.match(lines[0]!, /rules of the queue g have changed to "unique last"/)
})

test("a tombstone counts as a cancellation also if it finds no job", async () => {
  await using t = await queueSite({ unique: "first" })
  await t.send("a1 a- b-")
  const { cancelled, cancellations } = await t.jobs()
  assert.deepEqual([cancelled, cancellations], [1, 2])
})
