import assert from "node:assert/strict"
import { readFileSync } from "node:fs"
import { test } from "node:test"
import { isLong } from "../../../verify/harness/series.js"
import type { NewAcl } from "../../client/admin/acls.js"
import type { Admin } from "../../client/admin/admin.js"
import { ClientCore } from "../../client/core.js"
import { loadServerConfig } from "../../core/config/server-config.js"
import { callerIdleMs, callersMax } from "../../services/gateway/callers/callers.js"
import { unknownPerAddressMax } from "../../services/gateway/callers/logins.js"
import { GatewayWorld } from "../../services/gateway/fixtures/gateway-world.js"
import { Gateway } from "../../services/gateway/gateway.js"
import { type BrokerWorld, inBrokerWorld } from "../node/fixtures/broker-world.js"
import { auditLines, plain } from "../node/fixtures/secured-world.js"
import { nodeAccess } from "./http-access.js"
import { createNodeEnv } from "../../core/env/node/index.js"
import { loadSqlCode } from "../../services/gateway/sql/sql-runs.js"

await loadSqlCode()

const basic = (user: string, password = `${user}-secret`) =>
  `Basic ${Buffer.from(`${user}:${password}`).toString("base64")}`
const allow = (operation: NewAcl["operation"], resourceType: NewAcl["resourceType"], resourceName = "*"): NewAcl => ({
  principal: "User:bob",
  operation,
  resourceType,
  resourceName,
})
const record = { valueText: "v" }

interface Secured {
  readonly t: BrokerWorld
  readonly admin: Admin
  clientOf(user: string): ClientCore
  as(authorization?: string, remoteAddress?: string): GatewayWorld
}

/** A node with the topic "t" and its HTTP API. `hasOpenListener`: a second listener has no authentication. */
const inSecuredNode = (story: (s: Secured) => Promise<void>, { hasOpenListener = false } = {}) =>
  inBrokerWorld(
    async (t) => {
      const bootstrap = `${t.node.address}:9092`
      const overrides = {
        listeners: `SASL_PLAINTEXT://${bootstrap}${hasOpenListener ? `,PLAINTEXT://${t.node.address}:9094` : ""}`,
        "inter.broker.listener.name": "SASL_PLAINTEXT",
        "sasl.enabled.mechanisms": "PLAIN,SCRAM-SHA-256",
        "sasl.mechanism.inter.broker.protocol": "PLAIN",
        "listener.name.sasl_plaintext.plain.sasl.jaas.config":
          'PlainLoginModule required username="admin" password="admin-secret" user_admin="admin-secret" user_bob="bob-secret";',
        "authorizer.class.name": "org.apache.kafka.metadata.authorizer.StandardAuthorizer",
        "super.users": "User:admin",
        "delegation.token.secret.key": "key",
        "offsets.topic.num.partitions": "1",
        "transaction.state.log.num.partitions": "1",
        "group.initial.rebalance.delay.ms": "0",
      }
      await t.start(overrides)
      const gateway = new Gateway(t.node.env, {
        bootstrap,
        version: "0.0.0",
        isOnLoopback: false,
        streamsMax: 4,
        access: await nodeAccess(t.node.env, loadServerConfig({ overrides }).config!, () => [bootstrap], false),
        probes: { samples: () => t.broker.metrics(), readiness: () => [{ name: "disk", isOk: true, detail: "/data" }] },
      })
      const clientOf = (user: string) => new ClientCore(t.clients.env, { bootstrap, sasl: plain(user) })
      const root = clientOf("admin")
      await root.producer().send({ topic: "t", value: "v" })
      const as = (authorization?: string, remoteAddress = t.clients.address) =>
        new GatewayWorld(t, gateway, { remoteAddress, headers: authorization === undefined ? {} : { authorization } })
      await story({ t, admin: root.admin(), clientOf, as })
      await gateway.close()
      assert.doesNotMatch(JSON.stringify(t.world.logLines), /-secret|"level":"error"/)
    },
    { notStarted: true, virtualMsMax: 600_000 },
  )

const first = async (results: Promise<readonly { readonly error?: Error | undefined }[]>) => {
  const { error } = (await results)[0]!
  if (error !== undefined) throw error
}
const send = (client: ClientCore) => client.producer().send({ topic: "t", value: "v" })
const read = (client: ClientCore) => client.consumer({ topics: ["t"], from: "earliest" }).poll({ timeout: 5000 })
const describeGroup = (client: ClientCore) => first(client.admin().describeGroups(["g"]))
const describeTopic = (client: ClientCore) => first(client.admin().describeTopics(["t"]))

