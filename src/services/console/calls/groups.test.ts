import assert from "node:assert/strict"
import { test } from "node:test"
import { LongWork } from "../../../core/env/long-work.js"
import { inThreeNodes } from "../../../client/admin/fixtures/admin-world.js"
import { ClientCore } from "../../../client/core.js"
import { Lookup } from "../../../client/cluster/lookup.js"
import { join as streamsJoin, topologyOf } from "../../../broker/coordinator/group/streams/fixtures/requests.js"
import { batchOf } from "../../../programs/node/fixtures/broker-world.js"
import { streamsGroupHeartbeat } from "../../../core/protocol/messages/streams-group-heartbeat.js"
import { type ConsoleCaller, inConsoleWorld } from "../fixtures/console-world.js"
import type { Shared, UserClients } from "../handler.js"
import type { OffsetMove } from "../shared/groups.js"
import { groupHandlers } from "./groups.js"
import { gather } from "../../../client/admin/diagnosis/gather.js"

const shared = {} as Shared
const settings = { "group.initial.rebalance.delay.ms": "0", "offsets.topic.num.partitions": "2" }

/** The topic "t" has two partitions with ten records each, one per second. The group "g" has committed 4 and 10. */
const inWorld = (story: (c: ConsoleCaller, client: ClientCore) => Promise<void>, more: Record<string, string> = {}) =>
  inConsoleWorld(
    async (c) => {
      const { t } = c.g
      await t.createTopic("t", 2)
      const client = new ClientCore(t.clients.env, { bootstrap: `${t.node.address}:9092` })
      const nowMs = t.clients.env.clock.wallMs()
      for (let left = 10; left > 0; left--)
        for (const partition of [0, 1])
          await t.produce(batchOf(["v"], { timestamp: nowMs - left * 1000 }), { partition })
      await commit(client, "g", [4, 10])
      await story(c, client)
      await client.close()
    },
    { settings: { ...settings, ...more } },
  )

async function commit(client: Pick<ClientCore, "admin">, group: string, offsets: number[], topic = "t") {
  const all = offsets.map((offset, partition) => ({ topic, partition, offset: BigInt(offset) }))
  for (const { error } of await client.admin().alterGroupOffsets(group, all)) assert.equal(error, undefined)
}

const describe = (c: ConsoleCaller) => c.call("groups.describe", { group: "g" })
const titles = async (c: ConsoleCaller) => (await describe(c)).findings.map(({ title }) => title)
const join = async (client: ClientCore, groupProtocol: "classic" | "consumer" = "classic", topics = ["t"]) => {
  const consumer = client.consumer({ group: "g", topics, autoCommit: false, groupProtocol, from: "latest" })
  await consumer.poll({ timeout: 1000 })
  return consumer
}

test("the list has the lag and the reason of each group, also for one topic", () =>
  inWorld(async (c, client) => {
    await c.g.t.createTopic("other")
    await commit(client, "__proto__", [0], "other")
    const g = { id: "g", type: "classic", state: "Empty", members: 0, topics: ["t"], lag: 6 }
    assert.deepEqual((await c.call("groups.list", { topic: "t" })).rows, [
      { ...g, reason: { title: "No members", tone: "warn" } },
    ])
    assert.deepEqual(
      (await c.call("groups.list", {})).rows.map(({ id, lag }) => `${id} ${lag}`),
      ["__proto__ 0", "g 6"],
    )
  }))

test("a partition has its lag in records and the age of its first unread record", () =>
  inWorld(async (c) => {
    const [first, second] = (await describe(c)).partitions
    assert.deepEqual([first!.lag, first!.next, Math.floor(first!.lagMs! / 1000)], [6, 4, 6])
    assert.deepEqual([second!.lag, second!.next, second!.lagMs], [0, null, 0])
  }))

test("the age is also found for records in large batches", () =>
  inWorld(async (c, client) => {
    await c.g.t.createTopic("large", 8)
    const batch = batchOf(["x".repeat(100_000)], { timestamp: c.g.t.clients.env.clock.wallMs() })
    for (let partition = 0; partition < 8; partition++) await c.g.t.produce(batch, { topic: "large", partition })
    await commit(client, "g", [0], "large")
    assert.deepEqual(
      (await describe(c)).partitions.filter(({ lagMs }) => lagMs === null),
      [],
    )
  }))

