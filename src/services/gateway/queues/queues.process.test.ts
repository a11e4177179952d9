import assert from "node:assert/strict"
import { before, test } from "node:test"
import { ClientCore } from "../../../client/core.js"
import { loadLanguages } from "../../../client/schema/languages.js"
import { brokerPort } from "../../../programs/node/fixtures/broker-world.js"
import "../../registry/fixtures/registry-world.js"
import { GatewayWorld, inGatewayWorld } from "../fixtures/gateway-world.js"
import { Gateway, type GatewayOptions } from "../gateway.js"
import { memberIdleMs } from "./queue-receipts.js"
import { queueLimitsDefault } from "./queue-room.js"

// Virtual time does not wait for modules that are loaded on demand.
before(loadLanguages)

interface Message {
  readonly receipt: string
  readonly attempt: number
  readonly locked_until: number
  readonly valueText: string
}

const lockMs = 30_000
const bootstrapOf = ({ t }: GatewayWorld) => `${t.node.address}:${brokerPort}`
const asked = (body: object = {}) => ({ topics: ["t"], from: "earliest", timeout_ms: 2_000, ...body })
const seen = (messages: readonly Message[]) => messages.map(({ valueText, attempt }) => valueText + attempt)
const gauge = async (g: GatewayWorld, name: string) =>
  Number(new RegExp(`^ottla_http_queue_${name} (\\d+)$`, "m").exec((await g.get("/metrics")).text)![1])

async function receive(g: GatewayWorld, body: object = {}): Promise<Message[]> {
  const answer = await g.post("/queues/q/receive?value=text", asked(body))
  assert.equal(answer.status, 200, answer.text)
  return answer.json.messages as unknown as Message[]
}

async function send(g: GatewayWorld, ...values: string[]): Promise<void> {
  const { status } = await g.post("/topics/t/messages/batch", { messages: values.map((valueText) => ({ valueText })) })
  assert.equal(status, 200)
}

async function letters(g: GatewayWorld): Promise<string[]> {
  await using client = new ClientCore(g.t.clients.env, { bootstrap: bootstrapOf(g) })
  const found = await client.deadLetters({ group: "q" }).peek()
  return found.map(({ origin, message }) => `${origin.offset} ${message}`)
}

const groupResource = 32
/** Without renewals a gateway cannot hand jobs over, so it holds them as it does with Apache Kafka. */
const holdRecords = (g: GatewayWorld) => g.t.alter(groupResource, "q", { "share.renew.acknowledge.enable": "false" })

const story = (name: string, run: (g: GatewayWorld) => Promise<void>, gateway: Partial<GatewayOptions> = {}) =>
  test(name, () =>
    inGatewayWorld(
      async (g) => {
        await g.t.createTopic()
        await run(g)
        assert.doesNotMatch(JSON.stringify(g.t.world.logLines), /"level":"error"/)
      },
      {
        gateway,
        settings: { "offsets.topic.num.partitions": "1", "share.coordinator.state.topic.num.partitions": "1" },
      },
    ),
  )

story("workers share one member, each record is for one of them, and an idle member leaves", async (g) => {
  await send(g, "a")
  const [a] = await receive(g, { timeout_ms: 0 })
  const waiting = [receive(g), receive(g), receive(g)]
  await g.t.passTime(100)
  const sinceMs = g.t.clients.env.clock.monotonicMs()
  const { json } = await g.post("/queues/q/acknowledge", { receipt: a!.receipt })
  assert.deepEqual(json, { receipt: a!.receipt, status: 200, outcome: "accepted" })
  assert.ok(g.t.clients.env.clock.monotonicMs() - sinceMs < 100)
  await send(g, "b", "c")
  const others = (await Promise.all(waiting)).flat()
  assert.deepEqual(seen(others).sort(), ["b1", "c1"])
  assert.deepEqual([await gauge(g, "members"), await gauge(g, "records")], [1, 0])
  const receipts = [others[0]!.receipt, a!.receipt, "other", others[1]!.receipt, others[1]!.receipt]
  const mixed = await g.post("/queues/q/acknowledge", { receipts })
  const statuses = (mixed.json.results as { status: number }[]).map(({ status }) => status)
  assert.deepEqual([mixed.status, statuses], [422, [200, 200, 404, 200, 200]])
  await g.t.passTime(memberIdleMs + 1_000)
  assert.deepEqual([await gauge(g, "members"), await gauge(g, "records")], [0, 0])
  assert.deepEqual((await g.get("/groups/q")).json.members, [])
  assert.deepEqual(await receive(g), [])
})

