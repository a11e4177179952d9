import assert from "node:assert/strict"
import { test } from "node:test"
import { ClientCore } from "../../../client/core.js"
import { avro } from "../../registry/fixtures/registry-world.js"
import { type ConsoleCaller, inConsoleWorld } from "../fixtures/console-world.js"
import { handlers } from "../handlers.js"

const settings = { "offsets.topic.num.partitions": "1", "transaction.state.log.num.partitions": "1" }

/** The topic "t" has two partitions with five records each. The group "g" has committed 2 in both. */
const inWorld = (story: (c: ConsoleCaller, client: ClientCore) => Promise<void>) =>
  inConsoleWorld(
    async (c) => {
      const { t } = c.g
      await t.createTopic("t", 2)
      const client = new ClientCore(t.clients.env, { bootstrap: `${t.node.address}:9092` })
      await send(client, 10)
      await commit(client, 2, 2)
      await story(c, client)
      await client.close()
    },
    { settings },
  )

const send = (client: ClientCore, count: number, more: { timestamp?: number } = {}) =>
  client
    .producer()
    .sendAll(Array.from({ length: count }, (_, at) => ({ topic: "t", partition: at % 2, value: "v", ...more })))

const commit = (client: ClientCore, ...offsets: number[]) =>
  client.admin().alterGroupOffsets(
    "g",
    offsets.map((offset, partition) => ({ topic: "t", partition, offset: BigInt(offset) })),
  )

const commits = async (client: ClientCore) =>
  (await client.admin().listGroupOffsets("g")).map(({ offset }) => Number(offset))

const createAgain = async (c: ConsoleCaller, client: ClientCore) => {
  await client.admin().deleteTopics(["t"])
  await c.g.t.createTopic("t", 2)
}

const shift = (value: number) => ({ group: "g", to: { kind: "shift", value } }) as const
const everything = { name: "t", before: { kind: "latest" } } as const

test("each call that moves or deletes has a preview", () => {
  const without = Object.keys(handlers).filter(
    (name) => /\.(?:delete|move|drop|redrive|cancel|abort)\w*$/.test(name) && !(`${name}.preview` in handlers),
  )
  // Its input names one transaction by its first offset.
  assert.deepEqual(without, ["transactions.abortHanging"])
})

test("offsets are not moved if the group has committed since the preview, and the new preview can be confirmed", () =>
  inWorld(async (c, client) => {
    const { outdated } = await c.confirm("groups.moveOffsets", shift(1), () => commit(client, 2, 5))
    assert.deepEqual(await commits(client), [2, 5])
    await c.call("groups.moveOffsets", { input: shift(1), state: outdated!.state })
    assert.deepEqual(await commits(client), [3, 5])
  }))

test("a move to the end skips no record that has arrived since the preview", () =>
  inWorld(async (c, client) => {
    await c.confirm("groups.moveOffsets", { group: "g", to: { kind: "latest" } }, () => send(client, 6))
    assert.deepEqual(await commits(client), [5, 5])
  }))

test("offsets are not moved to records that were deleted since, or into a topic that was created again", () =>
  inWorld(async (c, client) => {
    const move = { group: "g", topic: "t", to: { kind: "earliest" } } as const
    const trim = () => client.admin().deleteRecords([{ topic: "t", partition: 0, before: 1n }])
    assert.equal((await c.confirm("groups.moveOffsets", move, trim)).outdated?.rows[0]?.after, 1)
    const again = async () => {
      await createAgain(c, client)
      await send(client, 10)
      await commit(client, 2, 2)
    }
    assert.ok((await c.confirm("groups.moveOffsets", move, again)).outdated)
    assert.deepEqual(await commits(client), [2, 2])
  }))

test("a shift and its count pass transaction markers and aborted records", () =>
  inWorld(async (c, client) => {
    const producer = client.producer({ transactionalId: "x" })
    // The records have the offsets 5, 7, 11 and 13.
    for (const isAborted of [false, false, true, false, false]) {
      const transaction = await producer.begin()
      await transaction.send({ topic: "t", partition: 0, value: "v" })
      await (isAborted ? transaction.abort() : transaction.commit())
    }
    await c.g.t.passTime(1000)
    await commit(client, 8)
    const plans = [shift(1), shift(9), shift(-2), shift(-3), { group: "g", to: { kind: "earliest" } } as const]
    const found: string[] = []
    for (const plan of plans) {
      const { after, skipped, isLimit } = (await c.preview("groups.moveOffsets", plan)).rows[0]!
      found.push(`${after} ${skipped} ${isLimit}`)
    }
    assert.deepEqual(found, ["12 1 false", "15 2 false", "5 -2 false", "4 -3 false", "0 -7 false"])
    assert.deepEqual((await c.preview("topics.deleteRecords", everything)).count, { records: 14, isLimit: false })
    await (await producer.begin()).send({ topic: "t", partition: 0, value: "open" })
    await c.g.t.passTime(1000)
    assert.deepEqual((await c.preview("topics.deleteRecords", everything)).count, { records: 15, isLimit: true })
  }))

test("records that arrive after the preview are not deleted, and the result counts those that are", () =>
  inWorld(async (c, client) => {
    const { shown, result } = await c.confirm("topics.deleteRecords", everything, async () => {
      await send(client, 1000)
      await client.admin().deleteRecords([{ topic: "t", partition: 0, before: 7n }])
    })
    assert.deepEqual([shown.count.records, result?.records], [10, 5])
    assert.equal((await c.call("topics.usage", { name: "t" })).rows[0]!.records, 998)
  }))

