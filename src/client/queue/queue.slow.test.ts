import assert from "node:assert/strict"
import { isLong } from "../../../verify/harness/series.js"
import type { ResponseOf } from "../../core/protocol/message.js"
import { shareFetch } from "../../core/protocol/messages/share-fetch.js"
import type { SimulatedWorld } from "../../programs/testing/index.js"
import type { ConsumerRecord } from "../record.js"
import { ClientCore } from "../core.js"
import { QueueWorld, receiveAll, scenarios, seen, sleep, until } from "./fixtures/scenarios.js"
import { fails, noise, plainStory, story } from "./fixtures/story.js"

async function setAllAside(world: QueueWorld, broker: SimulatedWorld["broker"]): Promise<void> {
  await using queue = world.queue()
  await Promise.race([queue.run(fails, { retry: { attempts: 1 } }), broker.until.groupLag("q")])
}

for (const [name, scenario] of Object.entries(scenarios)) story(name, scenario)
for (const [name, scenario] of Object.entries(scenarios))
  if (/redrive|delay|renew|undecodable/.test(name)) plainStory(name, scenario)

story("Ottla's broker ends a waiting fetch for an acknowledgement, and for a member that closes", async (world) => {
  await world.create()
  await world.send("a")
  const queue = world.queue()
  const [a] = await queue.receive()
  const waiting = assert.rejects(queue.receive(), { code: "CLOSED" })
  for (const step of [() => a!.accept(), () => queue.close()]) {
    await sleep(2_020)
    const startMs = Date.now()
    await step()
    assert.ok(Date.now() - startMs < 20, `${Date.now() - startMs} ms`)
  }
  await waiting
})

story("with latest, a new group gets the records that are sent after it is ready", async (world) => {
  await world.create()
  await world.send("old")
  const queue = world.queue({ from: "latest" })
  await queue.ready()
  await world.send("new")
  assert.deepEqual(seen(await queue.receive({ wait: 2_000 })), ["new1"])
})

story("a call without a wait asks each broker once, and a signal ends a wait", async (world) => {
  await world.create()
  await world.send("a")
  const queue = world.queue()
  await queue.ready()
  assert.deepEqual(seen(await queue.receive({ wait: 0 })), ["a1"])
  assert.deepEqual(await queue.receive({ wait: 0 }), [])
  const stop = new AbortController()
  setTimeout(() => stop.abort(), 100)
  assert.deepEqual(await queue.receive({ signal: stop.signal }), [])
  await sleep(10)
  await world.send("b")
  await sleep(10_000)
  assert.deepEqual(seen(await queue.receive()), ["b1"])
})

story(
  "a member that wants one record finds it at any of three brokers, and acquires no other",
  async (world) => {
    await world.create({}, 3)
    const queue = world.queue()
    await queue.ready()
    for (const partition of [2, 0, 1]) {
      const waiting = queue.receive({ wait: 1_300 })
      await sleep(1_000)
      await world.send({ partition, value: "v" })
      await (await waiting)[0]!.accept()
    }
    await world.send(...[0, 1, 2].map((partition) => ({ partition, value: "w" })))
    await queue.receive()
    await queue.close()
    assert.deepEqual(seen(await receiveAll(world.queue(), 3)).sort(), ["w1", "w1", "w2"])
  },
  { brokers: 3 },
)

if (isLong)
  story(
    "free handlers get records of other brokers while a broker with a backlog does not respond",
    async (world, { broker }) => {
      await world.create({}, 3)
      await world.send(...Array.from({ length: 500 }, () => ({ partition: 0, value: "backlog" })))
      let hasOther = false
      void world.queue().run(async ({ partition, offset }) => {
        hasOther ||= partition === 1
        await sleep(100 + (Number(offset) % 7) * 37)
      })
      await sleep(4_000)
      const { leader } = (await broker.topics()).find(({ name }) => name === "q")!.partitions[0]!
      broker.faults.on({ api: "ShareFetch", broker: leader, nth: 1 }, { delayMs: 10_000 })
      await sleep(1_000)
      await world.send({ partition: 1, value: "other" })
      await until(() => hasOther, 1_000)
    },
    { brokers: 3 },
  )