story("a lock lasts while it is extended, and its receipt is refused after its end", async (g) => {
  await send(g, "a")
  const { receipt, locked_until: first } = (await receive(g))[0]!
  await g.t.passTime(20_000)
  const { json } = await g.post("/queues/q/extend", { receipt })
  assert.ok((json.locked_until as number) >= first + 20_000)
  assert.deepEqual(await receive(g, { timeout_ms: 25_000 }), [])
  assert.deepEqual(seen(await receive(g, { timeout_ms: 10_000 })), ["a2"])
  for (const step of ["acknowledge", "release", "extend", "reject"])
    await g.refused(g.post(`/queues/q/${step}`, { receipt }), 409, "receipt")
  assert.deepEqual([await gauge(g, "records"), await letters(g)], [0, []])
})

story(
  "a release responds at once and keeps its delay, and that of the last attempt writes a dead letter",
  async (g) => {
    await send(g, "a")
    const [first] = await receive(g, { attempts: 2 })
    const released = await g.post("/queues/q/release", { receipt: first!.receipt, delay: "70s" })
    assert.equal(released.json.outcome, "released")
    await g.t.passTime(lockMs * 2)
    assert.deepEqual(await receive(g, { attempts: 2, timeout_ms: 9_000 }), [])
    const second = await receive(g, { attempts: 2 })
    assert.deepEqual(seen(second), ["a2"])
    const last = await g.post("/queues/q/release", { receipt: second[0]!.receipt, reason: "no disk" })
    assert.equal(last.json.outcome, "dead_letter")
    assert.deepEqual([await receive(g, { attempts: 2 }), await letters(g)], [[], ["0 no disk"]])
  },
)

story("a record is rejected only after its dead letter is stored", async (g) => {
  await send(g, "a")
  const { receipt } = (await receive(g))[0]!
  await g.t.alterTopic("q.dead-letters", { "max.message.bytes": "70" })
  const refused = await g.post("/queues/q/reject", { receipt })
  assert.deepEqual([refused.status, await letters(g)], [413, []])
  await g.t.alterTopic("q.dead-letters", { "max.message.bytes": null })
  assert.equal((await g.post("/queues/q/reject", { receipt, reason: "no image" })).json.outcome, "dead_letter")
  assert.deepEqual([await receive(g, { timeout_ms: 2 * lockMs }), await letters(g)], [[], ["0 no image"]])
})

story("a dead-letter topic that is deleted while workers run is created again", async (g) => {
  await using client = new ClientCore(g.t.clients.env, { bootstrap: bootstrapOf(g) })
  await send(g, "a", "b")
  // Before the first letter of the member, and after it.
  for (const offset of [0, 1]) {
    const { receipt } = (await receive(g))[0]!
    await client.admin().deleteTopics(["q.dead-letters"])
    const { status, text } = await g.post("/queues/q/reject", { receipt, reason: "no image" })
    assert.equal(status, 200, text)
    assert.deepEqual(await letters(g), [`${offset} no image`])
  }
})

story("a record whose workers never respond gets a dead letter after its attempts", async (g) => {
  await send(g, "a")
  for (const attempt of [1, 2, 3, 4]) assert.deepEqual(seen(await receive(g, { timeout_ms: 40_000 })), [`a${attempt}`])
  const waiting = receive(g, { timeout_ms: 60_000 })
  await g.t.passTime(40_000)
  await send(g, "b")
  assert.deepEqual(seen(await waiting), ["b1"])
  assert.match(
    (await letters(g)).join(),
    /^0 .*no worker has finished the record in 4 deliveries[^,]*, or have lost the lock$/,
  )
})

story("a record for a client that has gone away is available at once, and loses no attempt", async (g) => {
  await receive(g, { timeout_ms: 0 })
  // The client leaves at each moment from before the arrival of the record until after the response has begun.
  let givenBack = 0
  for (let stepMs = 0; stepMs < 20; stepMs++) {
    const gone = new AbortController()
    const waiting = g.post("/queues/q/receive", asked(), gone)
    await g.t.passTime(50)
    const sent = send(g, "a")
    await g.t.passTime(stepMs ** 2 / 4)
    gone.abort()
    if ((await waiting).json.messages.length === 0) givenBack++
    await sent
    const messages = await receive(g)
    assert.deepEqual(seen(messages), ["a1"])
    assert.equal((await g.post("/queues/q/acknowledge", { receipt: messages[0]?.receipt })).status, 200)
  }
  assert.ok(givenBack > 0 && givenBack < 20)
  assert.equal(await gauge(g, "records"), 0)
})

