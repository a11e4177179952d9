import assert from "node:assert/strict"
import { test } from "node:test"
import { byTier } from "../../../../verify/harness/series.js"
import { ClientCore } from "../../../client/core.js"
import { type GatewayWorld, type HttpAnswer, inGatewayWorld } from "../fixtures/gateway-world.js"

const rule = (name: string, story: (g: GatewayWorld) => Promise<void>, protocols = "classic,consumer") =>
  test(name, () =>
    inGatewayWorld(
      async (g) => {
        await g.t.createTopic("t", 2)
        await story(g)
        assert.doesNotMatch(JSON.stringify(g.t.world.logLines), /"level":"error"/)
      },
      {
        settings: {
          "group.initial.rebalance.delay.ms": "0",
          "offsets.topic.num.partitions": "1",
          "group.coordinator.rebalance.protocols": protocols,
        },
        virtualMsMax: 600_000,
      },
    ),
  )

const store = (g: GatewayWorld, letters: string, more: object = { partition: 0 }) =>
  g.post("/topics/t/messages/batch", { messages: [...letters].map((valueText) => ({ valueText, ...more })) })
const lettersOf = ({ json }: HttpAnswer): string => json.messages.map(({ valueText }) => valueText).join("")
const members = async (g: GatewayWorld) => ((await g.get("/groups/g")).json.members as unknown[]).length
const committed = async (g: GatewayWorld) =>
  ((await g.get("/groups/g/lag")).json.partitions as { committed_offset: number }[]).map(
    (each) => each.committed_offset,
  )

async function succeeded(request: Promise<HttpAnswer>): Promise<HttpAnswer> {
  const answer = await request
  assert.equal(answer.status, 200, answer.text)
  return answer
}

async function subscribe(home: GatewayWorld, more: object = {}) {
  const { json } = await succeeded(home.post("/consumers/g/subscribe", { topics: ["t"], ...more }))
  return {
    id: json.consumer_id as string,
    position: json.position as string,
    /** The caller does not get this response. */
    ask(g: GatewayWorld, timeoutMs = 2000) {
      return g.get(`/consumers/g/poll?value=text&max_records=2&timeout_ms=${timeoutMs}&position=${this.position}`)
    },
    async poll(g: GatewayWorld, timeoutMs?: number) {
      const answer = await succeeded(this.ask(g, timeoutMs))
      this.position = answer.json.position as string
      return lettersOf(answer)
    },
    async commit(g: GatewayWorld) {
      return (await succeeded(g.post("/consumers/g/offsets", { position: this.position }))).json.offsets
    },
  }
}

async function epochOf({ t }: GatewayWorld): Promise<unknown> {
  await using client = new ClientCore(t.clients.env, { bootstrap: `${t.node.address}:9092` })
  const [group] = await client.admin().describeGroups(["g"])
  return group!.error ?? group!.epoch
}

for (const protocols of ["classic,consumer", "classic"])
  rule(
    `the records of a lost response are returned again, and are not committed (${protocols})`,
    async (g) => {
      await store(g, "abcdef")
      const reader = await subscribe(g)
      for (const expected of ["ab", "cd"]) {
        assert.equal(lettersOf(await reader.ask(g)), expected)
        assert.equal(await reader.poll(g), expected)
      }
      const { position } = reader
      await reader.ask(g)
      await g.refused(g.post("/consumers/g/offsets"), 400, "position")
      await g.refused(g.post("/consumers/g/offsets", { position, offsets: { t: { 0: 6 } } }), 400, "offsets.t.0")
      for (const _repeat of [1, 2]) assert.deepEqual(await reader.commit(g), { t: { 0: 4 } })
      assert.equal(await reader.poll(g), "ef")
      await reader.commit(g)
      await succeeded(g.post("/consumers/g/offsets", { position }))
      assert.deepEqual(await committed(g), [6, -1], "a late commit moves nothing back")
      assert.equal((await reader.ask(g)).json.state, "all_read")
    },
    protocols,
  )