/** A route, its body, and the same work with Kafka's protocol. */
const sameWork: readonly (readonly [string, object | undefined, (client: ClientCore) => Promise<unknown>])[] = [
  ["POST /topics/{topic}/messages", record, send],
  ["POST /topics/{topic}/messages/batch", { messages: [record] }, send],
  [
    "POST /topics/{topic}/messages/batch",
    { messages: [record], atomic: true },
    (client) =>
      client.producer({ transactionalId: "ottla-http-bob:1" }).transaction((tx) => tx.send({ topic: "t", value: "v" })),
  ],
  ["GET /topics/{topic}/partitions/{partition}/records", undefined, read],
  ["GET /topics/{topic}/stream", undefined, read],
  ["GET /topics/{topic}", undefined, describeTopic],
  ["GET /groups/{group}", undefined, describeGroup],
  ["GET /groups/{group}/lag", undefined, (client) => client.admin().listGroupOffsets("g")],
  ["GET /cluster", undefined, (client) => client.admin().describeCluster()],
  ["POST /topics", { topic: "new" }, (client) => first(client.admin().createTopics([{ name: "new2" }]))],
  ["DELETE /groups/{group}", undefined, (client) => first(client.admin().deleteGroups(["g2"]))],
  ["DELETE /topics/{topic}", undefined, (client) => first(client.admin().deleteTopics(["t2"]))],
]
/** The steps of a member of a group. */
const memberSteps = [
  ["POST /consumers/{group}/subscribe", { topics: ["t"] }],
  ["GET /consumers/{group}/poll"],
  ["POST /consumers/{group}/offsets", { offsets: { t: { 0: 0 } } }],
  ["POST /consumers/{group}/seek", { topic: "t", partition: 0, offset: 0 }],
  ["GET /consumers/{group}/{consumerId}"],
  ["DELETE /consumers/{group}/{consumerId}"],
] as const

const receiptRoutes = ["extend", "acknowledge", "release", "reject"].map((step) => [`POST /queues/{group}/${step}`])
const workerSteps = [["POST /queues/{group}/receive"], ...receiptRoutes]

function call(g: GatewayWorld, route: string, body?: object, consumerId = "id"): Promise<Response> {
  const names: Record<string, string> = { topic: "t", partition: "0", group: "g", consumerId }
  const [method, path] = route.replace(/\{(\w+)\}/g, (_, name) => names[name]!).split(" ")
  return g.request(method!, path!, body && JSON.stringify(body))
}

const rights: Readonly<Record<string, NewAcl[]>> = {
  nothing: [],
  describe: [allow("describe", "topic"), allow("describe", "group")],
  "read topics": [allow("read", "topic"), allow("describe", "group")],
  "read groups": [allow("describe", "topic"), allow("read", "group")],
  read: [allow("read", "topic", "t"), allow("read", "group", "g")],
  write: [allow("write", "topic")],
  "write atomically": [
    allow("write", "topic"),
    { ...allow("write", "transactionalId", "ottla-http-bob:"), patternType: "prefixed" },
  ],
  "create and delete": [allow("create", "topic"), allow("delete", "topic"), allow("delete", "group")],
  "all but write": [allow("all", "topic"), allow("all", "group"), { ...allow("write", "topic"), permission: "deny" }],
}

