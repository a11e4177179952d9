import assert from "node:assert/strict"
import { test } from "node:test"
import type { Acl } from "../../../client/admin/acls.js"
import { copiedAcls } from "./topic-rules.js"

test("copied ACLs give nobody the right to write, and name the topic of the destination", () => {
  const acl = (more: Partial<Acl>): Acl => ({
    ...{ principal: "User:a", host: "*", operation: "read", permission: "allow" },
    ...{ resourceType: "topic", resourceName: "t", patternType: "literal", ...more },
  })
  const given: Partial<Acl>[] = [{ operation: "all" }, { operation: "write" }, { operation: "all", permission: "deny" }]
  given.push({ patternType: "prefixed" }, { resourceName: "other" }, { resourceType: "group" })
  assert.deepEqual(copiedAcls(given.map(acl), new Map([["t", "a.t"]])), [
    acl({ resourceName: "a.t" }),
    acl({ resourceName: "a.t", operation: "all", permission: "deny" }),
  ])
})