test("the records before a time are deleted, and without any the preview says so", () =>
  inWorld(async (c, client) => {
    const value = Math.ceil(c.g.t.clients.env.clock.wallMs()) + 1000
    await send(client, 4, { timestamp: value })
    const input = { name: "t", before: { kind: "time", value } } as const
    assert.equal((await c.act("topics.deleteRecords", input)).records, 10)
    assert.match((await c.preview("topics.deleteRecords", input)).obstacle!, /no record/)
  }))

test("a topic that was created again after the preview keeps its records, its partitions and its settings", () =>
  inWorld(async (c, client) => {
    const again = () => createAgain(c, client)
    assert.ok((await c.confirm("topics.deleteRecords", everything, again)).outdated)
    assert.ok((await c.confirm("topics.delete", { name: "t" }, again)).outdated)
    assert.ok((await c.confirm("topics.addPartitions", { name: "t", partitions: 3 }, again)).outdated)
    const change = { type: "topic", name: "t", setting: "retention.ms", value: "1" } as const
    assert.ok((await c.confirm("settings.change", change, again)).outdated)
    assert.equal((await c.call("topics.describe", { name: "t" }))?.partitions, 2)
  }))

test("a group and its offsets are not deleted if it has committed since the preview", () =>
  inWorld(async (c, client) => {
    assert.ok((await c.confirm("groups.delete", { group: "g" }, () => commit(client, 3))).outdated)
    assert.ok((await c.confirm("groups.deleteOffsets", { group: "g", topic: "t" }, () => commit(client, 4))).outdated)
    assert.deepEqual(await commits(client), [4, 2])
  }))

test("a transaction that has begun after the preview is not aborted", () =>
  inWorld(async (c, client) => {
    const producer = client.producer({ transactionalId: "x" })
    let transaction = await producer.begin()
    await transaction.send({ topic: "t", value: "first" })
    const { outdated } = await c.confirm("transactions.abort", { id: "x" }, async () => {
      await transaction.commit()
      await c.g.t.passTime(1000)
      transaction = await producer.begin()
      await transaction.send({ topic: "t", value: "second" })
    })
    assert.ok(outdated)
    await transaction.commit()
  }))

test("a subject that has got a version after the preview is not deleted, and a known schema is not new", () =>
  inWorld(async (c) => {
    const register = (...fields: string[]) =>
      c.call("schemas.register", { subject: "s", type: "AVRO", text: avro("R", ...fields), references: [] })
    assert.deepEqual([(await register("a", "b")).isNew, (await register("a", "b")).isNew], [true, false])
    const { outdated } = await c.confirm("schemas.delete", { subject: "s", version: null }, () => register("a"))
    assert.deepEqual(outdated?.state.versions, [1, 2])
  }))

const hourMs = 3_600_000
const nowOf = (c: ConsoleCaller) => Math.floor(c.g.t.clients.env.clock.wallMs())

test("a shorter retention needs a new preview if more old records have arrived, but not because time passes", () =>
  inWorld(async (c, client) => {
    await c.g.t.createTopic("old")
    const store = (count: number, ageMs: number) =>
      client.producer().sendAll(Array(count).fill({ topic: "old", value: "v", timestamp: nowOf(c) - ageMs }))
    const change = { type: "topic", name: "old", setting: "retention.ms", value: String(hourMs) } as const
    await store(5, 2 * hourMs)
    const { outdated } = await c.confirm("settings.change", change, () => store(1000, 2 * hourMs))
    assert.match(outdated!.losses.join(), /lets 1,005 records of old expire at the next check/)
    await store(7, hourMs - 5000)
    assert.equal((await c.confirm("settings.change", change, () => c.g.t.passTime(10_000))).outdated, undefined)
  }))

test("a smaller size limit announces how far arriving records may raise its loss", () =>
  inWorld(async (c, client) => {
    const change = { type: "topic", name: "t", setting: "retention.bytes", value: "1" } as const
    const { shown, outdated } = await c.confirm("settings.change", change, () => send(client, 100))
    assert.match(shown.losses.join(), /about 10 records .*up to 20/)
    assert.ok(outdated)
    assert.equal((await c.confirm("settings.change", change, () => send(client, 10))).outdated, undefined)
  }))

test("the preview of a deletion names the groups that have not read its records", () =>
  inWorld(async (c) => {
    const before = (value: number) => ({ name: "t", before: { kind: "offset", partition: 0, value } }) as const
    assert.deepEqual((await c.preview("topics.deleteRecords", before(2))).unfinished, [])
    assert.deepEqual((await c.preview("topics.deleteRecords", everything)).unfinished, [
      "The group g has not read 6 records of these.",
    ])
  }))

test("the preview of a deletion has the obstacle of a compacted topic", () =>
  inWorld(async (c, client) => {
    await c.g.t.createTopic("c", 1, { "cleanup.policy": "compact" })
    await client.producer().send({ topic: "c", key: "k", value: "v" })
    assert.match((await c.preview("topics.deleteRecords", { ...everything, name: "c" })).obstacle!, /compacted/)
  }))

test("a time in the future is refused for a deletion, and named for a move", () =>
  inWorld(async (c) => {
    const time = { kind: "time", value: nowOf(c) + 6 * hourMs } as const
    const { status, text } = await c.attempt("topics.deleteRecords", { name: "t", before: time })
    assert.match(`${status} ${text}`, /^400 .*in the future/)
    assert.match((await c.preview("groups.moveOffsets", { group: "g", to: time })).warning!, /in the future/)
  }))