story("a record is released if its client goes away while the gateway reads its schema", async (g) => {
  await receive(g, { timeout_ms: 0 })
  await g.post("/topics/t/messages", { value: "AAAAAAFh" })
  const gone = new AbortController()
  const waiting = g.post("/queues/q/receive?value=schema", asked(), gone)
  while ((await gauge(g, "records")) === 0) await g.t.passTime(0.1)
  gone.abort()
  assert.deepEqual((await waiting).json.messages, [])
  assert.equal((await receive(g))[0]?.attempt, 1)
})

story("a held record is only for its group and its gateway, which releases it when it stops", async (g) => {
  await holdRecords(g)
  await send(g, "x", "a")
  const rejected = { receipt: (await receive(g))[0]!.receipt, reason: "bad" }
  for (const _repeat of [1, 2]) assert.equal((await g.post("/queues/q/reject", rejected)).json.outcome, "dead_letter")
  assert.deepEqual(await letters(g), ["0 bad"])
  const { receipt } = (await receive(g))[0]!
  await g.refused(g.post("/queues/other/acknowledge", { receipt }), 404, "receipt")
  const waiting = g.post("/queues/q/receive", asked({ timeout_ms: 60_000 }))
  await g.t.passTime(100)
  await g.gateway.close()
  assert.equal((await waiting).status, 503)
  const options = { bootstrap: bootstrapOf(g), version: "0.0.0", isOnLoopback: true }
  const next = new GatewayWorld(g.t, new Gateway(g.t.clients.env, options))
  assert.deepEqual(seen(await receive(next)), ["a2"])
  await next.refused(next.post("/queues/q/acknowledge", { receipt }), 404, "receipt")
  await next.gateway.close()
})

story("a receipt is valid at any gateway after the end of its own, and a repeat has no second effect", async (g) => {
  const [killed, stopped, other] = [g.another("killed"), g.another("stopped").g, g.another("other").g]
  await send(g, "a", "b", "c")
  const jobs = [...(await receive(killed.g, { max_records: 2 })), ...(await receive(stopped))]
  killed.machine.crash("kill")
  await stopped.gateway.close()
  assert.deepEqual(await receive(g, { timeout_ms: 10_000 }), [])
  const steps = Object.entries({ acknowledge: "accepted", reject: "dead_letter", release: "released" })
  for (const [index, [step, outcome]] of steps.entries()) {
    const body = { receipt: jobs[index]!.receipt }
    await g.refused(g.post(`/queues/other/${step}`, body), 404, "receipt")
    const ask = async (at: GatewayWorld) => (await at.post(`/queues/q/${step}`, body)).json.outcome
    assert.deepEqual([...(await Promise.all([ask(other), ask(other)])), await ask(g)], [outcome, outcome, outcome])
  }
  assert.deepEqual(
    [seen(await receive(g, { max_records: 3 })), await g.t.readAll("q.dead-letters").then(({ length }) => length)],
    [["c2"], 1],
  )
  assert.equal((await g.get("/topics/q.dead-letters/partitions/0/records?value=text")).json.messages[0]!.valueText, "b")
  await other.gateway.close()
})

story("locks and the delay of a release last through a crash of the broker and the gateway", async (g) => {
  const first = g.another()
  await send(g, "a", "b")
  const [a, b] = await receive(first.g, { max_records: 2 })
  await first.g.post("/queues/q/release", { receipt: a!.receipt, delay: "40s" })
  first.machine.crash("kill")
  await g.t.crash("kill")
  assert.deepEqual(await receive(g, { timeout_ms: 20_000 }), [])
  assert.equal((await g.post("/queues/q/acknowledge", { receipt: b!.receipt })).status, 200)
  assert.deepEqual(seen(await receive(g, { timeout_ms: 25_000 })), ["a2"])
})

story("an idle member at another gateway holds no job back", async (g) => {
  const other = g.another().g
  await g.t.createTopic("u", 2)
  for (const each of [other, g]) await receive(each, { topics: ["u"], timeout_ms: 0 })
  for (const partition of [0, 1]) {
    await g.post("/topics/u/messages", { valueText: "a", partition })
    assert.deepEqual(seen(await receive(g, { topics: ["u"] })), ["a1"])
  }
  await other.gateway.close()
})

