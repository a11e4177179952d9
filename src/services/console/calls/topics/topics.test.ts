import assert from "node:assert/strict"
import { test } from "node:test"
import { batchOf } from "../../../../programs/node/fixtures/broker-world.js"
import { ClientCore } from "../../../../client/core.js"
import { GatewayWorld } from "../../../gateway/fixtures/gateway-world.js"
import { Gateway } from "../../../gateway/gateway.js"
import { type ClusterWorld, clientPort, inClusterWorld } from "../../../../programs/node/fixtures/cluster-world.js"
import { ConsoleCaller, inConsoleWorld } from "../../fixtures/console-world.js"
import { loadConsoleCode } from "../../mount.js"

const topic = (name: string, partitions: number | null = null, replicas: number | null = null) => ({
  name,
  partitions,
  replicas,
  settings: [],
})

async function produce(c: ConsoleCaller, name: string, partition: number, count: number): Promise<void> {
  const client = new ClientCore(c.g.t.clients.env, { bootstrap: `${c.g.t.node.address}:9092` })
  const producer = client.producer()
  await Promise.all(
    Array.from({ length: count }, () => producer.send({ topic: name, partition, key: "k", value: "v" })),
  )
  await client.close()
}

async function inCluster(story: (c: ConsoleCaller, t: ClusterWorld) => Promise<void>): Promise<void> {
  await loadConsoleCode()
  const ids = [1, 2, 3]
  await inClusterWorld(ids, async (t) => {
    await t.startAll({ "controller.quorum.voters": t.voters(ids) })
    const bootstrap = ids.map((id) => `${t.addressOf(id)}:${clientPort}`)
    const options = { bootstrap, version: "0", isOnLoopback: true, console: { isReadOnly: false } }
    const gateway = new Gateway(t.clients.env, options)
    await story(new ConsoleCaller(new GatewayWorld(undefined as never, gateway, { remoteAddress: "127.0.0.1" })), t)
    await gateway.close()
  })
}

test("the records of a topic are its ends minus its starts", () =>
  inConsoleWorld(async (c) => {
    await c.call("topics.create", { ...topic("__proto__", 2), settings: [["retention.ms", "60000"]] })
    const name = "__proto__"
    await produce(c, name, 0, 5)
    await produce(c, name, 1, 2)
    await c.act("topics.deleteRecords", { name, before: { kind: "offset", partition: 0, value: 3 } })
    const { rows } = await c.call("topics.partitions", { name })
    assert.deepEqual(
      rows.map(({ start, end }) => `${start}-${end}`),
      ["3-5", "0-2"],
    )
    const bytes = rows[0]!.bytes! + rows[1]!.bytes!
    assert.ok(bytes > 0)
    assert.deepEqual(await c.call("topics.usage", { name: null }), {
      rows: [{ name, records: 4, bytes, cleanupPolicy: "delete", retentionMs: 60_000, retentionBytes: -1 }],
      gaps: [],
    })
    await c.act("topics.deleteRecords", { name, before: { kind: "latest" } })
    assert.equal((await c.call("topics.usage", { name })).rows[0]!.records, 0)
  }))

test("reading a missing topic or the defaults creates no topic", () =>
  inConsoleWorld(
    async (c) => {
      for (const name of ["missing", "not valid"]) {
        assert.equal(await c.call("topics.describe", { name }), null)
        assert.deepEqual((await c.call("topics.partitions", { name })).rows, [])
      }
      const { brokers, partitions, replicas, settings } = await c.call("topics.defaults", {})
      assert.deepEqual([brokers, partitions, replicas, new Map(settings).get("cleanup.policy")], [1, 4, 1, "delete"])
      assert.deepEqual(await c.call("topics.list", {}), { topics: [], mayCreate: true })
    },
    { settings: { "auto.create.topics.enable": "true", "num.partitions": "4" } },
  ))

test("a refused change says why", () =>
  inConsoleWorld(async (c) => {
    await c.call("topics.create", topic("t", 2))
    await c.call("topics.create", { ...topic("table"), settings: [["cleanup.policy", "compact"]] })
    const records = [{ key: Buffer.from("k"), value: null }]
    await c.g.t.produce(batchOf([], { records }), { topic: "table" })
    for (const [call, input, reason] of [
      ["topics.create", topic("t"), /already exists/],
      ["topics.create", topic("u", 1, 3), /replicat/i],
      ["topics.addPartitions", { name: "t", partitions: 1 }, /2 partition/],
      ["topics.deleteRecords", { name: "t", before: { kind: "offset", partition: 0, value: 1 } }, /after the end/],
      ["topics.deleteRecords", { name: "table", before: { kind: "latest" } }, /compacted/],
      ["topics.delete", { name: "u" }, /no topic u/],
    ] as const) {
      const { status, text } = await (call === "topics.create" ? c.send(call, input) : c.attempt(call, input))
      assert.ok(status >= 400 && status < 500, text)
      assert.match(text, reason)
    }
  }))

test("after a change, a broker that learns of it late does not show the old state", () =>
  inCluster(async (c, t) => {
    for (const slow of [1, 2, 3]) {
      const name = `t${slow}`
      const counts = async () => {
        const found = await Promise.all(Array.from({ length: 12 }, () => c.call("topics.describe", { name })))
        return [...new Set(found.map((each) => each?.partitions))]
      }
      const late = async (change: () => Promise<unknown>) => {
        await t.passTime(5000)
        const links = [1, 2, 3].filter((id) => id !== slow).map((id) => [`node-${id}`, `node-${slow}`] as const)
        for (const link of links) t.world.network.slowLink(...link, { least: 300e6, spread: 0 })
        await change()
        for (const link of links) t.world.network.quickLink(...link)
      }
      await late(() => c.call("topics.create", topic(name, 1, 1)))
      assert.deepEqual(await counts(), [1])
      await late(() => c.act("topics.addPartitions", { name, partitions: 2 }))
      assert.deepEqual(await counts(), [2])
      await late(() => c.act("topics.delete", { name }))
      assert.deepEqual(await counts(), [undefined])
    }
  }))

test("a broker that is down leaves the other values, and then shows as a problem", () =>
  inCluster(async (c, t) => {
    await c.call("topics.create", topic("single", 3, 1))
    await c.call("topics.create", topic("triple", 3, 3))
    await t.passTime(1000)
    t.crash(3, "power")
    const beganMs = t.world.nowMs
    const { rows, gaps } = await c.call("topics.partitions", { name: "single" })
    assert.ok(t.world.nowMs - beganMs < 10_000)
    assert.deepEqual(rows.map(({ leader, end }) => `${leader}: ${end}`).sort(), ["1: 0", "2: 0", "3: null"])
    assert.match(gaps.join(), /Broker 3 does not respond/)
    await t.passTime(60_000)
    const { topics } = await c.call("topics.list", {})
    assert.deepEqual(topics.map((each) => [each.name, each.offline, each.underReplicated]).sort(), [
      ["single", 1, 0],
      ["triple", 0, 3],
    ])
    for (const { problems } of (await c.call("topics.partitions", { name: "triple" })).rows)
      assert.match(problems.join(), /(?:offline|not in sync): 3/)
  }))
