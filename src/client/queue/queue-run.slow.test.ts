import assert from "node:assert/strict"
import { everyNth } from "../../../verify/harness/series.js"
import type { Peer } from "../../core/net/peer.js"
import type { ResponseOf } from "../../core/protocol/message.js"
import { shareFetch } from "../../core/protocol/messages/share-fetch.js"
import type { SimulatedWorld } from "../../programs/testing/index.js"
import { string } from "../typed/codecs.js"
import { SchemaRegistryError } from "../schema-errors.js"
import { topic } from "../typed/topic.js"
import { QueueWorld, seen, sleep, until } from "./fixtures/scenarios.js"
import { cutOff, fails, plainStory, story } from "./fixtures/story.js"

const never = (): Promise<never> => new Promise(() => {})
const numbered = (count: number): string[] => Array.from({ length: count }, (_, index) => `v${index}`)
const dead = async (world: QueueWorld): Promise<string[]> =>
  (await world.deadLetters.peek()).map(({ record }) => String(record.value))

/** Calls `seen` with each later connection that the client does not share, such as those of sessions. */
function watchConnections(
  { client: { cluster } }: QueueWorld,
  seen: (connection: Peer & { giveUp(): void }) => void,
): void {
  const connect = cluster.connect.bind(cluster)
  cluster.connect = (address) => {
    const connection = connect(address)
    seen(connection)
    return connection
  }
}

for (const [what, first] of [
  ["waits for a retry", fails],
  ["hangs", never],
] as const)
  story(`a job that ${what} does not stop the jobs behind it`, async (world) => {
    await world.create({ "share.partition.max.record.locks": "100" })
    for (let batch = 0; batch < 6; batch++) await world.send(...numbered(50))
    let done = 0
    const options = { concurrency: 50, retry: { delay: 600_000 }, stopTimeout: 0 }
    void world.queue().run(({ offset }) => (offset === 0n ? first() : done++), options)
    await until(() => done === 299)
  })

story(
  "the delay of a retry or a release lasts through restarts of workers and the broker",
  async (world, { broker }) => {
    await world.create()
    await world.send("released", "retried")
    const puller = world.queue()
    await (await puller.receive())[0]!.release({ delay: "30d" })
    await puller.close()
    const calls: string[] = []
    for (const forMs of [2_000, 2_000, 2_000, 60_000]) {
      const queue = world.queue()
      void queue.run(({ value }, { attempt }) => calls.push(`${value}${attempt}`) && fails(), {
        retry: { delay: 60_000 },
      })
      await sleep(forMs)
      await queue.close()
      await broker.stop()
      await broker.restart()
    }
    assert.deepEqual(calls, ["retried1", "retried2"])
  },
)

story("a job can have more attempts than the limit of deliveries", async (world) => {
  await world.create()
  await world.send("a")
  await assert.rejects(world.queue().run(fails, { retry: { attempts: 1_001 } }), /1001 is more than 1000/)
  void world.queue().run(fails, { retry: { attempts: 40, delay: 1, maxDelay: 1 } })
  await until(() => world.deadLetters.count())
  assert.equal((await world.deadLetters.peek())[0]!.deliveryCount, 40)
})

plainStory("attempts must be below the limit of deliveries", async (world) => {
  await world.create()
  await assert.rejects(world.queue().run(fails, { retry: { attempts: 5 } }), /attempts: 5 is not below .*limit = 5/)
})

story("at timeout the signal aborts, the attempt has failed, and a late result changes nothing", async (world) => {
  await world.create()
  await world.send("a")
  const reasons: string[] = []
  const options = { concurrency: 1, timeout: 500, retry: { attempts: 2, delay: 0 } }
  void world.queue().run((_, { signal }) => sleep(700).then(() => reasons.push(signal.reason?.code)), options)
  await until(() => reasons.length === 2)
  assert.deepEqual(reasons, ["TIMED_OUT", "TIMED_OUT"])
  assert.match((await world.deadLetters.peek())[0]!.message, /timeout = 500 ms/)
})

for (const tell of [story, plainStory])
  for (const concurrency of [1, 8])
    tell(`a job runs once through four lost connections, with ${concurrency} handlers`, async (world, { broker }) => {
      const connections: { giveUp(): void }[] = []
      watchConnections(world, (connection) => connections.push(connection))
      await world.create()
      await world.send("a")
      const signals: AbortSignal[] = []
      void world.queue().run((_, { signal }) => signals.push(signal) && sleep(14_000), { concurrency })
      await until(() => signals.length > 0)
      for (let cuts = 0; cuts < 4; cuts++) {
        await sleep(2_000)
        for (const connection of connections) connection.giveUp()
      }
      await sleep(7_000)
      await broker.until.groupLag("q")
      assert.deepEqual([signals.map(({ aborted }) => aborted), await dead(world)], [[tell === plainStory], []])
    })