rule("without holds, records of a response that was not written come again and are not committed", async (g) => {
  await store(g, "abcdef")
  await subscribe(g, { hold: false })
  const poll = async (options = {}) => lettersOf(await g.get("/consumers/g/poll?value=text&max_records=2", options))
  const connection = new AbortController()
  assert.deepEqual([await poll(), await poll(connection)], ["ab", "cd"])
  connection.abort()
  await g.refused(g.post("/consumers/g/offsets", { offsets: { t: { 0: 4 } } }), 400, "offsets.t.0")
  assert.deepEqual((await g.post("/consumers/g/offsets")).json.offsets, { t: { 0: 2 } })
  assert.equal(await poll(), "cd")
})

rule("a repeated poll ends the one that still waits", async (g) => {
  const reader = await subscribe(g)
  const first = reader.ask(g, 60_000)
  await g.t.passTime(1000)
  const second = reader.poll(g)
  assert.equal(lettersOf(await first), "")
  await store(g, "a")
  assert.equal(await second, "a")
})

for (const more of [{}, { name: "report" }])
  rule(
    `any gateway continues a consumer without a rebalance, also after kills (${JSON.stringify(more)})`,
    async (g) => {
      const [killed, stopped] = [g.another("killed"), g.another("stopped").g]
      await store(g, "abcdefghijkl")
      const reader = await subscribe(killed.g, more)
      const epoch = await epochOf(g)
      let read = ""
      for (const each of [stopped, killed.g, stopped, killed.g]) read += await reader.poll(each)
      await reader.ask(killed.g)
      killed.machine.crash("kill")
      assert.deepEqual(await reader.commit(stopped), { t: { 0: 8 } })
      read += await reader.poll(stopped)
      await stopped.gateway.close()
      await g.refused(g.get(`/consumers/g/poll?consumer_id=${reader.id}`), 404, "consumer_id")
      read += await reader.poll(g)
      assert.deepEqual([read, await epochOf(g)], ["abcdefghijkl", epoch])
    },
  )

rule("a lease counts from the last request at any gateway, and a deleted consumer ends at all of them", async (g) => {
  const other = g.another().g
  const idle = await subscribe(g, { lease_ms: 5000 })
  for (let step = 0; step < 4; step++) {
    await idle.poll(other, 0)
    await g.t.passTime(3000)
  }
  await g.t.passTime(3000)
  assert.equal(await members(g), 0)
  const deleted = await subscribe(g)
  assert.equal((await other.ask("DELETE", `/consumers/g/${deleted.id}`)).status, 204)
  await g.t.passTime(10_000)
  for (const each of [g, other]) await g.refused(deleted.ask(each), 404, "consumer_id")
  assert.equal(await members(g), 0)
  await other.gateway.close()
})

rule("a replaced consumer is refused at each gateway", async (g) => {
  const [used, unused] = [g.another("used").g, g.another("unused").g]
  const old = await subscribe(g, { name: "report" })
  await old.poll(used, 0)
  await subscribe(g, { name: "report" })
  for (const each of [g, used, unused]) await g.refused(old.ask(each), 409, "consumer_id")
  await Promise.all([used.gateway.close(), unused.gateway.close()])
})

rule("a partition moves only during a poll, so the records in work can be committed at any gateway", async (g) => {
  const other = g.another().g
  for (const partition of [0, 1]) await store(g, "ab", { partition })
  const first = await subscribe(g)
  assert.equal((await first.poll(g)) + (await first.poll(other)), "abab")
  const second = await subscribe(other)
  assert.equal(await second.poll(g, 15_000), "")
  assert.deepEqual(await first.commit(g), { t: { 0: 2, 1: 2 } })
  assert.equal(await first.poll(other), "")
  for (const partition of [0, 1]) await store(g, "c", { partition })
  assert.deepEqual([await first.poll(g), await second.poll(other), await first.poll(other)], ["c", "c", ""])
  await other.gateway.close()
})

