import assert from "node:assert/strict"
import { test } from "node:test"
import type { WireClient } from "../../../core/net/wire-client.js"
import { connectAs, inSecuredWorld, logIn, plain, scram } from "../../../programs/node/fixtures/secured-world.js"
import { Errors } from "../../../core/protocol/errors.js"
import { createDelegationToken } from "../../../core/protocol/messages/create-delegation-token.js"
import { describeDelegationToken } from "../../../core/protocol/messages/describe-delegation-token.js"
import { expireDelegationToken } from "../../../core/protocol/messages/expire-delegation-token.js"
import { renewDelegationToken } from "../../../core/protocol/messages/renew-delegation-token.js"
import { renewersMax, tokensPerOwnerMax } from "../../controller/rules/delegation-tokens.js"

const create = (client: WireClient, fields: object = {}) =>
  client.send(createDelegationToken, 3, createDelegationToken.request.create(fields))
const describe = (client: WireClient) => client.send(describeDelegationToken, 3, { owners: null })
const loginOf = ({ tokenId, hmac }: { tokenId: string; hmac: Buffer }) => ({
  ...scram(tokenId, hmac.toString("base64")),
  isDelegationToken: true,
})

test("a token has the permissions of its owner, also after a power cut, but cannot create or read tokens", () =>
  inSecuredWorld(async (t) => {
    const token = await create(t.client)
    await t.crash("power")
    t.client = await connectAs(t, loginOf(token))
    await t.createTopic()
    for (const { errorCode } of [await create(t.client), await describe(t.client)])
      assert.equal(errorCode, Errors.DELEGATION_TOKEN_REQUEST_NOT_ALLOWED)
  }))

test("only the owner and the renewers see and change a token, and a token for another user needs a permission", () =>
  inSecuredWorld(async (t) => {
    const [alice, bob] = [await connectAs(t, scram("alice")), await connectAs(t, plain("bob"))]
    const { hmac } = await create(t.client, { renewers: [{ principalType: "User", principalName: "alice" }] })
    const seenBy = async (client: WireClient) => [
      (await describe(client)).tokens.length,
      (await client.send(renewDelegationToken, 2, { hmac, renewPeriodMs: -1 })).errorCode,
    ]
    assert.deepEqual(
      [await seenBy(alice), await seenBy(bob)],
      [
        [1, 0],
        [0, Errors.DELEGATION_TOKEN_OWNER_MISMATCH],
      ],
    )
    const forAdmin = await create(bob, { ownerPrincipalType: "User", ownerPrincipalName: "admin" })
    assert.equal(forAdmin.errorCode, Errors.DELEGATION_TOKEN_AUTHORIZATION_FAILED)
  }))

test("a token ends its connections when it is removed or expires, and a renewal cannot exceed its lifetime", () =>
  inSecuredWorld(
    async (t) => {
      const [removed, expiring] = [await create(t.client), await create(t.client, { maxLifetimeMs: 8000 })]
      const clients = [await connectAs(t, loginOf(removed)), await connectAs(t, loginOf(expiring))]
      await t.client.send(expireDelegationToken, 2, { hmac: removed.hmac, expiryTimePeriodMs: -1 })
      await t.passTime(4000)
      assert.deepEqual(
        clients.map(({ isClosed }) => isClosed),
        [true, false],
      )
      const renewed = await t.client.send(renewDelegationToken, 2, { hmac: expiring.hmac, renewPeriodMs: -1 })
      assert.equal(renewed.expiryTimestampMs, expiring.issueTimestampMs + 8000)
      await t.passTime(5000)
      assert.ok(clients[1]!.isClosed)
      assert.equal((await logIn(t, await t.connect(), loginOf(expiring))).errorCode, Errors.SASL_AUTHENTICATION_FAILED)
      await t.passTime(20_000)
      assert.deepEqual((await describe(t.client)).tokens, [])
    },
    { "delegation.token.expiry.time.ms": "5000", "delegation.token.expiry.check.interval.ms": "20000" },
  ))

test("one user cannot use up the tokens of the others", () =>
  inSecuredWorld(async (t) => {
    const bob = await connectAs(t, plain("bob"))
    const renewers = Array(renewersMax + 1).fill({ principalType: "User", principalName: "a" })
    assert.equal((await create(bob, { renewers })).errorCode, Errors.POLICY_VIOLATION)
    const [first] = await Promise.all(Array.from({ length: tokensPerOwnerMax }, () => create(bob)))
    assert.deepEqual([(await create(bob)).errorCode, (await create(t.client)).errorCode], [Errors.POLICY_VIOLATION, 0])
    await bob.send(expireDelegationToken, 2, { hmac: first!.hmac, expiryTimePeriodMs: -1 })
    assert.equal((await create(bob)).errorCode, 0)
  }))
