import assert from "node:assert/strict"
import { test } from "node:test"
import { ChunkReader } from "../../broker/share/chunk-reader.js"
import { type JobError, type QueueConfig, string, topic } from "../../client/index.js"
import { cutOff } from "../../client/queue/fixtures/story.js"
import { pause } from "../../core/env/waiting.js"
import { queueSite } from "./fixtures/queue-site.js"
import type { BrokerOptions } from "./index.js"

async function site(rules: Partial<QueueConfig<string>> = {}, options: BrokerOptions = {}) {
  const t = await queueSite({ unique: "last", results: true, ...rules }, options)
  const job = (key: string) => t.client.job({ group: "g", topic: "jobs", key })
  /** The result, or the code and the reason of the error. */
  const waiter = (key: string) =>
    job(key)
      .result()
      .catch((error: JobError) => [error.code, error.reason].join(" ").trim())
  return {
    ...t,
    job,
    waiter,
    state: (key: string) => t.during(job(key).state()),
    result: (key: string, time?: string) => t.during(waiter(key), time),
    /** Finishes the ready jobs with their values as results. */
    async finish(): Promise<void> {
      for (const each of await t.receive()) await t.during(each.accept({ result: `${each.record.value}` }))
    },
  }
}

test("a job goes through its states, and its result outlasts the leader", async () => {
  await using t = await site()
  const states = [await t.state("a")]
  await t.send("a1", "1m")
  states.push(await t.state("a"))
  const early = t.waiter("a")
  await t.broker.clock.advance("1m")
  states.push(await t.state("a"))
  const [running] = await t.receive()
  states.push(await t.state("a"))
  await t.during(running!.accept({ result: { pages: 3 } }))
  await t.restart()
  assert.deepEqual([...states, await t.state("a")], ["unknown", "delayed", "ready", "running", "done"])
  assert.deepEqual([await early, await t.result("a")], [{ pages: 3 }, { pages: 3 }])
})

test("what a handler returns is the result, what it throws the reason, and a refused result the cause", async () => {
  await using t = await site()
  const calls: string[] = []
  const results: Record<string, unknown> = { a: [1n << 60n], b: undefined, d: new Map(), e: "x".repeat(1_000_001) }
  void t.queue.run(({ key }) => {
    if (calls.push(`${key}`) && `${key}` === "c") throw new RangeError("no good")
    return results[`${key}`]
  })
  await t.send("a1 b1 c1 d1 e1")
  const [a, b, c, d, e] = await t.during(Promise.all([..."abcde"].map(t.waiter)), "1m")
  assert.deepEqual([a, b, c], [[1n << 60n], null, "JOB_FAILED RangeError: no good"])
  assert.match(`${d}`, /^NO_RESULT .*Map/)
  assert.match(`${e}`, /^NO_RESULT .*may have 1000000/)
  assert.equal(calls.sort().join(""), "abccccde")
})

test("one call has the state, the attempts, the next time, and the result or the reason", async () => {
  await using t = await site()
  const status = (key: string) => t.during(t.job(key).status())
  const failures = new Map([
    ["a", 1],
    ["b", 2],
  ])
  await t.send("a1 b1")
  assert.deepEqual(await status("a"), { state: "ready", attempts: 0 })
  const startMs = t.broker.clock.nowMs
  void t.queue.run(({ key }, { attempt }) => (attempt > failures.get(`${key}`)! ? [1] : Promise.reject("no good")), {
    retry: { attempts: 2, delay: "1m" },
  })
  await t.broker.clock.advance("1s")
  const { notBefore, ...delayed } = await status("a")
  assert.deepEqual(delayed, { state: "delayed", attempts: 1 })
  assert.ok(notBefore! > startMs + 20_000 && notBefore! < startMs + 120_000, `${notBefore! - startMs}`)
  await t.broker.clock.advance("2m")
  await t.restart()
  assert.deepEqual(await Promise.all([status("a"), t.job("b").status(), t.job("c").status()]), [
    { state: "done", attempts: 2, result: [1] },
    { state: "failed", attempts: 2, reason: "no good" },
    { state: "unknown" },
  ])
})

