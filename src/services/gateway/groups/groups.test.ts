import assert from "node:assert/strict"
import { test } from "node:test"
import { ClientCore } from "../../../client/core.js"
import { type GatewayWorld, inGatewayWorld } from "../fixtures/gateway-world.js"

/** New groups do not wait for more members. */
const options = { settings: { "group.initial.rebalance.delay.ms": "0" } }
const inWorld = (story: (g: GatewayWorld) => Promise<void>) => inGatewayWorld(story, options)

const store = (g: GatewayWorld, values: readonly string[]) =>
  g.post("/topics/t/messages/batch", { messages: values.map((valueText) => ({ valueText, partition: 0 })) })

const subscribe = async (g: GatewayWorld, more: object = {}): Promise<string> => {
  const { status, json, text } = await g.post("/consumers/g/subscribe", { topics: ["t"], ...more })
  assert.equal(status, 200, text)
  return json.consumer_id as string
}

const poll = async (g: GatewayWorld, query = "value=text"): Promise<unknown[]> => {
  const { status, json, text } = await g.get(`/consumers/g/poll?${query}`)
  assert.equal(status, 200, text)
  return json.messages.map(({ valueText }) => valueText)
}

const lag = async (g: GatewayWorld) => (await g.get("/groups/g/lag")).json

const committed = async (g: GatewayWorld): Promise<unknown> =>
  ((await lag(g)).partitions as { committed_offset: number }[]).filter((each) => each.committed_offset >= 0)

test("subscribe, poll and commit: only the given offsets are committed, and polling commits none", () =>
  inWorld(async (g) => {
    await g.t.createTopic()
    await store(g, ["a", "b", "c"])
    await subscribe(g)
    assert.deepEqual(await poll(g, "value=text&max_records=2"), ["a", "b"])
    assert.equal((await lag(g)).total_lag, 3, "nothing is committed by polling")
    const { json } = await g.post("/consumers/g/offsets", { offsets: { t: { 0: 1 } } })
    assert.deepEqual(json, { offsets: { t: { 0: 1 } } })
    assert.equal((await lag(g)).total_lag, 2)
    await g.post("/consumers/g/offsets", { offsets: { t: { 0: 2 } } })
    assert.deepEqual((await lag(g)).partitions, [
      { topic: "t", partition: 0, committed_offset: 2, end_offset: 3, lag: 1 },
    ])
    assert.deepEqual(await poll(g), ["c"])
    assert.deepEqual(await poll(g, "timeout_ms=50"), [])
  }))

test("a seek to an offset, a time, the start or the end determines the next records", () =>
  inWorld(async (g) => {
    await g.t.createTopic()
    await store(g, ["a", "b", "c"])
    await subscribe(g)
    assert.deepEqual(await poll(g), ["a", "b", "c"])
    const seek = async (to: object) => {
      await g.post("/consumers/g/offsets", { offsets: { t: { 0: 3 } } })
      return (await g.post("/consumers/g/seek", { topic: "t", partition: 0, ...to })).json.offset
    }
    assert.equal(await seek({ offset: 1 }), 1)
    assert.deepEqual(await poll(g), ["b", "c"])
    assert.equal(await seek({ offset: "earliest" }), 0)
    assert.deepEqual(await poll(g), ["a", "b", "c"])
    assert.equal(await seek({ timestamp: 0 }), 0)
    assert.equal(await seek({ offset: "latest" }), 3)
    assert.deepEqual(await poll(g, "timeout_ms=50"), [])
  }))

test("the first poll of a consumer returns records of all partitions", () =>
  inGatewayWorld(async (g) => {
    await g.t.createTopic("t", 3)
    const messages = ["a", "b", "c", "d"].map((valueText, index) => ({ valueText, partition: index % 3 }))
    await g.post("/topics/t/messages/batch", { messages })
    await subscribe(g)
    assert.deepEqual((await poll(g, "value=text&timeout_ms=1000")).sort(), ["a", "b", "c", "d"])
  }))

