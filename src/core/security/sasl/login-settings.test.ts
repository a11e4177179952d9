import assert from "node:assert/strict"
import { test } from "node:test"
import type { Env, WebRequest } from "../../env/env.js"
import { saslLoginOf } from "./login-settings.js"

const url = { "sasl.oauthbearer.token.endpoint.url": "https://provider.invalid/token" }
const java = {
  ...url,
  "sasl.jaas.config": 'M required clientId="app" clientSecret="canary" scope="a b" extension_pool="p";',
}

/** An identity provider whose tokens are valid for 100 seconds. */
function scene(settings: Readonly<Record<string, string>>, mechanism = "OAUTHBEARER") {
  const state = { nowMs: 0, status: 200, encoding: "utf8" as BufferEncoding, requests: [] as WebRequest[] }
  const env = {
    clock: { monotonicMs: () => state.nowMs, wallMs: () => state.nowMs },
    disk: { readFile: async () => Buffer.from(`\ufefffile${state.nowMs}\r\n`, state.encoding) },
    web: {
      async request(_: string, request: WebRequest) {
        const token = { access_token: `t${state.requests.push(request)}`, expires_in: 100 }
        const body = state.status === 200 ? token : { error: "invalid_client", error_description: "canary" }
        return { status: state.status, body: Buffer.from(JSON.stringify(body)) }
      },
    },
  } as unknown as Env
  const login = saslLoginOf(env, mechanism, (name) => settings[name])
  const first = async (atMs = 0) => {
    state.nowMs = atMs
    return String(await login.begin({ host: "broker", port: 9092 }).next(undefined))
  }
  return { state, first }
}

test("the settings of Java and of librdkafka give the same request and login", async () => {
  const names = { "client.id": "app", "client.secret": "canary", scope: "a b", extensions: "pool=p" }
  const librdkafka = Object.fromEntries(
    Object.entries(names).map(([name, value]) => [`sasl.oauthbearer.${name}`, value]),
  )
  for (const settings of [java, { ...url, ...librdkafka }]) {
    const { state, first } = scene(settings)
    assert.equal(await first(), "n,,\x01auth=Bearer t1\x01pool=p\x01\x01")
    assert.equal(state.requests[0]!.body, "grant_type=client_credentials&scope=a+b")
    assert.equal(state.requests[0]!.headers!.authorization, `Basic ${btoa("app:canary")}`)
  }
})

test("connections share a token, which is replaced before it expires and kept while the provider fails", async () => {
  const { state, first } = scene(java)
  await Promise.all([first(), first()])
  assert.match(await first(70_000), /Bearer t1/)
  assert.match(await first(80_000), /Bearer t2/)
  state.status = 503
  assert.match(await first(170_000), /Bearer t2/)
  await assert.rejects(first(180_000), { name: "NetworkError" })
  state.status = 401
  await assert.rejects(first(190_000), {
    name: "SecuritySettingError",
    message: /status 401 \(invalid_client\) and no token$/,
  })
})

test("a token file is read for each login", async () => {
  const { first } = scene({ "sasl.oauthbearer.token.endpoint.url": "file:///token" })
  for (const atMs of [1, 2]) assert.equal(await first(atMs), `n,,\x01auth=Bearer file${atMs}\x01\x01`)
})

test("a token file that is not UTF-8 is refused by its name", async () => {
  const { state, first } = scene({ "sasl.oauthbearer.token.endpoint.url": "file:///token" })
  state.encoding = "utf16le"
  await assert.rejects(first(), /token cannot be read: it is not UTF-8; save it as UTF-8$/)
})

test("incomplete settings are refused before the first login", () => {
  assert.throws(() => scene({}), /token\.endpoint\.url/)
  assert.throws(() => scene(url), /client\.id/)
  assert.throws(() => scene({ "sasl.password": "p" }, "PLAIN"), /needs username/)
  assert.throws(() => scene({}, "GSSAPI"), /GSSAPI is not supported/)
  assert.throws(() => scene({ ...java, "sasl.oauthbearer.extensions": "auth=x" }), /extension "auth"/)
})