test("results go through the codec of the queue, and long keys and other topics do not mix", async () => {
  await using t = await site({ results: string, topics: ["jobs", "wide"] })
  const jobs = ["jobs", "wide"].flatMap((topic) => ["1", "2"].map((end) => ({ topic, key: "k".repeat(100) + end })))
  void t.queue.run(({ topic, key }) => `${topic} ${key!.toString().at(-1)}`)
  await t.during(t.client.producer().sendAll(jobs.map((job) => ({ ...job, value: "" }))))
  const results = jobs.map((job) => t.client.job({ group: "g", ...job, results: string }).result())
  assert.deepEqual(await t.during(Promise.all(results)), ["jobs 1", "jobs 2", "wide 1", "wide 2"])
})

test("the status of a job whose result the codec cannot decode is done, with the reason", async () => {
  await using t = await site()
  await t.send("a1")
  await t.finish()
  const results = { ...string, decode: () => assert.fail("it has an earlier form") }
  const { reason, ...status } = await t.during(t.client.job({ group: "g", topic: "jobs", key: "a", results }).status())
  assert.deepEqual(status, { state: "done", attempts: 1 })
  assert.match(reason!, /cannot be decoded.*earlier form/)
})

test("the state of a job follows a tombstone that the leader has not read yet", async ({ mock }) => {
  await using t = await site()
  await t.during(t.queue.close())
  await t.send("a1")
  const others = Array.from({ length: 3000 }, (_, at) => ({ topic: "jobs", key: `${at}`, value: "x".repeat(500) }))
  await t.during(t.client.producer({ compression: "none" }).sendAll(others))
  await t.send("a-")
  const { read } = ChunkReader.prototype
  mock.method(ChunkReader.prototype, "read", async function (this: ChunkReader, ...args: Parameters<typeof read>) {
    await pause(t.client.cluster.env.timers, 150)
    return read.apply(this, args)
  })
  assert.equal(await t.during(t.job("a").state(), "10s"), "cancelled")
})

test("the status of a job that a worker cannot decode says so", async () => {
  await using t = await site()
  await t.during(t.queue.close())
  const value = { ...string, decode: () => assert.fail("it has a later form") }
  void t.client.queue({ ...t.config, topics: [topic("jobs", { key: string, value })] }).run(() => {})
  await t.send("a1")
  await t.broker.clock.advance("5m")
  const { state, attempts, reason } = await t.during(t.job("a").status())
  assert.deepEqual([state, attempts], ["delayed", 0])
  assert.match(reason!, /could not decode/)
})

test("a job that kills its workers has failed", async () => {
  await using t = await site()
  await t.queue.close()
  await t.send("a1")
  const waiter = t.waiter("a")
  for (let crashes = 0; crashes < 5; crashes++) {
    const client = t.broker.client({ logger: {} })
    await t.during(client.queue(t.config).receive(), "5s")
    cutOff(client)
    await t.broker.clock.advance("10s")
  }
  assert.match(`${await waiter}`, /^JOB_FAILED no worker has finished the record in 5 deliveries/)
})

test("a cancelled job is cancelled, not the earlier job of its key", async () => {
  await using t = await site()
  await t.send("a1")
  await t.finish()
  await t.send("a-")
  assert.equal(await t.result("a"), "a1")
  await t.send("a2 a-")
  assert.deepEqual([await t.state("a"), await t.result("a")], ["cancelled", "JOB_CANCELLED"])
})

test("a job that retention gives up has failed", async () => {
  const settings = {
    "ottla.queue.retention.extra.ms": "3000",
    "log.retention.ms": "1000",
    "log.retention.check.interval.ms": "1000",
  }
  await using t = await site({}, { settings })
  await t.queue.close()
  await t.send("a1")
  assert.match(`${await t.result("a", "3m")}`, /^JOB_FAILED .*retention/)
})

for (const [unique, survivor] of [
  ["first", "a1"],
  ["last", "a2"],
] as const)
  test(`with "${unique}", the waiter of a job that gives way gets the result of the survivor`, async () => {
    await using t = await site({ unique })
    await t.send("a1")
    const first = t.waiter("a")
    await t.send("a2")
    const second = t.waiter("a")
    await t.finish()
    assert.deepEqual(await Promise.all([first, second]), [survivor, survivor])
  })

test("the waiter of a running job does not wait for its successor, and the successor's gets no earlier result", async () => {
  await using t = await site()
  await t.send("a1")
  const [running] = await t.receive()
  const first = t.waiter("a")
  await t.broker.clock.advance("1s")
  await t.send("a2")
  const second = t.waiter("a")
  await t.during(running!.accept({ result: "a1" }))
  assert.equal(await first, "a1")
  await t.finish()
  assert.equal(await second, "a2")
})

