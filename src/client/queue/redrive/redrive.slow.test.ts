import assert from "node:assert/strict"
import { mock } from "node:test"
import { byTier, everyNth, isLong } from "../../../../verify/harness/series.js"
import type { SimulatedWorld } from "../../../programs/testing/index.js"
import { json, string } from "../../typed/codecs.js"
import { topic } from "../../typed/topic.js"
import { type QueueWorld, receiveAll, seen, sleep, until } from "../fixtures/scenarios.js"
import { cutOff, fails, noise, plainStory, story } from "../fixtures/story.js"
import { ProgressWriter } from "./progress-writer.js"

type Broker = SimulatedWorld["broker"]

const open = async (world: QueueWorld): Promise<string> =>
  (await world.deadLetters.peek()).map(({ record }) => record.value).join("")
const stored = async (broker: Broker): Promise<string[]> =>
  (await broker.records("q")).map(({ key, value }) => `${key}=${value}`)

async function failInConsumer({ client }: QueueWorld, groupId = "q"): Promise<void> {
  await using consumer = client.consumer({ group: groupId, topics: ["q"], until: "latest" })
  await consumer.run(fails, { deadLetterTopic: "q.dead-letters" })
}

const createCompacted = ({ client }: QueueWorld) =>
  client.admin().createTopics([{ name: "q", configs: { "cleanup.policy": "compact" } }])
const oldValues = ["a", "b", "c"].map((key) => ({ key, value: "1" }))
const newValues = [
  { key: "a", value: "2" },
  { key: "b", value: null },
]

story("a queue gets its letters back decoded, and its compacted topic does not change", async (world, { broker }) => {
  await createCompacted(world)
  await world.fail(oldValues)
  await world.send(...newValues)
  const before = await stored(broker)
  assert.deepEqual(await world.deadLetters.redrive(), { sent: 3, unreadable: 0 })
  assert.deepEqual(await stored(broker), before)
  const values: (number | null)[] = []
  const topics = [topic("q", { key: string, value: json<number>() })]
  void world.client.queue({ group: "q", topics }).run(({ value }) => values.push(value))
  await until(() => values.length === 5)
  assert.deepEqual(values.sort(), [1, 1, 1, 2, null])
})

story("a consumer's letters do not replace newer values of a compacted topic", async (world, { broker }, warnings) => {
  await createCompacted(world)
  await world.send(...oldValues)
  await failInConsumer(world)
  await world.send(...newValues)
  assert.deepEqual(await world.deadLetters.redrive(), { sent: 1, unreadable: 0, outdated: 2 })
  assert.deepEqual((await stored(broker)).slice(3), ["a=2", "b=null", "c=1"])
  assert.match(warnings.join(), /all groups get them again.*keys have changed/)
})

for (const isolationLevel of ["read_committed", "read_uncommitted"] as const)
  if (isLong)
    story(
      `after a redrive has stopped at any request, a queue with ${isolationLevel} gets each job once`,
      async (world, simulated) => {
        await world.create()
        const requests = [
          ["TxnOffsetCommit", 1],
          ["Produce", 1],
          ["Produce", 2],
          ["EndTxn", 1],
        ] as const
        for (const [api, nth] of requests) {
          await world.fail(["a", "b"], { isolationLevel })
          const crashing = simulated.client({ clientId: "crashing" })
          const fault = simulated.broker.faults.on({ api, nth, clientId: "crashing" }, { drop: "answer" })
          crashing
            .deadLetters({ group: "q" })
            .redrive()
            .catch(() => {})
          await until(() => fault.count === 1)
          await sleep(100)
          cutOff(crashing)
          await world.deadLetters.redrive()
          await using queue = world.queue()
          await Promise.all((await receiveAll(queue, 2)).map((job) => job.accept()))
          assert.deepEqual([seen(await queue.receive({ wait: 1_000 })), await open(world)], [[], ""], `${api} ${nth}`)
        }
      },
    )