plainStory(
  "when its leader stops, a handler's signal aborts and the record comes from the next leader",
  async (world, { broker }) => {
    await world.create({ "share.record.lock.duration.ms": "6000" })
    await world.send("a")
    const calls: string[] = []
    void world.queue().run(async (_, { attempt, signal }) => {
      calls.push(`attempt ${attempt}`)
      if (attempt > 1) return
      await new Promise((resolve) => signal.addEventListener("abort", resolve))
      calls.push(signal.reason.code)
      signal.throwIfAborted()
    })
    await until(() => calls.length === 1)
    await broker.stop((await broker.topics()).find(({ name }) => name === "q")!.partitions[0]!.leader)
    await until(() => calls.length === 3)
    assert.deepEqual(calls, ["attempt 1", "LOCK_LOST", "attempt 2"])
  },
  { brokers: 3 },
)

plainStory(
  "locks end with their connection, and survive a new session and a new membership",
  async (world, { broker }) => {
    await world.create()
    await world.send("a", "b")
    const queue = world.queue()
    const [a, b] = await receiveAll(queue, 2)
    const fenced = broker.faults.on({ api: "ShareGroupHeartbeat", nth: 1 }, { error: "FENCED_MEMBER_EPOCH" })
    await until(() => fenced.count === 1)
    broker.faults.on({ api: "ShareAcknowledge", nth: 1 }, { error: "INVALID_SHARE_SESSION_EPOCH" })
    await a!.accept()
    broker.faults.on({ api: "ShareAcknowledge", nth: 1 }, { close: "request" })
    await assert.rejects(b!.accept(), /offset 1 of q-0 is lost: the connection to broker 1 has failed/)
    assert.deepEqual(seen(await queue.receive({ max: 2 })), ["b2"])
  },
)

story("a deleted topic is an error after maxBlock, and a new one of its name is read", async (world, simulated) => {
  await using client = simulated.client({ allowAutoTopicCreation: false })
  await world.create()
  await world.send("a")
  const queue = new QueueWorld(client, "q").queue({ maxBlock: 3_000 })
  const [a] = await queue.receive()
  await world.client.admin().deleteTopics(["q"])
  await assert.rejects(a!.accept(), { code: "LOCK_LOST" })
  await assert.rejects(queue.receive(), /topic q: not found within maxBlock/)
  await client.admin().createTopics([{ name: "q" }])
  await simulated.broker.produce("q", "b")
  assert.deepEqual(seen(await queue.receive()), ["b1"])
})

story("brokers without share groups are named as the reason", async (world, { broker }) => {
  await world.create()
  const reason = /do not serve share groups.*share\.version=1/
  broker.faults.on({ api: "ShareGroupHeartbeat" }, { error: "UNSUPPORTED_VERSION" })
  await assert.rejects(world.queue().receive(), reason)
  broker.faults.clear()
  const update = { name: "share.version", level: 0, type: "safe-downgrade" } as const
  assert.ifError((await world.client.admin().updateFeatures([update]))[0]!.error)
  await assert.rejects(world.queue().run(fails), reason)
})

story("a record keeps its lock while its dead letter cannot be stored", async (world, { broker }) => {
  await world.create()
  await world.send("a")
  const refusal = broker.faults.on({ api: "Produce" }, { error: "NOT_ENOUGH_REPLICAS" })
  void world.queue().run(fails, { retry: { attempts: 1 } })
  await sleep(130_000)
  refusal.off()
  await broker.until.groupLag("q")
  assert.deepEqual(
    (await world.deadLetters.peek()).map(({ deliveryCount }) => deliveryCount),
    [1],
  )
})

