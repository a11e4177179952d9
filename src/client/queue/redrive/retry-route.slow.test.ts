import assert from "node:assert/strict"
import { kafkaLetterReasons } from "../../../core/config/kafka-letters.js"
import { explainGroup } from "../../../programs/cli/group/explain.js"
import { type QueueWorld, sleep } from "../fixtures/scenarios.js"
import { story } from "../fixtures/story.js"

const config = { group: "q", topics: ["q"], from: "earliest" } as const

/** Like a share consumer of Java, it reads no retry topic. */
async function joinPlainly({ client }: QueueWorld) {
  const member = client.queue(config)
  member.isPlainMember = true
  await member.ready()
  return member
}

function storeKafkaLetter({ client }: QueueWorld, offset: number) {
  const facts = { group: "q", topic: "q", partition: "0", offset: `${offset}`, message: kafkaLetterReasons.rejected }
  const headers = Object.entries(facts).map(([name, value]) => ({ key: `__dlq.errors.${name}`, value }))
  return client.producer().send({ topic: "q.dead-letters", value: "java", headers })
}

story("Kafka's letters stay while no member shows whether the group reads its retry topic", async (world) => {
  await world.create()
  await world.fail(["own"])
  await world.send("java")
  await storeKafkaLetter(world, 1)
  const { deadLetters } = world
  const refusal = { code: "NO_MEMBERS", message: /Start one of its consumers/ }
  await assert.rejects(deadLetters.preview({}), refusal)
  await assert.rejects(deadLetters.redrive(), refusal)
  assert.equal((await deadLetters.peek()).at(-1)?.id, "0:1")
  await using member = await joinPlainly(world)
  await (await member.receive())[0]!.accept()
  assert.equal((await deadLetters.redrive({ ids: ["0:1"] })).sent, 1)
  assert.equal(`${(await member.receive({ wait: "10s" }))[0]?.record.value}`, "java")
})

story("Kafka's letters are appended for a stopped group that has never read a retry topic", async (world) => {
  await world.create()
  await world.send("java")
  await (await joinPlainly(world)).close()
  await storeKafkaLetter(world, 0)
  assert.equal((await world.deadLetters.redrive()).sent, 1)
})

story("the explanation names a retry topic with jobs to which no member subscribes", async (world) => {
  await world.create()
  await world.fail(["a"])
  await world.deadLetters.redrive()
  await using _ = await joinPlainly(world)
  await sleep(1000)
  const { findings } = await explainGroup(world.client.admin(), "q")
  const texts = findings.map(({ tone, text }) => `${tone} ${text}`).join("\n")
  assert.match(texts, /warn .*No member subscribes to q\.redriven\.q/)
  assert.doesNotMatch(texts, /delete these offsets/)
})

story("before the first dead letter there is nothing to do, but a topic that is named must exist", async (world) => {
  const { deadLetters: own, client } = world
  const nothing = { sent: 0, unreadable: 0 }
  assert.deepEqual(
    [await own.peek(), await own.redrive(), await own.preview({}), await own.drop({ ids: ["0:0"] })],
    [[], nothing, nothing, { dropped: 0 }],
  )
  const named = client.deadLetters({ group: "q", deadLetterTopic: "q.dead-leters" })
  for (const call of [() => named.peek(), () => named.redrive(), () => named.preview({})])
    await assert.rejects(call, { code: "UNKNOWN_TOPIC_OR_PARTITION" })
  assert.deepEqual(await client.admin().listTopics(), [])
})
