import assert from "node:assert/strict"
import { test } from "node:test"
import type { ProducerRecord, QueueConfig } from "../../client/index.js"
import { queueSite } from "./fixtures/queue-site.js"
import type { BrokerOptions } from "./index.js"

/** "a1:2" is the job 1 of the tenant "a" with the priority 2. Its key is "a1". */
function jobOf(text: string): ProducerRecord {
  const [value, priority] = text.split(":") as [string, string?]
  return { topic: "jobs", key: value, value, tenant: value[0], priority: priority ? Number(priority) : undefined }
}

async function site(rules: Partial<QueueConfig<string>> = {}, options: BrokerOptions = {}) {
  const t = await queueSite({ priorities: true, ...rules }, options)
  const producer = t.client.producer()
  const next = async () => (await t.during(t.queue.receive({ wait: 500 })))[0]
  return {
    ...t,
    next,
    send: (texts: string, more: Partial<ProducerRecord> = {}) =>
      t.during(producer.sendAll(texts.split(" ").map((text) => ({ ...jobOf(text), ...more })))),
    /** Finishes up to `max` jobs, one at a time. */
    async order(max = 100): Promise<string> {
      const values: string[] = []
      for (let job = await next(); job !== undefined; job = values.length < max ? await next() : undefined) {
        values.push(`${job.record.value}`)
        await t.during(job.accept())
      }
      return values.join(" ")
    },
  }
}

test("lower numbers go first, and the tenants of one priority take turns, also at a new leader", async () => {
  await using t = await site()
  await t.send("a1 a2 a3 a4 b1:5 c1 c2 d1:-1 e1:9007199254740991 f1")
  assert.equal(await t.order(4), "d1 a1 c1 f1")
  await t.restart()
  await t.send("g1:-9007199254740991")
  assert.equal(await t.order(), "g1 a2 c2 a3 a4 b1 e1")
})

test("one fetch gets the best jobs, wherever they are in the log, and they start in their order", async () => {
  await using t = await site()
  await t.send("a1:2 b1 a2:2 a3:1 b2 b3")
  await t.send("c1")
  const jobs = await t.during(t.queue.receive({ max: 3 }))
  assert.deepEqual(
    [jobs.map(({ record }) => `${record.value}`).join(" "), await t.order()],
    ["b1 c1 b2", "b3 a3 a1 a2"],
  )
})

test("the jobs of one fetch start by their priorities", async () => {
  await using t = await site()
  await t.send("a1:2 a2:2 b1:2 c1:1")
  assert.equal(await t.take(), "c1 a1 b1 a2")
})

test("a due job joins the end of its priority and tenant", async () => {
  await using t = await site()
  await t.send("a1 a2 a3 b1:1")
  await t.send("c1:-1", { delay: "1h" })
  await t.during((await t.next())!.release({ delay: 100 }))
  assert.equal(await t.order(), "a2 a3 a1 b1")
  await t.send("a4")
  await t.broker.clock.advance("1h")
  assert.equal(await t.order(), "c1 a4")
})

for (const [unique, order] of [
  ["last", "a2 a1"],
  ["first", "a1 a2"],
] as const)
  test(`with "${unique}", the job that stays decides the priority`, async () => {
    await using t = await site({ unique })
    await t.send("a1:1 a2:2 a3:0 a2:0")
    await t.send("a3", { value: null })
    assert.equal(await t.order(), order)
  })

test("the next start of a limit goes to the most urgent job, and so does the first after a pause", async () => {
  await using t = await site({ limit: { concurrency: 1 } })
  await t.send("a1 a2 a3")
  const running = await t.next()
  await t.send("b1:-1")
  await t.during(running!.accept())
  assert.equal(await t.order(1), "b1")
  await t.during(t.set("ottla.queue.paused", "true"))
  assert.equal(await t.order(), "")
  await t.send("b2:-1")
  await t.during(t.set("ottla.queue.paused", "false"))
  assert.equal(await t.order(), "b2 a2 a3")
})