test("the waiter of a running job gets its result, although its successors are cancelled", async () => {
  await using t = await site()
  await t.send("a1")
  const [running] = await t.receive()
  const first = t.waiter("a")
  await t.broker.clock.advance("1s")
  await t.send("a2")
  const second = t.waiter("a")
  await t.broker.clock.advance("1s")
  await t.send("a- a3 a-")
  await t.during(running!.accept({ result: "a1" }))
  assert.deepEqual(await Promise.all([first, second]), ["a1", "JOB_CANCELLED"])
})

test("a waiter that begins after its job is cancelled does not get the result of the job that still runs", async () => {
  await using t = await site()
  await t.send("a1")
  const [running] = await t.receive()
  await t.send("a2 a-")
  const waiter = t.waiter("a")
  await t.broker.clock.advance("1s")
  await t.send("a3 a-")
  await t.during(running!.accept({ result: "a1" }))
  assert.equal(await waiter, "JOB_CANCELLED")
})

test("the waiter of a running job gets its result, although its successor fails at once", async () => {
  await using t = await site()
  const gate = Promise.withResolvers<string>()
  void t.queue.run(({ value }) => (`${value}` === "a1" ? gate.promise : Promise.reject("bad")), {
    retry: { attempts: 1 },
  })
  await t.send("a1")
  const first = t.waiter("a")
  await t.broker.clock.advance("5s")
  await t.send("a2")
  gate.resolve("a1")
  assert.deepEqual([await t.during(first), await t.result("a")], ["a1", "JOB_FAILED bad"])
})

test("the outcome of a job that the log has lost counts until its key has a new job", async () => {
  await using t = await site()
  const { topicId } = (await t.during(t.client.admin().describeTopics(["jobs"])))[0] as { topicId: string }
  const headers = { "ottla-outcome": `1 done ${topicId} 0 3 0 -1 0` }
  await t.during(t.client.producer().send({ topic: "g.results", key: "jobs/a", value: '"copied"', headers }))
  await t.restart()
  assert.equal(await t.result("a"), "copied")
  await t.send("a1 b1 c1 d1 e1")
  await t.finish()
  assert.equal(await t.result("a"), "a1")
})

test("a repeated job without a result keeps that of its first run", async () => {
  await using t = await site()
  await t.send("a1")
  await t.finish()
  await t.during(t.queue.close())
  await t.during(t.client.admin().alterShareGroupOffsets("g", [{ topic: "jobs", partition: 0, offset: 0n }]))
  const [again] = await t.during(t.client.queue({ group: "g", topics: ["jobs"], unique: "last" }).receive(), "5s")
  await t.during(again!.accept())
  assert.equal(await t.result("a"), "a1")
})

test("keys beyond the budget hide no outcome when their jobs have ended", async () => {
  await using t = await site({}, { settings: { "ottla.queue.unique.keys.max": "2" } })
  await t.send("a1", "1h")
  await t.send("b1 c1 d1")
  await t.finish()
  assert.equal(await t.state("d"), "done")
})

test("after a time without results, the outcomes from before it do not count", async () => {
  await using t = await site()
  await t.send("a1")
  await t.finish()
  await t.during(t.client.queue({ ...t.config, results: false }).ready())
  await t.send("a2")
  await t.finish()
  await t.during(t.client.queue(t.config).ready())
  assert.equal(await t.state("a"), "unknown")
})

test("a waiter continues if its broker leaves the metadata before the request is sent", async ({ mock }) => {
  await using t = await site()
  await t.send("a1")
  await t.finish()
  await t.state("a")
  mock.method(t.client.cluster, "broker", () => undefined, { times: 1 })
  assert.equal(await t.result("a"), "a1")
})

test("the error for an unknown job names a topic that the queue does not read", async () => {
  await using t = await site()
  const result = t.client.job({ group: "g", topic: "wide", key: "a" }).result()
  await assert.rejects(t.during(result, "61s"), /is unknown: the queue does not read the topic wide/)
})

