import assert from "node:assert/strict"
import { test } from "node:test"
import { ClientCore } from "../../../client/core.js"
import { exposition } from "../../../core/observe/exposition.js"
import { explainGroup } from "../../../programs/cli/group/explain.js"
import { type ConsoleCaller, inConsoleWorld } from "../fixtures/console-world.js"
import type { Job, JobPlace, JobState, Letters } from "../shared/queues.js"

const dayMs = 86_400_000
const options = { group: "q", topics: ["t"], from: "earliest" } as const

const inWorld = (story: (c: ConsoleCaller, client: ClientCore) => Promise<void>) =>
  inConsoleWorld(
    async (c) => {
      const { t } = c.g
      await t.createTopic("t", 2)
      const client = new ClientCore(t.clients.env, { bootstrap: `${t.node.address}:9092` })
      await story(c, client)
      await client.close()
    },
    { settings: { "offsets.topic.num.partitions": "2", "share.coordinator.state.topic.num.partitions": "2" } },
  )

const names = (prefix: string, count: number): string[] => Array.from({ length: count }, (_, at) => `${prefix}${at}`)

const send = (client: ClientCore, values: readonly string[], more: { delay?: number } = {}) =>
  client.producer().sendAll(values.map((value, at) => ({ topic: "t", partition: at % 2, value, ...more })))

/** The lag in the console's list, of the client, and in the metrics. */
async function lags(c: ConsoleCaller, client: ClientCore) {
  const { lag, reason } = (await c.call("groups.list", {})).rows.find(({ id }) => id === "q")!
  const text = exposition(await c.g.t.broker.metrics()).toString()
  const metric = (name: string) => Number(new RegExp(`^ottla_group_lag_${name}\\{.*"q"\\} (.*)`, "m").exec(text)![1])
  const ofClient = (await client.admin().groupLag("q")).reduce((sum, each) => sum + Number(each.lag), 0)
  const minutes = Math.round(metric("max_seconds") / 60)
  return { records: [lag, ofClient, metric("sum_records")], minutes, reason: `${reason.title} ${reason.tone}` }
}

async function allJobs(c: ConsoleCaller, state: JobState): Promise<Job[]> {
  const jobs: Job[] = []
  let from: JobPlace | undefined
  do {
    const { rows, next } = await c.call("jobs.list", { group: "q", state, from })
    assert.ok(rows.length <= 50)
    jobs.push(...rows)
    from = next ?? undefined
  } while (from !== undefined)
  return jobs
}

const valuesOf = (jobs: readonly Job[]): string[] => jobs.map(({ record }) => record!.value!.text).sort()

test("delayed jobs are no lag, with and without a worker, and ready jobs that wait are", () =>
  inWorld(async (c, client) => {
    const queue = client.queue(options)
    await send(client, names("d", 900), { delay: dayMs })
    assert.deepEqual(await queue.receive({ wait: "10s" }), [])
    await c.g.t.passTime(60_000)
    assert.deepEqual(await lags(c, client), { records: [0, 0, 0], minutes: 0, reason: "Up to date good" })
    await queue.close()
    await send(client, names("e", 10), { delay: dayMs })
    await c.g.t.passTime(120_000)
    assert.deepEqual(await lags(c, client), { records: [0, 0, 0], minutes: 0, reason: "No members null" })
    await send(client, names("r", 3))
    await send(client, ["soon"], { delay: 60_000 })
    await c.g.t.passTime(120_000)
    assert.deepEqual(await lags(c, client), { records: [4, 4, 4], minutes: 2, reason: "No members warn" })
    const { topics } = await client.admin().explainGroup("q")
    assert.deepEqual(
      topics[0]!.partitions.map(({ lag }) => lag),
      [3, 1],
    )
  }))

test("the lag in time of a job begins at the end of its delay", () =>
  inWorld(async (c, client) => {
    await send(client, ["late"], { delay: 180_000 })
    await using queue = client.queue(options)
    await queue.receive()
    assert.deepEqual(await lags(c, client), { records: [1, 1, 1], minutes: 0, reason: "Unfinished records null" })
  }))

test("the pages of a queue have each ready, delayed and retrying job once, and take none", () =>
  inWorld(async (c, client) => {
    await send(client, names("d", 120), { delay: dayMs })
    await client.producer().sendAll(["retried", "released"].map((value) => ({ topic: "t", partition: 0, value })))
    const queue = client.queue(options)
    const [retried] = await queue.receive({ max: 2 })
    await retried!.release({ delay: "1h" })
    await queue.close()
    await send(client, names("r", 130))
    await send(client, names("e", 70), { delay: dayMs })
    const [ready, delayed] = [await allJobs(c, "ready"), await allJobs(c, "delayed")]
    assert.deepEqual(valuesOf(ready), [...names("r", 130), "released"].sort())
    assert.deepEqual(valuesOf(delayed), [...names("d", 120), ...names("e", 70)].sort())
    const hoursOf = ({ dueMs }: Job) => Math.round((dueMs! - c.g.t.clients.env.clock.wallMs()) / 3_600_000)
    assert.deepEqual(new Set(delayed.map((job) => `${job.deliveryCount} ${hoursOf(job)}`)), new Set(["0 24"]))
    const retrying = await allJobs(c, "retrying")
    assert.deepEqual([valuesOf(retrying), retrying.map(hoursOf)], [["retried"], [1]])
    const [counts] = await client.admin().describeJobs("q")
    assert.deepEqual([counts!.delayed, counts!.retrying], [191, 1])
    assert.deepEqual(await allJobs(c, "ready"), ready)
    const { charts } = await c.call("load.charts", { of: "queue", name: "q", range: "live" })
    assert.deepEqual(
      charts[0]!.lines.map(({ name, values }) => `${name} ${values.at(-1)}`),
      ["Ready 131", "Delayed 190", "Retrying 1", "Running 0"],
    )
  }))