test("asking for a group does not create the topic of offsets", () =>
  inConsoleWorld(async (c) => {
    assert.deepEqual(await c.call("groups.list", {}), { rows: [], gaps: [] })
    assert.equal((await c.send("groups.describe", { group: "g" })).status, 404)
    await c.g.t.passTime(1000)
    assert.deepEqual((await c.g.t.metadata(null)).topics, [])
  }))

for (const protocol of ["classic", "consumer"] as const) {
  test(`the first view shows a stuck member, but not one that has just joined (${protocol} protocol)`, () =>
    inWorld(async (c, client) => {
      await c.g.t.passTime(60_000)
      await join(client, protocol)
      await c.g.t.passTime(20_000)
      const { findings, members, events, type } = await describe(c)
      assert.match(findings[0]!.text, /has not advanced in partition t 0 for at least 2\d(\.\d)? s/)
      assert.deepEqual(findings[0]!.records, [{ topic: "t", partition: 0, offset: 4 }])
      assert.deepEqual([type, members![0]!.partitions.length], [protocol, 2])
      assert.ok(events!.some(({ text }) => /^a rebalance started: /.test(text)))
    }))

  test(`the offsets of a topic without subscriber are named and can be deleted (${protocol} protocol)`, () =>
    inWorld(async (c, client) => {
      await c.g.t.createTopic("new")
      await join(client, protocol, ["new"])
      assert.deepEqual(await titles(c), ["Topic without subscriber"])
      await c.act("groups.deleteOffsets", { group: "g", topic: "t" })
      assert.deepEqual(await titles(c), ["Up to date"])
    }))
}

test("two observations of the list show a member that does not commit", () =>
  inWorld(async (c, client) => {
    await join(client)
    const reason = async () => (await c.call("groups.list", {})).rows[0]!.reason.title
    assert.equal(await reason(), "Behind")
    await c.g.t.passTime(16_000)
    assert.equal(await reason(), "A member does not commit")
  }))

test("a rebalance names the member that has not joined again", () =>
  inWorld(async (c, client) => {
    await join(client)
    const [first] = (await describe(c)).members!
    void client.consumer({ group: "g", topics: ["t"], from: "latest" }).poll({ timeout: 100 })
    await c.g.t.passTime(200)
    assert.match((await describe(c)).findings[0]!.text, new RegExp(`It waits for ${first!.id} at [\\d.]+ \\(has not`))
  }))

test("records that were deleted unread are counted, and are no lag", () =>
  inWorld(async (c, client) => {
    await client.admin().deleteRecords([{ topic: "t", partition: 0, before: 7n }])
    const { lag, findings } = await describe(c)
    assert.equal(lag, 3)
    assert.match(findings[0]!.text, /Up to 3 records had no commit/)
  }))

test("an open transaction is named, and its marker is a lag with nothing to read", () =>
  inWorld(async (c, client) => {
    await commit(client, "g", [10, 10])
    await client.producer({ transactionalId: "pay" }).transaction(async (transaction) => {
      await transaction.send({ topic: "t", partition: 0, value: "v" })
      const finding = (await describe(c)).findings.find(({ title }) => title === "Open transaction")
      assert.deepEqual(finding?.transactionalIds, ["pay"])
    })
    await c.g.t.passTime(1000)
    assert.equal((await describe(c)).lag, 2)
    await commit(client, "g", [11, 10])
    assert.equal((await c.call("groups.list", {})).rows[0]!.lag, 1)
    assert.deepEqual(await titles(c), ["No members", "Only transaction markers"])
  }))

test("a plan has the new offset of each partition inside its log, and changes nothing", () =>
  inWorld(async (c) => {
    const plan = async (move: Omit<OffsetMove, "group">) =>
      (await c.preview("groups.moveOffsets", { group: "g", ...move })).rows.map(
        ({ after, skipped }) => `${after} ${skipped}`,
      )
    const recentMs = c.g.t.clients.env.clock.wallMs() - 2900
    assert.deepEqual(await plan({ to: { kind: "earliest" } }), ["0 -4", "0 -10"])
    assert.deepEqual(await plan({ to: { kind: "latest" } }), ["10 6", "10 0"])
    assert.deepEqual(await plan({ to: { kind: "time", value: recentMs } }), ["8 4", "8 -2"])
    assert.deepEqual(await plan({ to: { kind: "shift", value: -5 } }), ["0 -4", "5 -5"])
    assert.deepEqual(await plan({ topic: "t", partitions: [0], to: { kind: "offset", value: 99 } }), ["10 6"])
    const missing = await c.send("groups.moveOffsets.preview", {
      group: "g",
      topic: "t",
      partitions: [2],
      to: { kind: "latest" },
    })
    assert.match(missing.text, /no partition 2/)
    assert.equal((await describe(c)).lag, 6)
  }))

