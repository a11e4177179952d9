import assert from "node:assert/strict"
import { test } from "node:test"
import { aclOf } from "../../../broker/requests/access/fixtures/acl-text.js"
import { ClientCore } from "../../../client/core.js"
import { connectionSecurity } from "../../../client/options/security-options.js"
import type { BrokerPath, GatewayAccess } from "../../gateway/callers/access.js"
import { type BrokerWorld, batchOf } from "../../../programs/node/fixtures/broker-world.js"
import { auditLines, inSecuredWorld, plain } from "../../../programs/node/fixtures/secured-world.js"
import { createAcls } from "../../../core/protocol/messages/create-acls.js"
import { ConsoleCaller, consoleOn, loadAllCode } from "../fixtures/console-world.js"
import { loadSqlCode } from "../../gateway/sql/sql-runs.js"
import { handlers } from "../handlers.js"
import type { ActionName, Calls } from "../shared/calls.js"

await Promise.all([loadAllCode(), loadSqlCode()])

/** The group "g" reads the topic "open" and has a member for "hidden". A transaction is open in both topics. */
function asBob(rights: readonly string[], story: (bob: ConsoleCaller, t: BrokerWorld) => Promise<void>) {
  return inSecuredWorld(
    async (t) => {
      const { env } = t.clients
      await t.client.send(createAcls, 3, { creations: rights.map((text) => aclOf("bob", text)) })
      const bootstrap = [`${t.node.address}:9092`]
      const client = new ClientCore(env, { bootstrap: bootstrap[0]!, sasl: plain("admin") })
      const transaction = await client.producer({ transactionalId: "x" }).begin()
      for (const topic of ["open", "hidden"]) {
        await t.createTopic(topic)
        await t.produce(batchOf(["a", "b"]), { topic })
        await transaction.send({ topic, value: "c" })
        await client.admin().alterGroupOffsets("g", [{ topic, partition: 0, offset: 2n }])
      }
      await client
        .consumer({ group: "g", topics: ["hidden"], autoCommit: false, from: "latest" })
        .poll({ timeout: 1000 })
      const path: BrokerPath = { bootstrap, securityFor: (_address, login) => ({ login }) }
      const access: GatewayAccess = {
        methods: [{ mechanism: "PLAIN", path }],
        anonymous: undefined,
        own: { bootstrap, security: connectionSecurity(env, { sasl: plain("admin") }) },
        isInsecure: false,
      }
      const c = consoleOn(env, t.node.address, { access })
      const { headers } = await c.send("session.login", { method: "user", user: "bob", password: "bob-secret" })
      await t.passTime(5000)
      await story(new ConsoleCaller(c.g, { cookie: headers.get("set-cookie")!.split(";")[0]! }), t)
      await transaction.abort()
      await client.close()
    },
    { "group.initial.rebalance.delay.ms": "0", "offsets.topic.num.partitions": "2" },
  )
}

const decoding = { topic: "open", keyFormat: "auto", valueFormat: "auto" } as const
const query = { ...decoding, partition: null, isCommitted: false, contains: "", where: "", cursor: null }
/** Other read calls have no input. An empty list: the call is omitted, as these users cannot reach it. */
const inputs: { readonly [N in keyof Calls]?: readonly Calls[N]["input"][] } = {
  "cluster.replicas": [{ broker: 1 }],
  "groups.describe": [{ group: "g" }],
  "jobs.find": [{ group: "g", topic: "open", key: "k" }],
  "jobs.list": [{ group: "g", state: "ready" }],
  "letters.list": [{ group: "g" }],
  "load.charts": [{ of: "cluster", name: "", range: "live" }],
  "mirrors.describe": [{ name: "m" }],
  "records.describe": [{ topic: "open" }],
  "records.example": [],
  "records.get": [{ ...decoding, partition: 0, offset: 0 }],
  "records.read": [{ ...query, start: { from: "newest" }, limit: 10 }],
  "records.subjects": [{ topic: "open" }],
  "records.tail": [query],
  "schemas.byId": [],
  "schemas.check": [],
  "schemas.referrers": [],
  "schemas.subject": [],
  "schemas.summaries": [],
  "schemas.version": [],
  "settings.list": [{ type: "broker", name: "1" }],
  "sql.next": [],
  "sql.start": [{ sql: "SHOW STREAMS", settings: {} }],
  "sql.stop": [{ id: "none" }],
  "tiers.partitions": [{ topic: "open" }],
  "topics.describe": [{ name: "open" }],
  "topics.partitions": [{ name: "open" }],
  "topics.usage": [{ name: null }, { name: "open" }],
  "transactions.describe": [{ id: "x" }],
}