story("a dead-letter topic that is missing or refuses a record ends the run", async (world, simulated) => {
  await using client = simulated.client({ allowAutoTopicCreation: false })
  await world.create()
  await world.send("a")
  const queue = new QueueWorld(client, "q").queue()
  await assert.rejects(queue.run(fails), /dead-letter topic q\.dead-letters cannot be used.*Create it/)
  await client.admin().createTopics([{ name: "keyed", configs: { "cleanup.policy": "compact" } }])
  await assert.rejects(queue.run(fails, { retry: { attempts: 1 }, deadLetterTopic: "keyed" }), /has not acknowledged/)
  assert.deepEqual(seen(await queue.receive()), ["a2"])
})

story("attempts stay below a limit of deliveries that is lowered during a run", async (world, { broker }) => {
  await world.create()
  void world.queue().run(fails)
  await sleep(1_000)
  await world.configure({ "share.delivery.count.limit": "2" })
  await sleep(61_000)
  await world.send("a")
  await broker.until.groupLag("q")
  assert.deepEqual(
    (await world.deadLetters.peek()).map(({ deliveryCount }) => deliveryCount),
    [1],
  )
})

story("a handler that does not end in time is aborted, and its record is released", async (world) => {
  await world.create()
  await world.send("a")
  const queue = world.queue()
  const stop = new AbortController()
  let signal: AbortSignal | undefined
  const handler = (_: ConsumerRecord, context: { signal: AbortSignal }) => {
    signal = context.signal
    stop.abort()
    return new Promise(() => {})
  }
  await queue.run(handler, { signal: stop.signal, stopTimeout: 500 })
  assert.match(signal!.reason.message, /stopTimeout/)
  assert.deepEqual(seen(await queue.receive({ wait: 100 })), ["a2"])
})

story(
  "a dead-letter topic is created for the largest records of the queue",
  async (world, { broker }) => {
    await world.client.admin().createTopics([{ name: "q", configs: { "max.message.bytes": "20100" } }])
    await world.send({ value: noise(20_000) })
    await setAllAside(world, broker)
    assert.equal((await world.deadLetters.peek())[0]!.record.value?.length, 20_000)
  },
  { settings: { "message.max.bytes": "10000" } },
)

story("a job that is too large for the dead-letter topic stays until its letter fits", async (world, { broker }) => {
  const admin = world.client.admin()
  await world.create()
  await admin.createTopics([{ name: "q.dead-letters", configs: { "max.message.bytes": "2000" } }])
  await world.send({ value: noise(5_000) }, "a")
  const sizes = async () => (await world.deadLetters.peek()).map(({ record }) => record.value?.length)
  await Promise.race([world.queue().run(fails, { retry: { attempts: 1 } }), sleep(20_000)])
  assert.deepEqual(await sizes(), [1])
  const changes = [{ name: "max.message.bytes", value: "9000" }]
  await admin.incrementalAlterConfigs([{ type: "topic", name: "q.dead-letters", changes }])
  await sleep(15_000)
  await broker.until.groupLag("q")
  assert.deepEqual(await sizes(), [1, 5_000])
})

plainStory(
  "a record that is too large for the dead-letter topic gets a letter without content",
  async (world, { broker }) => {
    await world.create()
    await world.client.admin().createTopics([{ name: "q.dead-letters", configs: { "max.message.bytes": "2000" } }])
    await world.send({ value: noise(5_000) })
    await setAllAside(world, broker)
    const [{ isUnreadable, origin, message } = assert.fail()] = await world.deadLetters.peek()
    assert.deepEqual([isUnreadable, origin.offset], [true, 0n])
    assert.match(message, /max\.message\.bytes.*no good/)
  },
)

story("a worker that starts before its broker waits for it, for at most maxBlock", async (world, { broker }) => {
  await world.create()
  await world.send("a")
  await broker.stop()
  await assert.rejects(world.queue({ maxBlock: 2_000 }).run(fails), { code: "CONNECTION_FAILED" })
  void world.queue().run(() => {})
  await sleep(20_000)
  await broker.restart()
  await broker.until.groupLag("q")
})

const dayMs = 86_400_000

/** For this client, the broker is as early as one that ignores the header. */
function lateClient({ client }: QueueWorld): ClientCore {
  const { env, options } = client.cluster
  const clock = { monotonicMs: () => env.clock.monotonicMs(), wallMs: () => env.clock.wallMs() - 2 * dayMs }
  return new ClientCore({ ...env, clock }, { bootstrap: `${options.bootstrap[0]!.host}:9092` })
}

