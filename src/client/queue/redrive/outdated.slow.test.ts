import assert from "node:assert/strict"
import { mock } from "node:test"
import { Consumer } from "../../consumer/consumer.js"
import { type QueueWorld, sleep, until } from "../fixtures/scenarios.js"
import { fails, story } from "../fixtures/story.js"

/** "a1" is a job with the key "a", and "a-" its tombstone. */
const recordsOf = (texts: string) =>
  texts.split(" ").map((text) => ({ key: text[0]!, value: text.endsWith("-") ? null : text }))

/** Each job becomes a dead letter before the next one is sent. */
async function failInTurn(world: QueueWorld, unique: "first" | "last", texts: string): Promise<void> {
  await world.create()
  await using queue = world.queue({ unique })
  void queue.run(fails, { retry: { attempts: 1 } })
  for (const record of recordsOf(texts)) {
    await world.send(record)
    await sleep(1000)
  }
}

const sentBack = async (broker: { records(topic: string): Promise<{ value: unknown }[]> }): Promise<string> =>
  (await broker.records("q.redriven.q")).map(({ value }) => value).join(" ")

async function trim({ client }: QueueWorld, before: bigint): Promise<void> {
  assert.ifError((await client.admin().deleteRecords([{ topic: "q", partition: 0, before }]))[0]!.error)
}

story(
  'with "last", a redrive leaves out replaced and cancelled jobs, and names them',
  async (world, { broker }, warnings) => {
    await failInTurn(world, "last", "a1 a2 b1 c1 c2 d1")
    await world.send(...recordsOf("a3 b-"))
    await world.client
      .producer({ transactionalId: "p" })
      .transaction((tx) => tx.send({ topic: "q", key: "d", value: "aborted" }).then(() => tx.abort()))
    const result = { sent: 2, unreadable: 0, replaced: 3, cancelled: 1 }
    assert.deepEqual([await world.deadLetters.preview({}), await world.deadLetters.count()], [result, 6])
    assert.deepEqual([await world.deadLetters.redrive(), await world.deadLetters.count()], [result, 0])
    assert.equal(await sentBack(broker), "c2 d1")
    assert.match(
      warnings.join("\n"),
      /has closed 3 .* unique .*: 0:0, 0:1, 0:3\. .*\n.*has closed 1 .* cancelled: 0:2\./,
    )
  },
)

story(
  'with "first", a redrive sends one job of a key, unless it is cancelled or another waits',
  async (world, { broker }) => {
    await failInTurn(world, "first", "a1 a2 b1 c1 d1")
    await world.send(...recordsOf("b- c2"), { key: "d", value: "d2", delay: "1h" })
    assert.deepEqual(await world.deadLetters.redrive(), { sent: 1, unreadable: 0, replaced: 3, cancelled: 1 })
    assert.equal(await sentBack(broker), "a1")
  },
)

story('with "first", a request that was dropped for a job does not replace its letter', async (world) => {
  await world.create()
  await using queue = world.queue({ unique: "first" })
  await world.send(...recordsOf("a1 a2"))
  void queue.run(fails, { retry: { attempts: 1 } })
  await until(() => world.deadLetters.count())
  assert.deepEqual(await world.deadLetters.redrive(), { sent: 1, unreadable: 0 })
})

story("includeOutdated also sends replaced and cancelled jobs", async (world, { broker }) => {
  await failInTurn(world, "last", "a1 a2 b1 b-")
  assert.deepEqual(await world.deadLetters.redrive({ includeOutdated: true }), { sent: 3, unreadable: 0 })
  assert.equal(await sentBack(broker), "a1 a2 b1")
})

story(
  "after retention, only a later record or letter of its key replaces a job",
  async (world, { broker }, warnings) => {
    await failInTurn(world, "last", "a1 b1 c1 a2")
    await world.send(...recordsOf("c2"))
    await trim(world, 4n)
    assert.deepEqual(await world.deadLetters.redrive({ max: 1 }), { sent: 0, unreadable: 0, replaced: 1 })
    assert.deepEqual(await world.deadLetters.redrive(), { sent: 2, unreadable: 0, replaced: 1 })
    assert.equal(await sentBack(broker), "b1 a2")
    assert.match(warnings.join(), /q no longer has the records of some dead letters/)
  },
)

for (const isTrimmed of [false, true])
  story(`a redrive does not read the topics again for each batch, trimmed: ${isTrimmed}`, async (world) => {
    await failInTurn(world, "last", "a1")
    const { headers } = (await world.deadLetters.peek())[0]!.record
    const jobs = Array.from({ length: 3000 }, (_, at) => ({ key: `${at % 2900}`, value: `${at}` }))
    await world.send(...jobs)
    await world.client.producer().sendAll(
      jobs.map((job, at) => ({
        ...job,
        topic: "q.dead-letters",
        headers: [...headers, { key: "__dlq.errors.offset", value: `${at + 1}` }],
      })),
    )
    if (isTrimmed) await trim(world, 3001n)
    const seek = mock.method(Consumer.prototype, "seek")
    const result = await world.deadLetters.redrive().finally(() => seek.mock.restore())
    assert.deepEqual(result, { sent: 2901, unreadable: 0, replaced: 100 })
    const passes = seek.mock.calls.filter(({ arguments: [topic] }) => topic === "q" || topic === "q.dead-letters")
    assert.ok(passes.length <= 3, `${passes.length} passes`)
  })

const cleanedSoon = { "segment.ms": "100", "min.cleanable.dirty.ratio": "0", "delete.retention.ms": "0" }

async function createCompacted({ client }: QueueWorld): Promise<void> {
  const configs = { ...cleanedSoon, "cleanup.policy": "compact,delete" }
  assert.ifError((await client.admin().createTopics([{ name: "q", configs }]))[0]!.error)
}

async function failInConsumer(world: QueueWorld, texts: string): Promise<void> {
  await createCompacted(world)
  await world.send(...recordsOf(texts))
  await using consumer = world.client.consumer({ group: "q", topics: ["q"], until: "latest" })
  await consumer.run(fails, { deadLetterTopic: "q.dead-letters" })
}

story(
  "in a compacted topic, a key that a tombstone has removed is outdated, and one that retention has removed is not",
  async (world, { broker }) => {
    await failInConsumer(world, "a1 b1 c1")
    await trim(world, 1n)
    await world.send(...recordsOf("b-"))
    await until(async () => {
      await sleep(1000)
      await world.send(...recordsOf("z1"))
      return (await broker.records("q")).every(({ key }) => `${key}` !== "b")
    })
    assert.deepEqual(await world.deadLetters.redrive(), { sent: 2, unreadable: 0, outdated: 1 })
  },
  { settings: { "log.cleaner.backoff.ms": "500" } },
)

story("the offsets of a topic that was created again leave out no letter", async (world) => {
  await failInConsumer(world, "a1 b1 c1 d1")
  await world.client.admin().deleteTopics(["q"])
  await createCompacted(world)
  await world.send(...recordsOf("x1 a2"))
  // The marker leaves a gap at the offset of d1, as compaction would.
  await world.client
    .producer({ transactionalId: "p" })
    .transaction((tx) => tx.send({ topic: "q", key: "y", value: "" }))
  await world.send(...recordsOf("z1"))
  assert.deepEqual(await world.deadLetters.redrive(), { sent: 4, unreadable: 0 })
})