test("a job behind an open transaction hides the result of the earlier one", async () => {
  await using t = await site()
  await t.send("a1")
  await t.finish()
  const open = Promise.withResolvers<void>()
  const committed = t.client.producer({ transactionalId: "t", transactionTimeout: "5m" }).transaction(async (tx) => {
    await tx.send(t.recordOf("b1"))
    await open.promise
  })
  await t.broker.clock.advance("2s")
  await t.send("a2")
  const waiter = t.waiter("a")
  await t.broker.clock.advance("70s")
  open.resolve()
  await t.during(committed)
  await t.finish()
  assert.equal(await waiter, "a2")
})

test("a job of a redrive ends again, but does not replace the outcome of a later job", async () => {
  await using t = await site({ unique: "first" })
  let isBroken = true
  void t.queue.run(({ value }) => (isBroken ? Promise.reject("broken") : `${value}`), { retry: { attempts: 1 } })
  await t.send("a1 b1")
  isBroken = false
  await t.send("b2")
  assert.equal(await t.state("a"), "failed")
  assert.equal((await t.during(t.client.deadLetters({ group: "g" }).redrive(), "1m")).sent, 2)
  await t.restart()
  assert.deepEqual([await t.result("a"), await t.result("b")], ["a1", "b2"])
})

/** A queue with a limit has no retry topic. */
const routes = { "the retry topic": {}, "its own topic": { limit: { concurrency: 10 } } } as const

async function failingSite(rules: Partial<QueueConfig<string>>, options?: BrokerOptions) {
  const t = await site(rules, options)
  const receive = async () => (await t.during(t.queue.receive({ wait: "10s" }), "15s"))[0]!
  const fail = async (reason: string) => {
    const worker = t.client.queue(t.config)
    void worker.run(() => Promise.reject(reason), { retry: { when: () => false } })
    await t.broker.clock.advance("10s")
    await t.during(worker.close(), "5s")
  }
  const redrive = async () => {
    const { sent } = await t.during(t.client.deadLetters({ group: "g" }).redrive({ includeOtherGroups: true }), "1m")
    assert.equal(sent, 1)
  }
  return { ...t, receive, fail, redrive }
}

for (const [route, rules] of Object.entries(routes)) {
  test(`a job that a redrive has sent to ${route} is unfinished until it ends again, also after a restart`, async () => {
    await using t = await failingSite(rules, { brokers: 3 })
    await t.send("a1")
    for (const reason of ["first", "second"]) {
      await t.fail(reason)
      assert.equal(await t.result("a"), `JOB_FAILED ${reason}`)
      await t.redrive()
      assert.equal(await t.state("a"), "ready")
    }
    const waiter = t.waiter("a")
    await t.restart()
    const states = [await t.state("a")]
    await t.during((await t.receive()).release({ delay: "1m" }))
    states.push(await t.state("a"))
    await t.broker.clock.advance("1m")
    const running = await t.receive()
    states.push(await t.state("a"))
    await t.during(running.accept({ result: "at last" }))
    assert.deepEqual([...states, await t.during(waiter)], ["ready", "delayed", "running", "at last"])
  })

  test(`a job that a redrive has sent to ${route} is found although its outcome has expired`, async () => {
    await using t = await failingSite(rules)
    await t.send("a1")
    await t.fail("broken")
    await t.during(t.client.admin().deleteRecords([{ topic: "g.results", partition: 0, before: 1n }]))
    await t.redrive()
    assert.deepEqual([await t.state("a"), await t.state("b")], ["ready", "unknown"])
  })
}

test("the outcome of the last redrive counts, also if the one before it has used another topic", async () => {
  await using t = await failingSite({})
  await t.send("a1")
  for (const reason of ["first", "second", "third"]) {
    await t.fail(reason)
    await t.redrive()
  }
  await t.fail("fourth")
  await t.during(t.client.queue({ ...t.config, ...routes["its own topic"] }).ready())
  await t.redrive()
  await t.fail("fifth")
  assert.equal(await t.result("a"), "JOB_FAILED fifth")
})

test("the job of a redrive counts only when its transaction has committed", async () => {
  await using t = await failingSite({})
  await t.send("a1")
  await t.fail("first")
  await t.redrive()
  await t.fail("second")
  await t.during(t.queue.close())
  const transaction = await t.during(t.client.producer({ transactionalId: "t" }).begin(), "5s")
  const headers = { "ottla-redriven": "1 jobs 0 0 0:1@letters" }
  await t.during(transaction.send({ topic: "g.redriven.jobs", key: "a", value: "a1", headers }), "5s")
  const state = t.job("a").state()
  await t.broker.clock.advance("1s")
  await t.during(transaction.abort())
  assert.equal(await t.during(state), "failed")
})