test("a new consumer can seek before its first poll", () =>
  inWorld(async (g) => {
    await g.t.createTopic()
    await store(g, ["a", "b"])
    await subscribe(g)
    assert.equal((await g.post("/consumers/g/seek", { topic: "t", partition: 0, offset: 1 })).status, 200)
    assert.deepEqual(await poll(g), ["b"])
  }))

test("a consumer uses the classic protocol if the cluster or the members of the group need it", async () => {
  const settings = { "group.initial.rebalance.delay.ms": "0", "group.coordinator.rebalance.protocols": "classic" }
  await inGatewayWorld(
    async (g) => {
      await g.t.createTopic()
      await store(g, ["a"])
      await subscribe(g)
      assert.deepEqual(await poll(g), ["a"])
      assert.equal((await g.get("/groups/g")).json.type, "classic")
    },
    { settings },
  )
  await inWorld(async (g) => {
    await g.t.createTopic("t", 2)
    const client = new ClientCore(g.t.clients.env, { bootstrap: `${g.t.node.address}:9092` })
    const member = client.consumer({ group: "g", topics: ["t"], from: "latest" })
    await member.poll({ timeout: 1000 })
    await subscribe(g)
    await poll(g, "timeout_ms=0")
    assert.equal((await g.get("/groups/g")).json.type, "classic")
    await client.close()
  })
})

test("without holds, only offsets up to the last read record, or the position of a seek, can be committed", () =>
  inWorld(async (g) => {
    await g.t.createTopic()
    await store(g, ["a", "b", "c", "d"])
    await subscribe(g, { hold: false })
    const commit = (offset: number) => g.post("/consumers/g/offsets", { offsets: { t: { 0: offset } } })
    await g.refused(commit(1), 400, "offsets.t.0")
    await poll(g, "max_records=2")
    await g.refused(commit(3), 400, "offsets.t.0")
    assert.deepEqual(await committed(g), [])
    assert.equal((await commit(2)).status, 200)
    await g.post("/consumers/g/seek", { topic: "t", partition: 0, offset: 0 })
    assert.equal((await commit(1)).status, 200, "it was read before")
    await g.post("/consumers/g/seek", { topic: "t", partition: 0, offset: 4 })
    assert.equal((await commit(4)).status, 200)
  }))

test("without holds and offsets, a commit contains what was polled since the last one, without partitions that have moved", () =>
  inWorld(async (g) => {
    await g.t.createTopic("t", 2)
    const both = (valueText: string) => ({ messages: [0, 1].map((partition) => ({ valueText, partition })) })
    await g.post("/topics/t/messages/batch", both("a"))
    const first = await subscribe(g, { hold: false })
    assert.deepEqual(await poll(g, "value=text"), ["a", "a"])
    const second = await subscribe(g, { hold: false })
    const partitionsOf = async (id: string) =>
      ((await g.get(`/consumers/g/${id}`)).json.assignment as { partition: number }[]).map(({ partition }) => partition)
    const untilAssigned = async (id: string, count: number) => {
      for (let tries = 0; (await partitionsOf(id)).length !== count; tries++) {
        assert.ok(tries < 100, `${id} does not get ${count} partitions`)
        await g.t.passTime(500)
        await g.get(`/consumers/g/poll?timeout_ms=0&consumer_id=${first}`)
      }
    }
    const commit = async (id: string) => {
      const { status, json, text } = await g.post("/consumers/g/offsets", { consumer_id: id })
      assert.equal(status, 200, text)
      return json.offsets
    }
    await untilAssigned(second, 1)
    const [kept, moved] = [await partitionsOf(first), await partitionsOf(second)]
    assert.deepEqual(await commit(first), { t: { [kept[0]!]: 1 } })
    assert.deepEqual(await commit(first), {}, "it is committed already")

    await g.post("/topics/t/messages/batch", both("b"))
    // The consumer may have fetched "a" before "b" was stored.
    const pollOne = () => poll(g, `value=text&max_records=1&consumer_id=${second}`)
    assert.deepEqual([await pollOne(), await pollOne()], [["a"], ["b"]])
    assert.deepEqual(await commit(second), { t: { [moved[0]!]: 2 } })
    await g.ask("DELETE", `/consumers/g/${second}`)
    await untilAssigned(first, 2)
    await commit(first)
    const offsets = (await lag(g)).partitions as { partition: number; committed_offset: number }[]
    assert.equal(offsets.find(({ partition }) => partition === moved[0])!.committed_offset, 2)
  }))