for (const [name, acls] of Object.entries(rights))
  test(`each route gives the result of Kafka's protocol to a user with the rights: ${name}`, () =>
    inSecuredNode(async ({ admin, clientOf, as }) => {
      await admin.createTopics([{ name: "t2" }])
      for (const group of ["g", "g2"]) await admin.alterGroupOffsets(group, [{ topic: "t", partition: 0, offset: 0n }])
      await admin.createAcls(acls)
      const bob = as(basic("bob"))
      const byKafka = async (work: (client: ClientCore) => Promise<unknown>) => {
        const client = clientOf("bob")
        return work(client)
          .then(
            () => "done",
            ({ code }) => `403 ${code}`,
          )
          .finally(() => client.close())
      }
      const resultOf = async (response: Response) =>
        response.ok ? "done" : `${response.status} ${JSON.parse(await response.text()).kafka_error.name}`

      const lists = clientOf("bob").admin()
      const topics = (await lists.listTopics()).map((each) => each.name)
      const groups = (await lists.listGroups()).map(({ groupId }) => groupId)
      for (const [path, names, visible] of [
        ["/topics", ["t", "t2"], topics],
        ["/groups", ["g", "g2"], groups],
      ] as const)
        for (const { text } of [await bob.get(path), await bob.get("/metrics")])
          for (const each of names) assert.equal(text.includes(`"${each}"`), visible.includes(each), `${path} ${each}`)

      await send(clientOf("admin"))
      const printed = await (await call(bob, "POST /sql", { sql: "PRINT t FROM BEGINNING LIMIT 1" })).text()
      assert.equal(printed.includes('"type":"rows"'), (await byKafka(read)) === "done", printed)

      const asMember = await byKafka((client) =>
        client.consumer({ group: "g", topics: ["t"], autoCommit: false, from: "latest" }).poll({ timeout: 5000 }),
      )
      let [result, consumerId] = ["done", ""]
      for (const [route, body] of memberSteps) {
        const response = await call(bob, route, body, consumerId)
        result = await resultOf(response)
        if (result !== "done") break
        consumerId ||= JSON.parse(await response.text()).consumer_id
      }
      // If both rights are missing, either can be reported.
      assert.equal(result.split(" ")[0], asMember.split(" ")[0])

      for (const [route, body, work] of sameWork) {
        const expected = await byKafka(work)
        const response = await call(bob, route, body)
        assert.equal((await resultOf(response)).split(" ")[0], expected.split(" ")[0], `${route}: ${expected}`)
        assert.match(expected, /^done$|_AUTHORIZATION_FAILED$/)
        if (response.ok) await response.body?.cancel()
      }
    }))

test("a worker needs its rights on the group, the topic and the dead letters, and a receipt is only for its caller", () =>
  inSecuredNode(async ({ admin, as }) => {
    const [bob, root] = [as(basic("bob")), as(basic("admin"))]
    await admin.createTopics([{ name: "q.dead-letters" }])
    const changes = [{ name: "share.auto.offset.reset", value: "earliest" }]
    await admin.incrementalAlterConfigs([{ type: "group", name: "q", changes }])
    const receive = (more = {}) => bob.post("/queues/q/receive", { topics: ["t"], ...more })
    for (const acl of [allow("describe", "topic"), allow("read", "group", "q"), allow("read", "topic", "t")]) {
      assert.equal((await receive()).status, 403)
      await admin.createAcls([acl])
    }
    assert.equal((await receive({ from: "latest" })).status, 403)
    const { receipt } = (await receive()).json.messages[0]!
    await admin.createAcls([{ ...allow("read", "group", "q"), host: "10.9.9.9", permission: "deny" }])
    for (const [route] of receiptRoutes) {
      const path = route!.slice(5).replace("{group}", "q")
      await root.refused(root.post(path, { receipt }), 404, "receipt")
      assert.equal((await as(basic("bob"), "10.9.9.9").post(path, { receipt })).status, 403)
    }
    assert.equal((await bob.post("/queues/q/reject", { receipt })).status, 403)
    await admin.createAcls([allow("write", "topic", "q.dead-letters")])
    assert.equal((await bob.post("/queues/q/reject", { receipt })).status, 200)
  }))

test("each route except the health checks is in the comparison, and needs valid credentials", () =>
  inSecuredNode(async ({ as }) => {
    const compared = [
      ...sameWork,
      ...memberSteps,
      ...workerSteps,
      ["GET /topics"],
      ["GET /groups"],
      ["GET /metrics"],
      ["GET /queues/{group}/job"],
      ["POST /sql"],
    ].map(([route]) => route)
    const { paths } = JSON.parse((await as().get("/openapi.json")).text)
    for (const { method, path } of as().gateway.routes) {
      const route = `${method} ${path}`
      const isOpen = path === "/healthz" || path === "/readyz"
      assert.equal(compared.includes(route), !isOpen, route)
      assert.equal("security" in paths[path][method.toLowerCase()], !isOpen)
      for (const header of [undefined, "", "Basic", "Basic Og==", "Bearer a.b.c", basic("bob", "x"), basic("a\0b")]) {
        const response = await call(as(header, "127.0.0.1"), route)
        assert.equal(response.status, isOpen ? 200 : 401, route)
        if (isOpen) assert.doesNotMatch(await response.text(), /\/data/)
        else assert.match(response.headers.get("www-authenticate")!, /^Basic realm/)
      }
    }
  }))