story("the broker's letter of a job that was sent back names its first place, and can be sent back", async (world) => {
  await world.create()
  await world.fail(["a", "b"])
  await world.deadLetters.drop({ ids: ["0:0"] })
  const queue = world.queue()
  for (let round = 0; round < 2; round++) {
    await world.deadLetters.redrive()
    for (let delivery = 0; delivery < 5; delivery++) await (await queue.receive())[0]!.release()
    await until(() => world.deadLetters.count())
    assert.deepEqual((await world.deadLetters.peek())[0]!.origin, { topic: "q", partition: 0, offset: 1n })
  }
})

story("the offsets of an earlier version count, and the progress stays when they are gone", async (world) => {
  await world.create()
  await world.fail(["a", "b", "c"])
  const admin = world.client.admin()
  await admin.alterGroupOffsets("q.redrive", [{ topic: "q.dead-letters", partition: 0, offset: 1n }])
  assert.equal(await open(world), "bc")
  await world.deadLetters.redrive({ max: 1 })
  await until(async () => (await admin.listGroupOffsets("q.redrive"))[0]!.offset === 2n)
  assert.ifError((await admin.deleteGroups(["q.redrive"]))[0]!.error)
  assert.equal(await open(world), "c")
})

story(
  "single letters are sent back or dropped once, and the others stay open",
  async (world) => {
    await world.create()
    const letters = world.deadLetters
    assert.equal(await letters.count(), 0)
    await world.fail(["a", "b", "c", "d"])
    const [, b, , d] = (await letters.peek()).map(({ id }) => id)
    for (const count of [1, 0]) {
      assert.deepEqual(await letters.drop({ ids: [b!, "0:99", "7:0"] }), { dropped: count })
      assert.equal((await letters.redrive({ ids: [b!, d!] })).sent, count)
    }
    assert.deepEqual([await open(world), await letters.count()], ["ac", 2])
    await letters.redrive()
    assert.deepEqual(seen(await receiveAll(world.queue(), 3)), ["d1", "a1", "c1"])
    await assert.rejects(letters.drop({} as never), /ids: name the dead letters/)
    await assert.rejects(letters.drop({ ids: ["q-0@1"] }), /ids: q-0@1 is not/)
  },
  { brokers: byTier(1, 3) },
)

story("the progress does not hide the letters of a topic that was created again", async (world) => {
  await world.create()
  await world.fail(["a"])
  await world.deadLetters.drop({ ids: ["0:0"] })
  await world.client.admin().deleteTopics(["q.dead-letters"])
  await world.fail(["b"])
  assert.equal(await open(world), "b")
})

story("redrive takes only letters of its group, and continues after a limit or an error", async (world, { broker }) => {
  await world.create()
  await world.send("a", "b", "c")
  for (const group of ["other", "q"]) await failInConsumer(world, group)
  const letters = world.deadLetters
  assert.deepEqual(await letters.redrive({ max: 1 }), { sent: 1, unreadable: 0 })
  const refusal = broker.faults.on(
    { api: "Produce", where: ({ transactionalId }) => transactionalId === null },
    { error: "TOPIC_AUTHORIZATION_FAILED" },
  )
  await assert.rejects(letters.redrive(), { code: "TOPIC_AUTHORIZATION_FAILED" })
  refusal.off()
  assert.equal(await open(world), "bc")
  assert.deepEqual(await letters.redrive(), { sent: 2, unreadable: 0 })
  assert.deepEqual(await letters.redrive(), { sent: 0, unreadable: 0 })
  assert.equal((await broker.records("q")).map(({ value }) => value).join(""), "abcabc")
})

story("redrive appends nothing if it cannot commit", async (world, { broker }) => {
  await world.create()
  await world.send("a")
  await failInConsumer(world)
  broker.faults.on({ api: "TxnOffsetCommit" }, { error: "GROUP_AUTHORIZATION_FAILED" })
  await assert.rejects(world.deadLetters.redrive(), { code: "GROUP_AUTHORIZATION_FAILED" })
  assert.equal((await broker.records("q")).length, 1)
})