test("a commit returns the offsets of topics with names that objects inherit", () =>
  inWorld(async (g) => {
    const topics = ["constructor", "__proto__"]
    for (const topic of topics) {
      await g.t.createTopic(topic)
      assert.equal((await g.post(`/topics/${topic}/messages`, { valueText: "a" })).status, 200)
    }
    await subscribe(g, { topics, hold: false })
    assert.equal([...(await poll(g)), ...(await poll(g))].length, 2)
    const { text } = await g.post("/consumers/g/offsets")
    assert.deepEqual([...text.matchAll(/"(\w+)":\{"0":1\}/g)].map(([, topic]) => topic).sort(), [
      "__proto__",
      "constructor",
    ])
    assert.equal(({} as Record<string, unknown>)[0], undefined)
  }))

test("the consumers of a group are distinguished by their ids", () =>
  inWorld(async (g) => {
    await g.t.createTopic()
    await store(g, ["a"])
    const [first, second] = [await subscribe(g), await subscribe(g)]
    assert.notEqual(first, second)
    assert.deepEqual(await poll(g, `value=text&consumer_id=${first}`), ["a"])
    assert.deepEqual(await poll(g, `consumer_id=${second}`), [])
    await g.refused(g.get("/consumers/g/poll"), 409, "consumer_id")
    const described = (await g.get(`/consumers/g/${first}`)).json
    assert.deepEqual(described.assignment, [{ topic: "t", partition: 0 }])
    assert.equal((await g.ask("DELETE", `/consumers/g/${second}`)).status, 204)
    await g.refused(g.get(`/consumers/g/poll?consumer_id=${second}`), 404, "consumer_id")
    assert.equal((await g.post("/consumers/g/offsets", { offsets: { t: { 0: 1 } } })).status, 200)
  }))

test("a consumer leaves after its lease, and one that is used stays", () =>
  inWorld(async (g) => {
    await g.t.createTopic()
    const idle = await subscribe(g, { lease_ms: 5000 })
    const used = await subscribe(g, { lease_ms: 5000 })
    for (let step = 0; step < 3; step++) {
      await g.t.passTime(3000)
      await poll(g, `timeout_ms=0&consumer_id=${used}`)
    }
    await g.refused(g.get(`/consumers/g/poll?consumer_id=${idle}`), 404, "consumer_id")
    // A poll keeps the lease, even if it takes longer.
    assert.deepEqual(await poll(g, `timeout_ms=8000&consumer_id=${used}`), [])
    assert.deepEqual(await poll(g, `timeout_ms=0&consumer_id=${used}`), [])
  }))

test("records of a poll whose client has disconnected are returned by the next poll", () =>
  inWorld(async (g) => {
    await g.t.createTopic()
    const id = await subscribe(g, { hold: false })
    const leaving = new AbortController()
    const left = g.get("/consumers/g/poll?timeout_ms=60000", { signal: leaving.signal })
    await g.t.passTime(1000)
    const busy = await g.get(`/consumers/g/poll?consumer_id=${id}`)
    assert.equal(busy.status, 409, "one poll at a time")
    leaving.abort()
    await left
    await store(g, ["a"])
    assert.deepEqual(await poll(g), ["a"])
  }))

