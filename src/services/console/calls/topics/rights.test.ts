import assert from "node:assert/strict"
import { test } from "node:test"
import { createBroker } from "../../../../programs/testing/index.js"
import type { Calls } from "../../shared/calls.js"

const acl = (user: string, operation: string, resourceName: string) =>
  ({ principal: `User:${user}`, operation, resourceType: "topic", resourceName, patternType: "prefixed" }) as never

async function logIn(origin: string, user: string) {
  const post = (name: string, input: unknown, cookie = "") =>
    fetch(`${origin}/console/api/${name}`, {
      method: "POST",
      headers: { origin, cookie, "content-type": "application/json" },
      body: JSON.stringify(input),
    })
  const login = await post("session.login", { method: "user", user, password: "p" })
  const cookie = login.headers.get("set-cookie")!.split(";")[0]
  return async <N extends keyof Calls>(name: N, input: Calls[N]["input"], status = 200) => {
    const response = await post(name, input, cookie)
    const text = await response.text()
    assert.equal(response.status, status, text)
    return JSON.parse(text) as Calls[N]["output"]
  }
}

test("the ACLs decide which topics, parts and actions a user gets", async () => {
  await using broker = await createBroker({
    http: true,
    topics: { "shop-orders": 1, secret: 1 },
    users: { owner: "p", reader: "p" },
    acls: [
      acl("owner", "all", "shop-"),
      acl("owner", "write", ":subject:shop-"),
      acl("reader", "read", "shop-"),
      acl("reader", "read", ":subject:shop-"),
    ],
  })
  const [owner, reader] = [await logIn(broker.httpUrl, "owner"), await logIn(broker.httpUrl, "reader")]
  const name = "shop-orders"

  const { topics, mayCreate } = await reader("topics.list", {})
  assert.deepEqual([topics.map((each) => each.name), mayCreate], [[name], false])
  const may = { read: true, alter: false, delete: false, describeConfigs: false }
  assert.deepEqual((await reader("topics.describe", { name }))?.may, may)
  assert.deepEqual(await reader("topics.usage", { name }), {
    rows: [{ name, records: 0, bytes: null, cleanupPolicy: null, retentionMs: null, retentionBytes: null }],
    gaps: ["Sizes need the right Describe on the cluster."],
  })
  await reader("topics.describe", { name: "secret" }, 403)
  await reader(
    "topics.delete",
    { input: { name }, state: (await reader("topics.delete.preview", { name })).state },
    403,
  )

  assert.equal((await owner("topics.list", {})).mayCreate, true)
  assert.equal((await owner("topics.defaults", {})).partitions, null)
  assert.equal((await owner("topics.describe", { name }))?.may.delete, true)
  assert.equal((await owner("settings.list", { type: "topic", name })).mayChange, true)

  const subject = "shop-orders-value"
  const registered = await owner("schemas.register", { subject, type: "AVRO", text: '"int"', references: [] })
  assert.deepEqual(registered, { id: 1, version: null, isNew: true })
  const [ofOwner, ofReader] = [
    await owner("schemas.subject", { subject }),
    await reader("schemas.subject", { subject }),
  ]
  assert.deepEqual([ofOwner.mayRegister, ofOwner.mayDelete, ofReader.mayRegister], [true, false, false])
  assert.equal((await reader("schemas.list", {})).mayConfigure, false)
})
