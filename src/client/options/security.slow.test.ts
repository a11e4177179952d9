import assert from "node:assert/strict"
import { test } from "node:test"
import { inspect } from "node:util"
import { createNodeEnv } from "../../core/env/node/index.js"
import type { BrokerWorld } from "../../programs/node/fixtures/broker-world.js"
import { type SaslOptions, saslLogin } from "../../core/security/sasl/logins.js"
import type { NewAcl } from "../admin/acls.js"
import { errorOf, inAdminWorld } from "../admin/fixtures/admin-world.js"
import { ClientCore } from "../core.js"
import { failedPermissionCases } from "../fixtures/permission-cases.js"
import type { ClientOptions } from "./options.js"
import type { Renewable } from "./renewable.js"

const alice = { mechanism: "scram-sha-256", username: "alice", password: "canary" } as const
const principal = "User:alice"
const acls = (["topic", "group"] as const).map(
  (resourceType): NewAcl => ({ principal, operation: "all", resourceType, resourceName: "t" }),
)
const record = { topic: "t", partition: 0, value: "v" }
const sessionMs = 5000

interface Scene {
  readonly t: BrokerWorld
  readonly root: ClientCore
  connect(sasl: Renewable<SaslOptions> | undefined, port?: number): ClientCore
  pass(ms: number): Promise<void>
  nowMs(): number
}

/** Port 9092 has no login, port 9094 has SCRAM. Alice may use the topic and the group "t". */
const secured = (story: (scene: Scene) => Promise<void>) => () =>
  inAdminWorld(
    async (t, admin, root) => {
      const { env } = t.clients
      await admin.setUser({ name: "alice", password: alice.password })
      await admin.createAcls(acls)
      const clients: ClientCore[] = []
      await story({
        t,
        root,
        connect(sasl, port = 9094) {
          clients.push(new ClientCore(env, { bootstrap: `${t.node.address}:${port}`, sasl }))
          return clients.at(-1)!
        },
        pass: (ms) => new Promise((resolve) => void env.timers.after(ms, resolve)),
        nowMs: () => env.clock.monotonicMs(),
      })
      for (const client of clients) await client.close()
    },
    {
      settings: {
        listeners: "PLAINTEXT://10.0.0.1:9092,SASL_PLAINTEXT://10.0.0.1:9094",
        "sasl.enabled.mechanisms": "SCRAM-SHA-256",
        "connections.max.reauth.ms": String(sessionMs),
        "transaction.state.log.num.partitions": "1",
      },
    },
  )

const refusals = {
  "a wrong password": [{ ...alice, password: "canary2" }, 9094, /refused the SCRAM-SHA-256 login/],
  "another mechanism": [
    { ...alice, mechanism: "plain" },
    9094,
    /not enabled the mechanism PLAIN; it offers SCRAM-SHA-256/,
  ],
  "a missing login": [undefined, 9094, /requires a SASL login \(SCRAM-SHA-256\)/],
  "a login at a port without SASL": [alice, 9092, /does not use SASL on this port/],
} as const

for (const [name, [sasl, port, cause]] of Object.entries(refusals))
  test(
    `${name} fails every kind of call at once and names the cause`,
    secured(async ({ connect, nowMs }) => {
      const client = connect(sasl, port)
      const consumer = client.consumer({ topics: ["t"] })
      for (const call of [
        () => consumer.poll(),
        () => consumer.poll(),
        () => client.admin().createTopics([{ name: "new" }]),
        () => client.producer().send(record),
        () => client.producer({ transactionalId: "x" }).begin(),
        () => client.consumer({ group: "t", topics: ["t"], from: "latest" }).poll(),
      ]) {
        const beganMs = nowMs()
        await assert.rejects(call(), { code: /SASL/, retriable: false, message: cause })
        assert.ok(nowMs() - beganMs < 5000)
      }
    }),
  )

test(
  "the smallest set of ACLs is enough, and a missing ACL is an error at once",
  secured(async ({ root, connect, nowMs }) => {
    const beganMs = nowMs()
    assert.deepEqual(await failedPermissionCases(root, principal, () => connect(alice)), [])
    assert.ok(nowMs() - beganMs < 10_000)
  }),
)

for (const acks of [0, 1] as const)
  test(
    `records with acks=${acks} are stored once and in order through many sessions (KIP-368)`,
    secured(async ({ root, connect, pass }) => {
      const producer = connect(alice).producer({ acks, linger: 0 })
      const values = Array.from({ length: 300 }, (_, index) => String(index))
      const sent = []
      for (const value of values) {
        sent.push(producer.send({ ...record, value }))
        await pass(value === "150" ? 3 * sessionMs : value.endsWith("0") ? 900 : 0.1)
      }
      await Promise.all(sent)
      await pass(1000)
      const read = await root.consumer({ topics: ["t"], from: "earliest" }).poll({ max: 1000 })
      assert.deepEqual(
        read.map(({ value }) => String(value)),
        values,
      )
    }),
  )

