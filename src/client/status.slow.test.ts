import assert from "node:assert/strict"
import { test } from "node:test"
import { type BrokerWorld, batchOf, brokerPort, inBrokerWorld } from "../programs/node/fixtures/broker-world.js"
import { StreamsCore } from "../streams/runtime/core.js"
import { topology } from "../streams/dsl/topology.js"
import { string } from "./typed/codecs.js"
import { ClientCore } from "./core.js"
import type { ClientOptions } from "./options/options.js"
import { readiness, type Status } from "./status.js"
import { topic } from "./typed/topic.js"

const ignore = () => {}

function programOn(t: BrokerWorld, more: ClientOptions = {}, machine = t.clients) {
  const lines: string[] = []
  const keep = (line: string) => void lines.push(line)
  const options = { bootstrap: `${t.node.address}:${brokerPort}`, logger: { info: keep, warn: keep }, ...more }
  const count = (pattern: RegExp) => lines.filter((line) => pattern.test(line)).length
  return { client: new ClientCore(machine.env, options), options, lines, count }
}

const statesOf = (parts: readonly { readonly status: Status }[]) => parts.map(({ status }) => status.state).join()

test("consumers, queues and stream applications report their lives in the same way", () =>
  inBrokerWorld(async (t) => {
    await t.createTopic()
    const { client, options } = programOn(t)
    const plan = topology()
    plan.stream(topic("t", { key: string, value: string })).forEach(ignore)
    const streams = new StreamsCore(t.clients.env, plan, { ...options, group: "s" })
    const consumer = client.consumer({ group: "c", topics: ["t"], from: "latest" })
    const queue = client.queue({ group: "q", topics: ["t"] })
    const parts = [consumer, queue, streams]
    const runs = [consumer.run(ignore), queue.run(ignore), streams.run()]
    assert.equal(statesOf(parts), "starting,starting,starting")
    assert.equal(readiness(...parts).status, 503)
    await t.passTime(15_000)
    assert.equal(statesOf(parts), "working,working,working")
    assert.equal(readiness(...parts).status, 200)

    t.node.crash("kill")
    await t.passTime(5000)
    assert.equal(statesOf(parts), "waiting,waiting,waiting")
    for (const { status } of parts) assert.match(status.reason!, /^no broker can be reached.*nothing listens there/)
    t.node.restart()
    await t.start()
    await t.passTime(15_000)
    assert.equal(statesOf(parts), "working,working,working")

    await Promise.all([client.close(), streams.close(), ...runs])
    assert.equal(statesOf(parts), "stopped,stopped,stopped")
  }))

test("a run that has failed keeps its error, also when the consumer is closed", () =>
  inBrokerWorld(async (t) => {
    await t.createTopic()
    await t.produce(batchOf(["a"]))
    const { client } = programOn(t)
    const consumer = client.consumer({ group: "c", topics: ["t"], from: "earliest" })
    await assert.rejects(consumer.run(() => Promise.reject(new Error("no database"))))
    await client.close()
    assert.deepEqual(consumer.status, { state: "failed", reason: "Error: no database", ready: false })
  }))

for (const groupProtocol of ["classic", "consumer"] as const)
  test(`with the ${groupProtocol} protocol, a member says once that a killed one has the partitions, and is ready`, () =>
    inBrokerWorld(async (t) => {
      await t.createTopic()
      const config = { group: "g", topics: ["t"], from: "latest", groupProtocol } as const
      const machine = t.world.addNode("earlier")
      const earlier = programOn(t, {}, machine)
      void earlier.client.consumer(config).run(ignore)
      await t.passTime(10_000)
      assert.deepEqual(earlier.lines, [], "a usual start logs nothing")
      machine.crash("kill")
      const { client, count } = programOn(t)
      const consumer = client.consumer(config)
      const run = consumer.run(ignore)
      await t.passTime(5000)
      assert.equal(count(/other members of the group g have the partitions.*killed/), 1)
      assert.deepEqual([consumer.status.state, consumer.status.ready], ["waiting", true])
      await t.passTime(60_000)
      assert.deepEqual([consumer.status.state, count(/./)], ["working", 1])
      await Promise.all([client.close(), run])
    }))