story("redrive names a letter that is refused, and further calls append nothing", async (world, { broker }) => {
  await world.create({}, 2)
  for (const [index, value] of ["a", "b", noise(5_000), "c"].entries()) {
    await world.send({ value, partition: index === 2 ? 0 : 1 })
    await failInConsumer(world)
  }
  const changes = [{ name: "max.message.bytes", value: "2000" }]
  await world.client.admin().incrementalAlterConfigs([{ type: "topic", name: "q", changes }])
  const refusal = /letter at offset 2 of q\.dead-letters-0 .* Drop the dead letter 0:2, or set .* q\.redrive to 3$/
  for (let call = 0; call < 3; call++) await assert.rejects(world.deadLetters.redrive(), refusal)
  assert.equal((await broker.records("q")).length, 4 + 3)
})

const openAcls = {
  "authorizer.class.name": "org.apache.kafka.metadata.authorizer.StandardAuthorizer",
  "allow.everyone.if.no.acl.found": "true",
}

for (const [resourceType, resourceName, operation] of [
  ["topic", "q.redriven.q", "describe"],
  ["topic", "q.redrive-progress", "alter"],
  ["transactionalId", "q.redrive", "describe"],
] as const)
  story(
    `without permissions for ${resourceName}, workers run and get letters through their topic`,
    async (world, { broker }, warnings) => {
      await world.create()
      const acl = { principal: "User:*", resourceType, resourceName, operation }
      assert.ifError((await world.client.admin().createAcls([acl]))[0]!.error)
      await world.fail(["a"])
      await world.deadLetters.preview({}, undefined, (_, reach) =>
        assert.equal(reach !== undefined, resourceType === "topic"),
      )
      await assert.rejects(world.deadLetters.redriveWithin({ appendedTo: [] }, {}), /the letters stay open/)
      for (const sent of [1, 0]) assert.equal((await world.deadLetters.redrive()).sent, sent)
      assert.deepEqual([seen(await world.queue().receive()), (await stored(broker)).length], [["a1"], 2])
      assert.match(warnings.join(), /appended to q.*after newer records/)
    },
    { settings: openAcls },
  )

if (isLong)
  story("a job with two letters is sent back once, and again after its next failure", async (world, simulated) => {
    await world.create()
    await world.send("a", "a")
    const crashing = simulated.client({ clientId: "crashing" })
    simulated.broker.faults.on({ api: "Produce", clientId: "crashing" }, { drop: "answer" })
    crashing
      .queue({ group: "q", topics: ["q"], from: "earliest" })
      .run(fails, { concurrency: 1, retry: { attempts: 1 } })
      .catch(() => {})
    await until(() => world.deadLetters.count())
    cutOff(crashing)
    void world.queue().run(fails, { retry: { attempts: 1 } })
    for (const letters of [3, 2]) {
      await until(async () => (await world.deadLetters.count()) === letters)
      assert.equal((await world.deadLetters.redrive()).sent, 2)
    }
    assert.equal((await simulated.broker.records("q.redriven.q")).length, 4)
  })

/** Stores the first letter again, as after a crash. */
async function repeatLetter({ client, deadLetters }: QueueWorld): Promise<void> {
  const { topic, key, value, headers } = (await deadLetters.peek())[0]!.record
  await client.producer().send({ topic, key, value, headers })
}

for (const [first, id] of everyNth(3, [
  ["redrive", "0:0"],
  ["redrive", "0:1"],
  ["drop", "0:0"],
] as const))
  story(
    `a job with two letters is sent back once if a separate ${first} has closed ${id}`,
    async (world, { broker }) => {
      await world.create()
      await world.fail(["a"])
      await repeatLetter(world)
      await world.deadLetters[first]({ ids: [id] })
      await world.deadLetters.redrive()
      assert.deepEqual([(await broker.records("q.redriven.q")).length, await open(world)], [1, ""])
    },
  )