for (const lost of ["login", "permission"])
  test(
    `producers and consumers report a lost ${lost}, and continue when it is back`,
    secured(async ({ root, connect, pass }) => {
      const client = connect(alice)
      const producer = client.producer()
      const consumer = client.consumer({ group: "t", topics: ["t"], from: "earliest" })
      await producer.send(record)
      await consumer.poll()
      await consumer.commit()
      await (lost === "login" ? root.admin().deleteUser({ name: "alice" }) : root.admin().deleteAcls([acls[0]!]))
      await pass(2 * sessionMs)
      const code = lost === "login" ? "SASL_AUTHENTICATION_FAILED" : "TOPIC_AUTHORIZATION_FAILED"
      await assert.rejects(producer.send(record), { code, stored: "no" })
      await assert.rejects(consumer.poll(), { code })
      await root.admin().setUser({ name: "alice", password: alice.password })
      await root.admin().createAcls(acls)
      await pass(60_000)
      assert.equal((await producer.send(record)).offset, 1n)
      assert.equal((await consumer.poll().catch(() => consumer.poll()))[0]?.offset, 1n)
    }),
  )

test(
  "an error of a password function is a refusal at first, and is retried after a successful login",
  secured(async ({ connect, pass }) => {
    const fail = (): string => assert.fail("the store is away")
    let password = fail
    const producer = connect({ ...alice, password: () => password() }).producer()
    await assert.rejects(producer.send(record), { code: "SASL_AUTHENTICATION_FAILED", message: /the store is away/ })
    password = () => alice.password
    await pass(2_000)
    await producer.send(record)
    for (password of [fail, () => ""]) {
      await pass(2 * sessionMs)
      const sent = producer.send(record)
      await pass(sessionMs)
      password = () => alice.password
      await sent
    }
  }),
)

test(
  "a custom mechanism logs in, and is given up if it does not continue",
  secured(async ({ t, connect }) => {
    const silent = connect({ mechanism: "SCRAM-SHA-256", begin: () => ({ next: () => new Promise(() => {}) }) })
    assert.match(await errorOf(silent.admin().listTopics({ timeout: 3000 })), /CONNECTION_FAILED.*within 300\d ms/)
    const custom = connect(saslLogin(t.clients.env, alice))
    assert.equal(await errorOf(custom.admin().listTopics()), "done")
  }),
)

test(
  "a consumer with a wrong password pauses between its attempts",
  secured(async ({ t, connect, pass }) => {
    const login = saslLogin(t.clients.env, { ...alice, password: "wrong" })
    let attempts = 0
    const begin: typeof login.begin = (broker) => {
      attempts++
      return login.begin(broker)
    }
    connect({ ...login, begin }).consumer({ group: "t", topics: ["t"], from: "latest" })
    await pass(60_000)
    assert.ok(attempts < 150, `${attempts} attempts`)
  }),
)

test(
  "a misspelt filter deletes no ACL, and many ACLs are created in several requests",
  secured(async ({ root }) => {
    const admin = root.admin()
    assert.match(await errorOf(admin.deleteAcls([{ topic: "x" } as never])), /INVALID_CONFIG: topic/)
    await admin.createAcls(Array.from({ length: 10_001 }, (_, index) => ({ ...acls[0]!, resourceName: `t${index}` })))
    assert.equal((await admin.describeAcls()).length, 10_003)
  }),
)

test("neither the client nor the errors about its options show a secret", async () => {
  const env = createNodeEnv({ native: false })
  const client = new ClientCore(env, { sasl: alice, tls: { passphrase: "canary" } })
  assert.doesNotMatch(inspect([client, client.producer(), client.admin()], { depth: 20, showHidden: true }), /canary/)
  await client.close()
  for (const wrong of [
    { sasl: "canary" },
    { sasl: { ...alice, mechanism: "gssapi" } },
    { sasl: { ...alice, username: undefined } },
    { tls: { key: "canary" } },
    { tls: { password: "canary" } },
  ])
    assert.throws(
      () => new ClientCore(env, wrong as ClientOptions),
      (error: Error) => error.name === "ConfigError" && !inspect(error).includes("canary"),
    )
})

test(
  "a refused transactional id names the permission, not the coordinator",
  secured(async ({ connect }) => {
    const producer = connect(alice).producer({ transactionalId: "other" })
    await assert.rejects(
      producer.transaction(async () => {}),
      { message: /^(?!.*coordinator).*ACL on the transactional id: Write/ },
    )
  }),
)