test("a member that has reached its coordinator late is not ready during the usual wait of a new group", () =>
  inBrokerWorld(async (t) => {
    await t.createTopic()
    await t.restart({ "group.initial.rebalance.delay.ms": "3000" })
    t.node.crash("kill")
    const { client, count } = programOn(t)
    const consumer = client.consumer({ group: "g", topics: ["t"], from: "latest" })
    const run = consumer.run(ignore)
    await t.passTime(5000)
    t.node.restart()
    await t.start()
    while (!consumer.status.ready) await t.passTime(500)
    assert.deepEqual([consumer.status.state, count(/other members/)], ["working", 0])
    await Promise.all([client.close(), run])
  }))

test("a missing topic is named once, whoever waits for it", () =>
  inBrokerWorld(async (t) => {
    const { client, count } = programOn(t, { allowAutoTopicCreation: false })
    const consumer = client.consumer({ group: "c", topics: ["a"], from: "latest" })
    const queue = client.queue({ group: "q", topics: ["b"] })
    const waits = [consumer.poll(), queue.receive(), client.producer().send({ topic: "c", value: "v" })]
    const counts = () => ["a", "b", "c"].map((name) => count(new RegExp(`the topic ${name} does not exist`)))
    await t.passTime(5000)
    assert.deepEqual(counts(), [1, 1, 1])
    assert.deepEqual(
      [consumer.status.reason, queue.status.reason],
      ["a", "b"].map((name) => `the topic ${name} does not exist`),
    )
    await t.passTime(20_000)
    assert.equal(count(/./), 3)
    for (const name of ["a", "b", "c"]) await t.createTopic(name)
    await t.passTime(15_000)
    assert.equal(statesOf([consumer, queue]), "working,working")
    await Promise.allSettled([client.close(), ...waits])
  }))

test("a reader says once that its topic was created, because the name may be wrong", () =>
  inBrokerWorld(async (t) => {
    const { client, lines } = programOn(t)
    const runs = [
      client.consumer({ group: "c", topics: ["ordres"], from: "latest" }).run(ignore),
      client.queue({ group: "q", topics: ["remindres"] }).run(ignore),
    ]
    await client.producer().send({ topic: "new", value: "v" })
    await t.passTime(20_000)
    assert.deepEqual(lines.map((line) => /^the topic (\w+) did not exist and was created/.exec(line)?.[1]).sort(), [
      "ordres",
      "remindres",
    ])
    await Promise.all([client.close(), ...runs])
  }))

test("a run names the record whose handler has ended it", () =>
  inBrokerWorld(async (t) => {
    await t.createTopic()
    await t.produce(batchOf(["a"]))
    const { client, count } = programOn(t)
    const consumer = client.consumer({ group: "c", topics: ["t"], from: "earliest" })
    await assert.rejects(consumer.run(() => Promise.reject(new Error("boom"))))
    assert.equal(count(/has failed, which ends the run/), 1)
    await client.close()
  }))

for (const [what, address] of [
  ["refuses connections", (t: BrokerWorld) => `${t.node.address}:9999`],
  ["does not respond", (t: BrokerWorld) => `${unplugged(t)}:9092`],
] as const)
  test(`an advertised address that ${what} is named once, with the setting`, () =>
    inBrokerWorld(async (t) => {
      await t.createTopic()
      await t.restart({ "advertised.listeners": `PLAINTEXT://${address(t)}` })
      const { client, count } = programOn(t)
      const sent = client.producer({ deliveryTimeout: "30s" }).send({ topic: "t", value: "v" })
      const warning = /^broker 1 advertises an address that cannot be reached.*advertised\.listeners/
      await t.passTime(5000)
      assert.equal(count(warning), 1)
      await assert.rejects(sent)
      assert.equal(count(warning), 1)
      await client.close()
    }))

function unplugged({ world }: BrokerWorld): string {
  const machine = world.addNode("unplugged")
  machine.crash("power")
  return machine.address
}

test("a consumer that stops polling says so once for each pause", () =>
  inBrokerWorld(async (t) => {
    await t.createTopic()
    const { client, count } = programOn(t)
    const consumer = client.consumer({ group: "g", topics: ["t"], maxPollInterval: "20s", from: "latest" })
    for (const pauses of [1, 2]) {
      await consumer.poll({ timeout: "10s" })
      await t.passTime(60_000)
      assert.equal(count(/longer than maxPollInterval/), pauses)
    }
    await client.close()
  }))