for (const how of everyNth(3, ["stops", "crashes", "loses power"]))
  story(
    `busy workers keep their jobs when the leader ${how}`,
    async (world, { broker }) => {
      await world.create()
      await world.send("pulled", "handled")
      const [pulled] = await world.queue().receive()
      const signals: AbortSignal[] = []
      for (let worker = 0; worker < 2; worker++)
        void world.queue().run((_, { signal }) => signals.push(signal) && sleep(20_000), { concurrency: 1 })
      await until(() => signals.length > 0)
      const { leader } = (await broker.topics()).find(({ name }) => name === "q")!.partitions[0]!
      await (how === "stops" ? broker.stop(leader) : broker.crash({ broker: leader, power: how === "loses power" }))
      await sleep(22_000)
      await pulled!.accept()
      await broker.until.groupLag("q")
      assert.deepEqual(
        signals.map(({ aborted }) => aborted),
        [false],
      )
    },
    { brokers: 3 },
  )

story("a record that arrives when its worker stops loses no attempt", async (world, { broker }) => {
  await world.create()
  await world.send("a")
  const slow = broker.faults.on({ api: "ShareFetch", nth: 1 }, { delayMs: 300 })
  const queue = world.queue()
  void queue.run(fails)
  await until(() => slow.count === 1)
  await queue.close()
  assert.deepEqual(seen(await world.queue().receive()), ["a1"])
})

/** Runs a worker until a job "bad" kills it, or for 15 s. Returns whether it was killed. */
async function runUntilKilled(simulated: SimulatedWorld, done: Set<string>, afterMs: number): Promise<boolean> {
  const client = simulated.client()
  let isKilled = false
  const handler = async (value: string): Promise<void> => {
    const isBad = value.startsWith("bad")
    await sleep(isBad ? afterMs : 500)
    if (isBad) cutOff(client)
    isKilled ||= isBad
    if (isKilled) await never()
    done.add(value)
  }
  const queue = new QueueWorld(client, "q").queue()
  queue.run(({ value }) => handler(String(value)), { stopTimeout: 0 }).catch(() => {})
  const endMs = Date.now() + 15_000
  await until(() => isKilled || Date.now() > endMs)
  void client.close()
  return isKilled
}

for (const tell of [story, plainStory]) {
  tell("only the job that kills its workers becomes a dead letter", async (world, simulated) => {
    await world.create()
    for (const value of numbered(16).with(3, "bad")) await world.send(value)
    const done = new Set<string>()
    await until(async () => !(await runUntilKilled(simulated, done, 200)), 200_000)
    assert.deepEqual([done.size, await dead(world)], [15, ["bad"]])
  })

  tell("no job is lost while new jobs kill one worker after the other", async (world, simulated) => {
    await world.create()
    const done = new Set<string>()
    for (let start = 0; start < 3; start++) {
      await world.send(`ok${start}`, `bad${start}`)
      await runUntilKilled(simulated, done, 0)
    }
    await until(async () => !(await runUntilKilled(simulated, done, 0)), 200_000)
    assert.equal(new Set([...done, ...(await dead(world))]).size, 6)
  })

  tell("late attempts after ordinary errors run at the same time", async (world) => {
    await world.create()
    await world.send(...numbered(8))
    let running = 0
    void world.queue().run((_, { attempt }) => (attempt < 4 ? fails() : ++running && never()), { stopTimeout: 0 })
    await until(() => running === 8, 15_000)
  })

  tell("a suspect that hangs keeps other jobs waiting only for a while", async (world, simulated) => {
    await world.create()
    await world.send("bad")
    for (let start = 0; start < 2; start++) await runUntilKilled(simulated, new Set(), 0)
    const startsMs: number[] = []
    void world.queue().run(() => startsMs.push(Date.now()) && never(), { stopTimeout: 0 })
    await until(() => startsMs.length === 1)
    await world.send("next")
    await until(() => startsMs.length === 2, 35_000)
    assert.ok(startsMs[1]! - startsMs[0]! >= 29_000)
  })
}

