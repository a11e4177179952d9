import assert from "node:assert/strict"
import { test } from "node:test"
import { parseJaas } from "./jaas.js"
import { parseScramArguments } from "./scram-argument.js"

const random = { bytes: (count: number) => Buffer.alloc(count, 7) }

test("options can have both kinds of quotes or none, escapes and comments", () => {
  const { module, options } = parseJaas(
    String.raw`a.b.PlainLoginModule REQUIRED a="x;\"//y" b='z"' /* c=1 */ user_d-e = true ; `,
  )
  assert.deepEqual(
    [module, Object.fromEntries(options)],
    ["PlainLoginModule", { a: 'x;"//y', b: 'z"', "user_d-e": "true" }],
  )
})

test("a list of SCRAM users can have commas and semicolons in quoted values", () => {
  const users = parseScramArguments(
    'SCRAM-SHA-256=[name="a,b",password="c;d"]; SCRAM-SHA-512=[name=e,password=f,iterations=8192];',
    random,
  )
  assert.deepEqual(
    users.map(({ name, mechanism, iterations }) => [name, mechanism, iterations]),
    [
      ["a,b", 1, 4096],
      ["e", 2, 8192],
    ],
  )
})

test("the error for a malformed login or user does not quote the password", () => {
  const isSilent = (error: Error) => error.name === "SecuritySettingError" && !error.message.includes("canary")
  for (const text of [
    'M required a="canary',
    'M required a="canary"',
    "M required a=b canary;",
    "canary",
    "M required; canary",
  ])
    assert.throws(() => parseJaas(text), isSilent)
  for (const list of [
    "name=a,password=b,canary",
    "name=a,password=b,canary=c",
    "password=canary",
    "name=a,saltedpassword=canary",
    "name=a,password=canary,iterations=1",
  ])
    assert.throws(() => parseScramArguments(`SCRAM-SHA-256=[${list}]`, random), isSilent)
})
