import assert from "node:assert/strict"
import { Buffer } from "node:buffer"
import { test } from "node:test"
import { ClientCore } from "../../../client/core.js"
import { brokerPort } from "../../../programs/node/fixtures/broker-world.js"
import { recreate } from "../../../client/fixtures/recreated-topic.js"
import { type GatewayWorld, inGatewayWorld } from "../fixtures/gateway-world.js"

interface Dispatched {
  readonly type: string
  readonly id: string
  readonly data: Record<string, unknown>
}

/** The events that an EventSource dispatches for this text. */
function dispatched(text: string): Dispatched[] {
  let id = ""
  return text
    .split("\n\n")
    .slice(0, -1)
    .flatMap((block) => {
      const fields = Object.fromEntries([...block.matchAll(/^(\w+): (.*)$/gm)].map(([, name, value]) => [name, value]))
      id = fields.id ?? id
      return fields.data === undefined ? [] : [{ type: fields.event ?? "message", id, data: JSON.parse(fields.data) }]
    })
}

async function open(g: GatewayWorld, query: string, headers: Record<string, string> = {}) {
  const response = await g.request("GET", `/topics/t/stream?value=text&${query}`, undefined, { headers })
  assert.equal(response.status, 200)
  const reader = response.body!.getReader()
  return async (until: number | ((events: Dispatched[]) => boolean)): Promise<{ events: Dispatched[] }> => {
    let text = ""
    const isEnough = typeof until === "number" ? (events: Dispatched[]) => events.length >= until : until
    while (!isEnough(dispatched(text))) text += Buffer.from((await reader.read()).value!).toString()
    await reader.cancel()
    return { events: dispatched(text) }
  }
}

const firstValue = async (g: GatewayWorld, query: string, headers?: Record<string, string>) =>
  (await (await open(g, query, headers))(2)).events[1]!.data.valueText

test("a page that has received no record has a position, from which a new stream continues by its URL", () =>
  inGatewayWorld(async (g) => {
    await g.t.createTopic("t", 2)
    await g.t.produce("old")
    const { type, id } = (await (await open(g, ""))(1)).events[0]!
    assert.match(`${type} ${id}`, /^position 0:1,1:0,/)
    await g.t.produce("missed", { partition: 1 })
    assert.equal(await firstValue(g, `from=earliest&last_event_id=${encodeURIComponent(id)}`), "missed")
  }))

test("the header Last-Event-ID has priority over the URL, and an empty position counts as none", () =>
  inGatewayWorld(async (g) => {
    await g.t.createTopic()
    for (const value of ["a", "b", "c"]) await g.t.produce(value)
    assert.equal(await firstValue(g, "last_event_id=0:1", { "last-event-id": "0:2" }), "c")
    assert.equal(await firstValue(g, "last_event_id=0:1", { "last-event-id": "" }), "b")
    assert.equal(await firstValue(g, "last_event_id=&from=earliest"), "a")
  }))

test("an invalid position is refused with the name of its place", () =>
  inGatewayWorld(async (g) => {
    await g.t.createTopic()
    for (const id of ["x", "0:9999999999999999", "0:0,"]) {
      await g.refused(g.get(`/topics/t/stream?last_event_id=${id}`), 400, "last_event_id")
      await g.refused(g.get("/topics/t/stream", { headers: { "last-event-id": id } }), 400, "header Last-Event-ID")
    }
  }))

test("a stream begins with its position instead of an event named open, and ends with the error", () =>
  inGatewayWorld(
    async (g) => {
      await g.t.createTopic()
      for (const value of ["a", "b", "c"]) await g.t.produce(value)
      const path = g.t.disk.paths().find((each) => /\/t-0\/0+\.log$/.test(each))!
      g.t.disk.flipBit(path, g.t.disk.peek(path)!.length / 3 + 66)
      const { events } = await (await open(g, "from=earliest"))(3)
      assert.deepEqual(
        events.map(({ type }) => type),
        ["position", "record", "error"],
      )
      assert.deepEqual([events[2]!.id, events[2]!.data.status], [events[1]!.id, 500])
    },
    { settings: { "ottla.hot.cache.bytes": "0" } },
  ))

/** The first events of a stream, each with its reason or value. */
const summaryOf = async (read: Awaited<ReturnType<typeof open>>, count: number): Promise<string[]> =>
  (await read(count)).events
    .slice(0, count)
    .map(({ type, data }) => `${type} ${data.reason ?? data.valueText ?? ""}`.trim())

