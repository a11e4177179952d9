import assert from "node:assert/strict"
import { test } from "node:test"
import { Errors } from "../../../core/protocol/errors.js"
import { aclProblem } from "./acls.js"

test("an ACL for a network or without a host is refused, because it would match no client", () => {
  const acl = {
    resourceType: 2,
    resourceName: "t",
    patternType: 3,
    principal: "User:a",
    operation: 3,
    permissionType: 2,
  }
  assert.deepEqual(
    ["*", "10.0.0.1", "10.0.0.0/8", "fd00::/8", ""].map((host) => aclProblem({ ...acl, host })?.errorCode),
    [undefined, undefined, Errors.UNSUPPORTED_VERSION, Errors.UNSUPPORTED_VERSION, Errors.INVALID_REQUEST],
  )
})