story("a job that fails again after its group has gone back is sent back again", async (world) => {
  await world.create()
  await world.fail(["a", "b"])
  await world.deadLetters.redrive({ ids: ["0:1"] })
  await world.client.admin().alterShareGroupOffsets("q", [
    { topic: "q", partition: 0, offset: 1n },
    { topic: "q.redriven.q", partition: 0, offset: 1n },
  ])
  void world.queue().run(fails, { retry: { attempts: 1 } })
  await until(async () => (await open(world)) === "ab")
  assert.equal((await world.deadLetters.redrive()).sent, 2)
})

story("a consumer's record with two letters is appended once", async (world, { broker }) => {
  await world.create()
  await world.send("a", "a")
  await failInConsumer(world)
  await repeatLetter(world)
  await world.deadLetters.redrive()
  assert.deepEqual([(await stored(broker)).length, await open(world)], [4, ""])
})

for (const [clock, skewMs] of everyNth(2, [
  ["behind", -60_000],
  ["ahead", 60_000],
] as const))
  story(`a second letter and a new failure are told apart if the worker's clock is ${clock}`, async (world) => {
    await world.create()
    await world.fail(["a"])
    const { topic, key, value, headers, timestamp } = (await world.deadLetters.peek())[0]!.record
    const store = () => world.client.producer().send({ topic, key, value, headers, timestamp: timestamp + skewMs })
    await store()
    await world.deadLetters.redrive({ ids: ["0:0"] })
    const repeated = await world.deadLetters.redrive()
    await store()
    assert.deepEqual([repeated.sent, (await world.deadLetters.redrive()).sent], [0, 1])
  })

story("a job that is too large for the retry topic keeps its letter, and the error has the remedy", async (world) => {
  const admin = world.client.admin()
  await world.create()
  await admin.createTopics([{ name: "q.redriven.q", configs: { "max.message.bytes": "2000" } }])
  await world.fail([{ value: noise(5_000) }])
  await assert.rejects(world.deadLetters.redrive(), /Raise max\.message\.bytes of q\.redriven\.q/)
  const changes = [{ name: "max.message.bytes", value: "9000" }]
  await admin.incrementalAlterConfigs([{ type: "topic", name: "q.redriven.q", changes }])
  assert.equal((await world.deadLetters.redrive()).sent, 1)
})

story("a letter that was sent back is not sent again from a copy with other offsets", async (world) => {
  await world.create()
  await world.fail(["a"])
  const { topic, key, value, headers, timestamp } = (await world.deadLetters.peek())[0]!.record
  await world.deadLetters.redrive()
  await world.client.admin().deleteTopics([topic])
  await world.client.admin().createTopics([{ name: topic }])
  await world.client.producer().sendAll([
    { topic, value: "no letter" },
    { topic, key, value, headers, timestamp },
  ])
  assert.deepEqual([await open(world), (await world.deadLetters.redrive()).sent], ["a", 0])
})

for (const api of everyNth(2, ["Produce", "EndTxn"]))
  for (const drop of ["request", "answer"] as const)
    story(
      `a consumer gets each letter once if a redrive crashes at any ${drop} of ${api}`,
      async (world, simulated) => {
        await world.create({}, 2)
        const expected: string[] = []
        for (let nth = 1, isDone = false; !isDone; nth++) {
          const values = ["a", "b", "c"].map((value) => value + nth)
          await world.send(...values.map((value, at) => ({ value, partition: at % 2 })))
          await using consumer = world.client.consumer({ group: "q", topics: ["q"], until: "latest" })
          const handler = ({ value }: { value: unknown }) => (values.includes(String(value)) ? fails() : undefined)
          await consumer.run(handler, { deadLetterTopic: "q.dead-letters" })
          const crashing = simulated.client({ clientId: "crashing" })
          const fault = simulated.broker.faults.on({ api, nth, clientId: "crashing" }, { drop })
          const calling = crashing.deadLetters({ group: "q" }).redrive()
          calling.then(
            () => (isDone = true),
            () => {},
          )
          await until(() => isDone || fault.count === 1)
          await sleep(100)
          cutOff(crashing)
          fault.off()
          await world.deadLetters.redrive()
          expected.push(...[...values, ...values].map((value) => `null=${value}`))
          assert.deepEqual(
            [(await stored(simulated.broker)).sort(), await open(world)],
            [expected.sort(), ""],
            `${nth}`,
          )
        }
      },
    )

