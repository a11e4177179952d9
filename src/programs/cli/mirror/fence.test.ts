import assert from "node:assert/strict"
import { test } from "node:test"
import { fenceAcl } from "../../../client/admin/mirror-rules.js"
import type { Acl } from "../../../client/index.js"
import { topicsWithoutAcl } from "./fence.js"

const reading = (resourceName: string, patternType: Acl["patternType"] = "literal"): Acl => ({
  ...fenceAcl(resourceName),
  ...{ patternType, operation: "read", permission: "allow" },
})

test("a topic has an ACL by its name, a prefix or the wildcard, but not by its fence", () => {
  const topics = ["named", "named-not", "orders", "orders-eu", "order", "fenced"]
  const acls = [reading("named"), reading("orders", "prefixed"), fenceAcl("fenced")]
  assert.deepEqual(topicsWithoutAcl(topics, acls), ["named-not", "order", "fenced"])
  assert.deepEqual(topicsWithoutAcl(topics, [reading("*")]), [])
})