test("a plan is refused for an offset after the end that is also a time, and for a time in microseconds", () =>
  inWorld(async (c) => {
    const nowMs = Math.floor(c.g.t.clients.env.clock.wallMs())
    for (const to of [
      { kind: "offset", value: nowMs },
      { kind: "time", value: nowMs * 1000 },
    ] as const) {
      const { status, text } = await c.send("groups.moveOffsets.preview", { group: "g", to })
      assert.deepEqual([status, /A time.*The end/.test(text)], [400, true], text)
    }
  }))

test("offsets are set and the group is deleted only without members", () =>
  inWorld(async (c, client) => {
    const consumer = await join(client)
    const move = { group: "g", topic: "t", partitions: [0], to: { kind: "offset", value: 9 } } as const
    assert.match((await c.attempt("groups.moveOffsets", move)).text, /Stop them first/)
    assert.notEqual((await c.attempt("groups.delete", { group: "g" })).status, 200)
    await consumer.close()
    await c.act("groups.moveOffsets", move)
    assert.equal((await describe(c)).lag, 1)
    await c.act("groups.delete", { group: "g" })
    assert.equal((await c.send("groups.describe", { group: "g" })).status, 404)
  }))

test("a user who may only describe sees the lag, and is offered no change", () =>
  inWorld(
    async (c, client) => {
      assert.deepEqual([(await describe(c)).mayMoveOffsets, (await describe(c)).mayDelete], [true, true])
      const acl = { principal: "User:ANONYMOUS", operation: "describe", resourceName: "*" } as const
      await client.admin().createAcls([
        { ...acl, resourceType: "group" },
        { ...acl, resourceType: "topic" },
      ])
      await c.g.t.passTime(700_000)
      const { mayMoveOffsets, mayDelete, lag } = await describe(c)
      assert.deepEqual([mayMoveOffsets, mayDelete, lag], [false, false, 6])
    },
    {
      "authorizer.class.name": "org.apache.kafka.metadata.authorizer.StandardAuthorizer",
      "allow.everyone.if.no.acl.found": "true",
    },
  ))

test("in a cluster, the requests do not grow with the groups, and a lost broker hides only its partitions", () =>
  inThreeNodes(async (t, admin) => {
    const lookup = new Lookup(t.clients.env, [{ host: t.addressOf(1), port: 9092 }], 30_000)
    const clients = { env: t.clients.env, lookup, admin } as UserClients
    await admin.createTopics([{ name: "t", partitions: 3, replicationFactor: 1 }])
    const client = new ClientCore(t.clients.env, { bootstrap: `${t.addressOf(1)}:9092` })
    await client.producer().sendAll([0, 1, 2].map((partition) => ({ topic: "t", partition, value: "v" })))
    for (let index = 0; index < 60; index++) await commit({ admin: () => admin }, `g${index}`, [0, 0, 0])
    let requests = 0
    const ask = lookup.cluster.ask.bind(lookup.cluster)
    lookup.cluster.ask = (...given) => {
      requests++
      return ask(...given)
    }
    assert.equal(
      (await groupHandlers["groups.list"].run(clients, {}, shared)).rows.filter(({ lag }) => lag === 3).length,
      60,
    )
    assert.ok(requests <= 3 * 10, `${requests} requests`)
    const describeOne = () => groupHandlers["groups.describe"].run(clients, { group: "g0" }, shared)
    assert.deepEqual(
      (await describeOne()).partitions.map(({ lagMs }) => lagMs !== null),
      [true, true, true],
    )
    t.crash(3)
    await t.passTime(30_000)
    const beganMs = t.world.nowMs
    const { lag, findings } = await describeOne()
    assert.deepEqual([lag, findings[0]!.title], [2, "Partition without leader"])
    assert.ok(t.world.nowMs - beganMs < 1000)
    lookup.close()
    await client.close()
  }))

