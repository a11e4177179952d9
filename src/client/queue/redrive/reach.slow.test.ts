import assert from "node:assert/strict"
import { type QueueWorld, until } from "../fixtures/scenarios.js"
import { fails, story } from "../fixtures/story.js"

async function failOnce(world: QueueWorld): Promise<void> {
  await world.send({ key: "a", value: "1" })
  await using consumer = world.client.consumer({ group: "q", topics: ["q"], until: "latest" })
  await consumer.run(fails, { deadLetterTopic: "q.dead-letters" })
}

async function drain({ client }: QueueWorld, group: string, topic = "q") {
  await using consumer = client.consumer({ group, topics: [topic], until: "latest" })
  return await Array.fromAsync(consumer)
}

story("a stopped group of Ottla skips the copy, and needs no confirmation", async (world) => {
  await world.create()
  await failOnce(world)
  assert.equal((await drain(world, "ledger")).length, 1)
  assert.equal((await world.deadLetters.redrive()).sent, 1)
  assert.deepEqual([(await drain(world, "ledger")).length, (await drain(world, "q")).length], [0, 1])
})

story("a group of another client must be confirmed", async (world, { broker }) => {
  await world.create()
  await failOnce(world)
  await world.client.admin().alterGroupOffsets("java", [{ topic: "q", partition: 0, offset: 1n }])
  const refusal = { code: "OTHER_GROUPS", message: /the group java may get.*includeOtherGroups: true$/ }
  await assert.rejects(world.deadLetters.redrive(), refusal)
  assert.deepEqual([await world.deadLetters.count(), (await broker.records("q")).length], [1, 1])
  assert.equal((await world.deadLetters.redrive({ includeOtherGroups: true })).sent, 1)
})

story("another queue needs a confirmation only while no worker shows its client", async (world) => {
  await world.create()
  await failOnce(world)
  const seen: string[] = []
  const work = () => {
    const queue = world.client.queue({ group: "mails", topics: ["q"] })
    void queue.run(({ value }) => seen.push(`${value}`))
    return queue
  }
  const first = work()
  await until(() => seen.length === 1)
  await first.close()
  await assert.rejects(world.deadLetters.redrive(), { code: "OTHER_GROUPS", message: /the group mails/ })
  await work().ready()
  assert.equal((await world.deadLetters.redrive()).sent, 1)
  await world.send({ key: "a", value: "2" })
  await until(() => seen.includes("2"))
  assert.deepEqual(seen, ["1", "2"])
})

story("in a compacted topic all groups get the copy, because it replaces the original", async (world) => {
  await world.client.admin().createTopics([{ name: "q", configs: { "cleanup.policy": "compact" } }])
  await failOnce(world)
  await drain(world, "ledger")
  await world.deadLetters.redrive()
  assert.equal((await drain(world, "ledger")).length, 1)
})

story("a result that has the headers of a copy reaches all groups", async (world) => {
  await world.create()
  await failOnce(world)
  await world.deadLetters.redrive()
  const { value, headers } = (await drain(world, "q"))[0]!
  await world.client.producer().send({ topic: "results", value, headers })
  assert.equal((await drain(world, "ledger", "results")).length, 1)
})