test("the jobs of a redrive keep their priorities", async () => {
  await using t = await site()
  const calls: string[] = []
  const handler = ({ value }: { value: Buffer | null }) => assert.ok(calls.push(`${value}`) > 3)
  void t.queue.run(handler, { concurrency: 1, retry: { attempts: 1 } })
  for (const job of ["a1:3", "a2:2", "a3:1"]) await t.send(job)
  await t.during(t.client.deadLetters({ group: "g" }).redrive(), "1m")
  assert.equal(calls.join(" "), "a1 a2 a3 a3 a2 a1")
})

test("a running queue can get and lose the rule, and loses no job", async () => {
  await using t = await site({ priorities: undefined })
  await t.send("a1 a2 a3 b1:-1 b2:-2 a4")
  const running = await t.next()
  await t.during(t.set("ottla.queue.priorities", "true"))
  assert.equal(await t.order(1), "b2")
  await t.during(t.set("ottla.queue.priorities", "false"))
  await t.during(running!.release())
  assert.equal(await t.order(), "a1 a2 a3 b1 a4")
})

test("a worker without the rule says once that it ignores priorities", async () => {
  for (const [priorities, count] of [
    [undefined, 1],
    [true, 0],
  ] as const) {
    await using t = await site({ priorities })
    await t.send("a1:1 a2:1")
    await t.order()
    assert.equal(t.queue.warnings.filter((line) => line.includes("priorities: true")).length, count)
  }
})

test("the counts name the ready jobs by priority, and the largest tenants", async () => {
  await using t = await site()
  await t.send("a1:2 a2:2 a3 b1 c1:2 c2:2 c3:2 c4:2")
  await t.next()
  const { priorities, tenants, oldestReadyAgeMs } = await t.jobs()
  assert.deepEqual(priorities, [
    { priority: 0, ready: 1 },
    { priority: 2, ready: 6 },
  ])
  assert.deepEqual(
    tenants!.map(({ tenant, ready }) => `${tenant}=${ready}`),
    ["c=4", "a=2", "b=1"],
  )
  assert.ok(oldestReadyAgeMs! >= 1000)
})

test("beyond the budget, the most urgent jobs are chosen first", async () => {
  await using t = await site({ unique: "last" }, { settings: { "ottla.queue.unique.keys.max": "0" } })
  await t.send("a1:7 a2:1 a1:0")
  await t.send("a3:5 a4:4 a5:3 a6:2", { key: null })
  await t.broker.clock.advance("1s")
  assert.match((await t.jobs()).partitions[0]!.obstacle!, /is slower/)
  assert.deepEqual([await t.order(), (await t.jobs()).partitions[0]!.obstacle], ["a1 a2 a6 a5 a4 a3", null])
})

for (const compression of ["none", "gzip"] as const)
  test(`tenants whose jobs share large batches get each job once (${compression})`, async () => {
    await using t = await site()
    const producer = t.client.producer({ compression, batchBytes: 900_000, linger: 100 })
    const values = Array.from({ length: 2000 }, (_, at) => `${at}`.padEnd(400))
    await t.during(producer.sendAll(values.map((value, at) => ({ topic: "jobs", value, tenant: `${at >> 2}` }))))
    const seen: string[] = []
    for (let fetches = 0; fetches < 20; fetches++) {
      const jobs = await t.during(t.queue.receive({ max: 100 }), "100ms")
      seen.push(...jobs.map(({ record }) => `${record.value}`))
      await t.during(Promise.all(jobs.map((job) => job.accept())), "100ms")
    }
    assert.deepEqual(
      seen.slice(0, 500),
      values.filter((_, at) => at % 4 === 0),
    )
    assert.deepEqual(seen.sort(), values.sort())
  })

test("a priority that is no whole number and a tenant that is no short text are refused", async () => {
  await using t = await site()
  for (const fields of [{ priority: 0.5 }, { priority: "1" }, { tenant: 7 }, { tenant: "x".repeat(256) }])
    await assert.rejects(t.send("a1", fields as never), new RegExp(`${Object.keys(fields)}: `))
})