plainStory("restarts of workers do not lose a record that comes too early", async (world) => {
  await using late = lateClient(world)
  await world.create()
  await world.send({ value: "held", notBefore: late.cluster.env.clock.wallMs() + 3_600_000 })
  for (let round = 0; round < 6; round++) {
    await using queue = new QueueWorld(late, "q").queue()
    void queue.run(fails)
    await sleep(2_000)
  }
  const [letter] = await world.deadLetters.peek()
  assert.match(`${letter?.record.value} ${letter?.message}`, /^held .*4 deliveries before its time/)
})

story("a record that comes too early is held, or set aside if that would take more than a day", async (world) => {
  await using late = lateClient(world)
  const { clock } = late.cluster.env
  await world.create()
  const notBefore = clock.wallMs() + 45_000
  await world.send({ value: "held", notBefore }, { value: "too early", notBefore: notBefore + dayMs })
  const calls: string[] = []
  void new QueueWorld(late, "q").queue().run(({ value }, { attempt }) => {
    calls.push(`${value} ${attempt} ${clock.wallMs() >= notBefore}`)
  })
  await sleep(46_000)
  assert.deepEqual(calls, ["held 1 true"])
  assert.match((await world.deadLetters.peek())[0]!.message, /delayed by more than a day/)
})

story("a damaged record is set aside without content, and is not sent back", async (world, { broker }) => {
  const { cluster } = world.client
  const connect = cluster.connect.bind(cluster)
  cluster.connect = (address) => {
    const connection = connect(address)
    const request = connection.request.bind(connection)
    connection.request = async (api, input, options) => {
      const answer = await request(api, input, options)
      if (api.key !== shareFetch.key) return answer
      for (const { partitions } of (answer.response as unknown as ResponseOf<typeof shareFetch>).responses)
        for (const { records } of partitions)
          if (records?.includes("damaged")) records.write("D", records.indexOf("damaged"))
      return answer
    }
    return connection
  }
  await world.create()
  await world.send("damaged")
  let calls = 0
  void world.queue().run(() => void calls++, { retry: { delay: 1 } })
  await broker.until.groupLag("q")
  const [letter] = await world.deadLetters.peek()
  assert.deepEqual([calls, letter!.isUnreadable, letter!.record.value, letter!.deliveryCount], [0, true, null, 4])
  assert.match(letter!.message, /checksum/)
  assert.deepEqual(await world.deadLetters.redrive(), { sent: 0, unreadable: 1 })
})

story("invalid options are refused with their names", async (world) => {
  const refused = (config: object, message: RegExp) => assert.throws(() => world.queue(config), message)
  refused({ groupId: "g" }, /groupId: a queue has no such option/)
  refused({ group: "" }, /group: /)
  refused({ topics: "q" }, /topics: /)
  refused({ topics: [7] }, /topics: 7 /)
  refused({ from: { timestamp: 0 } }, /from: /)
  const queue = world.queue()
  await assert.rejects(queue.receive({ max: 0 }), /max: 0 /)
  await assert.rejects(queue.receive({ wait: "soon" }), /not a duration/)
  await assert.rejects(queue.receive(10 as never), /the options of receive are an object, not 10/)
  assert.throws(() => world.client.queue(undefined as never), { name: "ConfigError" })
  await world.send("a")
  const [a] = await queue.receive()
  await assert.rejects(a!.release("1s" as never), /options of release/)
  await assert.rejects(a!.release({ delayMs: 1 } as never), /delayMs: release has no such option/)
  await assert.rejects(queue.run(fails, { concurrency: 0 }), /concurrency: 0 /)
  await assert.rejects(queue.run(fails, { deadLetterTopic: "q" }), /deadLetterTopic: /)
  await assert.rejects(world.send({ value: "v", delay: "soon" }), /delay: "soon" /)
  await assert.rejects(world.send({ value: "v", notBefore: new Date(Number.NaN) }), /notBefore: /)
})