story("a worker downloads at most three times the bytes of its jobs", async (world) => {
  let bytes = 0
  watchConnections(world, (connection) => {
    const request = connection.request.bind(connection)
    connection.request = async (api, ...rest) => {
      const answer = await request(api, ...rest)
      if (api.key === shareFetch.key)
        for (const { partitions } of (answer.response as unknown as ResponseOf<typeof shareFetch>).responses)
          for (const { records } of partitions) bytes += records?.length ?? 0
      return answer
    }
  })
  await world.create()
  await world.send(...numbered(500).map((value) => value.padEnd(100)))
  let done = 0
  void world.queue().run(() => done++)
  await until(() => done === 500)
  assert.ok(bytes > 50_000 && bytes <= 150_000, `${bytes} bytes`)
})

story(
  "the free handlers of all workers get the jobs of any partition at once",
  async (world) => {
    await world.create({}, 3)
    let started = 0
    for (const concurrency of [1, 3, 8]) void world.queue().run(() => ++started && sleep(1_000), { concurrency })
    await sleep(12_000)
    for (const partition of [0, 1, 2, 0]) {
      started = 0
      await world.send(...numbered(12).map((value) => ({ partition, value })))
      await until(() => started === 12, 200)
      await sleep(1_630)
    }
  },
  { brokers: 3 },
)

plainStory("each group without its own setting becomes read_committed", async (world) => {
  await world.create({ "share.isolation.level": "read_uncommitted" })
  const admin = world.client.admin()
  await admin.alterShareGroupOffsets("old", [{ topic: "q", partition: 0, offset: 0n }])
  const groups = ["q", "old", "new"]
  for (const group of groups) await world.queue({ group }).ready()
  const found = await admin.describeConfigs(
    groups.map((name) => ({ type: "group", name, keys: ["share.isolation.level"] })),
  )
  assert.deepEqual(
    found.map((each) => each.error ?? each.configs[0]!.value),
    ["read_uncommitted", "read_committed", "read_committed"],
  )
})

plainStory("a queue does not start if it would get aborted records", async (world, { broker }) => {
  await world.create({ "share.auto.offset.reset": "earliest" })
  broker.faults.on({ api: "IncrementalAlterConfigs" }, { error: "GROUP_AUTHORIZATION_FAILED" })
  await assert.rejects(world.queue().ready(), /share.isolation.level cannot be set.*aborted transactions/)
})

story("a queue counts as empty only while its brokers say so", async (world, { broker }) => {
  await world.create()
  const queue = world.queue()
  void queue.run(fails)
  await until(() => queue.wasEmptyWithin(2_000))
  await broker.crash()
  await sleep(2_100)
  assert.equal(queue.wasEmptyWithin(2_000), false)
})

for (const [attempts, isAhead] of [
  [4, true],
  [2, false],
] as const)
  story(
    `quick handlers with ${attempts} attempts get ${isAhead ? "" : "no "}jobs ahead, and slow ones keep none`,
    async (world) => {
      await world.create()
      await world.send(...numbered(200))
      let started = 0
      const options = { retry: { attempts }, stopTimeout: 0 }
      void world.queue().run(() => (++started > 100 ? never() : undefined), options)
      await until(() => started === 108)
      await sleep(200)
      const [{ locked, released }] = (await world.client.admin().describeDeliveries(world.name)) as [never]
      assert.deepEqual([locked, released > 0], [8, isAhead])
      const others: number[] = []
      void world.queue().run((_, { attempt }) => others.push(attempt), options)
      await until(() => others.length === 92)
      assert.deepEqual(new Set(others), new Set([1]))
    },
  )

story("a job loses no attempt while the schema registry is not available", async (world, _, warnings) => {
  await world.create()
  await world.send("a", "b")
  let isAvailable = false
  const decode = async (bytes: Buffer): Promise<string> => {
    await sleep(2_000)
    if (!isAvailable) throw new SchemaRegistryError("no response")
    return String(bytes)
  }
  const topics = [topic("q", { key: string, value: { encode: string.encode, decode } })]
  const calls: string[] = []
  for (const comesBack of [false, true]) {
    await using queue = world.client.queue({ group: "q", topics, from: "earliest" })
    void queue.run(({ value }, { attempt }) => calls.push(`${value}${attempt}`), { timeout: 1_000 })
    await sleep(60_000)
    isAvailable = comesBack
    await sleep(10_000)
  }
  assert.deepEqual([calls.sort(), await dead(world)], [["a1", "b1"], []])
  assert.ok(warnings.includes("a job waits for the schema registry"))
})
