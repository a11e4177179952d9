import assert from "node:assert/strict"
import { test } from "node:test"
import { emptyImage } from "../../metadata/image.js"
import { clusterResource, type OperationName, ResourceType } from "../../../core/security/acl.js"
import type { AuthorizationPolicy } from "../../../core/security/authorization-policy.js"
import { Authorizer, operationSet } from "./authorizer.js"
import { aclOf } from "./fixtures/acl-text.js"

const bob = { principal: "User:bob", address: "10.0.0.1" }

function setUp(texts: readonly string[], policy: Partial<AuthorizationPolicy> = {}, isLoaded = true) {
  let { acls } = emptyImage
  const authorizer = new Authorizer(
    { isEnforced: true, isConfigured: true, superUsers: new Set(), allowsWithoutAcl: false, ...policy },
    () => ({ acls }),
  )
  const add = (id: string, user = "bob") => {
    const acl = aclOf(user, id)
    acls = acls.set(id, { id, ...acl, patternType: acl.resourcePatternType })
  }
  const remove = (id: string) => {
    acls = acls.delete(id)
  }
  const may = (operation: OperationName, topic: string, identity = bob) =>
    (authorizer.operations(identity, ResourceType.topic, topic) & operationSet(operation)) !== 0
  for (const text of texts) add(text)
  if (isLoaded) authorizer.onLoaded()
  return { authorizer, add, remove, may }
}

test("an ACL that denies has priority in every pattern, until it is removed", () => {
  const patterns = ["orders", "orders*", "o*", "*"]
  for (const allowed of patterns)
    for (const denied of patterns) {
      const { may, add, remove } = setUp([`allow all topic ${allowed}`])
      add(`deny read topic ${denied}`, "*")
      assert.deepEqual([may("read", "orders"), may("describe", "orders")], [false, true])
      remove(`deny read topic ${denied}`)
      assert.equal(may("read", "orders"), true)
    }
})

test("an ACL applies only to its name, type, principal and host", () => {
  const { may, add } = setUp([
    "allow all topic order",
    "allow all topic orders-*",
    "allow all group orders",
    "allow all topic orders 10.0.0.2",
  ])
  add("allow all topic orders", "Bob")
  assert.equal(may("describe", "orders"), false)
})

test("Write implies Describe, AlterConfigs implies DescribeConfigs, and Create implies nothing", () => {
  const { authorizer } = setUp(["allow write topic a", "allow alterConfigs topic b", "allow create topic c"])
  assert.deepEqual(
    ["a", "b", "c"].map((name) => authorizer.operations(bob, ResourceType.topic, name)),
    [operationSet("write", "describe"), operationSet("alterConfigs", "describeConfigs"), operationSet("create")],
  )
})

test("an IPv6 host matches in the notations of Java and Node.js", () => {
  for (const host of ["2001:db8:0:0:0:0:0:1", "2001:DB8::1"]) {
    const { may } = setUp([`allow read topic t ${host}`])
    assert.deepEqual(
      ["2001:db8::1", "2001:db8::2"].map((address) => may("read", "t", { ...bob, address })),
      [true, false],
    )
  }
})

test("allow.everyone.if.no.acl.found opens only resources without an ACL of any principal", () => {
  const { may, add, remove } = setUp([], { allowsWithoutAcl: true })
  add("deny write topic o*", "alice")
  assert.deepEqual([may("read", "orders"), may("read", "t")], [false, true])
  remove("deny write topic o*")
  assert.equal(may("read", "orders"), true)
})

test("before the metadata is loaded, only super users and nodes have permissions", () => {
  const { may, authorizer } = setUp(
    ["allow all topic t"],
    { allowsWithoutAcl: true, superUsers: new Set(["User:root"]) },
    false,
  )
  assert.deepEqual([may("read", "t"), may("read", "u"), authorizer.allowsAnyTopicWrite(bob)], [false, false, false])
  assert.equal(may("read", "t", { ...bob, principal: "User:root" }), true)
  assert.equal(
    authorizer.operations({ ...bob, isNode: true }, ResourceType.cluster, clusterResource),
    operationSet("clusterAction"),
  )
})

test("a sender may write to some topic unless a denied pattern covers each allowed one", () => {
  const cases = [
    ["ab", "ab", false],
    ["ab", "a*", false],
    ["ab*", "a*", false],
    ["*", "*", false],
    ["ab*", "ab", true],
    ["a*", "ab*", true],
    ["*", "h*", true],
  ] as const
  for (const [allowed, denied, expected] of cases) {
    const { authorizer } = setUp([`allow write topic ${allowed}`, `deny all topic ${denied}`])
    assert.equal(authorizer.allowsAnyTopicWrite(bob), expected, `${allowed} without ${denied}`)
  }
})

test("a sender that has written to a topic loses the right with its ACL", () => {
  const { may, remove } = setUp(["allow write topic orders"])
  assert.deepEqual([may("write", "orders"), may("write", "orders"), may("read", "orders")], [true, true, false])
  remove("allow write topic orders")
  assert.equal(may("write", "orders"), false)
})