async function trim(g: GatewayWorld, before: bigint): Promise<void> {
  const client = new ClientCore(g.t.clients.env, { bootstrap: `${g.t.node.address}:${brokerPort}` })
  await client.admin().deleteRecords([{ topic: "t", partition: 0, before }])
  await client.close()
}

test("a page whose next record was deleted is told so, and continues at the oldest record", () =>
  inGatewayWorld(async (g) => {
    await g.t.createTopic()
    for (const value of ["a", "b", "c"]) await g.t.produce(value)
    await trim(g, 2n)
    assert.deepEqual(await summaryOf(await open(g, "last_event_id=0:1"), 3), ["reload deleted", "position", "record c"])
    for (const query of ["last_event_id=0:2", "from=earliest"])
      assert.deepEqual(await summaryOf(await open(g, query), 2), ["position", "record c"])
    const headers = { accept: "application/x-ndjson" }
    const lines = (
      await g.request("GET", "/topics/t/stream?last_event_id=0:1", undefined, { headers })
    ).body!.getReader()
    assert.equal(Buffer.from((await lines.read()).value!).toString(), '{"reload":{"reason":"deleted"}}\n')
    await lines.cancel()
    const { json } = await g.refused(g.get("/topics/t/partitions/0/records?offset=1"), 400, "offset")
    assert.equal(json.remedy, "write 2 to 3")
  }))

test("a page whose position is after the end is told so, and continues at the first record", () =>
  inGatewayWorld(async (g) => {
    await g.t.createTopic()
    await g.t.produce("a")
    for (const read of [await open(g, "", { "last-event-id": "0:9" }), await open(g, "last_event_id=0:9")])
      assert.deepEqual(await summaryOf(read, 3), ["reload lost", "position", "record a"])
  }))

test("a page that reconnects reads a topic that was created again from its start, and then continues in it", () =>
  inGatewayWorld(async (g) => {
    await recreate(g.t, { name: "old", counts: [2] })
    const { id } = (await (await open(g, ""))(1)).events[0]!
    for (const count of [4, 1]) {
      await recreate(g.t, { name: "new", counts: [count] })
      const told = ["reload recreated", "position", "record new 0 0"]
      assert.deepEqual(await summaryOf(await open(g, "", { "last-event-id": id }), 3), told)
      const { events } = await (await open(g, `last_event_id=${id}`))(3)
      assert.equal(events[2]!.data.valueText, "new 0 0")
      await g.t.produce("next")
      assert.equal(await firstValue(g, `last_event_id=${events[2]!.id}`), count === 1 ? "next" : "new 0 1")
    }
  }))

test("an open stream tells that its topic was created again, and its ids then belong to the new topic", () =>
  inGatewayWorld(async (g) => {
    await recreate(g.t, { name: "old", counts: [2] })
    const read = await open(g, "")
    await recreate(g.t, { name: "new", counts: [3] })
    const { events } = await read(4)
    assert.deepEqual([events[1]!.type, events[1]!.data], ["reload", { reason: "recreated" }])
    const { id } = events.find(({ type }) => type === "record")!
    assert.equal(await firstValue(g, `last_event_id=${id}`), "new 0 1")
  }))

test("the id of an event of another cluster keeps its offsets only in a topic with the same id", () =>
  inGatewayWorld(async (g) => {
    await recreate(g.t, { name: "copy", counts: [3] })
    const { events: anew } = await (await open(g, "last_event_id=0:2,4294967297:5"))(3)
    assert.deepEqual([anew[0]!.data.reason, anew[2]!.data.valueText], ["recreated", "copy 0 0"])
    const topicMark = anew[2]!.id.split(":").at(-1)
    const { events } = await (await open(g, `last_event_id=0:2,4294967297:${topicMark}`))(2)
    assert.equal(events[1]!.data.valueText, "copy 0 2")
    assert.doesNotMatch(events[1]!.id, /4294967297/)
  }))

for (const hasCompany of [false, true])
  test(`an open stream tells of records that were deleted before it has read them, ${hasCompany ? "behind another" : "alone"}`, () =>
    inGatewayWorld(async (g) => {
      await g.t.createTopic()
      await g.t.produce("first")
      const slow = await open(g, "from=earliest")
      const fast = hasCompany ? (await open(g, "from=earliest"))(23) : undefined
      for (let count = 0; count < 20; count++) await g.t.produce("x".repeat(200_000))
      await g.t.produce("last")
      await fast
      await trim(g, 21n)
      const { events } = await slow((all) => all.at(-1)?.data.valueText === "last")
      assert.deepEqual(
        events.slice(-3).map(({ type, data }) => data.reason ?? type),
        ["deleted", "position", "record"],
      )
    }))