test("without credentials a request is anonymous, and is served only from this machine", () =>
  inSecuredNode(
    async ({ admin, as }) => {
      const local = as(undefined, "127.0.0.1")
      assert.equal((await local.get("/topics/t")).status, 403)
      await admin.createAcls([{ ...allow("describe", "topic"), principal: "User:ANONYMOUS" }])
      assert.equal((await local.get("/topics/t")).status, 200)
      assert.equal((await local.get("/topics/t", { headers: { host: "other.example" } })).status, 401)
      assert.equal((await as().get("/topics/t")).status, 401)
    },
    { hasOpenListener: true },
  ))

test("the name of a consumer belongs to its user: other callers get their own consumer with it", () =>
  inSecuredNode(
    async ({ admin, as }) => {
      const acls = [allow("read", "topic"), allow("read", "group")]
      await admin.createAcls([...acls, ...acls.map((acl) => ({ ...acl, principal: "User:ANONYMOUS" }))])
      const join = async (g: GatewayWorld) => {
        assert.equal((await g.post("/consumers/g/subscribe", { topics: ["t"], name: "report" })).status, 200)
        assert.equal((await g.get("/consumers/g/poll")).status, 200)
        return ((await g.get("/groups/g")).json.members as unknown[]).length
      }
      const bob = as(basic("bob"), "192.0.2.1")
      assert.deepEqual(
        [await join(bob), await join(as(basic("admin"))), await join(as(undefined, "127.0.0.1"))],
        [1, 2, 3],
      )
      assert.equal((await bob.get("/consumers/g/poll")).status, 200)
      const { json } = await bob.post("/consumers/g/subscribe", { topics: ["t"], name: "report" })
      assert.equal(await join(as(basic("bob"), "192.0.2.2")), 3)
      assert.equal((await bob.get(`/consumers/g/poll?consumer_id=${json.consumer_id}`)).status, 409)
    },
    { hasOpenListener: true },
  ))

for (const kind of ["topic", "group"] as const)
  test(`workers of one user share a consumer, and each address needs its own right on the ${kind}`, () =>
    inSecuredNode(async ({ admin, as, clientOf }) => {
      const denied = { ...allow("read", kind), permission: "deny", host: "192.0.2.3" } as const
      await admin.createAcls([allow("read", "topic"), allow("read", "group"), denied])
      await send(clientOf("admin"))
      const at = (last: number) => as(basic("bob"), `192.0.2.${last}`)
      const [first, second, third] = [at(1), at(2), at(3)]
      await first.post("/consumers/g/subscribe", { topics: ["t"] })
      for (const [route, body] of memberSteps.slice(1, 4)) assert.equal((await call(third, route, body)).status, 403)
      assert.notEqual((await second.get("/consumers/g/poll")).json.messages.length, 0)
    }))

test("ACLs and the audit log have the address of the caller, and changes of ACLs apply at once", () =>
  inSecuredNode(async ({ t, admin, as }) => {
    const acl = { ...allow("write", "topic"), host: "192.0.2.1" }
    const status = async (address: string) =>
      (await as(basic("bob"), address).post("/topics/t/messages", record)).status
    await admin.createAcls([acl])
    assert.deepEqual([await status("::ffff:192.0.2.1"), await status("192.0.2.2")], [200, 403])
    assert.match(JSON.stringify((await auditLines(t, "refusals")).at(-1)), /User:bob.*192\.0\.2\.2/)
    await admin.deleteAcls([acl])
    assert.equal(await status("192.0.2.1"), 403)
    await t.passTime(1500)
    assert.equal((await as(basic("bob"), "192.0.2.1").get("/topics/t/partitions/9/records")).status, 403)
    await admin.createAcls([acl])
    assert.equal(await status("192.0.2.1"), 200)
  }))

test("an old password stops working after ten seconds, even for a caller who keeps using it", () =>
  inSecuredNode(async ({ t, admin, as }) => {
    await admin.createAcls([allow("all", "topic")])
    await admin.setUser({ name: "bob", password: "öld:1" })
    const old = as(basic("bob", "öld:1"))
    assert.equal((await old.get("/topics/t")).status, 200)
    await admin.setUser({ name: "bob", password: "new" })
    for (let second = 0; second < 11; second++) {
      await t.passTime(1000)
      await old.get("/topics/t")
    }
    assert.equal((await old.get("/topics/t")).status, 401)
    assert.equal((await as(basic("bob", "new")).get("/topics/t")).status, 200)
  }))