for (const delayMs of [0, 300, 8_000])
  story(`two calls append each letter once if the records of one take ${delayMs} ms`, async (world, simulated) => {
    await world.create()
    await world.send("a", "b", "c")
    await failInConsumer(world)
    const where = ({ transactionalId }: Record<string, unknown>) => transactionalId === null
    const fault = simulated.broker.faults.on({ api: "Produce", clientId: "slow", where }, { delayMs })
    await using slow = simulated.client({ clientId: "slow" })
    const first = slow.deadLetters({ group: "q" }).redrive()
    if (delayMs > 0) await until(() => fault.count === 1)
    await Promise.all([first, world.deadLetters.redrive()])
    assert.deepEqual([(await stored(simulated.broker)).length, await open(world)], [6, ""])
  })

story("a record that is stored without a response is not appended again", async (world, { broker }) => {
  await world.create()
  await world.send("a", "b")
  await failInConsumer(world)
  const where = ({ transactionalId }: Record<string, unknown>) => transactionalId === null
  const fault = broker.faults.on({ api: "Produce", where }, { close: "answer" })
  await assert.rejects(world.deadLetters.redrive())
  fault.off()
  await world.deadLetters.redrive()
  assert.deepEqual([(await stored(broker)).length, await open(world)], [4, ""])
})

for (const fate of ["kept", "deleted", "replaced"])
  plainStory(
    `the letter of a job that was too large for it is sent back only if the job is kept: ${fate}`,
    async (world) => {
      const admin = world.client.admin()
      await world.create()
      await admin.createTopics([{ name: "q.dead-letters", configs: { "max.message.bytes": "2000" } }])
      const job = { key: "k", value: noise(5_000), headers: [{ key: "h", value: "1" }] }
      await world.fail([job])
      if (fate === "deleted") await admin.deleteRecords([{ topic: "q", partition: 0, before: 1n }])
      if (fate === "replaced") {
        await admin.deleteTopics(["q"])
        await world.create()
        await world.send("other")
      }
      const sent = fate === "kept" ? 1 : 0
      assert.deepEqual(await world.deadLetters.redrive(), { sent, unreadable: 1 - sent })
      if (sent === 0) return
      await using queue = world.queue()
      const { key, value, headers } = (await receiveAll(queue, 1))[0]!.record
      assert.deepEqual([String(key), value, headers[0]!.key], ["k", job.value, "h"])
    },
  )

story("a redrive warns if it cannot see what an interrupted call has appended", async (world, { broker }, warnings) => {
  await world.create()
  await world.send("a")
  await failInConsumer(world)
  const where = ({ transactionalId }: Record<string, unknown>) => transactionalId === null
  const fault = broker.faults.on({ api: "Produce", where }, { close: "answer" })
  await assert.rejects(world.deadLetters.redrive())
  fault.off()
  await world.client.admin().deleteRecords([{ topic: "q", partition: 0, before: 2n }])
  await world.deadLetters.redrive()
  assert.match(warnings.join(), /appended twice: the topic no longer has all records/)
})

story(
  "a call that is paused while it stores its progress does not append what another has",
  async (world, simulated) => {
    await world.create()
    await world.send({ key: "a", value: "1" })
    await failInConsumer(world)
    const { store } = ProgressWriter.prototype
    const paused = mock.method(
      ProgressWriter.prototype,
      "store",
      async function (this: ProgressWriter, ...args: Parameters<typeof store>) {
        await store.apply(this, args)
        if (args[0].appends === undefined) return
        paused.mock.restore()
        await world.deadLetters.redrive()
      },
    )
    await Promise.allSettled([simulated.client().deadLetters({ group: "q" }).redrive()])
    assert.deepEqual(await stored(simulated.broker), ["a=1", "a=1"])
  },
)