test("the copy of another group's redrive is no job, and changes no result", async () => {
  await using t = await site()
  await t.send("a1")
  await t.finish()
  const other = t.client.consumer({ group: "other", topics: ["jobs"], until: "latest" })
  await t.during(
    other.run(() => Promise.reject("broken"), { deadLetterTopic: "other.dead-letters" }),
    "1m",
  )
  assert.equal((await t.during(t.client.deadLetters({ group: "other" }).redrive(), "1m")).sent, 1)
  assert.deepEqual(await t.receive(), [])
  await t.restart()
  assert.equal(await t.result("a"), "a1")
})

test("a waiter waits a minute for a job that is not sent yet, and ends with its signal or its client", async () => {
  await using t = await site()
  const [late, never] = [t.waiter("a"), t.waiter("b")]
  const signal = AbortSignal.abort(new Error("enough"))
  await assert.rejects(t.job("a").result({ signal }), /enough/)
  await t.broker.clock.advance("30s")
  await t.send("a1")
  await t.broker.clock.advance("40s")
  await t.finish()
  assert.deepEqual(await Promise.all([late, never]), ["a1", "JOB_UNKNOWN"])
  const closed = t.waiter("c")
  await t.during(t.client.close(), "5s")
  assert.equal(await closed, "CLOSED")
})

test("the waiter of a job that an operator deletes gets no earlier result", async () => {
  await using t = await site()
  await t.send("a1")
  await t.finish()
  await t.send("a2")
  const waiter = t.waiter("a")
  await t.broker.clock.advance("1s")
  await t.during(t.client.admin().deleteRecords([{ topic: "jobs", partition: 0, before: 2n }]))
  assert.equal(await waiter, "JOB_UNKNOWN")
})

test("a worker without the option is warned, and its jobs are done without a result", async () => {
  await using t = await site()
  const other = t.client.queue({ group: "g", topics: ["jobs"], unique: "last" })
  void other.run(() => "lost")
  await t.send("a1")
  assert.deepEqual([await t.state("a"), await t.result("a")], ["done", "NO_RESULT"])
  assert.match(other.warnings.join(), /: results\. Waiters get no result/)
})

test("beyond the budget, waiters get the states and outcomes from the log", async () => {
  await using t = await site({}, { settings: { "ottla.queue.unique.keys.max": "0" } })
  await t.send("d1", "1h")
  await t.send("a1 b1 c1")
  assert.deepEqual([await t.state("c"), await t.state("d"), await t.state("e")], ["ready", "delayed", "unknown"])
  await t.finish()
  assert.deepEqual([await t.result("a"), await t.result("c"), await t.state("e")], ["a1", "c1", "unknown"])
})

test("results need unique, a queue with the rule, and a topic of their own", async () => {
  await using t = await site({ results: undefined }, { topics: { jobs: 1, "g.results": 1 } })
  assert.throws(() => t.client.queue({ group: "g", topics: ["jobs"], results: true }), /needs unique/)
  await assert.rejects(t.state("a"), /keeps no results/)
  await assert.rejects(t.during(t.client.queue({ ...t.config, results: true }).ready()), /g\.results is not meant/)
})

test("no job is finished before its outcome is stored, and the counts say why the queue waits", async () => {
  await using t = await site()
  const mark = (value: string) => {
    const changes = [{ name: "ottla.queue.results.of", value }]
    return t.during(t.client.admin().incrementalAlterConfigs([{ type: "topic", name: "g.results", changes }]))
  }
  await t.send("a1")
  const [running] = await t.receive()
  await mark("another")
  void running!.accept({ result: "lost" }).catch(() => {})
  await t.broker.clock.advance("1s")
  assert.match((await t.jobs()).partitions[0]!.obstacle!, /1 outcome cannot be stored/)
  cutOff(t.client)
  await t.restart()
  const client = t.broker.client()
  await t.during(client.admin().deleteTopics(["g.results"]))
  void client.queue(t.config).run(() => "again")
  assert.equal(await t.during(client.job({ group: "g", topic: "jobs", key: "a" }).result(), "1m"), "again")
})
