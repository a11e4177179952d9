import assert from "node:assert/strict"
import { test } from "node:test"
import { type Connection, type Env, NetworkError, type WebRequest } from "../../core/env/env.js"
import type { TlsMaterial } from "../../core/env/tls.js"
import type { ConnectionSecurity } from "../../core/security/connection-security.js"
import type { Logger } from "../kafkajs/logger.js"
import { securityOf } from "../kafkajs/security.js"
import { webTransport } from "../schema/transport.js"
import type { ClientOptions } from "./options.js"
import type { Renewable } from "./renewable.js"
import { connectionSecurity } from "./security-options.js"

const pem = (name: string): string => `-----BEGIN ${name}`

/** It records the expensive steps. The key "other" does not belong to its certificate. */
function recordingEnv() {
  const seen = { nowMs: 0, parsed: [] as string[], salted: [] as string[] }
  const env = {
    clock: { monotonicMs: () => seen.nowMs },
    random: { bytes: (length: number) => Buffer.alloc(length) },
    async pbkdf2(password: string) {
      seen.salted.push(password)
      return Buffer.alloc(32)
    },
    tls: {
      async context({ key }: TlsMaterial) {
        if (key === pem("other")) throw new NetworkError("ETLS", "another key")
        seen.parsed.push(String(key))
        return { connect: async (connection: Connection) => connection }
      },
    },
  } as unknown as Env
  return { env, seen }
}

const connect = ({ encrypt }: ConnectionSecurity): Promise<Connection> => encrypt!({} as Connection, "broker")

/** Returns the first message. */
async function logIn({ login }: ConnectionSecurity): Promise<string> {
  const exchange = login!.begin({ host: "broker", port: 1 })
  const first = String(await exchange.next(undefined))
  await exchange.next(Buffer.from(`r=${first.split("r=")[1]}x,s=c2FsdA==,i=4096`))
  return first
}

test("a password is salted again only when it has changed", async () => {
  const { env, seen } = recordingEnv()
  const passwords = ["a", "a", "b", "b"]
  const password = async (): Promise<string> => passwords.shift()!
  const security = connectionSecurity(env, { sasl: { mechanism: "scram-sha-256", username: "ann", password } })
  while (passwords.length > 0) await logIn(security)
  assert.deepEqual(seen.salted, ["a", "b"])
})

test("certificates are parsed again only when they have changed, also within the same buffer", async () => {
  const { env, seen } = recordingEnv()
  const key = Buffer.alloc(1)
  const security = connectionSecurity(env, { tls: { cert: async () => Buffer.from("c"), key: () => key } })
  for (const each of "aabb") {
    key.write(each)
    await connect(security)
  }
  assert.deepEqual(seen.parsed, ["a", "b"])
})

test("unusable certificates are a refusal at first, and are retried after a successful handshake", async () => {
  const fail = (): never => assert.fail("the store is away")
  for (const wrong of [fail, () => pem("other"), () => "", () => undefined as never]) {
    const { env, seen } = recordingEnv()
    let key: () => string = wrong
    const security = connectionSecurity(env, { tls: { cert: pem("c"), key: () => key() } })
    await assert.rejects(connect(security), (error) => !(error instanceof NetworkError))
    key = () => pem("a")
    await connect(security)
    key = wrong
    await assert.rejects(connect(security), { code: "EAGAIN" })
    key = () => pem("b")
    await assert.rejects(connect(security), { code: "EAGAIN" }, "the function is not asked during the pause")
    seen.nowMs += 1_000
    await connect(security)
  }
})

test("the error for a wrong result names the option and does not show the result", async () => {
  const { env } = recordingEnv()
  for (const result of [4711, { secret: 4711 }, "4711\0", Buffer.from("4711")]) {
    const sasl = { mechanism: "plain", username: "ann", password: () => result as string } as const
    await assert.rejects(logIn(connectionSecurity(env, { sasl })), { message: /^sasl\.password: \D+$/ })
  }
  const tls = { passphrase: () => 4711 as never }
  await assert.rejects(connect(connectionSecurity(env, { tls })), { message: /^tls\.passphrase: \D+$/ })
})

test("the kafkajs entry reads ssl for each connection and sasl for each login, also the getters of a class", async () => {
  const { env, seen } = recordingEnv()
  let name = "a"
  class Sasl {
    readonly mechanism = "plain"
    readonly password = "p"
    get username(): string {
      return name
    }
  }
  const ssl = {
    cert: pem("c"),
    get key() {
      return [{ pem: pem(name) }]
    },
  }
  const security = securityOf(env, ssl, new Sasl(), {} as Logger)
  for (name of "aab") {
    await connect(security)
    assert.equal(await logIn(security), `\0${name}\0p`)
  }
  assert.deepEqual(seen.parsed, [pem("a"), pem("b")])
})

test("the registry client asks for its credentials for each request, and an error can be retried", async () => {
  const sent: unknown[] = []
  const request = async (_: string, { headers, tls }: WebRequest) => {
    sent.push([headers?.authorization, tls?.ca])
    return { status: 200, body: Buffer.from("{}") }
  }
  let name: string | undefined
  const password = (): string => name ?? assert.fail("the store is away")
  const options = { url: "https://a", username: "ann", password, tls: { ca: async () => pem(`${name}`) } }
  const send = webTransport({ web: { request } } as Env, options)
  await assert.rejects(send("GET", "/"), { code: "REGISTRY_UNAVAILABLE", retriable: true, message: /store is away/ })
  for (name of "ab") await send("GET", "/")
  assert.deepEqual(
    sent,
    ["a", "b"].map((each) => [`Basic ${btoa(`ann:${each}`)}`, pem(each)]),
  )
})

test("the types of the options have values that a program can read, and Renewable adds the functions", () => {
  const options: ClientOptions = { sasl: { mechanism: "plain", username: "ann", password: "p" } }
  const passwordOf = ({ sasl }: ClientOptions): string => (sasl && "password" in sasl ? sasl.password : "")
  assert.equal(passwordOf(options), "p")
  options satisfies Renewable<ClientOptions>
})
