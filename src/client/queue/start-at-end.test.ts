import assert from "node:assert/strict"
import type { SimulatedWorld } from "../../programs/testing/index.js"
import type { QueueConfig } from "./options.js"
import { type QueueWorld, receiveAll, seen, until } from "./fixtures/scenarios.js"
import { plainStory } from "./fixtures/story.js"

const atEnd = { from: "latest" } as const

const startsOf = async ({ client }: QueueWorld): Promise<bigint[]> =>
  (await client.admin().listShareGroupOffsets("q")).filter(({ topic }) => topic === "q").map(({ offset }) => offset)

/** Joins and leaves. Ottla's broker stores a start at a fetch and Apache Kafka does not, so no fetch arrives. */
async function visit(
  world: QueueWorld,
  { broker }: SimulatedWorld,
  config: Partial<QueueConfig<string>> = atEnd,
): Promise<void> {
  const fault = broker.faults.on({ api: "ShareFetch" }, { close: "request" })
  const queue = world.client.queue({ group: "q", topics: ["q"], ...config })
  const run = queue.run(() => {})
  await until(() => fault.count > 0)
  await Promise.all([queue.close(), run])
  fault.off()
}

for (const [how, config, settings] of [
  ["from", atEnd, {}],
  ["the group's setting", {}, { "share.auto.offset.reset": "latest" }],
] as const)
  plainStory(`a start at the end by ${how} is stored before the first fetch, and stays`, async (world, simulated) => {
    await world.create(settings, 2)
    await world.send({ partition: 0, value: "old" })
    await visit(world, simulated, config)
    await world.send({ partition: 0, value: "a" }, { partition: 1, value: "b" })
    await visit(world, simulated, config)
    assert.deepEqual(await startsOf(world), [1n, 0n])
    assert.deepEqual(seen(await receiveAll(world.queue(atEnd), 2)).sort(), ["a1", "b1"])
  })

plainStory("a worker that is slow to store the start does not move it past a later job", async (world, simulated) => {
  await world.create()
  await world.send("old")
  const delay = simulated.broker.faults.on({ api: "ListOffsets", clientId: "slow", nth: 1 }, { delayMs: 10_000 })
  await using client = simulated.client({ clientId: "slow" })
  const slow = client.queue({ group: "q", topics: ["q"], ...atEnd })
  const ready = slow.ready()
  await until(() => delay.count > 0)
  await visit(world, simulated)
  await world.send("new")
  await ready
  assert.deepEqual(seen(await receiveAll(slow, 1)), ["new1"])
})

plainStory("a partition that is added to a queue does not start at its end", async (world, simulated) => {
  await world.create()
  await visit(world, simulated)
  await world.client.admin().createPartitions([{ name: "q", count: 2 }])
  await using client = simulated.client()
  await client.producer().send({ topic: "q", partition: 1, value: "new" })
  await visit(world, simulated)
  assert.notEqual((await startsOf(world))[1], 1n)
})

plainStory("a worker that may not store the start is refused", async (world, { broker }) => {
  await world.create()
  broker.faults.on({ api: "AlterShareGroupOffsets" }, { error: "GROUP_AUTHORIZATION_FAILED" })
  await assert.rejects(world.queue(atEnd).ready(), { code: "GROUP_AUTHORIZATION_FAILED" })
})

plainStory("a worker beside members without a start warns, and works", async (world, { broker }, warnings) => {
  await world.create()
  broker.faults.on({ api: "AlterShareGroupOffsets" }, { error: "NON_EMPTY_GROUP" })
  const queue = world.queue(atEnd)
  await queue.ready()
  await world.send("new")
  assert.deepEqual(seen(await receiveAll(queue, 1)), ["new1"])
  assert.equal(warnings.filter((line) => /start of a queue/.test(line)).length, 1)
})
