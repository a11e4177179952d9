import assert from "node:assert/strict"
import { pbkdf2Sync } from "node:crypto"
import { test } from "node:test"
import type { Env, Random } from "../../env/env.js"
import { scramMechanisms } from "./scram.js"
import { scramLogin } from "./scram-client.js"

// The example of RFC 7677, section 3.
const ownNonce = "rOprNGfwEbeRWgbNEkqO"
const nonce = `${ownNonce}%hvYDpWUa2RaTCAfuxFIlj)hNlF$k0`
const serverFirst = `r=${nonce},s=W22ZaJ0SNY7soEsUEjb6gQ==,i=4096`
const serverFinal = "v=6rriTRBi23WpRR/wtup+mMhUZUn/dB5nLTJRsjl95G4="

const random = { bytes: () => Buffer.from(ownNonce, "base64url") } as unknown as Random
const loginOf = (env: Pick<Env, "pbkdf2"> = {}, username = "user") =>
  scramLogin({ random, ...env }, scramMechanisms["SCRAM-SHA-256"], { username, password: "pencil" })

async function messages(challenges: readonly string[], login = loginOf()): Promise<(string | undefined)[]> {
  const exchange = login.begin({ host: "broker", port: 9092 })
  const sent = [await exchange.next(undefined)]
  for (const challenge of challenges) sent.push(await exchange.next(Buffer.from(challenge)))
  return sent.map((message) => message?.toString())
}

test("the messages are those of RFC 7677, and names are escaped", async () => {
  assert.deepEqual(await messages([serverFirst, serverFinal]), [
    `n,,n=user,r=${ownNonce}`,
    `c=biws,r=${nonce},p=dHzbZapWIk4jUhN+Ute9ytag9zjfMHgsqmmiz7AndVQ=`,
    undefined,
  ])
  assert.deepEqual(await messages([], loginOf({}, "a=b,c")), [`n,,n=a=3Db=2Cc,r=${ownNonce}`])
})

test("a broker with a wrong nonce, iteration count or signature is refused", async () => {
  for (const [challenges, cause] of [
    [[serverFirst.replace("rOpr", "xxxx")], /wrong nonce/],
    [[serverFirst.replace(nonce, ownNonce)], /wrong nonce/],
    [[serverFirst.replace("4096", "1")], /1 iterations/],
    [[serverFirst.replace("4096", "2000000000")], /iterations/],
    [[`m=more,${serverFirst}`], /invalid/],
    [[serverFirst, serverFinal.replace("6", "7")], /signature/],
    [[serverFirst, ""], /signature/],
    [[serverFirst, "e=invalid-proof"], /invalid-proof/],
  ] as const)
    await assert.rejects(messages(challenges), cause)
})

test("the password is hashed in the background, once for all connections", async () => {
  let count = 0
  const login = loginOf({
    async pbkdf2(...args) {
      count++
      return pbkdf2Sync(...args)
    },
  })
  await Promise.all([1, 2, 3].map(() => messages([serverFirst, serverFinal], login)))
  assert.equal(count, 1)
})
