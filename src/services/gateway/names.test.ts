import assert from "node:assert/strict"
import { test } from "node:test"
import { ClientCore } from "../../client/core.js"
import { inConsoleWorld } from "../console/fixtures/console-world.js"
import { loadRegistryCode } from "../registry/mount.js"
import { inGatewayWorld } from "./fixtures/gateway-world.js"

const names = [
  "dc-1/orders",
  "dc-1%2Forders",
  "corp\\billing",
  "100%",
  "a.b",
  ".",
  "..",
  "../topics/t",
  "/",
  "g/lag",
  "a b+c?d#e;f&g",
  "grüße 注文 🙂",
  "__proto__",
  "é".repeat(16_000),
]
const encoded = (name: string): string => encodeURIComponent(name).replaceAll(".", "%2E")
const settings = { "offsets.topic.num.partitions": "1", "share.coordinator.state.topic.num.partitions": "1" }

test("a group with any name can consume, and can be described and deleted", () =>
  inGatewayWorld(
    async (g) => {
      await g.t.createTopic()
      await g.t.produce("1")
      for (const name of [...names, "a\0b\nc"]) {
        const [consumers, group] = [`/consumers/${encoded(name)}`, `/groups/${encoded(name)}`]
        const { json, text } = await g.post(`${consumers}/subscribe`, { topics: ["t"], from: "earliest" })
        assert.equal((await g.get(`${consumers}/poll?timeout_ms=20000`)).json.messages?.length, 1, text)
        assert.ok((await g.get(group)).text.includes(JSON.stringify(name)), name)
        assert.equal((await g.get(`/v1${group}/lag`)).status, 200, name)
        assert.equal((await g.ask("DELETE", `${consumers}/${json.consumer_id}`)).status, 204, name)
        assert.equal((await g.ask("DELETE", group)).status, 204, name)
      }
      assert.equal((await g.get("/topics/t")).status, 200)
    },
    { settings },
  ))

test("a queue can have any name", () =>
  inGatewayWorld(
    async (g) => {
      await g.t.createTopic()
      await g.t.produce("1")
      for (const name of names) {
        const { json, text } = await g.post(`/queues/${encoded(name)}/receive`, {
          topics: ["t"],
          from: "earliest",
          timeout_ms: 20_000,
          dead_letter_topic: "dead",
        })
        assert.equal(json.messages?.length, 1, text)
      }
    },
    { settings },
  ))

test("a subject can have any name", async () => {
  await loadRegistryCode()
  await inGatewayWorld(
    async (g) => {
      for (const name of names) {
        const versions = `/subjects/${encoded(name)}/versions`
        const { text } = await g.post(versions, { schema: '"int"' })
        assert.equal((await g.get(`${versions}/1`)).json.subject, name, text)
      }
    },
    { settings },
  )
})

test("encoding selects no other route, and does not let a link of another site take records", () =>
  inGatewayWorld(async (g) => {
    await g.t.createTopic()
    for (const path of ["/topics%2Ft", "/topics%5Ct", "/groups/%2E%2E/topics/t"])
      await g.refused(g.ask("DELETE", path), 404, "path")
    const headers = { "sec-fetch-site": "cross-site", "sec-fetch-mode": "navigate" }
    for (const path of ["/consumers/a%2Fb/poll", "/consumers/g/%70oll", "/%761/consumers/%2E/poll"])
      await g.refused(g.get(path, { headers }), 403, "header Sec-Fetch-Site")
  }))

test("the console reaches groups, transactional ids and users with any name", () =>
  inConsoleWorld(
    async (c) => {
      const { t } = c.g
      await t.createTopic()
      const client = new ClientCore(t.clients.env, { bootstrap: `${t.node.address}:9092` })
      for (const name of names) {
        await client.admin().alterGroupOffsets(name, [{ topic: "t", partition: 0, offset: 0n }])
        await client.admin().fenceProducers([name])
        await c.call("security.setPassword", { name, password: "secret", isNew: true })
        const answers = [
          await c.call("groups.describe", { group: name }),
          await c.call("transactions.describe", { id: name }),
          await c.call("security.users", {}),
        ]
        for (const answer of answers) assert.ok(JSON.stringify(answer).includes(JSON.stringify(name)), name)
        await c.act("groups.delete", { group: name })
        await c.act("security.deleteUser", { name })
      }
      await client.close()
    },
    { settings: { ...settings, "transaction.state.log.num.partitions": "1" } },
  ))
