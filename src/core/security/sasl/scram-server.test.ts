import assert from "node:assert/strict"
import { test } from "node:test"
import * as fc from "fast-check"
import { plainServer } from "./plain-server.js"
import { scramServer } from "./scram-server.js"
import { hmac, saltPassword, scramCredential, scramKeys, scramMechanisms, xor } from "./scram.js"

// The example of RFC 7677.
const mechanism = scramMechanisms["SCRAM-SHA-256"]
const salt = Buffer.from("W22ZaJ0SNY7soEsUEjb6gQ==", "base64")
const [clientNonce, serverNonce] = ["rOprNGfwEbeRWgbNEkqO", "%hvYDpWUa2RaTCAfuxFIlj)hNlF$k0"]
const bare = `n=user,r=${clientNonce}`
const challenge = `r=${clientNonce}${serverNonce},s=W22ZaJ0SNY7soEsUEjb6gQ==,i=4096`
const rightFinal = `c=biws,r=${clientNonce}${serverNonce},p=dHzbZapWIk4jUhN+Ute9ytag9zjfMHgsqmmiz7AndVQ=`
const credential = scramCredential(mechanism, "pencil", salt)

/** Returns the last message of the server, or the reason of its refusal. */
async function resultOf(...messages: string[]): Promise<string> {
  const server = scramServer(mechanism, (user) => ({ credential, login: { user } }), serverNonce)
  let result = ""
  for (const message of messages) {
    const step = await server(Buffer.from(message))
    if (step.kind === "refused") return step.reason
    result = step.bytes.toString()
  }
  return result
}

/** A final message whose proof fits its other parts. */
function final({ nonce = clientNonce + serverNonce, binding = "biws", iterations = 4096, password = "pencil" }) {
  const { clientKey, storedKey } = scramKeys(mechanism, saltPassword(mechanism, password, salt, iterations))
  const start = `c=${binding},r=${nonce}`
  return `${start},p=${xor(clientKey, hmac(mechanism, storedKey, `${bare},${challenge},${start}`)).toString("base64")}`
}

test("the messages are those of RFC 7677", async () => {
  assert.equal(await resultOf(`n,,${bare}`), challenge)
  assert.equal(await resultOf(`n,,${bare}`, rightFinal), "v=6rriTRBi23WpRR/wtup+mMhUZUn/dB5nLTJRsjl95G4=")
})

test("a wrong nonce, channel binding, iteration count or password is refused, although the proof fits the message", async () => {
  assert.equal(final({}), rightFinal)
  for (const [change, reason] of [
    [{ nonce: clientNonce }, "wrong nonce"],
    [{ nonce: `x${clientNonce}${serverNonce}` }, "wrong nonce"],
    [{ binding: "eSws" }, "wrong channel binding"],
    [{ iterations: 1 }, "wrong password"],
    [{ password: "pen" }, "wrong password"],
  ] as const)
    assert.equal(await resultOf(`n,,${bare}`, final(change)), reason)
})

test("the repeated nonce of librdkafka before 2.6.1 is accepted", async () => {
  assert.match(await resultOf(`n,,${bare}`, final({ nonce: clientNonce + clientNonce + serverNonce })), /^v=/)
})

test("a first message with channel binding, a required extension, a wrong escape or another identity is refused", async () => {
  for (const first of [
    `p=tls-unique,,${bare}`,
    `n,,m=x,${bare}`,
    "n,,n=a=b,r=x",
    "n,,n=,r=x",
    `n,,n=${"a".repeat(500_000)}`,
  ])
    assert.match(await resultOf(first), /malformed/)
  assert.match(await resultOf(`n,a=admin,${bare}`), /another user/)
})

test("no damaged message of SCRAM or PLAIN logs in or throws", () =>
  fc.assert(
    fc.property(fc.nat(), fc.nat(3), fc.string({ unit: "binary-ascii", maxLength: 3 }), async (at, count, text) => {
      const damage = (right: string) =>
        right.slice(0, at % right.length) + text + right.slice((at % right.length) + count)
      // The last characters of base64 have several spellings.
      const [head, tail, plain] = [rightFinal.slice(0, -4), rightFinal.slice(-4), "\0user\0pencil"]
      fc.pre([head, bare, plain].every((right) => damage(right) !== right))
      assert.doesNotMatch(await resultOf(`n,,${bare}`, damage(head) + tail), /^v=/)
      assert.doesNotMatch(await resultOf(`n,,${damage(bare)}`, rightFinal), /^v=/)
      assert.equal((await plainServer(new Map([["user_user", "pencil"]]))(Buffer.from(damage(plain)))).kind, "refused")
    }),
    { numRuns: 3000, seed: 1 },
  ))