test("an invalid request is refused, and nothing is committed", () =>
  inWorld(async (g) => {
    await g.t.createTopic("t", 2)
    await g.t.createTopic("other")
    await store(g, ["a", "b"])
    await g.refused(g.get("/consumers/g/poll"), 404, "consumer_id")
    await g.refused(g.post("/consumers/g/offsets", { offsets: { t: { 0: 1 } } }), 404, "consumer_id")
    await subscribe(g, { hold: false })
    await poll(g)
    const offsets = "/consumers/g/offsets"
    const seek = "/consumers/g/seek"
    const cases: [string, unknown, number, string][] = [
      [offsets, { offsets: { t: { 0: 3 } } }, 400, "offsets.t.0"],
      [offsets, { offsets: { t: { 0: 1, 1: 1 } } }, 400, "offsets.t.1"],
      [offsets, { offsets: { t: { 0: -1 } } }, 400, "offsets.t.0"],
      [offsets, { offsets: { t: { 0: 0.5 } } }, 400, "offsets.t.0"],
      [offsets, { offsets: { t: { 0: "1" } } }, 400, "offsets.t.0"],
      [offsets, { offsets: { t: { x: 1 } } }, 400, "offsets.t"],
      [offsets, { offsets: { t: { 2: 0 } } }, 404, "partition"],
      [offsets, { offsets: { none: { 0: 0 } } }, 404, "topic"],
      [offsets, { offsets: { other: { 0: 0 } } }, 409, "offsets.other.0"],
      [offsets, { offsets: 5 }, 400, "offsets"],
      [offsets, { offsets: { t: [1] } }, 400, "offsets.t"],
      [offsets, { offsets: { t: { "00": 1 } } }, 400, "offsets.t"],
      [offsets, { offset: {} }, 400, "offset"],
      [offsets, '{"offsets":{"t":{"0":1}', 400, "body"],
      [seek, { topic: "t", partition: 0 }, 400, "offset"],
      [seek, { topic: "t", partition: 0, offset: 1, timestamp: 1 }, 400, "offset"],
      [seek, { topic: "t", partition: 0, offset: -1 }, 400, "offset"],
      [seek, { topic: "t", partition: 0, offset: 3 }, 400, "offset"],
      [seek, { topic: "t", partition: 0, offset: "middle" }, 400, "offset"],
      [seek, { topic: "t", partition: 7, offset: 0 }, 404, "partition"],
      [seek, { topic: "none", partition: 0, offset: 0 }, 404, "topic"],
      [seek, { topic: "other", partition: 0, offset: 0 }, 409, "partition"],
      ["/consumers/g/subscribe", { topics: [] }, 400, "topics"],
      ["/consumers/g/subscribe", { topics: "t" }, 400, "topics"],
      ["/consumers/g/subscribe", { topics: ["none"] }, 404, "topic"],
      ["/consumers/g/subscribe", { topics: ["../x"] }, 400, "topics.0"],
      ["/consumers/g/subscribe", { topics: ["t"], lease_ms: 1 }, 400, "lease_ms"],
      ["/consumers/g/subscribe", { topics: ["t"], from: "middle" }, 400, "from"],
    ]
    for (const [path, body, status, field] of cases) await g.refused(g.post(path, body), status, field)
    await g.refused(g.get("/consumers/g/poll?max_records=0"), 400, "max_records")
    await g.refused(g.get("/consumers/g/poll?timeout_ms=-1"), 400, "timeout_ms")
    await g.refused(g.ask("DELETE", "/consumers/g/nobody"), 404, "consumer_id")
    assert.deepEqual(await committed(g), [])
  }))

test("a group with latest reads a partition from its start that was added while it had no worker", () =>
  inWorld(async (g) => {
    await g.t.createTopic("t", 1)
    const id = await subscribe(g, { from: "latest" })
    await store(g, ["a"])
    assert.deepEqual(await poll(g), ["a"])
    await g.post("/consumers/g/offsets", { offsets: { t: { 0: 1 } } })
    await g.ask("DELETE", `/consumers/g/${id}`)
    const client = new ClientCore(g.t.clients.env, { bootstrap: `${g.t.node.address}:9092` })
    await client.admin().createPartitions([{ name: "t", count: 2 }])
    await client.producer().send({ topic: "t", partition: 1, value: "b" })
    await g.t.passTime(1_000)
    await subscribe(g, { from: "latest" })
    assert.deepEqual(await poll(g), ["b"])
  }))
