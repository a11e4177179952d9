import assert from "node:assert/strict"
import { test } from "node:test"
import { endedCheckIntervalMs } from "../../broker/share/delivery-counts.js"
import { inAdminWorld, inThreeNodes } from "../../client/admin/fixtures/admin-world.js"
import { exposition } from "../../core/observe/exposition.js"
import type { BrokerWorld } from "./fixtures/broker-world.js"
import type { ClusterWorld } from "./fixtures/cluster-world.js"
import type { Node } from "./node.js"

const scrape = async (node: Node): Promise<string> => exposition(await node.metrics()).toString()
const scrapeAll = async (t: ClusterWorld): Promise<string> =>
  (await Promise.all([...t.nodes.values()].map(({ node }) => scrape(node!)))).join("")
const closings = (t: BrokerWorld) =>
  t.world.logLines.filter(({ message }) => message.startsWith("a connection was closed")).map(({ fields }) => fields!)

async function sendRaw(t: BrokerWorld, hex: string): Promise<void> {
  const client = await t.connect()
  client.sendBytes(Buffer.from(hex.replaceAll(" ", ""), "hex"))
  await t.passTime(10)
}

test("errors are counted by API and code, also those of forwarded requests and of acks=0", () =>
  inAdminWorld(async (t, admin, client) => {
    await t.alterTopic("t", { "max.message.bytes": "100" })
    await admin.createTopics([{ name: "t" }])
    const record = { topic: "t", partition: 0, value: "x".repeat(1000) }
    await assert.rejects(client.producer().send(record))
    await client.producer({ acks: 0, idempotent: false }).send(record)
    await t.passTime(100)
    const text = await scrape(t.broker)
    assert.match(text, /errors_total\{node="1",api="Produce",error="MESSAGE_TOO_LARGE"\} 2\n/)
    assert.match(text, /errors_total\{node="1",api="CreateTopics",error="TOPIC_ALREADY_EXISTS"\} 1\n/)
    assert.match(text, /failed_produce_requests_total\{node="1",topic="t"\} 2\n/)
    assert.match(text, /rejected_bytes_total\{node="1",topic="t"\} 21\d\d\n/)
    assert.match(String(closings(t)[0]!.reason), /MESSAGE_TOO_LARGE/)
  }))

test("a closed connection is logged with its client, API and version, at a limited rate", () =>
  inAdminWorld(async (t) => {
    const oldCreateTopics = "0000000d 0013 0000 00000001 0003 6f6c64"
    for (let count = 0; count < 3; count++) await sendRaw(t, oldCreateTopics)
    const reason = "only the versions 2 to 7 are supported"
    assert.deepEqual(closings(t), [
      { address: t.clients.address, clientId: "old", api: "CreateTopics", version: 0, reason, count: 1 },
    ])
    for (let key = 10; key < 30; key++) await sendRaw(t, `0000000a 70${key} 0000 00000001 0000`)
    assert.equal(closings(t).length, 2)
    await t.passTime(60_000)
    await sendRaw(t, oldCreateTopics)
    assert.equal(closings(t).at(-1)!.count, 4)
    await sendRaw(t, "7fffffff 0000 0003 00000001 0000")
    assert.equal(closings(t).at(-1)!.bytes, 2 ** 31 - 1)
  }))

test("series stay while their group and topic exist, and end with them on all nodes", () =>
  inThreeNodes(async (t, admin, client) => {
    await admin.createTopics([{ name: "jobs", partitions: 3 }])
    await client.producer().sendAll([0, 1, 2].map((partition) => ({ topic: "jobs", partition, value: "v" })))
    await admin.alterGroupOffsets("readers", [{ topic: "jobs", partition: 0, offset: 1n }])
    const queue = client.queue({ group: "workers", topics: ["jobs"], from: "earliest" })
    const stop = new AbortController()
    await queue.run(() => stop.abort(), { signal: stop.signal })
    await queue.close()
    await t.passTime(endedCheckIntervalMs + 1000)
    const text = await scrapeAll(t)
    assert.match(text, /ottla_share_deliveries_total\{.*group="workers",topic="jobs"\} 1/)
    assert.match(text, /ottla_group_state\{.*group="workers",type="share",state="Empty"\} 1/)
    assert.match(text, /ottla_group_members\{.*group="readers"\} 0/)
    assert.match(text, /ottla_group_committed_offset\{.*group="readers",topic="jobs",partition="0"\} 1/)
    await admin.deleteGroups(["workers", "readers"])
    // The scrape has loaded the partitions with unfinished jobs, and they stay for up to two minutes.
    await t.passTime(120_000 + endedCheckIntervalMs + 1000)
    assert.equal((await scrapeAll(t)).match(/.*group=".*/), null)
    await admin.deleteTopics(["jobs"])
    await t.passTime(1000)
    assert.equal((await scrapeAll(t)).match(/.*topic="jobs".*/), null)
  }))

test("a worker continues where its group was moved to after a scrape", () =>
  inThreeNodes(async (t, admin, client) => {
    await admin.createTopics([{ name: "jobs", partitions: 1 }])
    await client.producer().sendAll(["a", "b", "c", "d"].map((value) => ({ topic: "jobs", value })))
    const next = async () => {
      await using queue = client.queue({ group: "workers", topics: ["jobs"], from: "earliest" })
      const [job] = await queue.receive()
      await job!.accept()
      return String(job!.record.value)
    }
    assert.equal(await next(), "a")
    for (const [offset, value] of [
      [3n, "d"],
      [0n, "a"],
    ] as const) {
      await client.producer().send({ topic: "jobs", value: "later" })
      await scrapeAll(t)
      await admin.alterShareGroupOffsets("workers", [{ topic: "jobs", partition: 0, offset }])
      assert.equal(await next(), value)
    }
  }))

test("changes of in-sync sets and unclean elections are counted", () =>
  inThreeNodes(async (t, admin) => {
    const restart = (id: number) => t.start(id, { "controller.quorum.voters": t.voters([1, 2, 3]) })
    const counts = async (id: number) => {
      await t.passTime(5000)
      const found = (await scrape(t.of(id).node!)).matchAll(/^ottla_(at_min|isr_[a-z]+|unclean).* (\d+)$/gm)
      return [...found].map(([, name, value]) => `${name} ${value}`).join(", ")
    }
    await admin.createTopics([
      { name: "t", assignments: [[2, 3]], configs: { "unclean.leader.election.enable": "true" } },
    ])
    await t.stop(3)
    assert.equal(await counts(2), "at_min 1, isr_shrinks 1, isr_expands 0, unclean 0")
    t.crash(2)
    await restart(3)
    await t.passTime(20_000)
    assert.equal(await counts(1), "at_min 0, isr_shrinks 0, isr_expands 0, unclean 1")
    await restart(2)
    assert.match(await counts(3), /^at_min 0, .*isr_expands [12], unclean 1/)
  }))