rule("a consumer from the end gets all records since its subscription, although responses are lost", async (g) => {
  const other = g.another().g
  await store(g, "a")
  await g.t.passTime(10)
  const reader = await subscribe(g, { from: "latest" })
  await g.t.passTime(10)
  await store(g, "b")
  await reader.ask(other)
  await store(g, "c", { partition: 1, timestamp: 1 })
  assert.deepEqual([...(await reader.poll(g)), ...(await reader.poll(other))].sort(), ["b", "c"])
  await other.gateway.close()
})

rule("a seek changes only the position that it returns, also to before the committed offset", async (g) => {
  await store(g, "abcdef")
  const reader = await subscribe(g)
  const seek = async (offset: number) =>
    (await g.post("/consumers/g/seek", { topic: "t", partition: 0, offset, position: reader.position })).json
  await seek(3)
  assert.equal(await reader.poll(g), "ab")
  reader.position = (await seek(6)).position as string
  await reader.commit(g)
  reader.position = (await seek(1)).position as string
  assert.deepEqual([await reader.poll(g), await reader.poll(g), await reader.commit(g)], ["bc", "de", { t: { 0: 5 } }])
})

rule("a position counts only unchanged, for its consumer, and for the topic in which it was reached", async (g) => {
  await store(g, "ab")
  const reader = await subscribe(g)
  await reader.poll(g)
  const { position } = reader
  await g.refused(g.post("/consumers/g/offsets", { position: position.slice(0, -2) }), 400, "position")
  await g.refused(g.post("/consumers/other/offsets", { position }), 404, "consumer_id")
  await g.ask("DELETE", "/topics/t")
  await g.t.createTopic("t", 2)
  await store(g, "xyz")
  assert.equal(await reader.poll(g, 20_000), "xy")
  await g.refused(g.post("/consumers/g/offsets", { position, consumer_id: (await subscribe(g)).id }), 400, "position")
})

rule("without holds, a removed member commits nothing, and joins again at the committed offsets", async (g) => {
  const other = g.another().g
  await store(g, "ab")
  const { id } = await subscribe(g, { hold: false })
  assert.equal(lettersOf(await g.get("/consumers/g/poll?value=text")), "ab")
  await other.ask("DELETE", `/consumers/g/${id}`)
  await g.t.passTime(10_000)
  assert.deepEqual((await g.post("/consumers/g/offsets")).json.offsets, {})
  assert.equal(lettersOf(await g.get("/consumers/g/poll?value=text")), "ab")
  await other.gateway.close()
})

rule("no record is skipped while consumers come and go, gateways change and responses are lost", async (g) => {
  const { random } = g.t.clients.env
  const gateways = [g, g.another("second").g, g.another("third").g]
  const any = (): GatewayWorld => gateways[random.int(gateways.length)]!
  const readers = [await subscribe(any())]
  const unread = new Set<string>()
  const steps = byTier(100, 1500)
  for (let step = 0; step < steps || unread.size > 0; step++) {
    assert.ok(step < steps + 100, `${unread.size} records are not read`)
    if (step < steps) {
      const letter = String.fromCodePoint(0x100 + step)
      unread.add(letter)
      await store(g, letter, { partition: random.int(2) })
      if (random.int(10) === 0) readers.push(await subscribe(any()))
      if (readers.length > 2) await any().ask("DELETE", `/consumers/g/${readers.shift()!.id}`)
    }
    for (const reader of readers) {
      if (random.int(4) === 0) await reader.ask(any(), 100)
      else for (const letter of await reader.poll(any(), 100)) unread.delete(letter)
      if (random.int(2) === 0) await reader.commit(any())
    }
  }
  await Promise.all(gateways.map(({ gateway }) => gateway.close()))
})
