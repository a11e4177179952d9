import assert from "node:assert/strict"
import { test } from "node:test"
import { setUser } from "../../../programs/node/fixtures/secured-world.js"
import { type ConsoleCaller, inConsoleWorld } from "../fixtures/console-world.js"
import type { Acl } from "../shared/security.js"

const settings = {
  "authorizer.class.name": "org.apache.kafka.metadata.authorizer.StandardAuthorizer",
  "allow.everyone.if.no.acl.found": "true",
}
const inWorld = (story: (c: ConsoleCaller) => Promise<void>) => inConsoleWorld(story, { settings })

const acl = (rest: Partial<Acl>): Acl => ({
  principal: "User:bob",
  permission: "allow",
  operation: "read",
  resourceType: "topic",
  resourceName: "orders",
  patternType: "literal",
  host: "*",
  ...rest,
})
const onCluster = (operation: Acl["operation"]) =>
  acl({ principal: "User:ANONYMOUS", resourceType: "cluster", resourceName: "kafka-cluster", operation })

test("a new user does not replace one, and a new password adds no mechanism", () =>
  inWorld(async (c) => {
    await setUser(c.g.t.client, "old", "secret")
    assert.equal((await c.send("security.setPassword", { name: "old", password: "p", isNew: true })).status, 409)
    assert.equal((await c.send("security.setPassword", { name: "new", password: "p", isNew: false })).status, 404)
    await c.call("security.setPassword", { name: "old", password: "p", isNew: false })
    await c.call("security.setPassword", { name: "new", password: "p", isNew: true })
    const users = async () =>
      (await c.call("security.users", {})).rows.map(({ name, mechanisms }) => `${name} ${mechanisms}`)
    assert.deepEqual(await users(), ["new SCRAM-SHA-256,SCRAM-SHA-512", "old SCRAM-SHA-256"])
    await c.act("security.deleteUser", { name: "new" })
    assert.deepEqual(await users(), ["old SCRAM-SHA-256"])
  }))

test("the error for a password that is too long does not contain it", () =>
  inWorld(async (c) => {
    const { status, text } = await c.send("security.setPassword", {
      name: "a",
      password: "secret".repeat(700),
      isNew: true,
    })
    assert.deepEqual([status, text.includes("secret")], [400, false])
  }))

test("the ACLs of a resource are those with its name, a prefix and *, and a deletion removes exactly one", () =>
  inWorld(async (c) => {
    const [prefix, all] = [acl({ resourceName: "ord", patternType: "prefixed" }), acl({ resourceName: "*" })]
    await c.call("security.createAcls", {
      acls: [acl({}), prefix, all, acl({ resourceName: "ord" }), acl({ resourceType: "group" })],
    })
    const names = async () =>
      (await c.call("security.acls", { resource: { type: "topic", name: "orders" } })).rows
        .map((each) => each.resourceName)
        .sort()
    assert.deepEqual(await names(), ["*", "ord", "orders"])
    await c.act("security.deleteAcl", all)
    assert.deepEqual(await names(), ["ord", "orders"])
    assert.equal((await c.attempt("security.deleteAcl", all)).status, 409)
    assert.equal((await c.attempt("security.deleteAcl", { principal: "User:bob" })).status, 400)
  }))

test("ACLs that would never apply are refused", () =>
  inWorld(async (c) => {
    for (const wrong of [{ host: "10.0.0.0/8" }, { resourceName: "a,b" }, { operation: "clusterAction" }] as const)
      assert.equal((await c.send("security.createAcls", { acls: [acl({}), acl(wrong)] })).status, 400)
    assert.deepEqual((await c.call("security.acls", {})).rows, [])
  }))

test("a list says if the cluster has no authorizer", () =>
  inConsoleWorld(async (c) => assert.equal((await c.call("security.acls", {})).refusal, "disabled")))

test("a list says if the user may not see it or not change it", () =>
  inWorld(async (c) => {
    await c.call("security.createAcls", { acls: [onCluster("describe")] })
    assert.deepEqual(await c.call("security.users", {}), { rows: [], refusal: null, mayChange: false })
    assert.deepEqual(await c.call("security.quotas", {}), { rows: [], refusal: "forbidden", mayChange: false })
  }))

test("a quota is set and deleted, and the client that it throttles is listed", () =>
  inWorld(async (c) => {
    const quota = { entity: { clientId: null }, quota: "producer_byte_rate", limit: 1000 } as const
    await c.g.t.createTopic("t")
    await c.call("security.setQuota", quota)
    assert.deepEqual(await c.call("security.quotas", {}), { rows: [quota], refusal: null, mayChange: true })
    await c.g.t.produce("x".repeat(20_000))
    assert.deepEqual(
      (await c.call("security.throttled", {})).rows.map(({ limit }) => limit),
      [1000],
    )
    const { limit: _, ...named } = quota
    const raised = () => c.call("security.setQuota", { ...quota, limit: 2000 })
    assert.deepEqual((await c.confirm("security.deleteQuota", named, raised)).outdated?.state, { limit: 2000 })
    await c.act("security.deleteQuota", named)
    assert.deepEqual((await c.call("security.quotas", {})).rows, [])
  }))
