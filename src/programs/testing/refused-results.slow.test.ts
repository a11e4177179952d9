import assert from "node:assert/strict"
import { test } from "node:test"
import { type Codec, json, type JobError, type QueueConfig, SchemaRegistryError } from "../../client/index.js"
import { queueSite } from "./fixtures/queue-site.js"

async function site(results: QueueConfig["results"] = true) {
  const t = await queueSite({ unique: "first", results })
  const [lines, calls]: [string[], string[]] = [[], []]
  const log = (line: string) => void lines.push(line)
  const worker = t.broker.client({ logger: { warn: log, error: log } }).queue(t.config)
  const job = t.client.job({ group: "g", topic: "jobs", key: "a" })
  const outcome = () => job.result().catch(({ code, reason }: JobError) => `${code} ${reason}`)
  return {
    ...{ ...t, lines, calls, worker },
    returning: (result: unknown) => () => calls.push("a") && result,
    /** The state, the number of dead letters, and what a waiter gets. */
    ending: async () =>
      (await t.during(Promise.all([job.state(), t.client.deadLetters({ group: "g" }).count(), outcome()]))).join(" "),
  }
}

const codec = (encode: Codec<unknown>["encode"]): Codec<unknown> => ({ encode, decode: json().decode })

test("a job whose result is refused is done and logged, and the cause outlasts the leader", async () => {
  await using t = await site()
  void t.worker.run(t.returning([undefined]))
  await t.send("a1")
  await t.restart()
  assert.match(await t.ending(), /^done 0 NO_RESULT .*JSON has no undefined/)
  assert.deepEqual([t.calls, t.lines[0]], [["a"], "a job is done, but its result cannot be stored"])
})

test("accept finishes a job whose result is refused", async () => {
  await using t = await site()
  await t.send("a1")
  const [delivery] = await t.receive()
  await t.during(delivery!.accept({ result: Number.NaN }))
  assert.match(await t.ending(), /^done 0 NO_RESULT .*NaN/)
})

test("a job whose result is too large for the results topic is done, and the broker logs it", async () => {
  await using t = await site()
  const changes = [{ name: "max.message.bytes", value: "1000" }]
  await t.during(t.client.admin().incrementalAlterConfigs([{ type: "topic", name: "g.results", changes }]))
  void t.worker.run(t.returning("x".repeat(2000)))
  await t.send("a1")
  assert.match(await t.ending(), /^done 0 NO_RESULT .*max\.message\.bytes/)
  assert.match(JSON.stringify(t.broker.log), /too large for the results topic/)
})

for (const [outage, ending] of [
  ["10s", /^done 0 7$/],
  ["2m", /^done 0 NO_RESULT .*is away/],
] as const)
  test(`a result waits for the schema registry without a further call, in an outage of ${outage}`, async () => {
    let isAway = true
    const away = new SchemaRegistryError("the registry is away")
    await using t = await site(codec((value) => (isAway ? Promise.reject(away) : json().encode(value))))
    void t.worker.run(t.returning(7), { timeout: "2s" })
    await t.send("a1")
    await t.broker.clock.advance(outage)
    isAway = false
    await t.broker.clock.advance("2s")
    assert.match(await t.ending(), ending)
    assert.deepEqual(t.calls, ["a"])
  })

test("a worker that stops while a codec hangs finishes the job", async () => {
  await using t = await site(codec(() => new Promise(() => {})))
  void t.worker.run(t.returning(7), { stopTimeout: "1s" })
  await t.send("a1")
  await t.during(t.worker.close(), "5s")
  assert.equal((await t.jobs()).ready, 0)
  assert.match(await t.ending(), /^done 0 NO_RESULT .*has stopped/)
})

test("a finished job does not run again while the results topic refuses its outcome", async () => {
  await using t = await site()
  const mark = (value: string) => {
    const changes = [{ name: "ottla.queue.results.of", value }]
    return t.during(t.client.admin().incrementalAlterConfigs([{ type: "topic", name: "g.results", changes }]))
  }
  void t.worker.run(t.returning(7))
  void t.queue.run(t.returning(7))
  await t.during(t.worker.ready(), "6s")
  await mark("another")
  await t.send("a1")
  await t.broker.clock.advance("5m")
  await mark("g")
  await t.broker.clock.advance("10s")
  assert.deepEqual([await t.ending(), t.calls], ["done 0 7", ["a"]])
})
