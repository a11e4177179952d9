import assert from "node:assert/strict"
import { test } from "node:test"
import { type GatewayWorld, type HttpAnswer, inGatewayWorld } from "../fixtures/gateway-world.js"

const protocols = { consumer: "classic,consumer", classic: "classic" }

/** The topic "t" has the records a0 and b0 in partition 0, and so on. */
const inWorld = (protocol: keyof typeof protocols, story: (g: GatewayWorld) => Promise<void>) =>
  inGatewayWorld(
    async (g) => {
      await g.t.createTopic("t", 3)
      await store(g, "a")
      await story(g)
    },
    {
      settings: {
        "group.initial.rebalance.delay.ms": "0",
        "group.coordinator.rebalance.protocols": protocols[protocol],
      },
      virtualMsMax: 600_000,
    },
  )

const store = (g: GatewayWorld, letter: string) =>
  g.post("/topics/t/messages/batch", {
    messages: [0, 1, 2].map((partition) => ({ valueText: letter + partition, partition })),
  })

async function subscribe(g: GatewayWorld, more: object = { name: "report" }) {
  const { status, json, text } = await g.post("/consumers/g/subscribe", { topics: ["t"], hold: false, ...more })
  assert.equal(status, 200, text)
  const id = json.consumer_id as string
  const poll = (timeoutMs = 500) => g.get(`/consumers/g/poll?value=text&consumer_id=${id}&timeout_ms=${timeoutMs}`)
  return {
    id,
    poll,
    commit: () => g.post("/consumers/g/offsets", { consumer_id: id }),
    async read(): Promise<unknown[]> {
      const values: unknown[] = []
      for (;;) {
        const { json, status, text } = await poll()
        assert.equal(status, 200, text)
        if (json.messages.length === 0) return values.sort()
        values.push(...json.messages.map(({ valueText }) => valueText))
      }
    },
  }
}

async function mustBeReplaced(g: GatewayWorld, answer: Promise<HttpAnswer>): Promise<void> {
  const { json } = await g.refused(answer, 409, "consumer_id")
  assert.deepEqual([json.type, json.kafka_error.retriable], ["urn:ottla:problem:fenced", false])
}

const members = async (g: GatewayWorld) => ((await g.get("/groups/g")).json.members as unknown[]).length

for (const protocol of ["consumer", "classic"] as const) {
  for (const place of ["the same gateway", "another gateway", "a killed gateway"])
    test(`a consumer continues at once from the commits of its name on ${place} (${protocol} protocol)`, () =>
      inWorld(protocol, async (g) => {
        const first = place === "the same gateway" ? undefined : g.another()
        const old = await subscribe(first?.g ?? g)
        assert.deepEqual(await old.read(), ["a0", "a1", "a2"])
        assert.equal((await old.commit()).status, 200)
        await store(g, "b")
        assert.deepEqual(await old.read(), ["b0", "b1", "b2"])
        if (place === "a killed gateway") first!.machine.crash("kill")
        const next = await subscribe(g)
        assert.deepEqual(await next.read(), ["b0", "b1", "b2"])
        assert.deepEqual([(await g.get("/groups/g")).json.type, await members(g)], [protocol, 1])
        if (place === "a killed gateway") return
        await mustBeReplaced(g, old.commit())
        await mustBeReplaced(g, old.poll())
        await g.t.passTime(30_000)
        assert.equal((await next.commit()).status, 200)
        assert.equal((await g.get("/groups/g/lag")).json.total_lag, 0)
        await first?.g.gateway.close()
        assert.equal(await members(g), 1)
      }))

  test(`a replaced consumer learns it while it waits, and after a pause (${protocol} protocol)`, () =>
    inWorld(protocol, async (g) => {
      const other = g.another().g
      for (const place of [g, other]) {
        const waiting = await subscribe(place)
        await waiting.read()
        const poll = waiting.poll(30_000)
        const pausing = await subscribe(g)
        await pausing.read()
        await mustBeReplaced(g, poll)
        await (await subscribe(place)).read()
        await g.t.passTime(10_000)
        await mustBeReplaced(g, pausing.commit())
      }
      await other.gateway.close()
    }))

  test(`a named consumer leaves its group when it is deleted and after its lease (${protocol} protocol)`, () =>
    inWorld(protocol, async (g) => {
      const deleted = await subscribe(g)
      await deleted.read()
      assert.equal((await g.get(`/consumers/g/${deleted.id}`)).json.name, "report")
      await g.ask("DELETE", `/consumers/g/${deleted.id}`)
      assert.equal(await members(g), 0)
      await (await subscribe(g, { name: "report", lease_ms: 2000 })).read()
      await g.t.passTime(5000)
      assert.equal(await members(g), 0)
    }))

  test(`a consumer that takes over a name reads its own topics (${protocol} protocol)`, () =>
    inWorld(protocol, async (g) => {
      await g.t.createTopic("u")
      await g.post("/topics/u/messages", { valueText: "u" })
      await (await subscribe(g)).read()
      const next = await subscribe(g, { name: "report", topics: ["u"] })
      const { messages } = (await next.poll(15_000)).json
      assert.deepEqual(
        messages.map(({ valueText }) => valueText),
        ["u"],
      )
    }))

  test(`a poll tells whether the consumer has no partitions, has read some, or has read all (${protocol} protocol)`, () =>
    inWorld(protocol, async (g) => {
      const first = await subscribe(g, { name: "first" })
      const state = async (timeoutMs?: number) => (await first.poll(timeoutMs)).json.state
      assert.equal(await state(), "reading")
      await first.read()
      assert.equal(await state(0), "all_read")
      await g.post("/topics/t/messages", { valueText: "b" })
      assert.equal(await state(0), "reading")
      await first.read()
      assert.equal((await (await subscribe(g, { name: "second" })).poll(0)).json.state, "unassigned")
      for (let polls = 0; (await state()) !== "assigned_read"; polls++) assert.ok(polls < 60)
      assert.equal(await members(g), 2)
    }))
}

test("of several requests with one name at the same time, one consumer remains and reads everything", () =>
  inWorld("consumer", async (g) => {
    await (await subscribe(g)).read()
    const body = { topics: ["t"], name: "report" }
    await Promise.all([1, 2, 3].map(() => g.post("/consumers/g/subscribe", body)))
    assert.equal((await g.get("/consumers/g/poll?timeout_ms=3000")).json.messages.length, 3)
    assert.match((await g.get("/metrics")).text, /^ottla_http_group_consumers 1$/m)
  }))

test("a poll reports the end after markers of transactions, and never while the broker is unreachable", () =>
  inWorld("consumer", async (g) => {
    await g.post("/topics/t/messages/batch", { atomic: true, messages: [{ valueText: "b" }] })
    const consumer = await subscribe(g, { isolation: "read_committed" })
    assert.equal((await consumer.read()).length, 4)
    assert.equal((await consumer.poll()).json.state, "all_read")
    const lines = await g.get("/consumers/g/poll?timeout_ms=0", { headers: { accept: "application/x-ndjson" } })
    assert.equal(lines.headers.get("consumer-state"), "all_read")
    g.t.node.crash("kill")
    assert.equal((await consumer.poll()).json.state, "reading")
  }))

test("a name has only letters, digits, dots, underscores and hyphens", () =>
  inWorld("consumer", async (g) => {
    for (const name of ["", "a b", "x".repeat(101), 1])
      await g.refused(g.post("/consumers/g/subscribe", { topics: ["t"], name }), 400, "name")
  }))