test("groups of types that have no description are listed and have a page", () =>
  inWorld(async ({ g: { t } }, client) => {
    const lookup = new Lookup(t.clients.env, [{ host: t.node.address, port: 9092 }], 30_000)
    const clients = { env: t.clients.env, lookup, admin: client.admin() } as UserClients
    const others = ["share", "streams"].map((type) => ({
      groupId: type,
      groupType: type,
      protocolType: type,
      groupState: "Stable",
    }))
    const ask = lookup.cluster.ask.bind(lookup.cluster)
    lookup.cluster.ask = async (...given) => {
      const answer = await ask(...given)
      if (given[1].name === "ListGroups") (answer as unknown as { groups: unknown[] }).groups.push(...others)
      return answer
    }
    const listed = await groupHandlers["groups.list"].run(clients, {}, shared)
    assert.deepEqual(
      listed.rows.map(({ type, members, lag }) => `${type} ${members} ${lag}`),
      ["classic 0 6", "share null null", "streams null null"],
    )
    const { state, mayMoveOffsets } = await groupHandlers["groups.describe"].run(clients, { group: "share" }, shared)
    assert.deepEqual([state, mayMoveOffsets], ["Stable", false])
    lookup.close()
  }))

test("a share group has the lag of its start offsets", () =>
  inWorld(async (c, client) => {
    await client.admin().alterShareGroupOffsets(
      "jobs",
      [7n, 10n].map((offset, partition) => ({ topic: "t", partition, offset })),
    )
    const listed = (await c.call("groups.list", {})).rows.find(({ id }) => id === "jobs")!
    assert.deepEqual([listed.type, listed.members, listed.topics, listed.lag], ["share", 0, ["t"], 3])
    const { partitions, findings, jobs } = await c.call("groups.describe", { group: "jobs" })
    assert.deepEqual([jobs![0]!.ready, jobs![0]!.dead], [3, 0])
    assert.deepEqual(
      partitions.map(({ committed }) => committed),
      [7, 10],
    )
    assert.deepEqual(
      findings.map(({ title }) => title),
      ["No members"],
    )
    await c.act("groups.deleteOffsets", { group: "jobs", topic: "t" })
    assert.deepEqual(await client.admin().listShareGroupOffsets("jobs"), [])
  }))

test("the facts of a list grow with the commits, give the results of the pages, and are collected with pauses", () =>
  inWorld(async (c, client) => {
    const { t } = c.g
    await t.createTopic("wide", 50)
    for (const partition of [0, 1, 30, 49]) await t.produce(batchOf(["a", "b", "c"]), { topic: "wide", partition })
    const ids = Array.from({ length: 20 }, (_, index) => `w${index}`)
    for (const [index, id] of ids.entries()) await commit(client, id, index % 2 ? [index % 4] : [3, 3], "wide")
    for (const { id, lag, topics, reason } of (await c.call("groups.list", {})).rows) {
      const page = await c.call("groups.describe", { group: id })
      assert.deepEqual([lag, topics, reason.title], [page.lag, page.topics, page.findings[0]!.title])
    }
    const real = t.clients.env
    let [workMs, pauses] = [0, 0]
    const soon = (run: () => void): void => {
      pauses++
      real.timers.soon(run)
    }
    const longWork = new LongWork({ monotonicMs: () => workMs++ }, { soon, after: () => assert.fail("no rest") })
    const env = { ...real, longWork }
    const lookup = new Lookup(real, [{ host: t.node.address, port: 9092 }], 30_000)
    const known = { type: "classic", state: "Empty", protocolType: "", coordinator: 1, described: undefined }
    const groups = ids.map((groupId) => ({ groupId, ...known }))
    const facts = await gather({ env, lookup } as UserClients, groups, { fetchedLagMax: 2, isSummary: true })
    assert.equal(Math.max(...facts.map(({ partitions }) => partitions.length)), 4)
    assert.ok(pauses >= ids.length / 3, `${pauses} pauses`)
    lookup.close()
  }))

test("a streams group has a page with its members, their partitions and the lag", () =>
  inWorld(
    async (c) => {
      const request = streamsJoin("g", "m", topologyOf({ sourceTopics: ["t"] }))
      await c.g.t.client.send(streamsGroupHeartbeat, 0, request)
      const { type, state, lag, members } = await describe(c)
      assert.deepEqual([type, state, lag, members![0]!.partitions.length], ["streams", "Stable", 6, 2])
    },
    { "group.streams.initial.rebalance.delay.ms": "0" },
  ))
