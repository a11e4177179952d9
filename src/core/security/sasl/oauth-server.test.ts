import assert from "node:assert/strict"
import { test } from "node:test"
import { exportJWK, generateKeyPair, SignJWT, UnsecuredJWT } from "jose"
import type { Env } from "../../env/env.js"
import { openOauthServer } from "./oauth-server.js"
import { keysRetryMs } from "./signing-keys.js"

const pairs = { a: await generateKeyPair("RS256"), b: await generateKeyPair("RS256") }
const jwks = async (...ids: ("a" | "b")[]) =>
  JSON.stringify({
    keys: await Promise.all(ids.map(async (kid) => ({ ...(await exportJWK(pairs[kid].publicKey)), kid }))),
  })
const claims = { sub: "alice", aud: "kafka", iss: "provider", iat: 990, exp: 2000 }
const signed = (changes: object = {}, key: "a" | "b" = "a", header: object = { kid: key }) =>
  new SignJWT({ ...claims, ...changes }).setProtectedHeader({ alg: "RS256", ...header }).sign(pairs[key].privateKey)

async function open(changes: Record<string, string | undefined> = {}, body?: Buffer) {
  const provider = { status: 200, body: body ?? Buffer.from(await jwks("a")), requests: 0, nowMs: 0 }
  const env = {
    clock: { wallMs: () => 1_000_000, monotonicMs: () => provider.nowMs },
    timers: { after: () => ({ cancel() {} }) },
    log: { log() {} },
    disk: { readFile: async () => provider.body },
    web: { request: async () => ({ ...provider, requests: provider.requests++ }) },
  } as unknown as Env
  const settings: typeof changes = {
    "jwks.endpoint.url": "https://provider.example/keys",
    "expected.audience": "other,kafka",
    "expected.issuer": "provider",
    ...changes,
  }
  const { server } = await openOauthServer(env, (name) => settings[name.replace("sasl.oauthbearer.", "")])
  const step = async (token: string) => server(Buffer.from(`n,,\x01host=x\x01auth=Bearer ${token}\x01\x01`))
  const userOf = (token: string) => step(token).then((result) => (result.kind === "accepted" ? result.user : undefined))
  return { provider, step, userOf }
}

test("a valid token logs in as its subject until it expires", async () => {
  assert.deepEqual(await (await open()).step(await signed()), {
    kind: "accepted",
    user: "alice",
    bytes: Buffer.alloc(0),
    expiresMs: 2_000_000,
  })
  assert.equal(await (await open({ "sub.claim.name": "email" })).userOf(await signed({ email: "a@b" })), "a@b")
})

test("all invalid tokens get the same message, and the reason names the cause", async () => {
  const { step } = await open()
  for (const [token, reason] of [
    [await signed({ exp: 960 }), /expired/],
    [await signed({ exp: undefined }), /"exp"/],
    [await signed({ nbf: 1100 }), /"nbf"/],
    [await signed({ aud: "mail" }), /"aud"/],
    [await signed({ aud: undefined }), /"aud"/],
    [await signed({ iss: "stranger" }), /"iss"/],
    [await signed({ sub: " " }), /sub has no name/],
    [await signed({}, "b"), /no applicable key/],
    [await signed({}, "b", { kid: "a", jwk: await exportJWK(pairs.b.publicKey) }), /signature/],
    [new UnsecuredJWT(claims).encode(), /"alg"/],
    [
      await new SignJWT(claims).setProtectedHeader({ alg: "HS256", kid: "a" }).sign(Buffer.from(await jwks("a"))),
      /"alg"/,
    ],
    ["text", /Invalid/],
  ] as const) {
    const result = await step(token)
    assert.ok(result.kind === "refused")
    assert.match(result.reason, reason)
    assert.equal(result.message, '{"status":"invalid_token"}')
  }
})

test("without an expected audience, a token for any audience is refused", async () => {
  const { userOf } = await open({ "expected.audience": undefined })
  assert.deepEqual([await userOf(await signed()), await userOf(await signed({ aud: undefined }))], [undefined, "alice"])
})

test("unknown key ids cause one request per second, and the keys outlast a failure of the provider", async () => {
  const { provider, userOf } = await open()
  assert.equal(await userOf(await signed()), "alice")
  Object.assign(provider, { status: 500, nowMs: keysRetryMs })
  for (let index = 0; index < 20; index++) await userOf(await signed({}, "b", { kid: `${index}` }))
  assert.deepEqual([provider.requests, await userOf(await signed())], [2, "alice"])
  Object.assign(provider, { status: 200, nowMs: 2 * keysRetryMs, body: Buffer.from(await jwks("a", "b")) })
  assert.equal(await userOf(await signed({}, "b")), "alice")
  assert.equal(await userOf(await signed({}, "b", {})), "alice")
})

test("a file of keys may have a byte-order mark; a damaged file or a missing URL prevents the start", async () => {
  const file = { "jwks.endpoint.url": "file:///keys.json" }
  const text = `\ufeff${await jwks("a")}\r\n`
  assert.equal(await (await open(file, Buffer.from(text))).userOf(await signed()), "alice")
  await assert.rejects(open(file, Buffer.from(text, "utf16le")), /keys.json: it .*; save it as UTF-8/)
  await assert.rejects(open(file, Buffer.from('{"keys')), /endpoint.url=file:.*keys.json: the content is not JSON/)
  await assert.rejects(open({ "jwks.endpoint.url": undefined }), /without a signature are not accepted/)
})