test("a user who is deleted and created again is locked out within a second, even in an open stream", () =>
  inSecuredNode(async ({ t, admin, as }) => {
    await admin.createAcls([allow("all", "topic")])
    await admin.setUser({ name: "bob", password: "öld:1" })
    const old = as(basic("bob", "öld:1"))
    const stream = (await old.request("GET", "/topics/t/stream")).text()
    await admin.deleteUser({ name: "bob" })
    await admin.setUser({ name: "bob", password: "new" })
    await t.passTime(1000)
    assert.equal((await as(basic("bob", "new")).get("/topics/t")).status, 200)
    assert.equal((await old.get("/topics/t")).status, 401)
    assert.match(await stream, /event: error\n.*"status":401/)
  }))

test("the stream of a key needs the right to read its topic, and ends when its user is deleted", () =>
  inSecuredNode(async ({ t, admin, as }) => {
    await admin.setUser({ name: "bob", password: "own" })
    const open = () => as(basic("bob", "own")).request("GET", "/topics/t/stream?key=a")
    await admin.createAcls([allow("describe", "topic")])
    assert.equal((await open()).status, 403)
    await admin.createAcls([allow("read", "topic")])
    const stream = (await open()).text()
    await t.passTime(1000)
    await admin.deleteUser({ name: "bob" })
    assert.match(await stream, /^id: .*\nevent: position\n.*\n\nevent: error\n.*"status":401/)
  }))

