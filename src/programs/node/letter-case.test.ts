import assert from "node:assert/strict"
import { test } from "node:test"
import { ClientCore } from "../../client/core.js"
import { Errors } from "../../core/protocol/errors.js"
import type { LetterCase } from "../../core/sim/letter-case.js"
import { Folder, Names } from "../../core/sim/names.js"
import { copyLogs } from "../../broker/storage/directory/log-copy.js"
import { type BrokerWorld, brokerPort, inBrokerWorld } from "./fixtures/broker-world.js"
import { clientPort, inClusterWorld } from "./fixtures/cluster-world.js"

const onDisk = (letterCase: LetterCase, story: (t: BrokerWorld) => Promise<void>): Promise<void> =>
  inBrokerWorld(
    async (t) => {
      t.disk.replaceWith(new Names(letterCase))
      await t.start()
      await story(t)
    },
    { notStarted: true },
  )

/** The pauses let the journal create its file, so that it gets the later records. */
async function fill(t: BrokerWorld, topic: string, values: readonly string[]): Promise<void> {
  await t.createTopic(topic)
  for (const value of values) {
    await t.passTime(100)
    assert.equal((await t.produce(value, { topic })).errorCode, Errors.NONE)
  }
}

/** Adds a folder with a file system that ignores case. */
const mount = ({ disk: { names } }: BrokerWorld, name: string): void =>
  names.add({ folder: names.root, name }, new Folder(names.newFolder().id, "ignored"))

test("where case is distinguished, Orders and orders are two topics, and a copy never merges them", () =>
  onDisk("distinguished", async (t) => {
    await fill(t, "Orders", ["A1", "A2"])
    await fill(t, "orders", ["b1"])
    await t.loseUnsynced()
    assert.deepEqual([await t.readAll("Orders"), await t.readAll("orders")], [["A1", "A2"], ["b1"]])
    mount(t, "copy")
    await assert.rejects(copyLogs(t.node.env.disk, "/data", "/copy", "__cluster_metadata"), /ignores letter case/)
  }))

test("a replica does not move into the folder of another topic", () =>
  onDisk("distinguished", async (t) => {
    await fill(t, "Orders", ["A1"])
    await fill(t, "orders", ["b1"])
    mount(t, "more")
    await t.restart({ "log.dirs": "/data,/more" })
    for (const topic of ["Orders", "orders"]) await t.moveReplica("/more", topic)
    await t.passTime(1000)
    await t.restart({ "log.dirs": "/data,/more" })
    assert.deepEqual([await t.readAll("Orders"), await t.readAll("orders")], [["A1"], ["b1"]])
  }))

test("a new topic does not get the records that a failed deletion has left", () =>
  onDisk("distinguished", async (t) => {
    await fill(t, "t", ["old"])
    await t.restart()
    t.disk.intercept = ({ kind, path }) => (kind === "rename" && path === "/data/t-0" ? { error: "EBUSY" } : undefined)
    await t.deleteTopic("t")
    t.disk.intercept = undefined
    await fill(t, "t", ["new"])
    await t.loseUnsynced()
    assert.deepEqual(await t.readAll(), ["new"])
  }))

test("the folder of a topic that no longer exists is set aside for another spelling", () =>
  onDisk("ignored", async (t) => {
    await fill(t, "old", ["A1"])
    await t.broker.stop()
    await t.node.env.disk.rename("/data/old-0", "/data/Orders-0")
    await t.start()
    await t.createTopic("orders")
    await t.passTime(10_000)
    assert.deepEqual(await t.readAll("orders"), [])
    assert.ok(t.disk.paths().some((path) => /Orders-0.*-stray/.test(path)))
  }))

for (const letterCase of ["ignored", "lowered"] as const) {
  test(`case ${letterCase}: a second spelling is refused with the reason, and the topic survives restarts`, () =>
    onDisk(letterCase, async (t) => {
      await fill(t, "Orders", ["A1", "A2"])
      await t.loseUnsynced()
      const client = new ClientCore(t.clients.env, { bootstrap: `${t.node.address}:${brokerPort}` })
      await assert.rejects(client.producer().send({ topic: "orders", value: "b1" }), /letter case/)
      const names = ["new", "NEW", "ORDERS", "__Cluster_metadata", "__Consumer_offsets"]
      const [first, ...refused] = await client.admin().createTopics(names.map((name) => ({ name })))
      assert.equal(first!.error, undefined)
      for (const { error } of refused) assert.match(String(error), /ignores letter case/)
      await client.close()
      await t.restart()
      assert.deepEqual(await t.readAll("Orders"), ["A1", "A2"])
    }))

  test(`case ${letterCase}: the journal writes no record of a deleted topic into its other spelling`, () =>
    onDisk(letterCase, async (t) => {
      await fill(t, "other", ["starts the journal"])
      await fill(t, "Orders", ["A1", "A2"])
      await t.deleteTopic("Orders")
      await t.createTopic("orders")
      await t.loseUnsynced()
      assert.deepEqual(await t.readAll("orders"), [])
    }))

  test(`case ${letterCase} on one broker only: of two topics that are created together, one gets the folder`, () =>
    inClusterWorld([1, 2], async (t) => {
      t.of(2).machine.disk.replaceWith(new Names(letterCase))
      const settings = { "controller.quorum.bootstrap.servers": t.servers([1]) }
      const ofBroker = {
        ...settings,
        "process.roles": "broker",
        listeners: `PLAINTEXT://${t.addressOf(2)}:${clientPort}`,
      }
      await Promise.all([t.start(1, settings), t.start(2, ofBroker)])
      const client = new ClientCore(t.clients.env, { bootstrap: `${t.addressOf(1)}:${clientPort}` })
      const names = ["Orders", "orders", "__Cluster_metadata"]
      await client.admin().createTopics(names.map((name) => ({ name, assignments: [[2]] })))
      const producer = client.producer({ deliveryTimeout: 2000 })
      await producer.send({ topic: "Orders", value: "A1" })
      await t.stop(2)
      await t.start(2, ofBroker)
      for (const topic of names.slice(1)) await assert.rejects(producer.send({ topic, value: "b1" }))
      await client.admin().deleteTopics(names.slice(1))
      await producer.send({ topic: "Orders", value: "A2" })
      const records = await client.consumer({ topics: ["Orders"], from: "earliest" }).poll({ timeout: 5000 })
      assert.deepEqual(
        records.map(({ value }) => String(value)),
        ["A1", "A2"],
      )
      await client.close()
    }))
}
