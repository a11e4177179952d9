import assert from "node:assert/strict"
import { test } from "node:test"
import { aclsOf, type SelectionFlags } from "./selection.js"

const allow = (flags: Partial<SelectionFlags>) =>
  aclsOf({ cluster: false, producer: false, consumer: false, ...flags }, ["CN=a,O=b"], "allow").map((acl) =>
    Object.values(acl).join(" "),
  )

test("a role has its operations for each resource, and a star at the end is a prefix", () => {
  assert.deepEqual(allow({ consumer: true, topic: ["ord*"], group: ["*"] }), [
    "User:CN=a,O=b read topic ord prefixed * allow",
    "User:CN=a,O=b describe topic ord prefixed * allow",
    "User:CN=a,O=b read group * literal * allow",
  ])
})

test("ACLs that would have no effect are refused", () => {
  assert.throws(() => allow({ topic: ["a"] }), /--operation/)
  assert.throws(() => allow({ operation: ["read"] }), /name a resource/)
  assert.throws(() => allow({ group: ["g"], operation: ["write"] }), /a group has all, read/)
  assert.throws(() => allow({ group: ["g"], producer: true }), /--producer applies to/)
  assert.throws(() => allow({ topic: ["a,b"], producer: true }), /give one name/)
  assert.throws(() => allow({ topic: ["a"], producer: true, host: ["10.0.0.0/8"] }), /one IP address/)
})