for (const [who, rights, skipped] of [
  ["reads one topic and one group", ["allow read topic open", "allow read group g"], /^$/],
  [
    "describes one topic, one group and one transactional id",
    ["allow describe topic open", "allow describe group g", "allow describe transactionalId x"],
    /^records\./,
  ],
] as const)
  test(`the pages cause no refusal in the audit log for a user who ${who}`, () =>
    asBob(rights, async (bob, t) => {
      const failures: string[] = []
      for (const [name, { kind }] of Object.entries(handlers))
        for (const input of kind === "read" && !skipped.test(name) ? (inputs[name as keyof Calls] ?? [{}]) : []) {
          const { status, text } = await bob.send(name, input)
          const mayFail =
            /^(mirrors\.describe|settings\.list|transactions\.(describe|findHanging)|schemas\.list)$/.test(name)
          if (status === 400 || (status !== 200 && !mayFail)) failures.push(`${name} ${text}`)
        }
      const refusals = await auditLines(t, "refusals").catch(() => [])
      // Only this request shows whether a transaction that seems to hang belongs to an id that the user cannot see.
      const unexpected = refusals.map((each) => JSON.stringify(each)).filter((each) => !/permission-check/.test(each))
      assert.deepEqual([failures, unexpected], [[], []])
    }))

for (const [rights, titles] of [
  [[], ["Write latency"]],
  [["allow describe topic *"], ["Records", "Bytes", "Write latency"]],
  [["allow describe topic open", "allow describe group *"], ["Write latency"]],
  [
    ["allow describe topic *", "allow describe group *"],
    ["Records", "Bytes", "Write latency", "Lag"],
  ],
] as const)
  test(`totals have no topic or group that the user may not describe: ${titles.join(", ")} (${rights.length})`, () =>
    asBob(["allow describe cluster", ...rights], async (bob, t) => {
      await bob.call("load.brokers", {})
      await t.passTime(15_000)
      for (const of of ["cluster", "broker"] as const) {
        const { charts } = await bob.call("load.charts", { of, name: "1", range: "live" })
        assert.deepEqual(
          charts.map(({ title }) => title),
          titles,
        )
      }
      const [broker] = await bob.call("load.brokers", {})
      assert.equal(broker!.recordsInPerS !== null, titles.length > 1)
    }))

test("dead letters and moves are changed with the user's own rights, and a refusal is in the audit log", () =>
  asBob(["allow read topic open", "allow read group g", "allow describe cluster"], async (bob, t) => {
    assert.equal((await bob.call("moves.list", {}))?.mayChange, false)
    const letter = { group: "g", topic: "hidden", id: "0:0" }
    assert.equal((await bob.call("letters.list", { group: "g", topic: "hidden" })).rows, null)
    for (const [name, input] of Object.entries({
      "letters.redrive": letter,
      "letters.drop": letter,
      "moves.start": { kind: "balance" },
    }))
      assert.equal((await bob.attempt(name as ActionName, input)).status, 403, name)
    assert.match(JSON.stringify(await auditLines(t, "refusals")), /bob.*hidden.*moves\.start/)
  }))
