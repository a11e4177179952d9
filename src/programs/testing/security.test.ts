import assert from "node:assert/strict"
import { test } from "node:test"
import { ClientCore } from "../../client/core.js"
import { createNodeEnv } from "../../core/env/node/index.js"
import { createBroker } from "./index.js"

const secured = {
  users: { alice: 'a "b" \\c', admin: { password: "secret", superUser: true } },
  acls: [{ principal: "User:alice", operation: "write", resourceType: "topic", resourceName: "orders" }],
  topics: { orders: 3, salaries: 1 },
} as const

for (const options of [{ brokers: 1 }, { brokers: 3 }, { clock: "manual" }] as const)
  test(`users log in with every mechanism, and may do only what the ACLs allow: ${JSON.stringify(options)}`, async () => {
    await using broker = await createBroker({ ...secured, ...options })
    for (const mechanism of ["plain", "scram-sha-256", "scram-sha-512"] as const) {
      const producer = broker.client({ sasl: { ...broker.sasl("alice"), mechanism } }).producer({ linger: 0 })
      const sent = producer.sendAll([0, 1, 2].map((partition) => ({ topic: "orders", partition, value: mechanism })))
      const refused = assert.rejects(producer.send({ topic: "salaries", value: "x" }), {
        code: "TOPIC_AUTHORIZATION_FAILED",
      })
      await broker.clock.advance(200)
      await Promise.all([sent, refused])
    }
    await broker.produce("salaries", "the harness needs no ACL")
    assert.deepEqual([(await broker.records("orders")).length, (await broker.records("salaries")).length], [9, 1])
  })

test("a wrong password is refused, and users and ACLs survive a power cut", async () => {
  await using broker = await createBroker(secured)
  await broker.crash({ power: true })
  await broker.restart()
  const wrong = broker.client({ sasl: { ...broker.sasl("admin"), password: "wrong" } })
  await assert.rejects(wrong.admin().describeAcls(), { name: "AuthenticationError" })
  assert.equal(
    (
      await broker
        .client({ sasl: broker.sasl("admin") })
        .admin()
        .describeAcls()
    ).length,
    1,
  )
})

test("with tls, the port of the broker and of its fork need the authority, and faults still apply", async () => {
  await using first = await createBroker({ ...secured, tls: true })
  await using broker = await first.fork()
  const env = createNodeEnv({ level: "error" })
  const options = { bootstrap: broker.bootstrap, sasl: broker.sasl("alice") }
  const fault = broker.faults.on({ api: "Produce", nth: 1 }, { close: "answer" })
  await using client = new ClientCore(env, { ...options, tls: first.tls() })
  await client.producer().send({ topic: "orders", value: "x".repeat(500_000) })
  assert.deepEqual([fault.count, (await broker.records("orders")).length], [1, 1])
  await using stranger = new ClientCore(env, { ...options, tls: true })
  await assert.rejects(stranger.admin().describeAcls(), { code: "TLS_FAILED" })
})

test("a wrong security option is refused with its name", async () => {
  for (const [options, message] of [
    [{ users: [{ username: "a" }] }, /users: write/],
    [{ users: { a: "" } }, /a has no password/],
    [{ users: { a: { password: "a", superuser: true } } }, /superuser: the user a has no such option/],
    [{ acls: [] }, /add users/],
    [{ ...secured, acls: [{ ...secured.acls[0], principal: "alice" }] }, /alice/],
    [{ tls: true, port: false }, /needs a port/],
    [{ tls: { cert: "a", key: "b" } }, /tls: /],
  ] as const)
    await assert.rejects(createBroker(options as never), { name: "ConfigError", message })
})
