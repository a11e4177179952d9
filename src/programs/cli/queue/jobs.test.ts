import assert from "node:assert/strict"
import { test } from "node:test"
import { ClientCore } from "../../../client/core.js"
import { deferred } from "../../../core/env/waiting.js"
import { type BrokerWorld, brokerPort, inBrokerWorld } from "../../node/fixtures/broker-world.js"
import { explainGroup, textOf } from "../group/explain.js"

/** The queue "g" has no worker, two letters in the topic "failed", and three delayed jobs. */
const inQueue = (story: (t: BrokerWorld, client: ClientCore) => Promise<void>): Promise<void> =>
  inBrokerWorld(
    async (t) => {
      await t.createTopic()
      await using client = new ClientCore(t.clients.env, { bootstrap: `${t.node.address}:${brokerPort}` })
      await client.producer().sendAll([1, 2].map(() => ({ topic: "t", value: "bad" })))
      const queue = client.queue({ group: "g", topics: ["t"], from: "earliest" })
      const run = queue.run(() => assert.fail(), { retry: { attempts: 1 }, deadLetterTopic: "failed" })
      await t.passTime(15_000)
      await Promise.all([queue.close(), run])
      await client.producer().sendAll([1, 2, 3].map(() => ({ topic: "t", value: "later", delay: "1h" })))
      await story(t, client)
    },
    { settings: { "offsets.topic.num.partitions": "1", "share.coordinator.state.topic.num.partitions": "1" } },
  )

test("ready, delayed and dead jobs are counted without a worker and after a restart", () =>
  inQueue(async (t, client) => {
    await client.producer().send({ topic: "t", value: "now" })
    await t.broker.stop()
    await t.start()
    await t.passTime(20_000)
    const text = textOf("g", await explainGroup(client.admin(), "g"), 0)
    assert.match(text, /No members: .* 1 ready, 3 delayed, 0 running. The oldest ready job has waited 2\d/)
    assert.match(text, /RUNNING +DELAYED +READY +DEAD .*\nt +0 +3 +1 +2 +0 .* 0@2\n/)
    const [limited] = await client.admin().describeJobs("g", { deadMax: 1 })
    assert.deepEqual([limited!.dead, limited!.hasMoreDead], [1, true])
  }))

test("the explanation of a queue names the open transaction for which it waits", () =>
  inQueue(async (t, client) => {
    await (await client.producer({ transactionalId: "p" }).begin()).send({ topic: "t", value: "open" })
    void client.queue({ group: "g", topics: ["t"] }).run(() => {})
    await t.passTime(15_000)
    assert.match(textOf("g", await explainGroup(client.admin(), "g"), 0), /held up: In t-0: .*transaction at offset 5/)
  }))

test("jobs are counted in a retry topic and a partition that no worker has seen", () =>
  inQueue(async (t, client) => {
    await client.deadLetters({ group: "g", deadLetterTopic: "failed" }).redrive()
    await client.admin().createPartitions([{ name: "t", count: 2 }])
    await t.passTime(1_000)
    await client.producer().send({ topic: "t", partition: 1, value: "now" })
    const [retried, own] = await client.admin().describeJobs("g")
    assert.deepEqual([retried?.topic, own?.ready], ["g.redriven.t", 1])
    assert.ok(retried!.ready >= 2)
  }))

test("the explanation of a queue names its stored rules, and what they have dropped", () =>
  inQueue(async (_, client) => {
    await using queue = client.queue({ group: "g", topics: ["t"], unique: "last" })
    await queue.ready()
    await client.producer().sendAll(["1", "2", null, null].map((value) => ({ topic: "t", key: "k", value })))
    assert.match(
      textOf("g", await explainGroup(client.admin(), "g"), 0),
      /Stored rules: .* unique last\. .* 1 replaced job, 1 cancelled job and 2 cancellations/,
    )
  }))

test("the explanation of a queue does not say that it stands at a job which later jobs pass", () =>
  inQueue(async (_, client) => {
    const text = textOf("g", await explainGroup(client.admin(), "g"), 0)
    assert.match(text, /3 delayed, 0 running\. First unfinished: offset 2 of t-0\.\n/)
  }))

test("the explanation of a queue with a backlog says that jobs fail, before it asks for more workers", () =>
  inQueue(async (t, client) => {
    await client.producer().sendAll(["bad", "slow", "waits"].map((value) => ({ topic: "t", value })))
    await using queue = client.queue({ group: "g", topics: ["t"] })
    const done = deferred()
    const options = { concurrency: 1, retry: { delay: "1m" } } as const
    void queue.run(({ value }) => (`${value}` === "bad" ? assert.fail() : done.promise), options)
    await client.producer().sendAll(Array.from({ length: 10 }, () => ({ topic: "t", value: "waits" })))
    await t.passTime(25_000)
    const text = textOf("g", await explainGroup(client.admin(), "g"), 0)
    done.resolve()
    assert.match(text, /Jobs wait for a worker: .* Jobs are failing too\. The log of the workers has the errors\. Add/)
  }))

test("the explanation of a queue names priorities, also as its only rule", () =>
  inQueue(async (_, client) => {
    await using queue = client.queue({ group: "g", topics: ["t"], priorities: true })
    await queue.ready()
    assert.match(textOf("g", await explainGroup(client.admin(), "g"), 0), /Stored rules: .* priorities\./)
  }))