story("a job that was sent back and is rejected at another gateway keeps its origin and its way back", async (g) => {
  await using client = new ClientCore(g.t.clients.env, { bootstrap: bootstrapOf(g) })
  const other = g.another().g
  await send(g, "a")
  for (const reason of ["first", "second"]) {
    await other.post("/queues/q/reject", { receipt: (await receive(g, { timeout_ms: 20_000 }))[0]!.receipt, reason })
    assert.deepEqual(await letters(g), [`0 ${reason}`])
    await client.deadLetters({ group: "q" }).redrive()
  }
  assert.equal((await g.t.readAll()).length, 1)
  await other.gateway.close()
})

for (const isolation of [undefined, "read_committed", "read_uncommitted"])
  story(`only a queue that asks for them gets aborted jobs (isolation: ${isolation})`, async (g) => {
    await using client = new ClientCore(g.t.clients.env, { bootstrap: bootstrapOf(g) })
    const aborted = client.producer({ transactionalId: "x" }).transaction(async (transaction) => {
      await transaction.send({ topic: "t", value: "a" })
      throw new Error("no stock")
    })
    await assert.rejects(aborted, /no stock/)
    await send(g, "b")
    assert.deepEqual(seen(await receive(g, { isolation, attempts: 7 })), [
      isolation === "read_uncommitted" ? "a1" : "b1",
    ])
  })

for (const [from, jobs] of [
  [undefined, ["a1", "b1"]],
  ["latest", []],
] as const)
  story(`a new queue with from ${from} gets ${jobs.length} of the 2 existing records`, async (g) => {
    await send(g, "a", "b")
    assert.deepEqual(seen([...(await receive(g, { from })), ...(await receive(g, { from }))]), jobs)
  })

for (const limit of [{ records: 2 }, { bytes: 2 }])
  story(
    `at the limit of members or ${Object.keys(limit)}, waits end and further requests are refused`,
    async (g) => {
      await holdRecords(g)
      await send(g, "a")
      const [a] = await receive(g)
      assert.equal((await g.post("/queues/other/receive", asked())).status, 429)
      const waiting = [receive(g, { timeout_ms: 10_000 }), receive(g, { timeout_ms: 10_000 })]
      await g.t.passTime(100)
      await send(g, "b")
      await g.t.passTime(1_000)
      await send(g, "c")
      assert.deepEqual(seen((await Promise.all(waiting)).flat()), ["b1"])
      assert.equal((await g.post("/queues/q/receive", asked())).status, 429)
      await g.post("/queues/q/acknowledge", { receipt: a!.receipt })
      assert.deepEqual(seen(await receive(g)), ["c1"])
    },
    { queueLimits: { ...queueLimitsDefault, members: 1, ...limit } },
  )

story("a record with delay or notBefore arrives at its time", async (g) => {
  const notBefore = new Date(g.t.clients.env.clock.wallMs() + 20_000).toISOString()
  await g.post("/topics/t/messages", { valueText: "a", notBefore })
  await g.post("/topics/t/messages/batch", { messages: [{ valueText: "b", delay: "10s" }, { valueText: "c" }] })
  for (const expected of ["c1", "b1", "a1"])
    assert.deepEqual(seen(await receive(g, { max_records: 10, timeout_ms: 15_000 })), [expected])
})

story("invalid requests name their field", async (g) => {
  await g.post("/consumers/readers/subscribe", { topics: ["t"] })
  await g.get("/consumers/readers/poll?timeout_ms=5000")
  const cases: [string, object, number, string][] = [
    ["/queues/q/receive", asked({ attempts: 1001 }), 400, "attempts"],
    ["/queues/q/receive", asked({ dead_letter_topic: "t" }), 400, "dead_letter_topic"],
    ["/queues/q/receive", asked({ topics: ["missing"] }), 404, "topic"],
    ["/queues/readers/receive", asked(), 409, "group"],
    ["/queues/q/acknowledge", {}, 400, "receipt"],
    ["/queues/q/release", { receipt: "r", delay: "2d" }, 400, "delay"],
    ["/topics/t/messages", { delay: "soon" }, 400, "delay"],
    ["/topics/t/messages", { notBefore: "2030-01-01" }, 400, "notBefore"],
    ["/topics/t/messages/batch", { messages: [{ value: "" }, { delay: 1, notBefore: 1 }] }, 400, "messages.1.delay"],
  ]
  for (const [path, body, status, field] of cases) await g.refused(g.post(path, body), status, field)
  await g.t.passTime(1_000)
  assert.deepEqual([await gauge(g, "members"), await g.t.readAll()], [0, []])
})
