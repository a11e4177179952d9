import assert from "node:assert/strict"
import { test } from "node:test"
import { createBroker } from "../../programs/testing/index.js"

test("the ACLs of :subject:NAME decide what a user may see and change", async () => {
  const acl = (user: string, operation: string, resourceName: string, more = {}) =>
    ({ principal: `User:${user}`, operation, resourceType: "topic", resourceName, ...more }) as never
  await using broker = await createBroker({
    http: true,
    users: { admin: { password: "p", superUser: true }, shop: "p", reader: "p" },
    acls: [
      acl("shop", "write", ":subject:shop-", { patternType: "prefixed" }),
      acl("shop", "read", ":subject:shop-", { patternType: "prefixed" }),
      acl("shop", "alterConfigs", ":subject:shop-alias"),
      acl("reader", "all", "sub", { patternType: "prefixed" }),
      acl("reader", "read", ":subject:shop-value"),
    ],
  })
  const ask = async (user: string, request: string, body?: object) => {
    const [method, path] = request.split(" ") as [string, string]
    const headers = { authorization: `Basic ${btoa(`${user}:p`)}`, "content-type": "application/json" }
    const response = await fetch(broker.httpUrl + path, { method, headers, body: body ? JSON.stringify(body) : null })
    const json = (await response.json()) as { error_code?: number }
    return json.error_code ?? json
  }
  const secret = { schema: '{"type":"enum","name":"Secret","symbols":["A"]}' }
  const user = { schema: '["Secret"]', references: [{ name: "Secret", subject: "secret", version: 1 }] }
  assert.deepEqual(await ask("admin", "POST /subjects/secret/versions", secret), { id: 1 })
  assert.deepEqual(await ask("admin", "POST /subjects/:.x:shop-other/versions", secret), { id: 1 })
  assert.deepEqual(await ask("shop", "POST /subjects/shop-value/versions", { schema: '"int"' }), { id: 2 })
  assert.deepEqual(await ask("shop", "PUT /config/shop-alias", { alias: "secret" }), { alias: "secret" })
  assert.deepEqual(await ask("reader", "GET /subjects"), ["shop-value"])
  assert.deepEqual(await ask("reader", "GET /schemas"), [{ subject: "shop-value", version: 1, id: 2, schema: '"int"' }])
  assert.deepEqual(await ask("reader", "GET /schemas/ids/2"), { schema: '"int"' })
  assert.deepEqual(await ask("reader", "GET /config"), { compatibilityLevel: "BACKWARD" })
  assert.equal(await ask("stranger", "GET /subjects"), 401)
  for (const [name, request, body] of [
    ["reader", "POST /subjects/shop-value/versions", { schema: '"long"' }],
    ["shop", "GET /schemas/ids/1"],
    ["shop", "GET /subjects/secret/versions"],
    ["shop", "GET /subjects/unknown/versions/1"],
    ["shop", "GET /subjects/shop-alias/versions/1"],
    ["shop", "GET /subjects/shop-other/versions/1"],
    ["shop", "POST /subjects/shop-user/versions", user],
    ["shop", "POST /compatibility/subjects/secret/versions", secret],
    ["shop", "POST /subjects/shop-value/versions?force=true", secret],
    ["shop", "DELETE /subjects/shop-value"],
    ["shop", "PUT /config/shop-value", { compatibility: "NONE" }],
    ["shop", "PUT /mode/shop-alias", { mode: "IMPORT" }],
    ["shop", "POST /subjects/shop-value/versions", { ...secret, id: 2 ** 31 - 1 }],
    ["shop", "PUT /config", { compatibility: "NONE" }],
    ["shop", "PUT /mode/:.__GLOBAL:", { mode: "READONLY" }],
  ] as const)
    assert.equal(await ask(name, request, body), 40301, `${name}: ${request}`)
  assert.deepEqual(await ask("admin", "PUT /mode", { mode: "READONLY" }), { mode: "READONLY" })
})