test("a stream gets no records through the stream of another caller", () =>
  inSecuredNode(async ({ t, admin, as }) => {
    await admin.createAcls([allow("read", "topic")])
    await admin.setUser({ name: "bob", password: "own" })
    const linesFor = (g: GatewayWorld) =>
      g.request("GET", "/topics/t/stream", undefined, { headers: { accept: "application/x-ndjson" } })
    const streams = [await linesFor(as(basic("admin"))), await linesFor(as(basic("bob", "own")))].map(({ body }) =>
      body!.getReader(),
    )
    await admin.deleteUser({ name: "bob" })
    await t.passTime(1000)
    await as(basic("admin")).post("/topics/t/messages", record)
    const [ofAdmin, ofBob] = await Promise.all(streams.map(async (each) => String((await each.read()).value)))
    assert.match(ofAdmin!, /^\{"topic":"t"/)
    assert.match(ofBob!, /^\{"error":/)
    await streams[0]!.cancel()
  }))

test("one caller cannot take all streams", () =>
  inSecuredNode(async ({ admin, as }) => {
    await admin.createAcls([allow("read", "topic")])
    const statuses: number[] = []
    for (const user of ["bob", "bob", "bob", "admin"])
      statuses.push((await call(as(basic(user)), "GET /topics/t/stream")).status)
    assert.deepEqual(statuses, [200, 200, 429, 200])
  }))

test("a delegation token acts as its owner", () =>
  inSecuredNode(async ({ admin, as }) => {
    const { tokenId, hmac } = await admin.createDelegationToken()
    assert.equal((await as(basic(tokenId, hmac)).get("/topics/t")).status, 200)
  }))

test("a caller gets neither the consumers nor the remembered responses of another", () =>
  inSecuredNode(async ({ as }) => {
    const [root, bob] = [as(basic("admin")), as(basic("bob"))]
    const keyed = { headers: { "idempotency-key": "k" } }
    assert.equal((await root.post("/topics/t/messages", record, keyed)).status, 200)
    assert.equal((await bob.post("/topics/t/messages", record, keyed)).status, 403)
    const { json } = await root.post("/consumers/g/subscribe", { topics: ["t"] })
    for (const [route, body] of memberSteps.slice(1))
      assert.equal((await call(bob, route, body, String(json.consumer_id))).status, route.endsWith("seek") ? 403 : 404)
    assert.equal((await bob.get(`/consumers/g/poll?position=${json.position}`)).status, 404)
    const seek = { topic: "t", partition: 0, offset: 0, consumer_id: json.consumer_id }
    assert.equal((await bob.post("/consumers/g/seek", seek)).status, 404)
  }))

test("each user has its own idempotency keys, and needs only Write on the topic for them", () =>
  inSecuredNode(async ({ t, admin, as }) => {
    await admin.createAcls([allow("write", "topic", "t")])
    await t.passTime(100)
    const keyed = { headers: { "idempotency-key": "k" } }
    const offsets: unknown[] = []
    for (const g of [as(basic("bob")), as(basic("admin")), as(basic("bob"), "192.0.2.1")])
      offsets.push((await g.post("/topics/t/messages", record, keyed)).json.offset)
    assert.deepEqual(offsets, [1, 2, 1])
  }))

test("wrong passwords are limited, and delay neither known callers nor other addresses", () =>
  inSecuredNode(async ({ t, as }) => {
    await as(basic("bob")).get("/cluster")
    const wrong = Array.from({ length: 10 * unknownPerAddressMax }, (_, index) =>
      as(basic("bob", `${index}`)).get("/cluster"),
    )
    await t.passTime(1000)
    const beganMs = t.world.nowMs
    for (const g of [as(basic("bob")), as(basic("admin"), "192.0.2.1")])
      assert.equal((await g.get("/cluster")).status, 200)
    assert.ok(t.world.nowMs - beganMs < 300)
    const statuses = (await Promise.all(wrong)).map(({ status }) => status)
    assert.deepEqual(
      [401, 429].map((status) => statuses.filter((each) => each === status).length),
      [unknownPerAddressMax, 9 * unknownPerAddressMax],
    )
  }))

test("a caller without permissions gets all metrics that the alert rules need", () =>
  inSecuredNode(async ({ admin, as }) => {
    await admin.deleteTopics(["missing"])
    const { text } = await as(basic("bob")).get("/metrics")
    const needed = readFileSync("dashboards/alerts.yml", "utf8").match(/ottla_(?!process|topic|group)\w+/g)!
    assert.deepEqual(
      needed.filter((name) => !text.includes(`\n${name}{`)),
      [],
    )
  }))

if (isLong)
  test("idle callers are replaced and expire, and a caller with a consumer stays", () =>
    inSecuredNode(
      async ({ t, as }) => {
        const root = as(basic("admin"))
        const gauge = async (name: string) =>
          Number(new RegExp(`^${name}\\S* (\\d+)`, "m").exec((await root.get("/metrics")).text)![1])
        await root.post("/consumers/g/subscribe", { topics: ["t"], lease_ms: 600_000 })
        for (let index = 0; index < callersMax + 10; index++)
          assert.equal((await as(undefined, `127.0.${index >> 8}.${index & 255}`).get("/cluster")).status, 200)
        assert.equal(await gauge("ottla_http_callers"), callersMax)
        await t.passTime(2 * callerIdleMs)
        assert.equal((await root.get("/consumers/g/poll")).json.messages.length, 1)
        assert.ok((await gauge("ottla_connections")) < 20)
      },
      { hasOpenListener: true },
    ))

test("the quota of a user applies to its HTTP requests, and a throttled page is not empty", () =>
  inSecuredNode(async ({ t, admin, as }) => {
    await admin.createAcls([allow("read", "topic")])
    await admin.alterQuotas([{ entity: { user: "bob" }, values: { consumer_byte_rate: 20 } }])
    const beganMs = t.world.nowMs
    for (const address of ["192.0.2.1", "192.0.2.2"])
      assert.equal((await as(basic("bob"), address).get("/topics/t/partitions/0/records")).json.messages.length, 1)
    assert.ok(t.world.nowMs - beganMs > 5000)
  }))

test("if users can log in, a request without credentials is a super user only with --insecure", async () => {
  const properties =
    "listeners=PLAINTEXT://127.0.0.1:1,SASL_PLAINTEXT://127.0.0.1:2\nsasl.enabled.mechanisms=SCRAM-SHA-256"
  for (const isInsecure of [false, true]) {
    const access = await nodeAccess(createNodeEnv(), loadServerConfig({ properties }).config!, () => [], isInsecure)
    assert.equal(access!.anonymous !== undefined, isInsecure)
  }
})

test("a group reads again when a missing right is back", () =>
  inSecuredNode(async ({ t, admin, as }) => {
    const bob = as(basic("bob"))
    const read = async () => {
      await bob.post("/consumers/g/subscribe", { topics: ["t"] })
      return (await bob.get("/consumers/g/poll")).status
    }
    await admin.createAcls([allow("read", "topic"), allow("read", "group")])
    assert.equal(await read(), 200)
    await admin.deleteAcls([allow("read", "topic")])
    await t.passTime(11_000)
    assert.equal(await read(), 403)
    await admin.createAcls([allow("read", "topic")])
    assert.equal(await read(), 200)
  }))
