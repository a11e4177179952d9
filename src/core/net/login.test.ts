import assert from "node:assert/strict"
import { test } from "node:test"
import type { Env } from "../env/env.js"
import { Errors } from "../protocol/errors.js"
import { saslHandshake } from "../protocol/messages/sasl-handshake.js"
import { type SaslOptions, saslLogin } from "../security/sasl/logins.js"
import { logIn, type LoginChannel } from "./login.js"
import type { PeerError } from "./peer.js"

type Source = (token: () => string) => SaslOptions

function scene(source: Source) {
  const state = { isAway: false, status: 200, errorCode: Errors.NONE as number, challenge: "", nowMs: 0 }
  const token = (): string => (state.isAway ? assert.fail("the provider is away") : "token")
  const env = {
    clock: { monotonicMs: () => state.nowMs, wallMs: () => state.nowMs },
    disk: { readFile: async () => Buffer.from(token()) },
    web: { request: async () => ({ status: state.status, body: Buffer.from('{"access_token":"token"}') }) },
  } as unknown as Env
  const channel = {
    address: { host: "broker", port: 1 },
    offers: () => true,
    ask: async (api: unknown) => ({
      errorCode: api === saslHandshake ? Errors.NONE : state.errorCode,
      authBytes: Buffer.from(state.challenge),
    }),
  } as unknown as LoginChannel
  const login = saslLogin(env, source(token))
  return (changes: Partial<typeof state>): Promise<string> => {
    Object.assign(state, changes)
    return logIn(channel, login, env.clock).then(
      () => "accepted",
      (error: PeerError) => `${error.code}: ${error.message}`,
    )
  }
}

const sources: Record<string, Source> = {
  "token function": (token) => ({ mechanism: "oauthbearer", token }),
  "token file": () => ({ mechanism: "oauthbearer", tokenFile: "/token" }),
  "mechanism of the program": (token) => ({
    mechanism: "OWN",
    begin: () => ({ next: (challenge) => (challenge ? undefined : Buffer.from(token())) }),
  }),
}

for (const [name, source] of Object.entries(sources))
  test(`the error of a ${name} is final until a login has succeeded, and then retried after a pause`, async () => {
    const attempt = scene(source)
    assert.match(await attempt({ isAway: true }), /^denied: .* the provider is away/)
    assert.equal(await attempt({ isAway: false }), "accepted")
    assert.match(await attempt({ isAway: true }), /^unreachable: .* the provider is away/)
    assert.match(await attempt({ isAway: false, nowMs: 999 }), /^unreachable/)
    assert.equal(await attempt({ nowMs: 1_000 }), "accepted")
  })

test("a refusal by the broker or the token endpoint is final also after a successful login", async () => {
  const endpoint = { tokenEndpoint: "https://provider.example", clientId: "id", clientSecret: "secret" }
  for (const refusal of [{ errorCode: Errors.SASL_AUTHENTICATION_FAILED }, { challenge: "no" }, { status: 401 }]) {
    const attempt = scene(() => ({ mechanism: "oauthbearer", ...endpoint }))
    assert.equal(await attempt({}), "accepted")
    assert.match(await attempt({ ...refusal, nowMs: 3_600_000 }), /^denied/)
  }
})