test("the pages of dead letters have each letter once", () =>
  inWorld(async (c, client) => {
    await c.g.t.createTopic("q.dead-letters", 2)
    const headers = {
      "__dlq.errors.group": "q",
      "__dlq.errors.topic": "t",
      "__dlq.errors.partition": "0",
      "__dlq.errors.offset": "0",
    }
    const values = names("v", 230)
    await client
      .producer()
      .sendAll(values.map((value, at) => ({ topic: "q.dead-letters", partition: at % 2, value, headers })))
    await client.admin().alterShareGroupOffsets("q", [{ topic: "t", partition: 0, offset: 0n }])
    const pages: string[][] = []
    for (let from: string | null = "0:0"; from !== null;) {
      const page: Letters = await c.call("letters.list", { group: "q", from })
      pages.push(page.rows!.map(({ value }) => value!.text))
      from = page.next
    }
    assert.deepEqual(
      pages.map(({ length }) => length),
      [100, 100, 30],
    )
    assert.deepEqual(pages.flat().sort(), values.sort())
  }))

test("a job counts as retrying until its next attempt is due", () =>
  inWorld(async (c, client) => {
    const counts = async () => (await client.admin().describeJobs("q")).map((each) => [each.retrying, each.ready])[0]
    await send(client, ["job"])
    for (let attempt = 1; attempt <= 2; attempt++) {
      const queue = client.queue(options)
      await (await queue.receive())[0]!.release({ delay: "10s" })
      await queue.close()
      assert.deepEqual(await counts(), [1, 0])
      await c.g.t.passTime(11_000)
      assert.deepEqual(await counts(), [0, 1])
    }
  }))

for (const kind of ["consumer", "queue"] as const)
  for (const topic of ["q.dead-letters", "failed"])
    test(`the overview and group explain warn of the letters of a ${kind} in ${topic} until they are closed`, () =>
      inWorld(async (c, client) => {
        const letters = client.deadLetters({ group: "q", deadLetterTopic: topic })
        const expectOpen = async (count: number) => {
          const open = count > 0 ? [{ group: "q", topic, count, hasMore: false }] : []
          assert.deepEqual(await c.call("letters.count", {}), open)
          for (const { findings } of [
            await explainGroup(client.admin(), "q"),
            await c.call("groups.describe", { group: "q" }),
          ]) {
            const warned = findings.filter(({ title }) => title.startsWith("Dead letters"))
            assert.deepEqual(
              warned.map(({ text }) => Number(/\d+/.exec(text))),
              count > 0 ? [count] : [],
            )
          }
        }
        await send(client, names("v", 3))
        const reader = kind === "queue" ? client.queue(options) : client.consumer(options)
        const run = reader.run(() => assert.fail("declined"), { retry: { attempts: 1 }, deadLetterTopic: topic })
        await c.g.t.passTime(15_000)
        await reader.close()
        await run
        await expectOpen(3)
        await letters.drop({ ids: [(await letters.peek())[1]!.id] })
        await expectOpen(2)
        await letters.redrive()
        await expectOpen(0)
      }))

test("a queue whose jobs wait for their next attempt, or are dead, is not listed as good", () =>
  inWorld(async (c, client) => {
    await send(client, names("v", 2))
    void client.queue(options).run(() => assert.fail("declined"), { retry: { attempts: 2, delay: "20s" } })
    for (const title of ["Jobs are failing", "Dead letters"]) {
      await c.g.t.passTime(15_000)
      assert.deepEqual((await c.call("groups.list", {})).rows[0]!.reason, { title, tone: "warn" })
    }
  }))

test("a letter of Kafka's kind without content is listed, and can be sent back", () =>
  inWorld(async (c, client) => {
    await c.g.t.createTopic("dlq.q", 1, { "errors.deadletterqueue.group.enable": "true" })
    await c.g.t.alter(32, "q", { "errors.deadletterqueue.topic.name": "dlq.q" })
    await send(client, ["a"])
    const queue = client.queue(options)
    await (await queue.receive())[0]!.reject()
    await c.g.t.passTime(1000)
    const { topic, rows } = await c.call("letters.list", { group: "q" })
    assert.deepEqual([topic, rows!.length, rows![0]!.isUnreadable, rows![0]!.isLost], ["dlq.q", 1, true, false])
    await c.act("letters.redrive", { group: "q", topic })
    assert.equal(String((await queue.receive())[0]!.record.value), "a")
  }))
