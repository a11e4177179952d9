import assert from "node:assert/strict"
import { surveyNodes } from "../../client/admin/diagnosis/node-survey.js"
import { sleep, until } from "../../client/queue/fixtures/scenarios.js"
import { noise } from "../../client/queue/fixtures/story.js"
import { type QueueSite, queueStory as story } from "./fixtures/queue-site.js"
import { tieredBrokerSettings } from "./fixtures/tiered-site.js"

const configs = { "retention.ms": "2000" }
const bounded = { "ottla.queue.retention.extra.ms": "10000" }
const letters = "q.dead-letters"
const compacted = { "cleanup.policy": "compact", "segment.ms": "100", "min.cleanable.dirty.ratio": "0" }

async function warnings({ admin }: QueueSite): Promise<string> {
  const { reports } = await surveyNodes(admin, 5000)
  return [...reports.values()].flatMap((each) => each.conditions.map(({ text, remedy }) => `${text}. ${remedy}`)).join()
}

story(
  "a delayed job outlives retention and its bound, and is deleted afterwards",
  { configs, settings: bounded },
  async (t) => {
    await t.work()
    await t.send({ value: "a", delay: "30s" })
    await sleep(29_000)
    assert.deepEqual(t.done, [])
    await sleep(4000)
    assert.deepEqual([t.done, await t.values(), await t.values(letters)], [["a"], [], []])
  },
)

story(
  "followers and restarted brokers keep the jobs of a queue without workers",
  { configs, brokers: 3 },
  async (t) => {
    await t.define()
    await t.send("a")
    for (const broker of t.broker.running) {
      await sleep(4000)
      await t.broker.restart(broker)
    }
    await t.work()
    await until(() => t.done.join() === "a")
  },
)

story("the slowest queue decides, and health names it until its group is deleted", { configs }, async (t) => {
  await t.define({ group: "slow" })
  await t.work()
  await t.send("a")
  await sleep(5000)
  assert.deepEqual([t.done, await t.values()], [["a"], ["a"]])
  assert.match(await warnings(t), /^the queue slow keeps 1 records of q-0 .* ottla group delete slow$/)
  assert.ifError((await t.admin.deleteGroups(["slow"]))[0]!.error)
  await sleep(3000)
  assert.deepEqual([await t.values(), await warnings(t)], [[], ""])
})

for (const [kind, more, settings] of [
  ["local", {}, {}],
  ["tiered", { "remote.storage.enable": "true", "local.retention.ms": "100" }, tieredBrokerSettings],
] as const)
  story(
    `${kind} jobs far past retention become letters, also in a partition that no member has had`,
    { configs: { ...configs, ...more }, settings: { ...bounded, ...settings } },
    async (t) => {
      await t.define({ from: undefined })
      await t.admin.createPartitions([{ name: "q", count: 2 }])
      await t.send(
        { value: "a", partition: 0 },
        { value: "b", partition: 1 },
        { value: "c", partition: 1, delay: "8s" },
      )
      await sleep(11_000)
      assert.deepEqual(await t.values(letters), [])
      await sleep(4000)
      assert.deepEqual((await t.values(letters)).sort(), ["a", "b"])
      await sleep(9000)
      assert.deepEqual([(await t.values(letters)).sort(), await t.values()], [["a", "b", "c"], []])
    },
  )

story(
  "jobs become letters at twice retention.bytes",
  { configs: { "retention.bytes": "2000", "segment.ms": "100" } },
  async (t) => {
    await t.define()
    for (const value of "abcdef") {
      await t.send({ key: "k".repeat(1000), value, delay: "1h" })
      await sleep(1500)
    }
    assert.deepEqual([(await t.values(letters)).join(""), (await t.values()).join("")], ["ab", "cdef"])
  },
)

for (const end of ["a worker", "the bound"])
  story(`compaction waits for unfinished jobs until ${end}`, { configs: compacted, settings: bounded }, async (t) => {
    await t.define()
    for (const value of "abc") {
      await t.send({ key: "k", value })
      await sleep(2000)
    }
    assert.deepEqual(await t.values(), ["a", "b", "c"])
    if (end === "a worker") await t.work()
    await sleep(12_000)
    assert.deepEqual(await t.values(), ["b", "c"])
    assert.deepEqual(
      [t.done.join(""), (await t.values(letters)).join("")],
      end === "a worker" ? ["abc", ""] : ["", "ab"],
    )
  })

story("a delay past retention is refused until the topic has a queue", { configs }, async (t) => {
  const producer = t.client.producer()
  const send = (delay: number) => producer.send({ topic: "q", value: String(delay), delay })
  await assert.rejects(send(9000), { stored: "no", message: /retention.ms = 2000/ })
  await send(1500)
  await t.work()
  await send(9000)
  await until(() => t.done.join() === "1500,9000")
})

story(
  "old records do not become letters while workers use the queue, or shortly afterwards",
  { configs: compacted, settings: bounded },
  async (t) => {
    await t.define()
    await sleep(12_000)
    await t.define()
    for (const value of "abc") {
      await t.send({ key: value, value, timestamp: value.charCodeAt(0) * 1000 })
      await sleep(2000)
    }
    assert.match(await warnings(t), /the queue q keeps 2 records/)
    const slow = t.client.queue({ group: "q", topics: ["q"] })
    await slow.receive()
    await sleep(15_000)
    assert.deepEqual(await t.values(letters), [])
  },
)

story(
  "a delay past retention is also refused without DescribeConfigs, and the settings stay hidden",
  {
    configs,
    settings: {
      "authorizer.class.name": "org.apache.kafka.metadata.authorizer.StandardAuthorizer",
      "allow.everyone.if.no.acl.found": "true",
    },
  },
  async (t) => {
    const allow = (operation: "read" | "write") =>
      t.admin.createAcls([{ principal: "User:*", resourceType: "topic", resourceName: "q", operation }])
    const keys = ["retention.ms", "cleanup.policy", "ottla.keeps.jobs"]
    const assertHidden = async (asked: string[]) =>
      assert.equal(
        (await t.admin.describeConfigs([{ type: "topic", name: "q", keys: asked }]))[0]!.error?.code,
        "TOPIC_AUTHORIZATION_FAILED",
      )
    await allow("read")
    await assertHidden(keys)
    await allow("write")
    await assert.rejects(t.send({ value: "a", delay: 9000 }), /retention.ms = 2000/)
    for (const asked of [[], ["retention.ms"], [...keys, "segment.ms"]]) await assertHidden(asked)
  },
)

story(
  "a job whose letter is too large is not kept for ever",
  { configs, settings: bounded, topics: { [letters]: { configs: { "max.message.bytes": "2000" } } } },
  async (t) => {
    await t.define()
    await t.send({ value: noise(5000) })
    await sleep(20_000)
    assert.deepEqual([await t.values(), await t.values(letters)], [[], ["null"]])
  },
)
