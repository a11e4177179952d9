import assert from "node:assert/strict"
import { test } from "node:test"
import { type GroupConfig, type GroupWorld, inGroupWorld, type Member } from "./fixtures/group-world.js"

async function assignorOf({ client }: Member): Promise<string | undefined> {
  const [group] = await client.admin().describeGroups(["g"])
  return group?.error === undefined ? group?.assignor : undefined
}

test("default consumers choose range, also beside members that offer the defaults of Java and of earlier releases", () =>
  inGroupWorld({ partitions: 6 }, async (t) => {
    const members = [t.member("a"), t.member("b")]
    await t.settled(members)
    assert.equal(await assignorOf(members[0]!), "range")
    members.push(t.member("c", { assignors: ["range", "cooperative-sticky"] }))
    await t.settled(members)
    assert.equal(await assignorOf(members[0]!), "range")
  }))

const targets: [GroupConfig, assignor: string][] = [
  [{ assignors: ["cooperative-sticky"] }, "cooperative-sticky"],
  [{ groupProtocol: "consumer" }, "uniform"],
]
for (const [config, assignor] of targets)
  test(`default consumers can be replaced one by one with ${JSON.stringify(config)}`, () =>
    inGroupWorld({ partitions: 6 }, async (t) => {
      const members = [t.member("a"), t.member("b")]
      await t.settled(members)
      t.produceSteadily(50)
      for (const name of ["c", "d"]) {
        members.push(t.member(name, config))
        await t.settled(members)
        await members.shift()!.close()
        await t.settled(members)
      }
      assert.equal(await assignorOf(members[0]!), assignor)
      await t.stopProducing()
      await t.until("all is read", () => t.missing().length === 0)
      t.checkOrder()
    }))

/** The warnings of a group that grows to three members, which read this number of topics with one partition. */
async function warningsOf(topicCount: number, config: GroupConfig = {}): Promise<string[]> {
  const lines: string[] = []
  const logger = { warn: (line: string) => void lines.push(line) }
  await inGroupWorld({ client: { logger } }, async (t: GroupWorld) => {
    const topics = Array.from({ length: topicCount }, (_, index) => `small-${index}`)
    for (const topic of topics) await t.world.createTopic(topic, 1)
    for (const name of ["a", "b", "c"]) {
      t.member(name, { topics, ...config })
      await t.passTime(10_000)
    }
    assert.equal(t.members.flatMap(({ consumer }) => consumer.assignment).length, topicCount)
  })
  return lines
}

test("the leader names the option once if members idle beside one with several partitions", async () => {
  const [line, ...further] = await warningsOf(9)
  assert.match(
    line ?? "",
    /^the group g has 1 member without a partition, while another has 9\..*groupProtocol: "consumer"/,
  )
  assert.deepEqual(further, [])
})

test("there is no such warning for more members than partitions, or for assignors that the program has chosen", async () => {
  assert.deepEqual(await warningsOf(1), [])
  assert.deepEqual(await warningsOf(9, { assignors: ["range"] }), [])
  assert.deepEqual(await warningsOf(9, { groupProtocol: "consumer" }), [])
})
