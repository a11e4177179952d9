import assert from "node:assert/strict"
import { test } from "node:test"
import { emptyImage } from "../../metadata/image.js"
import { Errors } from "../../../core/protocol/errors.js"
import { aclProblem } from "./acls.js"
import { alterCredential } from "./credentials.js"
import { createToken, type TokenRules } from "./delegation-tokens.js"
import { isTooLong, shortened, tooLongMessage } from "./name-length.js"
import { alterQuotas } from "./quotas.js"

const name = `User:${Buffer.alloc(20_000, 0xff)}`
const failure = { errorCode: Errors.INVALID_REQUEST, errorMessage: tooLongMessage }

test("a name that does not fit into a record is an invalid request", () => {
  const acl = {
    resourceType: 2,
    resourceName: "t",
    patternType: 3,
    principal: "User:a",
    host: "*",
    operation: 3,
    permissionType: 3,
  }
  for (const field of ["resourceName", "principal", "host"])
    assert.deepEqual(aclProblem({ ...acl, [field]: name }), failure)
  assert.deepEqual(alterCredential(emptyImage, [{ name, mechanism: 1 }]), { failure })
  const entity = [{ entityType: "user", entityName: name }]
  assert.deepEqual(alterQuotas(emptyImage, [{ entity, ops: [] }], new Set()).results, [{ failure }])
  const names = { tokenId: "id", owner: name, requester: "User:a", renewers: [] }
  assert.deepEqual(createToken(emptyImage, {} as TokenRules, names, 1, 0), { failure })
})

test("only a name that does not fit into a response is shortened", () => {
  assert.ok(!isTooLong(shortened(name)))
  assert.equal(shortened("a".repeat(32_767)).length, 32_767)
})
